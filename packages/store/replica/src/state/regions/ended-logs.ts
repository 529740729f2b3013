import type { RegionId, ReplicaId } from '@skerry/base';
import type { StateHeader } from '../header.ts';
import { isRemoved } from './removals.ts';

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
