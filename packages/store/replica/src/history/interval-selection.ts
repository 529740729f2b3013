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
  prefixEnd,
} from '@skerry/api';
import { lastChangeUnder } from '../state/history/block-reads.ts';
import type { IntervalCounts } from '../state/history/interval-counts.ts';
import { scanInOrder, scanInterval, type KeyStateScan } from '../state/history/interval-reader.ts';
import type { Steps } from '../state/history/reader.ts';
import { isPage, isWithoutValues, Selector } from '../state/history/selection.ts';
import { errorAnswer } from '../writes/answers.ts';
import { itemHeapBytes } from '../reads/read-cache.ts';
import type { ReplicaContext } from '../group/replica-context.ts';
import type { Machine } from '../state/machine.ts';

/* An error response. */

/** A step skips at most this many directories. */
const directoriesPerStep = 32;

interface Listing {
  readonly prefix: string;
  readonly separator: string;
  readonly revision: number;
  readonly isWithoutValues: boolean;
}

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
  readonly replica: ReplicaContext;
  readonly revision: number;
  readonly counts: IntervalCounts;
  readonly held: HeldBytes;
}

/** Scans for the keys of a `range` with a selection. */
export function selectInterval(operation: RangeOperation, context: SelectionContext): Steps<Selected | Failure> {
  const { select = {}, within, lastChange, separator } = operation;
  const { key, end } = intervalOf(operation);
  return isPage(select) && end !== undefined && (within ?? lastChange ?? separator) === undefined
    ? selectPage({ key, end }, select, context)
    : selectFromParts(operation, context);
}

/** Reads only up to the first key after the page. */
function* selectPage(
  interval: Required<KeyInterval>,
  select: Selection,
  context: SelectionContext,
): Steps<Selected | Failure> {
  const { replica, revision, counts } = context;
  const { limit = 0, countOnly = false, descending = false } = select;
  const selector = new Selector(select);
  if (!countOnly) {
    const scan = { revision, isWithoutValues: isWithoutValues(select), wantedCount: limit + 1, descending };
    const states = scanInOrder(replica.state, interval, scan);
    const failure = yield* collect(states, selector, { ...context, isDone: () => selector.isFull });
    if (failure !== null) return failure;
  }
  const { entries, more, count: visited } = selector.result();
  const count = more || countOnly ? yield* counts.count(replica.state, interval, revision) : visited;
  counts.record({ ...interval, revision, count });
  const last = entries.at(-1)?.key;
  // The next page lies in the rest of the interval, which here includes the last key. Filters may have skipped keys before that one.
  if (more && last !== undefined && visited === limit + 1) {
    const rest = descending ? { key: interval.key, end: `${last}\0` } : { key: last, end: interval.end };
    counts.record({ ...rest, revision, count: count - limit + 1 });
  }
  return { entries, count, more, changed: 0, removed: 0 };
}

/** Reads each part of the interval that the caller may see. */
function* selectFromParts(operation: RangeOperation, context: SelectionContext): Steps<Selected | Failure> {
  const { replica, revision, counts } = context;
  const { state } = replica;
  const { select = {}, within, separator, lastChange = false } = operation;
  const fullInterval = intervalOf(operation);
  const parts = within?.flatMap((prefix) => intersection(fullInterval, prefixInterval(prefix)) ?? []) ?? [fullInterval];
  const selector = new Selector(select);
  let [changed, matchCount, removed, unvisited] = [0, 0, 0, 0];
  const onMatch = (modRevision: number): void => {
    changed = Math.max(changed, modRevision);
    matchCount++;
  };
  const scan = { revision, isWithoutValues: isWithoutValues(select), onDeletion: lastChange ? onMatch : undefined };
  const directories = separator === undefined ? null : { ...scan, prefix: operation.key, separator };
  for (const part of parts) {
    matchCount = 0;
    // A listing of directories and a count skip most keys of a prefix, so its last change comes from the index.
    if (isPrefix(part) && (directories !== null || select.countOnly === true)) {
      if (directories === null) {
        matchCount = yield* counts.count(state, part, revision);
        unvisited += matchCount;
      } else {
        const failure = yield* collect(scanDirectories(state, part, directories), selector, { ...context, onMatch });
        if (failure !== null) return failure;
      }
      if (matchCount > 0 && lastChange) onMatch(yield* lastChangeUnder(state, part));
      if (matchCount > 0 || !lastChange) continue;
    }
    const failure = yield* collect(scanInterval(state, part, scan), selector, { ...context, onMatch });
    if (failure !== null) return failure;
    // Without any match, `readInterval` reports the read's revision as the last change.
    if (lastChange && part.end !== undefined && (matchCount > 0 || parts.length > 1))
      removed = Math.max(removed, yield* state.values.history.removals.latestIn(part, matchCount > 0));
  }
  // This comes last, because a summary can replace markers during any pause.
  for (const { key, end } of lastChange ? parts : [])
    if (end !== undefined) removed = Math.max(removed, state.values.history.removals.latestSummaryOver(key));
  const { entries, more, count: visited } = selector.result();
  const count = visited + unvisited;
  if (fullInterval.end !== undefined && within === undefined && directories === null)
    counts.record({ key: fullInterval.key, end: fullInterval.end, revision, count });
  return { changed, removed, entries, count, more };
}

function isPrefix(interval: KeyInterval): interval is Required<KeyInterval> {
  return interval.end === prefixInterval(interval.key).end;
}

interface CollectContext extends SelectionContext {
  readonly onMatch?: (modRevision: number) => void;
  readonly isDone?: () => boolean;
}

function* collect(
  states: KeyStateScan,
  selector: Selector,
  { replica, held, onMatch, isDone }: CollectContext,
): Steps<Failure | null> {
  const { intervalKeysMax = Number.POSITIVE_INFINITY } = replica.nodeContext.options;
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

function tooLarge(reason: string): Failure {
  return errorAnswer('LIMIT_EXCEEDED', `the response ${reason}; read fewer keys at a time`) as Failure;
}

/**
 * Lists one level of a prefix, within an interval under it. A *directory* is the start of a key, up to and including the first separator
 * after the prefix. The scan yields the first key of each directory, and seeks past its other keys.
 */
function* scanDirectories(machine: Machine, { key, end }: Required<KeyInterval>, listing: Listing): KeyStateScan {
  const { prefix, separator, revision, isWithoutValues } = listing;
  let from: string | null = key;
  for (let seeks = 1; from !== null; seeks++) {
    const states: KeyStateScan = scanInterval(
      machine,
      { key: from, end },
      { revision, isWithoutValues, wantedCount: 1 },
    );
    from = null;
    for (const state of states) {
      yield state;
      if (state === undefined) continue;
      const at = state.key.indexOf(separator, prefix.length);
      if (at < 0) continue;
      from = prefixEnd(state.key.slice(0, at + separator.length));
      break;
    }
    if (seeks % directoriesPerStep === 0) yield;
  }
}
