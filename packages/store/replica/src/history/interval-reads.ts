import {
  inInterval,
  intervalOf,
  type Answer,
  type IntervalResult,
  type KeyInterval,
  type KeyState,
  type RangeAnswer,
  type RangeEntry,
  type RangeOperation,
  type RangeSummary,
} from '@skerry/api';
import { IntervalCounts, intervalCountsBytes } from '../state/history/interval-counts.ts';
import { currentState, revisionErrorOf } from '../state/history/interval-reader.ts';
import type { Steps } from '../state/history/reader.ts';
import { Selector, stateBytes } from '../state/history/selection.ts';
import { errorAnswer } from '../writes/answers.ts';
import { historyDisabled } from './history-queries.ts';
import { selectInterval, type Failure, type HeldBytes, type Selected } from './interval-selection.ts';
import type { ReadCache } from '../reads/read-cache.ts';
import { singlePartitionRequired } from './revisions.ts';
import type { ReadableReplica } from '../reads/readable-replica.ts';

/* Serves a `range` with a selection, in a region with one partition. */

/**
 * A node that has had no contact with its leader for this long counts as having no quorum. An election normally takes
 * less.
 */
export const noQuorumAfterMs = 1_000;
/** After a pause of the process, the leader's messages are already waiting, so a node with a connection to it waits briefly. */
const connectedWaitMs = 250;

interface Wait {
  readonly run: () => void;
  readonly isOpen: () => boolean;
}

/** Runs a consistent read once the interval's pending writes are promoted and this node has caught up with the leader. */
export function whenReadable(
  { pending, pendingWriteBarriers, lockedKeyReads }: ReadableReplica,
  interval: KeyInterval,
  wait: Wait,
): void {
  const isIncluded = (key: string): boolean => inInterval(key, interval);
  if (pending.count === 0) return lockedKeyReads.whenReadable(isIncluded, wait);
  const keys = interval.end === undefined ? [interval.key] : pending.keysWithPrefix('').filter(isIncluded);
  const held = keys.flatMap((key) => [...pending.ofKey(key)]);
  pendingWriteBarriers.wait(held, () => lockedKeyReads.whenReadable(isIncluded, wait), wait.isOpen);
}

/**
 * Runs `wait` once the node has no quorum. If the node has never had contact with a leader, the time counts from
 * `startedMs`.
 */
export function whenWithoutQuorum(replica: ReadableReplica, startedMs: number, wait: Wait): void {
  const { nodeContext, staleness, quiet } = replica;
  const leftMs = (): number =>
    noQuorumAfterMs - Math.min(quiet.msSinceQuiet, staleness.ms ?? nodeContext.now.monoMs - startedMs);
  const check = (): void => {
    if (!wait.isOpen()) return;
    if (leftMs() <= 0) wait.run();
    else nodeContext.at(nodeContext.now.monoMs + leftMs(), check);
  };
  if (replica.canPropose) nodeContext.at(nodeContext.now.monoMs + Math.max(connectedWaitMs, leftMs()), check);
  else check();
}

/** The response to a read of one key at the latest revision, which takes one lookup; null: the read needs {@link readInterval}. */
export function readKey(replica: ReadableReplica, operation: RangeOperation, isLocal: boolean): Answer | null {
  const { key, select = {}, within } = operation;
  const { state } = replica;
  const { isEnabled, revision } = state.header.history;
  if (operation.prefix || operation.end !== undefined || within !== undefined || !isEnabled) return null;
  if ((operation.revision ?? revision) !== revision) return null;
  const found = currentState(state, key);
  if (found === null && operation.lastChange === true) return null;
  const selector = new Selector(select);
  if (found !== null) selector.add(found);
  const lastChange = operation.lastChange === true ? found?.modRevision : undefined;
  const { entries, count, more } = selector.result();
  return answerOf(replica, { entries: entries.map(toRangeEntry), count, more, revision, lastChange }, isLocal);
}

/** The result that all callers of one read share. */
export interface IntervalOutcome extends Pick<IntervalResult, 'count' | 'more'> {
  readonly entries: readonly RangeEntry[];
  /** The latest revision when the read began. */
  readonly revision: number;
  readonly lastChange: number | undefined;
}

