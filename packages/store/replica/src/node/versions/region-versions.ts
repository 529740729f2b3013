import type { RegionId } from '@skerry/base';
import {
  initialVersion,
  isAtLeast,
  isBelowFloor,
  previousRelease,
  releaseText,
  type ClusterVersion,
  type Release,
} from '../../state/upgrades/cluster-version.ts';
import type { Announcement, MemberRelease } from '../../messages/announcement.ts';
import type { Versions } from './versions.ts';

/**
 * The members and regions that the leader of a region's partition 0 has announced, and when the announcement arrived.
 */
export interface Roster {
  readonly members: readonly MemberRelease[];
  readonly regions: readonly RegionId[];
  readonly atMs: number;
}

export interface RegionVersion {
  readonly clusterVersion: ClusterVersion;
  /** The highest version that the region has or reaches without an operator's command. Undefined while it does not know. */
  readonly lineage: Release | undefined;
  readonly roster: Roster | null;
  /** When the latest announcement arrived. */
  readonly atMs: number;
}

/** Regions announce themselves every second. */
export const rosterAgeMsMax = 3_000;

/** Why two regions do not replicate. The other side gets the text as a WebSocket close reason, which leaves 105 bytes. */
const rejections = {
  belowFloor: (version: string): string =>
    `the region has cluster version ${version}: finalize it on ${releaseText(previousRelease)}, or stop all of its nodes and upgrade them`,
  oldRegion: (version: string): string =>
    `the cluster version is ${version}, and the region has an older node: upgrade all of its nodes to ${version}`,
  olderCluster: (version: string): string =>
    `a new region cannot join an older cluster: finalize that, or recreate the region with clusterVersion=${version}`,
} as const;

/**
 * Tracks the versions that other regions have announced since this node started, and decides whether this region may
 * replicate with them.
 */
export class RegionVersions {
  readonly #own: Versions;
  readonly #byRegion: Map<RegionId, RegionVersion> = new Map();

  constructor(own: Versions) {
    this.#own = own;
  }

  of(region: RegionId): RegionVersion | null {
    return this.#byRegion.get(region) ?? null;
  }

  recordAnnouncement(region: RegionId, announcement: Announcement, atMs: number): void {
    const { clusterVersion = initialVersion, members, regions = [] } = announcement;
    // The leaders of other partitions may lag, so they count only until partition 0 has sent a roster.
    if (members === undefined && this.of(region)?.roster != null) return;
    const roster = members === undefined ? null : { members, regions, atMs };
    // A node that was downgraded repeats the lineage that it finds in its data directory.
    const lineage =
      announcement.lineage && Math.max(Math.min(announcement.lineage, oldestRelease(roster)), clusterVersion.release);
    this.#byRegion.set(region, { clusterVersion, lineage, roster, atMs });
  }

  /** The reason why the region is rejected, or null if it is not. */
  rejectionOf(region: RegionId): string | null {
    const other = this.#byRegion.get(region);
    if (other === undefined) return null;
    const { cluster, lineage } = this.#own;
    const theirs = other.clusterVersion;
    // A new region of the previous release adopts the floor as soon as it has this region's announcement.
    if (isBelowFloor(theirs))
      return (other.lineage ?? previousRelease) < previousRelease
        ? rejections.belowFloor(releaseText(theirs.release))
        : null;
    if (theirs.release === cluster.release) return null;
    // A version that no operator has ordered binds only the new regions that chose it.
    if (theirs.release > cluster.release)
      return theirs.isOrdered || lineage === undefined || lineage >= theirs.release
        ? null
        : rejections.olderCluster(releaseText(lineage));
    if (!cluster.isOrdered && other.lineage !== undefined && other.lineage < cluster.release)
      return rejections.olderCluster(releaseText(other.lineage));
    return oldestRelease(other.roster) < cluster.release ? rejections.oldRegion(releaseText(cluster.release)) : null;
  }

  /**
   * False if only announcements may pass: the region is rejected, or has a lower version and has not yet announced what
   * decides that.
   */
  isLinked(region: RegionId): boolean {
    const other = this.#byRegion.get(region);
    const { cluster } = this.#own;
    if (other === undefined) return true;
    if (isBelowFloor(other.clusterVersion)) return false;
    const isUndecided = cluster.isOrdered ? other.roster === null : other.lineage === undefined;
    return (!isUndecided || isAtLeast(other.clusterVersion, cluster.release)) && this.rejectionOf(region) === null;
  }
}

/** The oldest release among the reachable members. Infinite if none is known. */
function oldestRelease(roster: Roster | null): Release {
  return Math.min(...(roster?.members ?? []).map(({ release }) => release ?? Number.POSITIVE_INFINITY));
}
