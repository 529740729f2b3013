import { replicaId, type RegionId } from '@skerry/base';
import {
  compareStamps,
  isTombstone,
  joinValues,
  mergeValues,
  partOf,
  stampAfter,
  stampMax,
  undoStaleWrites,
  valueStamp,
  withoutSeen,
  type Discarded,
  type JoinResult,
  type Value,
} from '@skerry/crdt';
import { isFinalized } from '../cluster-version.ts';
import type { StateHeader } from '../header.ts';
import type { KeyRecord } from './key-record.ts';
import type { Machine } from '../machine.ts';
import type { JoinedValues, MergedValues } from '../regions/region-changes.ts';
import type { Positions } from '../regions/region-record.ts';
import { predates, requestComparisons } from '../regions/uncompared.ts';
import { sameParts, sameRegister } from './value-comparison.ts';
import { laterPositions } from './tombstones.ts';
import { decodeExchanged, keptAttributes, type AttributedValue } from './attributes.ts';

/* The parts of the state machine that are needed to merge the values that anti-entropy fetches from another region. */

type State = Pick<Machine, 'header' | 'values' | 'regions' | 'owns'>;

/**
 * Merges a page of another region's values by causal context. Either side may have collected tombstones that the other
 * side never received.
 */
export function join(machine: State, given: JoinedValues): void {
  const { header, values, owns } = machine;
  const seenHere = header.takenAway.seenWith(header.context);
  const seenThere = given.takenAway.seenWith(given.context);
  for (const { key, value: bytes } of given.values) {
    if (!owns(key)) continue;
    const current = values.read(key);
    const theirs = bytes === null ? null : decodeExchanged(bytes);
    const sides = withoutStaleEffects(header, given, { own: current?.value ?? null, other: theirs?.value ?? null });
    const { state, discarded } = joinValues(
      { value: sides.own, seen: seenHere(key), collected: header.collected },
      { value: sides.other, seen: seenThere(key), collected: given.collected },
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
          winnerStamp: given.collected,
        } as const;
        values.losers.record([loss], {
          key,
          value: { parts: [{ ...register, value: null }] },
          region: given.region,
          own: false,
        });
      }
    }
    storeMerged(machine, { key, current, theirs, joined }, given);
  }
}

interface Sides {
  readonly own: Value | null;
  readonly other: Value | null;
}

/** Either side may have writes of a sole survivor that were never committed. */
function withoutStaleEffects(
  header: StateHeader,
  { context }: JoinedValues,
  { own, other }: Sides,
): Sides & { readonly discarded: readonly Discarded[] } {
  const discarded: Discarded[] = [];
  if (!isFinalized(header.clusterVersion)) return { own, other, discarded };
  return {
    own: undoStaleWrites(own, { confirmed: header.context, other, seen: context, discarded }),
    other: undoStaleWrites(other, { confirmed: context, other: own, seen: header.context, discarded }),
    discarded,
  };
}

/**
 * Merges a page of another region's values by the legacy rule, which requires that each side has applied every delete
 * whose tombstone the other side has collected.
 */
export function merge(machine: State, given: MergedValues): void {
  const { header, values, owns } = machine;
  for (const { key, value: bytes } of given.values) {
    if (!owns(key)) continue;
    const current = values.read(key);
    const known = { mine: current?.value ?? null, seen: header.context, collected: header.collected };
    // A restored region may have made deletes that no other region will receive. It accepts those values again, because
    // the regions would otherwise never converge.
    const theirs = decodeExchanged(bytes);
    const incoming = header.reseeding === null ? withoutSeen(theirs.value, known) : theirs.value;
    const joined = current === null ? { state: incoming, discarded: [] } : mergeValues(current.value, incoming);
    storeMerged(machine, { key, current, theirs, joined }, given);
  }
}

interface Taken {
  readonly key: string;
  readonly current: KeyRecord | null;
  readonly theirs: AttributedValue | null;
  readonly joined: JoinResult;
}

function storeMerged(
  { header, values, regions }: State,
  { key, current, theirs, joined: { state, discarded } }: Taken,
  { region, positions }: { readonly region: RegionId; readonly positions: Positions },
): void {
  if (state === null) {
    if (current === null) return;
    regions.mergedFrom(positions);
    // The delete's timestamp was collected with its tombstone, so use the lowest one that it can have had.
    return values.remove(key, current, stampAfter(valueStamp(current.value), 0, replicaId(0)));
  }
  values.losers.record(discarded, { key, value: state, region, own: false });
  if (current !== null && sameParts(current.value, state)) return;
  regions.mergedFrom(positions);
  if (predates(state, header.collected)) requestComparisons(header);
  const stays = current !== null && sameRegister(current.value, state);
  const lease = stays ? current.lease : values.keptSession(current, state);
  const lockIndex = stays ? current.lockIndex : undefined;
  const attributes = keptAttributes(state, current) ?? keptAttributes(state, theirs);
  values.history.note = attributes?.note ?? null;
  values.put(key, { value: state, lease, given: null, lockIndex, attributes }, current);
  values.history.note = null;
  if (!isTombstone(state)) return values.react(key, state);
  // The tombstone also covers earlier local removals, so it waits for this region's positions too.
  values.tombstones.addExchanged(key, state, {
    positions: laterPositions(positions, values.own.positions()),
    number: ++header.exchangedTombstones,
    clusterMs: header.clusterMs,
  });
}
