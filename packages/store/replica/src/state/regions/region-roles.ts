import type { RegionId } from '@skerry/base';
import { bool, count, map, record, region, uint48, type Field } from '../encoding/record.ts';

/** Whether a region should vote. The voter set follows the roles one change at a time. */
export interface RegionRole {
  readonly isVoting: boolean;
  /** True if an operator's command chose the role, so that the region's setting no longer applies. */
  readonly isOrdered: boolean;
  /** Rises when the region is removed, so that no earlier role applies to a later region of that name. */
  readonly generation: number;
  /**
   * Within a generation, the highest rank wins. A command uses the wall clock. A setting only adds 1 to the rank that it replaces, so a rebuilt
   * region cannot override a command that it has not learned of yet.
   */
  readonly rank: number;
}

/** A last-writer-wins map that all regions share. It is replaced on every change, never mutated. */
export type RegionRoles = ReadonlyMap<RegionId, RegionRole>;

export const noRoles: RegionRoles = new Map();

const defaultRole: RegionRole = { isVoting: true, isOrdered: false, generation: 0, rank: 0 };

export const regionRolesLayout: Field<RegionRoles> = map(
  region,
  record<RegionRole>({ isVoting: bool, isOrdered: bool, generation: count, rank: uint48 }),
);

export function roleOf(roles: RegionRoles | undefined, name: RegionId): RegionRole {
  return roles?.get(name) ?? defaultRole;
}

/** Ties go to a command, and then to voting. */
export function compareRoles(a: RegionRole, b: RegionRole): number {
  return (
    a.generation - b.generation ||
    a.rank - b.rank ||
    Number(a.isOrdered) - Number(b.isOrdered) ||
    Number(a.isVoting) - Number(b.isVoting)
  );
}

/** The entries of `offered` that win over those of `known`. */
export function newerRoles(known: RegionRoles | undefined, offered: RegionRoles): RegionRoles {
  return new Map([...offered].filter(([name, role]) => compareRoles(role, roleOf(known, name)) > 0));
}

export function mergeRoles(header: { roles?: RegionRoles | undefined }, offered: RegionRoles): void {
  const newer = newerRoles(header.roles, offered);
  if (newer.size > 0) header.roles = new Map([...(header.roles ?? []), ...newer]);
}

/** Gives the name of a removed region the default role. `generation` counts the removals of the name. */
export function resetRole(header: { roles?: RegionRoles | undefined }, name: RegionId, generation: number): void {
  mergeRoles(header, new Map([[name, { ...defaultRole, generation }]]));
}

/** The role that an operator's command at `wallMs` puts in the place of `known`. */
export function orderedRole(known: RegionRole, isVoting: boolean, wallMs: number): RegionRole {
  return { ...known, isVoting, isOrdered: true, rank: Math.max(known.rank + 1, Math.floor(wallMs)) };
}

/** The role that a region must still record for its setting `voting`, or null if there is none. */
export function unrecordedSetting(
  roles: RegionRoles | undefined,
  { region: name, voting = true }: { readonly region: RegionId; readonly voting?: boolean },
): RegionRole | null {
  const known = roleOf(roles, name);
  return known.isOrdered || known.isVoting === voting ? null : { ...known, isVoting: voting, rank: known.rank + 1 };
}
