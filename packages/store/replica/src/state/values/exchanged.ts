import { replicaId, type RegionId } from '@skerry/base';
import {
  compareStamps,
  isTombstone,
  joinValues,
  partOf,
  stampAfter,
  stampMax,
  undoStaleWrites,
  valueStamp,
  withoutCollectedEdits,
  expiredForm,
  losesRenewedContent,
  visiblePart,
  type Discarded,
  type JoinResult,
  type Value,
} from '@skerry/crdt';
import { hasRule } from '../legacy/replay-rules.ts';
import type { StateHeader } from '../header.ts';
import { publishedValue, type KeyRecord } from './key-record.ts';
import type { Machine } from '../machine.ts';
import type { JoinedValues } from '../regions/region-changes.ts';
import type { Positions } from '../regions/region-record.ts';
import { predates, requestComparisons } from '../regions/uncompared.ts';
import { sameParts, sameRegister } from './value-comparison.ts';
import { laterPositions } from './tombstones.ts';
import { decodeAttributedValue, keptAttributes, type AttributedValue } from '../history/attributes.ts';

/* The parts of the state machine that are needed to merge the values that anti-entropy fetches from another region. */

type State = Pick<Machine, 'header' | 'values' | 'regions' | 'owns'>;

/**
 * Merges a page of another region's values by causal context. Either side may have collected tombstones that the other
 * side never received.
 */
export function join(machine: State, page: JoinedValues): void {
  const { header, values, owns } = machine;
  if (values.expiry.hasUnpublished) values.publishExpiriesOf(page.values);
  const localContextOf = header.takenAway.seenWith(header.context);
  const remoteContextOf = page.takenAway.seenWith(page.context);
  for (const { key, value: bytes } of page.values) {
    if (!owns(key)) continue;
    const theirs = bytes === null ? null : decodeAttributedValue(bytes);
    const offered = partOf(theirs?.value ?? null, 'register');
    if (offered?.value != null && !localContextOf(key).has(offered.dot)) values.repeatLaterDelete(key, offered);
    const current = values.read(key);
    const sides = withoutStaleEffects(header, page, { own: current?.value ?? null, other: theirs?.value ?? null });
    const { state, discarded } = joinValues(
      { value: sides.own, seen: localContextOf(key), collected: header.collected },
      { value: sides.other, seen: remoteContextOf(key), collected: page.collected },
    );
    const joined = { state, discarded: [...sides.discarded, ...discarded] };
    const register = partOf(current?.value ?? null, 'register');
    const next = partOf(joined.state, 'register');
    if (register !== null && (next === null || compareStamps(next.stamp, register.stamp) < 0)) {
      // No later write replaces the register, so record it as collected now. Anti-entropy may be interrupted before
      // this partition adopts the other region's causal context.
      header.collected = stampMax(header.collected, register.stamp);
      // The register comes from an earlier log of this region. After a restore, the other region may have a different
      // write under the same dot, so record the loss in the conflict ledger.
      const { replica } = register.dot;
      if (replica !== header.origin && header.origins.get(replica)?.region === machine.regions.own) {
        const loss = {
          reason: 'laterStamp',
          loser: register,
          stamp: register.stamp,
          winnerStamp: page.collected,
        } as const;
        values.conflicts.recordDiscarded([loss], {
          key,
          value: { parts: [{ ...register, value: null }] },
          region: page.region,
          own: false,
        });
      }
    }
    storeMerged(machine, { key, current, theirs, joined }, page);
  }
}

interface Sides {
  readonly own: Value | null;
  readonly other: Value | null;
}

/** Either side may have writes of a sole survivor that were never committed. */
export function withoutStaleEffects(
  header: Pick<StateHeader, 'clusterVersion' | 'context'>,
  { context }: Pick<JoinedValues, 'context'>,
  { own, other }: Sides,
): Sides & { readonly discarded: readonly Discarded[] } {
  const discarded: Discarded[] = [];
  if (!hasRule(header.clusterVersion, 'tracksStaleMerges')) return { own, other, discarded };
  const mine = undoStaleWrites(own, { confirmed: header.context, other, seen: context, discarded });
  const theirs = undoStaleWrites(other, { confirmed: context, other: own, seen: header.context, discarded });
  if (!hasRule(header.clusterVersion, 'checksDocumentOrigins')) return { own: mine, other: theirs, discarded };
  const isBefore08 = !hasRule(header.clusterVersion, 'readsLongChangeHeaders');
  return {
    own: withoutCollectedEdits(mine, { value: theirs, seen: context, isBefore08 }, discarded),
    other: withoutCollectedEdits(theirs, { value: mine, seen: header.context, isBefore08 }, discarded),
    discarded,
  };
}

interface MergedKey {
  readonly key: string;
  readonly current: KeyRecord | null;
  readonly theirs: AttributedValue | null;
  readonly joined: JoinResult;
}

export function storeMerged(
  { header, values, regions }: State,
  { key, current, theirs, joined: { state, discarded } }: MergedKey,
  { region, positions }: { readonly region: RegionId; readonly positions: Positions },
): void {
  const alive = current === null || discarded.length > 0 ? null : visiblePart(publishedValue(current));
  if (current !== null && alive !== null && losesRenewedContent(alive, state, values.expiry.timeMs))
    values.conflicts.recordLostToExpiry(key, current.value, { winner: state ?? expiredForm(current.value), region });
  if (state === null) {
    if (current === null) return;
    regions.recordMergeFrom(positions);
    // The delete's timestamp was collected with its tombstone, so use the lowest one that it can have had.
    return values.remove(key, current, stampAfter(valueStamp(current.value), 0, replicaId(0)));
  }
  values.conflicts.recordDiscarded(discarded, { key, value: state, region, own: false });
  if (current !== null && sameParts(current.value, state)) return;
  regions.recordMergeFrom(positions);
  if (predates(state, header.collected)) requestComparisons(header);
  const isSameRegister = current !== null && sameRegister(current.value, state);
  const lease = isSameRegister ? current.lease : values.keptSession(current, state);
  const lockIndex = isSameRegister ? current.lockIndex : undefined;
  const attributes = keptAttributes(state, current) ?? keptAttributes(state, theirs);
  values.history.note = attributes?.note ?? null;
  values.put(key, { value: state, lease, given: null, lockIndex, attributes }, current);
  values.history.note = null;
  if (!isTombstone(state)) return values.applyFollowUp(key, state);
  // The tombstone also covers earlier local removals, so it waits for this region's positions too.
  values.tombstones.addExchanged(key, state, {
    positions: laterPositions(positions, values.own.positions()),
    number: ++header.exchangedTombstones,
    clusterMs: header.clusterMs,
  });
}
