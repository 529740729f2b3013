import type { RegionId } from '@skerry/base';
import type { Partition } from '../partition.ts';
import { isAtLeast } from '../state/cluster-version.ts';
import { newerRoles, noRoles, roleOf, unrecordedSetting, type RegionRoles } from '../state/regions/region-roles.ts';
import type { VoterRecord } from '../state/regions/voter-record.ts';

/** Which regions should vote, as the state and the beats of partition 0 tell. Before cluster version 0.5, all should. */
export class Roles {
  readonly #partitions: readonly Partition[];
  /** The maps from other regions' beats that have nothing newer than the committed roles. */
  readonly #merged: WeakSet<RegionRoles> = new WeakSet();

  constructor(partitions: readonly Partition[]) {
    this.#partitions = partitions;
  }

  shouldVote(region: RegionId): boolean {
    const { state, turn } = this.#first;
    const setting = region === turn.options.region && this.isOwnUnrecorded;
    return setting ? turn.options.voting !== false : roleOf(state.header.roles, region).isVoting;
  }

  /** True while this region's setting is about to be recorded. A new region gets cluster version 0.5 a moment after its start. */
  get isOwnUnrecorded(): boolean {
    const { state, turn } = this.#first;
    return turn.versions.mayReach(5) && unrecordedSetting(state.header.roles, turn.options) !== null;
  }

  /**
   * True if the incarnation that sent `record` may become a voter. Its own beats must say so too, because its record can
   * arrive before the role from its setting.
   */
  isCandidate(region: RegionId, record: VoterRecord): boolean {
    const { links, turn } = this.#first;
    if (!this.shouldVote(region)) return false;
    if (!turn.versions.mayReach(5)) return true;
    const items = links.beats.copies.of(region)?.items;
    if (items?.roles === undefined || items.voters?.incarnation !== record.incarnation) return false;
    return roleOf(items.roles, region).isVoting;
  }

  /** The roles that the leader must commit: newer ones from another region, or else the one from this region's setting. */
  uncommitted(): RegionRoles {
    const { state, turn, links } = this.#first;
    const { roles, regions, clusterVersion } = state.header;
    if (!isAtLeast(clusterVersion, 5)) return noRoles;
    for (const region of regions.keys()) {
      const offered = links.beats.copies.of(region)?.items.roles;
      if (offered === undefined || this.#merged.has(offered) || !turn.regionVersions.isLinked(region)) continue;
      const newer = newerRoles(roles, offered);
      if (newer.size > 0) return newer;
      this.#merged.add(offered);
    }
    const own = unrecordedSetting(roles, turn.options);
    return own === null ? noRoles : new Map([[turn.options.region, own]]);
  }

  get #first(): Partition {
    return this.#partitions[0] as Partition;
  }
}
