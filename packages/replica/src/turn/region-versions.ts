import type { RegionId } from '@skerry/base';
import {
  currentRelease,
  initialVersion,
  isFinalized,
  previousRelease,
  releaseText,
  type ClusterVersion,
} from '../state/cluster-version.ts';
import type { Announcement, Lineage, MemberRelease } from './announcement.ts';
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
  /** False if a leader in that region runs the previous release, and announces only its features. */
  readonly readsAnnouncements: boolean;
  readonly clusterVersion: ClusterVersion;
  readonly lineage: Lineage | undefined;
  readonly roster: Roster | null;
  /** When the latest announcement arrived, in either form. */
  readonly atMs: number;
}

/** Regions announce themselves every second. */
export const rosterAgeMsMax = 3_000;

const [previous, current] = [releaseText(previousRelease), releaseText(currentRelease)];

/** Why two regions do not replicate. The other side gets the text as a WebSocket close reason, which leaves 105 bytes. */
export const rejections: Readonly<Record<'oldRegion' | 'olderCluster', string>> = {
  oldRegion: `the cluster version is ${current}, and the region has a node of ${previous}: upgrade all of its nodes to ${current}`,
  olderCluster: `a new region cannot join an older cluster: finalize that, or recreate the region with clusterVersion=${previous}`,
};

const unannounced: RegionVersion = {
  readsAnnouncements: false,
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

  constructor(own: Versions) {
    this.#own = own;
  }

  of(region: RegionId): RegionVersion | null {
    return this.#byRegion.get(region) ?? null;
  }

  recordAnnouncement(region: RegionId, announcement: Announcement, atMs: number): void {
    const { clusterVersion = initialVersion, lineage, members, regions = [] } = announcement;
    const known = this.of(region) ?? unannounced;
    // The leaders of other partitions may lag, so they count only until partition 0 has sent a roster.
    if (members === undefined && known.roster !== null) return;
    const roster = members === undefined ? null : { members, regions, atMs };
    this.#byRegion.set(region, { readsAnnouncements: true, clusterVersion, lineage, roster, atMs });
  }

  /**
   * Records that a leader in `region` has announced its features in the format of 0.3. `isCurrent` means that it also
   * reads announcements.
   */
  recordFeatures(region: RegionId, { isCurrent, atMs }: { isCurrent: boolean; atMs: number }): void {
    const known = this.of(region) ?? unannounced;
    if (isCurrent) return void this.#byRegion.set(region, { ...known, readsAnnouncements: true, atMs });
    // A recent roster that names an old node already accounts for this leader.
    const { roster } = known;
    if (roster === null || atMs - roster.atMs > rosterAgeMsMax || !hasOldMember(roster))
      this.#byRegion.set(region, { ...unannounced, lineage: 'upgraded', atMs });
  }

  /** The reason why the region is rejected, or null if it is not. */
  rejectionOf(region: RegionId): string | null {
    const other = this.#byRegion.get(region);
    const { cluster, lineage } = this.#own;
    if (other === undefined || isFinalized(cluster) === isFinalized(other.clusterVersion)) return null;
    // Exactly one side is finalized. `isOrdered` means that an operator finalized it; otherwise it was created as
    // finalized.
    if (!isFinalized(cluster))
      return lineage === 'upgraded' && !other.clusterVersion.isOrdered ? rejections.olderCluster : null;
    if (!cluster.isOrdered) return other.lineage === 'upgraded' ? rejections.olderCluster : null;
    return !other.readsAnnouncements || hasOldMember(other.roster) ? rejections.oldRegion : null;
  }

  /** False if only announcements may pass: the region is rejected, or may still turn out to belong to an older cluster. */
  isLinked(region: RegionId): boolean {
    const other = this.#byRegion.get(region);
    const { cluster } = this.#own;
    if (other === undefined) return true;
    const isUndecided = other.lineage === undefined && !isFinalized(other.clusterVersion);
    return !(isUndecided && isFinalized(cluster) && !cluster.isOrdered) && this.rejectionOf(region) === null;
  }
}

function hasOldMember(roster: Roster | null): boolean {
  return roster?.members.some(({ release }) => release !== null && release < currentRelease) === true;
}
