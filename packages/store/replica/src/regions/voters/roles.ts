import type { RegionId } from '@skerry/base';
import { newerRoles, noRoles, roleOf, unrecordedSetting, type RegionRoles } from '../../state/regions/region-roles.ts';
import type { VoterRecord } from '../../state/regions/voter-record.ts';
import type { LinkedReplica } from '../region-links.ts';

/** Which regions should vote, as the state and the beats of partition 0 tell. */
export class Roles {
  readonly #replicas: readonly LinkedReplica[];
  /** The maps from other regions' beats that have nothing newer than the committed roles. */
  readonly #merged: WeakSet<RegionRoles> = new WeakSet();

  constructor(replicas: readonly LinkedReplica[]) {
    this.#replicas = replicas;
  }

  shouldVote(region: RegionId): boolean {
    const { state, nodeContext } = this.#first;
    const setting = region === nodeContext.options.region && this.isOwnUnrecorded;
    return setting ? nodeContext.options.voting !== false : roleOf(state.header.roles, region).isVoting;
  }

  /** True while this region's setting is about to be recorded. */
  get isOwnUnrecorded(): boolean {
    const { state, nodeContext } = this.#first;
    return unrecordedSetting(state.header.roles, nodeContext.options) !== null;
  }

  /**
   * True if the incarnation that sent `record` may become a voter. Its own beats must say so too, because its record can
   * arrive before the role from its setting.
   */
  isCandidate(region: RegionId, record: VoterRecord): boolean {
    const { links } = this.#first;
    if (!this.shouldVote(region)) return false;
    const items = links.beats.copies.of(region)?.items;
    if (items?.roles === undefined || items.voters?.incarnation !== record.incarnation) return false;
    return roleOf(items.roles, region).isVoting;
  }

  /** The roles that the leader must commit: newer ones from another region, or else the one from this region's setting. */
  uncommitted(): RegionRoles {
    const { state, nodeContext, links } = this.#first;
    const { roles, regions } = state.header;
    for (const region of regions.keys()) {
      const offered = links.beats.copies.of(region)?.items.roles;
      if (offered === undefined || this.#merged.has(offered) || !nodeContext.regionVersions.isLinked(region)) continue;
      const newer = newerRoles(roles, offered);
      if (newer.size > 0) return newer;
      this.#merged.add(offered);
    }
    const own = unrecordedSetting(roles, nodeContext.options);
    return own === null ? noRoles : new Map([[nodeContext.options.region, own]]);
  }

  get #first(): LinkedReplica {
    return this.#replicas[0] as LinkedReplica;
  }
}