type Found = Selected & Pick<IntervalOutcome, 'entries'>;

interface ReadContext {
  readonly cache: ReadCache;
  readonly held: HeldBytes;
}

/** Reads the interval in steps. The first step fixes the revision, so later writes are not visible. */
export function* readInterval(
  replica: ReadableReplica,
  operation: RangeOperation,
  context: ReadContext,
): Steps<IntervalOutcome | Answer> {
  const { state } = replica;
  const meta = state.header.history;
  const latest = meta.revision;
  const { revision = latest } = operation;
  if (!meta.isEnabled) return historyDisabled;
  if (state.header.split.modulus > 1) return singlePartitionRequired;
  const problem = revisionErrorOf(meta, revision);
  if (problem === 'compacted') return errorAnswer('HISTORY_TRIMMED', `revision ${revision} was compacted`);
  if (problem !== null)
    return errorAnswer('REVISION_UNKNOWN', `revision ${revision} does not exist yet; the latest one is ${latest}`);
  const found = yield* findOrSelect(replica, operation, context);
  if ('kind' in found) return found;
  const { entries, count, more, changed, removed } = found;
  // The last change includes deletions, which can matter only for an interval or a missing key.
  const isExistingKey = intervalOf(operation).end === undefined && count > 0;
  const index =
    changed === 0 ? revision : Math.min(revision, Math.max(changed, removed, isExistingKey ? 0 : meta.lastRemoval));
  return { entries, count, more, revision: latest, lastChange: operation.lastChange === true ? index : undefined };
}

function* findOrSelect(
  replica: ReadableReplica,
  operation: RangeOperation,
  { cache, held }: ReadContext,
): Steps<Found | Failure> {
  const { meta, purges } = replica.state.values.history;
  const { select = {}, within, lastChange, separator, revision = meta.revision } = operation;
  const { key, end } = intervalOf(operation);
  // Only a purge changes the past.
  const past = revision === meta.revision ? null : [revision, purges.addedCount];
  const name = JSON.stringify(['range', meta.generation, key, end, select, within, lastChange, separator, past]);
  const known = cache.find<Found>(name);
  if (known !== undefined) return known;
  const reservation = cache.reserve<Found>(name, past !== null ? null : end === undefined ? { key } : { key, end });
  const counts = cache.getOrCreate(`counts ${meta.generation}`, intervalCountsBytes, () => new IntervalCounts());
  const selected = yield* selectInterval(operation, { replica, revision, counts, held });
  if ('kind' in selected) return selected;
  if (select.keysOnly !== true && selected.entries.some(({ value }) => value === null))
    return errorAnswer('HISTORY_TRIMMED', `a value of revision ${revision} was purged`) as Failure;
  const entries = selected.entries.map(toRangeEntry);
  const found = { ...selected, entries };
  reservation.fill(found, { items: entries, bytes: entries.reduce((sum, entry) => sum + stateBytes(entry), 0) });
  return found;
}

export function answerOf(
  replica: ReadableReplica,
  { entries, count, more, revision, lastChange }: IntervalOutcome,
  isLocal: boolean,
): RangeAnswer {
  const summary: { -readonly [Name in keyof RangeSummary]: RangeSummary[Name] } = {
    count,
    more,
    revision,
    term: replica.currentTerm,
    hasLeader: !isLocal || replica.canPropose,
  };
  const stalenessMs = isLocal ? replica.staleness.ms : undefined;
  if (stalenessMs !== undefined) summary.stalenessMs = stalenessMs;
  if (lastChange !== undefined) summary.lastChange = lastChange;
  return { kind: 'range', entries, next: null, timeout: false, summary };
}

/** Extends the object in place, because copying it with spread syntax would take as long as the rest of the read. */
function toRangeEntry(state: KeyState): KeyState & RangeEntry {
  const entry = state as KeyState & { version: null; purged: boolean };
  entry.version = null;
  entry.purged = false;
  return entry;
}
