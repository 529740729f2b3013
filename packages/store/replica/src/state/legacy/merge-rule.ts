import type { RegionId, ReplicaId } from '@skerry/base';
import { compareStamps, isTombstone, type Operation, type Stamp } from '@skerry/crdt';
import { causalMergeFeature } from '../upgrades/features.ts';
import type { StateHeader } from '../header.ts';
import type { EntryPosition } from '../regions/own-log.ts';
import type { RegionEntry } from '../regions/region-entry.ts';
import type { OriginState } from '../regions/region-log.ts';
import type { Positions } from '../regions/region-record.ts';
import type { SettledWrite, Values } from '../values/values.ts';

/*
 * The merge rule of 0.1, which assumes that a region has applied every delete whose tombstone another region has collected.
 *
 * Every replica starts from an empty state on this rule, and leaves it at the command `enableCausalMerge`. Any other default would give
 * two releases different states for the same log. A new partition commits it before any write, so only the entries that 0.1 and
 * 0.2 wrote are applied by this rule. `commands.ts` explains why this directory exists.
 */

export function usesLegacyMerge({ features }: Pick<StateHeader, 'features'>): boolean {
  return !features.has(causalMergeFeature);
}

/** The counterpart of {@link Values.applyRemote}. `isEnded` is true if the entry's region has left the log, or is evicted. */
export function applyByLegacyRule(
  { header, values }: { readonly header: StateHeader; readonly values: Values },
  entry: RegionEntry,
  { at, region, isEnded }: { readonly at: EntryPosition; readonly region: RegionId; readonly isEnded: boolean },
): readonly SettledWrite[] {
  const remote = values.beginRemote(entry, at, region);
  for (const { key, op } of entry.effects) {
    values.observeRemote(op, region);
    // The write already arrived as an offer, and may have been deleted and collected since.
    if (isEnded && header.context.has(op.dot)) continue;
    const current = values.read(key);
    const remainder = isEnded ? values.remainderOf(op, { key, current }) : op;
    if (remainder === null) header.context.add(op.dot);
    else if (isEnded && (current === null || isTombstone(current.value)) && mayBeDeleted(remainder, header.collected)) {
      header.takenAway.record(key, op.body, header.context);
      values.conflicts.recordLostWrite(op, { key, reason: 'superseded', winnerStamp: header.collected });
    } else values.mergeRemote({ key, op }, { remainder, current }, remote);
  }
  return values.endRemote(remote);
}

/**
 * True if a tombstone that beats this write from an ended log may have been collected, because collection no longer
 * waited for that region. An existing tombstone may belong to an earlier delete in the same log. The region that
 * applied the entry first still had the tombstone, so a write that survived there arrives through anti-entropy. Until
 * then its dot must stay out of the causal context, or the merge would treat the write as removed.
 */
function mayBeDeleted({ body, stamp }: Operation, collected: Stamp): boolean {
  return body.type !== 'delete' && compareStamps(stamp, collected) <= 0;
}

/**
 * True if the partition is on the legacy rule and a region is evicted. That region may itself have evicted all others, and offer its
 * writes later, so all log entries and legacy tombstones are retained.
 */
export function retainsForEvicted(header: StateHeader): boolean {
  return usesLegacyMerge(header) && [...header.regions.values()].some(({ outSince }) => outSince !== null);
}

/**
 * The ended logs whose surviving entries have reached every region, so that nothing needs to wait for later positions.
 * `common` holds the positions that all regions have reached.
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
