import type { RegionId } from '@skerry/base';
import {
  currentRelease,
  initialVersion,
  isAtLeast,
  previousRelease,
  releaseText,
  type ClusterVersion,
  type Release,
} from '../state/cluster-version.ts';
import type { Announcement, MemberRelease } from '../messages/announcement.ts';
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
  /** When the latest announcement arrived, in either form. */
  readonly atMs: number;
}

/** Regions announce themselves every second. */
export const rosterAgeMsMax = 3_000;

/** Why two regions do not replicate. The other side gets the text as a WebSocket close reason, which leaves 105 bytes. */
const rejections = {
  unsupported: (release: string): string =>
    `the region has a node of ${release}, which ${releaseText(currentRelease)} does not support: upgrade all of its nodes`,
  oldRegion: (version: string): string =>
    `the cluster version is ${version}, and the region has an older node: upgrade all of its nodes to ${version}`,
  olderCluster: (version: string): string =>
    `a new region cannot join an older cluster: finalize that, or recreate the region with clusterVersion=${version}`,
} as const;

/** The releases whose nodes send no introduction. Their link handshakes do not differ. */
export const unintroducedReleases = '0.5 or earlier';
export const unintroducedRejection: string = rejections.unsupported(unintroducedReleases);

const unannounced: RegionVersion = {
  clusterVersion: initialVersion,
  lineage: undefined,
  roster: null,
  atMs: 0,
};

/**
 * Tracks the versions that other regions have announced since this node started, and decides whether this region may
 * replicate with them.
 */
export class RegionVersions {
  readonly #own: Versions;
  readonly #byRegion: Map<RegionId, RegionVersion> = new Map();
  readonly #unintroduced: Set<RegionId> = new Set();

  constructor(own: Versions) {
    this.#own = own;
  }

  of(region: RegionId): RegionVersion | null {
    return this.#byRegion.get(region) ?? null;
  }

  recordAnnouncement(region: RegionId, announcement: Announcement, atMs: number): void {
    const { clusterVersion = initialVersion, members, regions = [] } = announcement;
    const lineage = isAtLeast(clusterVersion, 4) ? clusterVersion.release : announcement.lineage;
    const known = this.of(region) ?? unannounced;
    this.#unintroduced.delete(region);
    // The leaders of other partitions may lag, so they count only until partition 0 has sent a roster.
    if (members === undefined && known.roster !== null) return;
    const roster = members === undefined ? null : { members, regions, atMs };
    this.#byRegion.set(region, { clusterVersion, lineage, roster, atMs });
  }

  /** Records that a leader in `region` has announced only its features, as it first does at cluster version 0.3. */
  recordFeatures(region: RegionId, atMs: number): void {
    this.#unintroduced.delete(region);
    this.#byRegion.set(region, { ...(this.of(region) ?? unannounced), atMs });
  }

  /**
   * Records that the link has refused a node of 0.5 or earlier. While the region announces itself, its roster decides instead,
   * because that node may belong to another cluster.
   */
  recordUnintroduced(region: RegionId, atMs: number): void {
    if (atMs - (this.of(region)?.atMs ?? Number.NEGATIVE_INFINITY) > rosterAgeMsMax) this.#unintroduced.add(region);
  }

  /** True if only nodes of 0.5 or earlier have been heard since the region's last announcement. */
  isUnintroduced(region: RegionId): boolean {
    return this.#unintroduced.has(region);
  }

  /** True if every node of the region accepts entries and pages in parts, and probes a stream instead of repeating it. */
  readsParts(region: RegionId): boolean {
    return isAtLeast(this.of(region)?.clusterVersion ?? initialVersion, 6);
  }

  /** The reason why the region is rejected, or null if it is not. */
  rejectionOf(region: RegionId): string | null {
    if (this.isUnintroduced(region)) return unintroducedRejection;
    const other = this.#byRegion.get(region);
    if (other === undefined) return null;
    const { cluster, lineage } = this.#own;
    const theirs = other.clusterVersion;
    const oldest = oldestRelease(other.roster);
    // A region excludes the nodes that are older than its own cluster version, so those do not count.
    if (Math.max(oldest, theirs.release) < previousRelease) return rejections.unsupported(releaseText(oldest));
    if (theirs.release === cluster.release) return null;
    // A version that no operator has ordered binds only the new regions that chose it.
    if (theirs.release > cluster.release)
      return theirs.isOrdered || lineage === undefined || lineage >= theirs.release
        ? null
        : rejections.olderCluster(releaseText(Math.max(lineage, cluster.release)));
    if (!cluster.isOrdered && other.lineage !== undefined && other.lineage < cluster.release)
      return rejections.olderCluster(releaseText(other.lineage));
    return oldest < cluster.release ? rejections.oldRegion(releaseText(cluster.release)) : null;
  }

  /**
   * False if only announcements may pass: the region is rejected, or has a lower version and has not yet announced what
   * decides that.
   */
  isLinked(region: RegionId): boolean {
    const other = this.#byRegion.get(region);
    const { cluster } = this.#own;
    if (other === undefined) return !this.isUnintroduced(region);
    const isUndecided = cluster.isOrdered ? other.roster === null : other.lineage === undefined;
    return (!isUndecided || isAtLeast(other.clusterVersion, cluster.release)) && this.rejectionOf(region) === null;
  }
}

/** The oldest release among the reachable members. Infinite if none is known. */
function oldestRelease(roster: Roster | null): Release {
  return Math.min(...(roster?.members ?? []).map(({ release }) => release ?? Number.POSITIVE_INFINITY));
}
