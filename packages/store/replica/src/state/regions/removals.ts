import type { RegionId } from '@skerry/base';
import { stampAfter, stampMax } from '@skerry/crdt';
import { recordFeature, safeEvictionFeature } from '../upgrades/features.ts';
import type { StateHeader } from '../header.ts';
import { count, map, record, region as regionName, stamp, type Field } from '../encoding/record.ts';
import type { Removal, Removals } from './departure-records.ts';
import { originState } from './region-log.ts';
import { resetRole } from './region-roles.ts';
import { endComparison } from './uncompared.ts';

export const removalLayout: Field<Removal> = record<Removal>({ generation: count, changedAt: stamp });
export const removalsLayout: Field<Removals> = map(regionName, removalLayout);

/** True if the region was removed, and no operator has added it again. */
export function isRemoved({ removals }: Pick<StateHeader, 'removals'>, region: RegionId): boolean {
  return (removals?.get(region)?.generation ?? 0) % 2 === 1;
}

export function isNewerRemoval({ removals }: StateHeader, region: RegionId, { generation }: Removal): boolean {
  return generation > (removals?.get(region)?.generation ?? 0);
}

/** The record that removes the region if it is listed, and that reuses its name if it is removed. */
export function nextRemoval(header: StateHeader, region: RegionId): Removal {
  const known = header.removals?.get(region);
  const latest = stampMax(header.clock, (header.regions.get(region) ?? known)?.changedAt ?? header.clock);
  return { generation: (known?.generation ?? 0) + 1, changedAt: stampAfter(latest, 0, header.origin) };
}

/** Stores the record unless it is outdated, and takes a removed region out of the state. Returns true if anything changed. */
export function recordRemoval(header: StateHeader, region: RegionId, removal: Removal): boolean {
  if (!isNewerRemoval(header, region, removal)) return false;
  header.removals = new Map(header.removals).set(region, removal);
  header.clock = stampMax(header.clock, removal.changedAt);
  // A removal and the reuse that follows it share one role generation, so a role that was chosen for the reuse stays.
  resetRole(header, region, Math.ceil(removal.generation / 2));
  const known = header.regions.get(region);
  if (known === undefined || !isRemoved(header, region)) return true;
  header.regions.delete(region);
  endComparison(header, region, header.uncompared?.get(region) ?? 0);
  // This partition may have missed the eviction.
  recordFeature(safeEvictionFeature, header);
  // If the name is reused with the old disks, that region must start a new log, as a restored one does.
  const last = known.report?.origin;
  if (last !== undefined && !header.origins.has(last)) header.origins.set(last, originState(region));
  for (const log of header.origins.values()) if (log.region === region) log.ended = true;
  return true;
}
