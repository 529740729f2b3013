import {
  intersection,
  intervalBytesMax,
  intervalOf,
  prefixInterval,
  type Answer,
  type IntervalResult,
  type KeyInterval,
  type RangeOperation,
  type Selection,
} from '@skerry/api';
import type { Partition } from '../partition.ts';
import { scanInterval, scanIntervalDescending, type KeyStateScan } from '../state/history/interval-reader.ts';
import type { Steps } from '../state/history/reader.ts';
import { Selector } from '../state/history/selection.ts';
import { errorAnswer } from '../writes/answers.ts';
import type { IntervalCounts } from './interval-counts.ts';
import { itemHeapBytes } from './read-cache.ts';

/* An error response. */

export type Failure = Extract<Answer, { kind: 'error' }>;

/** The size of the entries that an unfinished read has collected. */
export interface HeldBytes {
  bytes: number;
}

export interface Selected extends IntervalResult {
  /** The latest revision of a key or tombstone in the interval, and that of a deletion without a tombstone. Only with `lastChange`. */
  readonly changed: number;
  readonly removed: number;
}

export interface SelectionContext {
  readonly partition: Partition;
  readonly revision: number;
  readonly counts: IntervalCounts;
  readonly held: HeldBytes;
}

/** Scans for the keys of a `range` with a selection. */
export function selectInterval(operation: RangeOperation, context: SelectionContext): Steps<Selected | Failure> {
  const { select = {}, within, lastChange } = operation;
  const { key, end } = intervalOf(operation);
  const isPage = select.countOnly === true || (select.limit !== undefined && (select.sortBy ?? 'key') === 'key');
  return isPage && end !== undefined && within === undefined && lastChange !== true
    ? selectPage({ key, end }, select, context)
    : selectFromAll(operation, context);
}

/** Reads only up to the first key after the page. */
function* selectPage(
  interval: Required<KeyInterval>,
  select: Selection,
  context: SelectionContext,
): Steps<Selected | Failure> {
  const { partition, revision, counts } = context;
  const { limit = 0, countOnly = false, descending = false } = select;
  const selector = new Selector(select);
  if (!countOnly) {
    const scan = { revision, isWithoutValues: isWithoutValues(select), wantedCount: limit + 1 };
    const states = (descending ? scanIntervalDescending : scanInterval)(partition.state, interval, scan);
    const failure = yield* collect(states, selector, { ...context, isDone: () => selector.isFull });
    if (failure !== null) return failure;
  }
  const { entries, more, count: visited } = selector.result();
  const count = more || countOnly ? yield* counts.count(partition.state, interval, revision) : visited;
  counts.record({ ...interval, revision, count });
  const last = entries.at(-1)?.key;
  // The next page lies in the rest of the interval, which here includes the last key. Filters may have skipped keys before that one.
  if (more && last !== undefined && visited === limit + 1) {
    const rest = descending ? { key: interval.key, end: `${last}\0` } : { key: last, end: interval.end };
    counts.record({ ...rest, revision, count: count - limit + 1 });
  }
  return { entries, count, more, changed: 0, removed: 0 };
}

function* selectFromAll(operation: RangeOperation, context: SelectionContext): Steps<Selected | Failure> {
  const { partition, revision, counts } = context;
  const { state } = partition;
  const { select = {}, within, lastChange = false } = operation;
  const fullInterval = intervalOf(operation);
  const parts = within?.flatMap((prefix) => intersection(fullInterval, prefixInterval(prefix)) ?? []) ?? [fullInterval];
  const selector = new Selector(select);
  let [changed, matchCount, removed] = [0, 0, 0];
  const onMatch = (modRevision: number): void => {
    changed = Math.max(changed, modRevision);
    matchCount++;
  };
  const scan = { revision, isWithoutValues: isWithoutValues(select), onDeletion: lastChange ? onMatch : undefined };
  for (const part of parts) {
    matchCount = 0;
    const failure = yield* collect(scanInterval(state, part, scan), selector, { ...context, onMatch });
    if (failure !== null) return failure;
    // Without any match, `readInterval` reports the read's revision as the last change.
    if (lastChange && part.end !== undefined && (matchCount > 0 || parts.length > 1))
      removed = Math.max(removed, yield* state.values.history.removals.latestIn(part, matchCount > 0));
  }
  const result = selector.result();
  if (fullInterval.end !== undefined && within === undefined)
    counts.record({ key: fullInterval.key, end: fullInterval.end, revision, count: result.count });
  return { changed, removed, ...result };
}

interface CollectContext extends SelectionContext {
  readonly onMatch?: (modRevision: number) => void;
  readonly isDone?: () => boolean;
}

function* collect(
  states: KeyStateScan,
  selector: Selector,
  { partition, held, onMatch, isDone }: CollectContext,
): Steps<Failure | null> {
  const { intervalKeysMax = Number.POSITIVE_INFINITY } = partition.turn.options;
  for (const found of states) {
    if (found === undefined) {
      yield;
      continue;
    }
    onMatch?.(found.modRevision);
    selector.add(found);
    held.bytes = selector.bytes + selector.size * itemHeapBytes;
    if (selector.bytes > intervalBytesMax) return tooLarge(`would exceed ${intervalBytesMax} bytes`);
    if (selector.size > intervalKeysMax)
      return tooLarge(`would have more than ${intervalKeysMax} keys, which is too many for this node's heap`);
    if (isDone?.() === true) break;
  }
  return null;
}

function isWithoutValues({ countOnly, keysOnly, sortBy }: Selection): boolean {
  return countOnly === true || (keysOnly === true && sortBy !== 'value');
}

function tooLarge(reason: string): Failure {
  return errorAnswer('LIMIT_EXCEEDED', `the response ${reason}; read fewer keys at a time`) as Failure;
}
