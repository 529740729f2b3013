import {
  inInterval,
  intersection,
  intervalBytesMax,
  intervalOf,
  prefixInterval,
  type Answer,
  type IntervalResult,
  type KeyInterval,
  type KeyState,
  type RangeAnswer,
  type RangeEntry,
  type RangeOperation,
  type RangeSummary,
} from '@skerry/api';
import type { Partition } from '../partition.ts';
import { currentState, scanInterval, unreadable } from '../state/history/interval-reader.ts';
import type { Steps } from '../state/history/reader.ts';
import { Selector } from '../state/history/selection.ts';
import { errorAnswer } from '../writes/answers.ts';
import { historyDisabled } from './history-queries.ts';
import { severalCounters } from './revisions.ts';

/* A `range` with a selection, in a region with one partition. */

/** A node that has not heard from its leader for this long counts as having no quorum. An election normally takes less. */
export const noQuorumAfterMs = 1_000;
/** After a pause of the process, the leader's messages are already waiting, so a node with a connection to it waits briefly. */
const connectedWaitMs = 250;
/** The heap that the objects of one collected entry take. */
const entryHeapBytes = 256;

interface Wait {
  readonly run: () => void;
  readonly isOpen: () => boolean;
}

/** Runs a consistent read once the interval's pending writes are promoted and this node has caught up with the leader. */
export function whenReadable({ pending, gates, heldKeys }: Partition, interval: KeyInterval, wait: Wait): void {
  const isMeant = (key: string): boolean => inInterval(key, interval);
  if (pending.count === 0) return heldKeys.whenReadable(isMeant, wait);
  const keys = interval.end === undefined ? [interval.key] : pending.keysWith('').filter(isMeant);
  const held = keys.flatMap((key) => [...pending.ofKey(key)]);
  gates.wait(held, () => heldKeys.whenReadable(isMeant, wait), wait.isOpen);
}

/** Runs `wait` once the node has no quorum. `startedMs` stands in for the last contact of a node that has had none. */
export function whenWithoutQuorum(partition: Partition, startedMs: number, wait: Wait): void {
  const { turn, staleness } = partition;
  const leftMs = (): number => noQuorumAfterMs - (staleness.ms ?? turn.now.monoMs - startedMs);
  const check = (): void => {
    if (!wait.isOpen()) return;
    if (leftMs() <= 0) wait.run();
    else turn.at(turn.now.monoMs + leftMs(), check);
  };
  if (partition.canPropose) turn.at(turn.now.monoMs + Math.max(connectedWaitMs, leftMs()), check);
  else check();
}

/** The response to a read of one key at the latest revision, which takes one lookup; null: the read needs {@link readInterval}. */
export function readKey(partition: Partition, operation: RangeOperation, isLocal: boolean): Answer | null {
  const { key, select = {}, within } = operation;
  const { state } = partition;
  const { isEnabled, revision } = state.header.history;
  if (operation.prefix || operation.end !== undefined || within !== undefined || !isEnabled) return null;
  if ((operation.revision ?? revision) !== revision) return null;
  const found = currentState(state, key);
  if (found === null && operation.lastChange === true) return null;
  const selector = new Selector(select);
  if (found !== null) selector.add(found);
  const lastChange = operation.lastChange === true ? found?.modRevision : undefined;
  return answerOf(partition, selector.result(), { revision, lastChange, isLocal });
}

/** The size of the entries that an unfinished read has collected. */
export interface Held {
  bytes: number;
}

/** Reads in slices. The revision is fixed in the first one, so later writes do not show. */
export function* readInterval(
  partition: Partition,
  operation: RangeOperation,
  { isLocal, held }: { readonly isLocal: boolean; readonly held: Held },
): Steps<Answer> {
  const { state } = partition;
  const facts = state.header.history;
  const { select = {}, within, revision = facts.revision } = operation;
  const latest = facts.revision;
  if (!facts.isEnabled) return historyDisabled;
  if (state.header.split.modulus > 1) return severalCounters;
  const problem = unreadable(facts, revision);
  if (problem === 'compacted') return errorAnswer('HISTORY_TRIMMED', `revision ${revision} was compacted`);
  if (problem !== null)
    return errorAnswer('REVISION_UNKNOWN', `revision ${revision} does not exist yet; the latest one is ${latest}`);
  const whole = intervalOf(operation);
  const parts = within?.flatMap((prefix) => intersection(whole, prefixInterval(prefix)) ?? []) ?? [whole];
  const selector = new Selector(select);
  const { intervalKeysMax = Number.POSITIVE_INFINITY } = partition.turn.options;
  let [highest, matchCount, removed] = [0, 0, 0];
  const note = (changed: number): void => {
    highest = Math.max(highest, changed);
    matchCount++;
  };
  const scan = { revision, onDeletion: operation.lastChange === true ? note : undefined };
  for (const part of parts) {
    matchCount = 0;
    for (const found of scanInterval(state, part, scan)) {
      if (found === undefined) yield;
      else {
        note(found.modRevision);
        selector.add(found);
        held.bytes = selector.bytes + selector.size * entryHeapBytes;
        if (selector.bytes > intervalBytesMax) return tooLarge;
        if (selector.size > intervalKeysMax) return tooManyKeys(intervalKeysMax);
      }
    }
    // Without any match, the index is the revision.
    if (operation.lastChange === true && part.end !== undefined && (matchCount > 0 || parts.length > 1))
      removed = Math.max(removed, yield* state.values.history.removals.latestIn(part, matchCount > 0));
  }
  const result = selector.result();
  if (select.keysOnly !== true && result.entries.some(({ value }) => value === null))
    return errorAnswer('HISTORY_TRIMMED', `a value of revision ${revision} was purged`);
  const isExact = whole.end === undefined && result.count > 0;
  const index =
    highest === 0 ? revision : Math.min(revision, Math.max(highest, removed, isExact ? 0 : facts.lastRemoval));
  const lastChange = operation.lastChange === true ? index : undefined;
  return answerOf(partition, result, { revision: latest, lastChange, isLocal });
}

const tooLarge = errorAnswer(
  'LIMIT_EXCEEDED',
  `the response would exceed ${intervalBytesMax} bytes; read fewer keys at a time`,
);

function tooManyKeys(keysMax: number): Answer {
  return errorAnswer(
    'LIMIT_EXCEEDED',
    `the response would have more than ${keysMax} keys, which is too many for this node's heap; read fewer keys at a time`,
  );
}

function answerOf(
  partition: Partition,
  { entries, count, more }: IntervalResult,
  { revision, lastChange, isLocal }: { revision: number; lastChange: number | undefined; isLocal: boolean },
): RangeAnswer {
  const summary: { -readonly [Name in keyof RangeSummary]: RangeSummary[Name] } = {
    count,
    more,
    revision,
    term: partition.currentTerm,
    hasLeader: !isLocal || partition.canPropose,
  };
  const stalenessMs = isLocal ? partition.staleness.ms : undefined;
  if (stalenessMs !== undefined) summary.stalenessMs = stalenessMs;
  if (lastChange !== undefined) summary.lastChange = lastChange;
  return { kind: 'range', entries: entries.map(toRangeEntry), next: null, timeout: false, summary };
}

/** Extends the state in place: a copy by spreading would take as long as the rest of the read. */
function toRangeEntry(state: KeyState): RangeEntry {
  const entry = state as KeyState & { version: null; purged: boolean };
  entry.version = null;
  entry.purged = false;
  return entry;
}
