import { bool, count, record, type Field } from '../encoding/record.ts';

/** A release by its minor number: 4 is 0.4. */
export type Release = number;

export const currentRelease: Release = 9;
/**
 * The oldest release whose nodes and regions can connect. It is also the *floor*: a partition commits this cluster version
 * before anything else, so only the replay of old logs has cases for lower ones (`state/legacy/replay-rules.ts`).
 */
export const previousRelease: Release = 8;

export function releaseText(release: Release): string {
  return `0.${release}`;
}

/** The release whose formats a cluster writes. It never decreases. */
export interface ClusterVersion {
  readonly release: Release;
  /**
   * True if an operator finalized this version, so that every region adopts it. False if new regions chose it by
   * default, in which case an older cluster never adopts it.
   */
  readonly isOrdered: boolean;
}

/** The version of an empty state, and of data that records none. It is the same in every release, so that all replay a log alike. */
export const initialVersion: ClusterVersion = { release: 3, isOrdered: false };

/** No operator has ordered the floor, so a region that is still below it does not adopt it. */
export const floorVersion: ClusterVersion = { release: previousRelease, isOrdered: false };

export const clusterVersionLayout: Field<ClusterVersion> = record<ClusterVersion>({ release: count, isOrdered: bool });

export function isLaterVersion(a: ClusterVersion, b: ClusterVersion): boolean {
  return a.release > b.release || (a.release === b.release && a.isOrdered && !b.isOrdered);
}

/**
 * True if the formats and behavior that `release` introduced are enabled. A check of a feature names its release as a
 * number, so that it keeps its meaning when `currentRelease` rises.
 */
export function isAtLeast(version: ClusterVersion, release: Release): boolean {
  return version.release >= release;
}

export function isBelowFloor(version: ClusterVersion): boolean {
  return !isAtLeast(version, previousRelease);
}
