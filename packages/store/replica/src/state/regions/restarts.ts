import type { RegionId, ReplicaId } from '@skerry/base';
import type { StateHeader } from '../header.ts';
import { areRelated, relatedId } from './restart-record.ts';

/*
 * A region cannot see that its disks are a snapshot. Its lost writes may then exist in other regions, under the dots that it would
 * use next (I40). After a restart that could hide this, a partition therefore writes under a new writer ID, unless every other
 * region first confirms that it has nothing beyond the restart. Everything else about the region stays the same.
 *
 * If another region has more, the log has *forked*: its positions name different entries in different regions. The region then
 * starts a new log, and all regions merge their states by anti-entropy, which loses nothing because no dot was reused.
 */

/** The writer ID of the last consistent write. */
export function lastWriterOf({ writer, origin }: StateHeader): ReplicaId {
  return writer ?? origin;
}

/** The writer ID of the next consistent write. */
export function nextWriterOf(header: StateHeader): ReplicaId {
  return header.restarts?.unconfirmed.at(-1)?.writer ?? lastWriterOf(header);
}

/** An ID in the family of this region's log that the partition does not know yet. */
export function unusedRelatedId(header: StateHeader, seed: number): ReplicaId {
  const id = relatedId(header.origin, seed);
  return header.origins.has(id) || header.context.lastOf(id) > 0 ? unusedRelatedId(header, seed + 1) : id;
}

/** The log that continues the writer's family, or else any log of that family. */
export function logOfWriter({ origin, origins, regions }: StateHeader, writer: ReplicaId): ReplicaId {
  const current = [origin, ...Array.from(regions.values(), ({ report }) => report?.origin ?? origin)];
  return [...current, ...origins.keys()].find((log) => areRelated(log, writer)) ?? writer;
}

export function recordRestart(
  header: StateHeader,
  { id, isCopy, position }: { readonly id: ReplicaId; readonly isCopy: boolean; readonly position: number },
): void {
  const { restarts, lastDot, context } = header;
  // A restart that no entry has followed is replaced.
  const used = restarts?.unconfirmed.filter(({ writer }) => context.lastOf(writer) > 0) ?? [];
  const restart = { position, previousWriter: lastWriterOf(header), lastDot, writer: unusedRelatedId(header, id) };
  header.restarts = { id, unconfirmed: [...used, restart], isCopy: isCopy || restarts?.isCopy === true };
}

/** An evicted region may return with lost writes, so the restarts stay until those regions have confirmed them too. */
export function confirmRestarts(
  header: StateHeader,
  { id, isByAll }: { readonly id: ReplicaId; readonly isByAll: boolean },
): void {
  if (header.restarts?.id === id)
    header.restarts = { id, unconfirmed: isByAll ? [] : header.restarts.unconfirmed, isCopy: false };
}

export function requestMerges(header: StateHeader, { isOwn }: { readonly isOwn: boolean }): void {
  const regions = [...header.regions.keys()];
  header.unmerged = { regions, index: header.applied, isOwn: isOwn || header.unmerged?.isOwn === true };
}

/** Clears the request that was made at Raft index `index`. A later request remains. */
export function endMerge(header: StateHeader, region: RegionId, index: number): void {
  if (header.unmerged?.index !== index) return;
  const regions = header.unmerged.regions.filter((other) => other !== region && header.regions.has(other));
  header.unmerged = regions.length === 0 ? undefined : { ...header.unmerged, regions };
}

/** The regions that are not evicted, and from which this partition has yet to recover the writes that its disks have lost. */
export function regionsToRecoverFrom({ unmerged, regions }: StateHeader): RegionId[] {
  return unmerged?.isOwn === true ? unmerged.regions.filter((region) => regions.get(region)?.outSince === null) : [];
}

/** True while other regions may know of takes from this region's shares of bounded counters that this partition lacks. */
export function withholdsShares(header: StateHeader): boolean {
  return header.restarts?.isCopy === true || regionsToRecoverFrom(header).length > 0;
}
