import type { RegionId } from '@skerry/base';
import type { Command } from '../../state/command.ts';
import { compareRoles, orderedRole, roleOf } from '../../state/regions/region-roles.ts';
import type { Refusal } from '../../node/refusals.ts';
import type { ReplicaContext } from '../../group/replica-context.ts';

/** An operator's decision whether a region votes. */
export interface RoleChoice {
  readonly region: RegionId;
  readonly voting: boolean;
}

export interface RoleOrder {
  /** It can be proposed any number of times. */
  readonly command: Command;
  readonly isCommitted: () => boolean;
}

/** `first` returns partition 0. */
export function roleOrder(first: () => ReplicaContext, { region, voting }: RoleChoice): RoleOrder {
  const current = (): ReturnType<typeof roleOf> => roleOf(first().state.header.roles, region);
  const role = orderedRole(current(), voting, first().nodeContext.clocks.stampMs());
  return {
    command: { kind: 'regionRoles', roles: new Map([[region, role]]) },
    isCommitted: () => compareRoles(current(), role) >= 0,
  };
}

export function refusalOfRole(
  { state, nodeContext, regionState }: ReplicaContext,
  { region, voting }: RoleChoice,
): Refusal | null {
  const { roles } = state.header;
  const all = [nodeContext.options.region, ...regionState.otherRegions({ withEvicted: false })];
  if (voting || all.some((other) => other !== region && roleOf(roles, other).isVoting)) return null;
  return {
    code: 'BAD_REQUEST',
    detail: `no other region votes, so ${region} must; first run skerry region set-voting NAME true for another region`,
  };
}
