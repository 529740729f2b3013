import { bool, count, record, type Field } from './record.ts';

/** A release by its minor number: 4 is 0.4. */
export type Release = number;

export const currentRelease: Release = 4;
/**
 * The oldest release whose nodes can connect. A cluster writes that release's formats until the upgrade is finalized.
 */
export const previousRelease: Release = 3;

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

export const initialVersion: ClusterVersion = { release: previousRelease, isOrdered: false };

export const clusterVersionLayout: Field<ClusterVersion> = record<ClusterVersion>({ release: count, isOrdered: bool });

export function isLaterVersion(a: ClusterVersion, b: ClusterVersion): boolean {
  return a.release > b.release || (a.release === b.release && a.isOrdered && !b.isOrdered);
}

/** True if the formats of this release may be written. */
export function isFinalized({ release }: ClusterVersion): boolean {
  return release >= currentRelease;
}
