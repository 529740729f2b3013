import { equalBytes } from '@skerry/base';
import type { CausalContext } from './context.ts';
import { entryName, type DotEntry } from './dot-entries.ts';
import type { DotStore } from './dot-store.ts';
import type { Dot } from './dot.ts';
import { latestStamp } from './lifetime.ts';
import { compareStamps } from './stamp.ts';
import type { CounterState } from './types/counter/counter.ts';
import type { DocumentState } from './types/document/document.ts';
import { withoutArrived } from './types/map/fields.ts';
import type { Part } from './types/registry.ts';
import { partOf, type Discarded, type Value } from './value.ts';

/*
 * A stale write is one that a replica applied although it was never committed. Its writer has skipped its dot (write
 * ID), which other replicas therefore count as seen. A join (see `joinValues`) drops the write, but would not bring
 * back the values that it replaced, so this file restores them from the other side. If the write was committed after
 * all, the other side has replaced those values too, and there is nothing to restore.
 */

/**
 * A writer skips at least this many consecutive dots: far more than the writes in the uncommitted entries of one
 * leader.
 */
export const skippedDotsMin: number = 2 ** 24;
/** At least this many dots after a stale dot are skipped too. */
const skippedAfterMin = skippedDotsMin / 2;

export interface StaleCheck {
  /** The dots that the value's own replica has applied and knows to be committed. */
  readonly confirmed: CausalContext;
  /** The value of the other side of a join, and the dots that this side has applied. */
  readonly other: Value | null;
  readonly seen: CausalContext;
  /** Receives the values that cannot be separated from a stale write. */
  readonly discarded: Discarded[];
}

/** Returns the value with the writes restored that its stale writes replaced and that the other side still has. */
export function undoStaleWrites(value: Value | null, check: StaleCheck): Value | null {
  if (value === null) return null;
  const parts = value.parts.map((part) => {
    const other = partOf(check.other, part.type);
    return other === null ? part : undoInPart(part, other, check);
  });
  return { parts };
}

function mayBeStale(dot: Dot, { confirmed, seen }: Pick<StaleCheck, 'confirmed' | 'seen'>): boolean {
  return !confirmed.has(dot) && seen.hasRange(dot.replica, dot.sequence, dot.sequence + skippedAfterMin);
}

/** Both parts have the same type. */
function undoInPart(part: Part, otherPart: Part, check: StaleCheck): Part {
  const other = <T extends Part>(_like: T): T => otherPart as T;
  switch (part.type) {
    case 'register': {
      const hasReplaced = part.value !== null && compareStamps(other(part).stamp, part.stamp) < 0;
      return hasReplaced && mayBeStale(part.dot, check) ? otherPart : part;
    }
    case 'counter':
      return undoInCounter(part, other(part), check);
    case 'set':
      return { ...part, writes: restoreReplaced(part.writes, other(part).writes, { check, mayReplace: sameElement }) };
    case 'map': {
      const writes = restoreReplaced(part.writes, other(part).writes, {
        check,
        mayReplace: (a, b) => a.field === b.field,
      });
      return { ...part, writes, removedEarly: withoutArrived(part.removedEarly, writes.context) };
    }
    case 'document':
      recordDependents(part, other(part), check);
      return { ...part, writes: restoreReplaced(part.writes, other(part).writes, { check }) };
    case 'flag':
      return { ...part, writes: restoreReplaced(part.writes, other(part).writes, { check }) };
    case 'multiRegister':
      return { ...part, writes: restoreReplaced(part.writes, other(part).writes, { check }) };
    case 'boundedCounter':
      // The stale write replaced the account of a region log that has ended, and such an account is dropped anyway.
      return part;
  }
}

function sameElement(a: DotEntry<Uint8Array>, b: DotEntry<Uint8Array>): boolean {
  return equalBytes(a.payload, b.payload);
}

function staleEntries<T>(store: DotStore<T>, other: DotStore<T>, check: StaleCheck): readonly DotEntry<T>[] {
  const keyCheck = { confirmed: check.confirmed, seen: other.context };
  return store.entries
    .values()
    .filter(({ dot }) => mayBeStale(dot, check) || mayBeStale(dot, keyCheck))
    .filter((entry) => !other.entries.has(entryName(entry)));
}

/**
 * Restores the entries of `other` that a stale write in `store` may have replaced. By default, a write may replace any
 * entry.
 */
function restoreReplaced<T>(
  store: DotStore<T>,
  other: DotStore<T>,
  { check, mayReplace = () => true }: { check: StaleCheck; mayReplace?: (a: DotEntry<T>, b: DotEntry<T>) => boolean },
): DotStore<T> {
  const stale = staleEntries(store, other, check);
  if (stale.length === 0) return store;
  // The result may be merged with the stale write again before its replica has seen the skipped dots, so add them to
  // the key's context.
  const context = store.context.clone();
  for (const { dot } of stale) context.addRange(dot.replica, dot.sequence, dot.sequence + skippedAfterMin);
  let { entries } = store;
  for (const entry of other.entries.values()) {
    if (!context.has(entry.dot) || entries.has(entryName(entry))) continue;
    const isNew = !store.context.has(entry.dot);
    if (isNew || stale.some((one) => mayReplace(one, entry))) entries = entries.with(entry);
  }
  return { entries, context };
}

/** The changes of other writers may depend on a stale chunk, and Automerge does not show them without it. */
function recordDependents(part: DocumentState, other: DocumentState, check: StaleCheck): void {
  const [stale] = staleEntries(part.writes, other.writes, check);
  if (stale === undefined || part.writes.entries.values().every(({ dot }) => dot.replica === stale.dot.replica)) return;
  const stamp = latestStamp(part);
  check.discarded.push({ reason: 'laterStamp', loser: part, stamp, winnerStamp: stamp });
}

/** A stale increment after a stale reset ends a generation that its writer has in fact continued. */
function undoInCounter(part: CounterState, other: CounterState, check: StaleCheck): CounterState {
  const entries = new Map(part.entries);
  for (const [replica, { endedBelow }] of part.entries) {
    const theirs = other.entries.get(replica);
    if (theirs !== undefined && endedBelow > theirs.endedBelow && mayBeStale({ replica, sequence: endedBelow }, check))
      entries.set(replica, theirs);
  }
  return { ...part, entries };
}
