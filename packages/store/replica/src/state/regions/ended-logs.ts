import type { RegionId, ReplicaId } from '@skerry/base';
import type { StateHeader } from '../header.ts';
import type { OriginState } from './region-log.ts';
import type { Positions } from './region-record.ts';
import { isRemoved } from './removals.ts';

/**
 * The ended logs whose surviving entries have reached every region, so that nothing needs to wait for later positions.
 * Only the legacy merge rule uses this. `common` holds the positions that all regions have reached.
 *
 * A log qualifies if all regions have as much of it as this region, and have also reached its `endedAt` positions,
 * which cover any entries that were offered from it. Two logs can depend on each other, so the search starts with all
 * candidates and removes those with a missing dependency.
 */
export function fullyReplicatedLogs(
  origins: ReadonlyMap<ReplicaId, Pick<OriginState, 'applied' | 'endedAt'>>,
  common: Positions,
): ReadonlySet<ReplicaId> {
  const candidates: Map<ReplicaId, Positions> = new Map();
  for (const [origin, { applied, endedAt }] of origins)
    if (endedAt !== null && common.get(origin) === applied) candidates.set(origin, endedAt);
  for (let before = -1; before !== candidates.size;) {
    before = candidates.size;
    for (const [origin, endedAt] of candidates) {
      const isMissing = ([log, sequence]: readonly [ReplicaId, number]): boolean =>
        (common.get(log) ?? 0) < sequence && !candidates.has(log);
      if (Array.from(endedAt).some(isMissing)) candidates.delete(origin);
    }
  }
  return new Set(candidates.keys());
}

interface LocalRegion {
  readonly header: StateHeader;
  readonly region: RegionId;
}

/** True if the log's region has started another log, and so will never write to this one again. */
export function isReplaced(log: ReplicaId, { header, region }: LocalRegion): boolean {
  const known = header.origins.get(log);
  if (known === undefined) return false;
  return known.region === region ? log !== header.origin : known.ended || known.endedAt !== null;
}

/** True if no further entries of the log are awaited, because it was replaced or its region is evicted or removed. */
export function isGone(log: ReplicaId, known: LocalRegion): boolean {
  const { origins, regions } = known.header;
  const region = origins.get(log)?.region;
  if (region === undefined || log === known.header.origin) return false;
  return isReplaced(log, known) || (regions.get(region)?.outSince ?? null) !== null || isRemoved(known.header, region);
}
