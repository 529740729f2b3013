import { interruptible } from '@skerry/base';
import { summariesMax } from '../rollout/ending/cleanup.ts';
import { listText } from '../rollout/records/reasons.ts';
import { sleep, type RolloutCallOptions } from '../rollout/records/store.ts';
import { decodeCursor, encodeCursor, requireOrigin, type Cursor } from './cursor.ts';
import { gapLine, type ChangeLine } from './lines.ts';
import { readLostWrites, withAuthors, type LedgerRead } from './lost-writes.ts';
import { readHistory, type HistoryRead } from './read-history.ts';
import { eventsAfter, positionBefore, type RolloutEvent, type RolloutPosition } from './rollout-position.ts';
import { RolloutReader, type DescribedEvent } from './rollout-reader.ts';
import { readRuleEvents, type RuleEvent } from './rule-events.ts';
import { sourceOf, type ChangesClient, type Source } from './source.ts';

/*
 * Merges the history of a prefix with its rollouts, the changes of its rules, and its lost writes. Following is a series of reads, each
 * from the cursor of the one before.
 */

interface ChangesOptions extends RolloutCallOptions {
  /** The most writes that one read holds in memory. A gap takes the place of the older ones. The default is 100,000. */
  readonly entriesMax?: number;
  /** Milliseconds since the Unix epoch. The default is `Date.now`. */
  readonly wallClock?: () => number;
}

export interface ReadChangesOptions extends ChangesOptions {
  /** A `Date`, or milliseconds since the Unix epoch. */
  readonly since: Date | number;
}

export interface FollowChangesOptions extends ChangesOptions {
  /** Without this and `cursor`, only later changes are listed. */
  readonly since?: Date | number | undefined;
  /** Resumes after the line that had this cursor. It takes precedence over `since`. */
  readonly cursor?: string | undefined;
  /** The time between two reads. The default is 1000. It grows if the records of the rollouts fill many pages. */
  readonly intervalMs?: number;
  /** Called once, when the lines of the first read have been consumed, with the cursor after them. */
  readonly onCaughtUp?: (cursor: string) => void;
}

/** Allows for the clocks of regions: once this region has caught up, a later record is at most this much older than the newest one. */
const settleMs = 300_000;
const catchUpEveryMs = 60_000;
const pagesPerInterval = 4;

/** Lists the changes under a prefix that the token may read, oldest first. It reads the home region, and never fails over. */
export async function readChanges(
  db: ChangesClient,
  prefix: string,
  options: ReadChangesOptions,
): Promise<ChangeLine[]> {
  const reader = new ChangeReader(sourceOf(db, prefix, options), { ...options, needsCursors: false });
  const read = await reader.read(Number(options.since));
  return Array.from(merge(read), ({ line }) => line).filter((line) => line !== null);
}

/**
 * Like {@link readChanges}, but continues until the signal aborts, and then rejects with `ABORTED`. Resumed from a line's cursor, it
 * omits and repeats no change, or yields a gap. It rejects with the `DeliveryError` `BAD_CURSOR` in any other region.
 */
export function followChanges(
  db: ChangesClient,
  prefix: string,
  options: FollowChangesOptions = {},
): AsyncGenerator<ChangeLine & { readonly cursor: string }, void, undefined> {
  return interruptible(options, (own) => changeLines(db, prefix, own));
}

async function* changeLines(
  db: ChangesClient,
  prefix: string,
  options: FollowChangesOptions,
): AsyncGenerator<ChangeLine & { readonly cursor: string }, void, undefined> {
  const { since = Infinity, cursor: given, intervalMs = 1_000, signal } = options;
  const reader = new ChangeReader(sourceOf(db, prefix, options), { ...options, needsCursors: true });
  let from = given === undefined ? Number(since) : decodeCursor(given, prefix);
  for (let [isFirst, wasOff] = [true, false]; ; isFirst = false) {
    const read = await reader.read(from);
    for (const { line, cursor } of merge(read)) {
      if (line === null) {
        from = cursor();
        if (isFirst) options.onCaughtUp?.(encodeCursor(from, prefix));
      } else if (!wasOff || line.gap?.reason !== 'history-off')
        yield { ...line, cursor: encodeCursor(cursor(), prefix) };
    }
    wasOff = read.history.gap?.gap?.reason === 'history-off';
    await sleep(db, intervalMs * Math.max(1, reader.pageCount / pagesPerInterval), signal);
  }
}

/** Everything that follows a cursor or a time. */
interface Read {
  readonly origin: Cursor['origin'];
  readonly history: HistoryRead;
  readonly ledger: LedgerRead;
  /** The events of rollouts, and the changes of rules. */
  readonly rollouts: {
    /** The position that the read began at, unless it began at a time. */
    readonly from: RolloutPosition | null;
    readonly gap: ChangeLine | null;
    readonly pending: readonly (DescribedEvent | RuleEvent)[];
    /** The position after this many of `pending`. */
    readonly positionAfter: (count: number) => RolloutPosition;
  };
}

class ChangeReader {
  readonly #source: Source;
  readonly #options: ChangesOptions;
  readonly #rollouts: RolloutReader;
  /** When to catch up with the other regions again, on the client's monotonic clock. That only keeps the cursors short. */
  #catchUpDueMs: number;

  constructor(source: Source, options: ChangesOptions & { readonly needsCursors: boolean }) {
    this.#catchUpDueMs = options.needsCursors ? -Infinity : Infinity;
    this.#source = source;
    this.#options = options;
    this.#rollouts = new RolloutReader(source);
  }

  get pageCount(): number {
    return this.#rollouts.pageCount;
  }

  async read(from: Cursor | number): Promise<Read> {
    if (Number.isNaN(from)) throw new TypeError('since must be a valid Date, or milliseconds since the Unix epoch');
    const cursor = typeof from === 'number' ? null : from;
    const rollouts = await this.#readRollouts(typeof from === 'number' ? from : from.rollouts);
    const { entriesMax = 100_000 } = this.#options;
    const ledgerFrom = typeof from === 'number' ? from : (from.ledger ?? Infinity);
    const lost = await readLostWrites(this.#source, { from: ledgerFrom, entriesMax });
    // The history comes last, so that its check of the region covers the other reads too, and a promotion comes with its writes.
    const history = await readHistory(this.#source, {
      from: typeof from === 'number' ? from : from.history,
      entriesMax,
      eventTimes: rollouts.pending.flatMap(({ line, timeMs }) => (line === null ? [] : timeMs)),
      verify: (identity) => cursor && requireOrigin(cursor, identity),
    });
    const { cluster, region, life } = history.identity;
    const ledger = {
      ...lost,
      writes: withAuthors(
        lost.writes,
        history.lines.map(({ writes }) => writes),
      ),
    };
    return { origin: { cluster, region, life: life ?? cursor?.origin.life ?? null }, history, ledger, rollouts };
  }

  async #readRollouts(from: RolloutPosition | number): Promise<Read['rollouts']> {
    const position = typeof from === 'number' ? null : from;
    const nowMs = (this.#options.wallClock ?? Date.now)();
    const isDue = this.#source.db.runtime.nowMs() >= this.#catchUpDueMs;
    if (isDue) this.#catchUpDueMs = this.#source.db.runtime.nowMs() + catchUpEveryMs;
    const hasCaughtUp = isDue && (await this.#rollouts.catchUp());
    const unlisted = new Set(position?.unlisted);
    const isWanted = ({ id, timeMs }: Pick<RolloutEvent, 'id' | 'timeMs'>): boolean =>
      typeof from === 'number' ? timeMs >= from : timeMs > from.settledMs || unlisted.has(id);
    const { events: ofRollouts, possibleAborts } = await this.#rollouts.describe(await this.#rollouts.list(), isWanted);
    const rules = await readRuleEvents(this.#source, isWanted);
    const events = [...rules.events, ...ofRollouts].sort((a, b) => a.timeMs - b.timeMs);
    const { pending, hasLate } =
      typeof from === 'number'
        ? { pending: events.filter(({ timeMs }) => timeMs >= from), hasLate: false }
        : eventsAfter(events, from);
    // Either this machine's clock or that of a record may be wrong, so the earlier one counts.
    const reachedMs = Math.floor(Math.min(nowMs, Math.max(rules.newestMs, events.at(-1)?.timeMs ?? 0))) - settleMs;
    const settledMs = Math.max(position?.settledMs ?? 0, hasCaughtUp ? reachedMs : 0);
    return {
      from: position,
      gap: hasLate ? lateLine() : trimmedLine(pending.filter((event): event is DescribedEvent => 'record' in event)),
      pending,
      positionAfter: (count) => positionBefore(pending.slice(count), { events, possibleAborts, settledMs }),
    };
  }
}

function lateLine(): ChangeLine {
  const cause = 'their records arrived much later than they were written, or the token may read more than before';
  return gapLine(
    'rollouts-late',
    `some earlier rollouts or changes of rules were not listed, because ${cause}; see skerry rollout ls`,
  );
}

function trimmedLine(pending: readonly DescribedEvent[]): ChangeLine | null {
  const counts = new Map<string, number>();
  for (const { record, prefix } of pending) if (record === 'summary') counts.set(prefix, (counts.get(prefix) ?? 0) + 1);
  const full = [...counts].filter(([, count]) => count >= summariesMax).map(([prefix]) => prefix);
  const detail = `earlier rollouts of ${listText(full)} may be missing, because a prefix keeps only its last ${summariesMax}`;
  return full.length === 0 ? null : gapLine('rollouts-trimmed', detail);
}

function joinedGap(first: ChangeLine | null, second: ChangeLine | null): ChangeLine | null {
  if (first?.gap == null || second?.gap == null) return first ?? second;
  return gapLine(second.gap.reason, `${first.gap.detail}; ${second.gap.detail}`, first.timeMs);
}

interface Step {
  readonly line: ChangeLine | null;
  readonly cursor: () => Cursor;
}

/** Yields the lines in order, and then no line with the cursor after all of them. A cursor is valid only until the next step. */
function* merge({ origin, history, ledger, rollouts }: Read): Generator<Step, void, undefined> {
  let [written, eventCount, lostCount] = [history.before, 0, 0];
  let position = rollouts.from;
  const lost = new Map(ledger.before);
  const cursor = (): Cursor => ({
    origin,
    history: written,
    rollouts: (position ??= rollouts.positionAfter(eventCount)),
    ledger: [...lost],
  });
  /** A write comes before its own loss, and after its promotion, even if both have the same time. */
  function* othersUpTo(timeMs: number): Generator<Step, void, undefined> {
    for (;;) {
      const [event, write] = [rollouts.pending[eventCount], ledger.writes[lostCount]];
      if (event !== undefined && event.timeMs <= Math.min(timeMs, write?.line.timeMs ?? Infinity)) {
        [eventCount, position] = [eventCount + 1, null];
        if (event.line !== null) yield { line: event.line, cursor };
      } else if (write !== undefined && write.line.timeMs < timeMs) {
        lostCount++;
        lost.set(write.partition, write.number);
        yield { line: write.line, cursor };
      } else return;
    }
  }
  // The cursor of a gap must not pass the gap of the rollouts. The other two share one line, because each cursor passes both.
  const gap = joinedGap(history.gap, ledger.gap);
  if (gap !== null) yield { line: gap, cursor };
  position = null;
  if (rollouts.gap !== null) yield { line: rollouts.gap, cursor };
  for (const { line, position: after } of history.lines) {
    yield* othersUpTo(line.timeMs);
    written = after;
    yield { line, cursor };
  }
  yield* othersUpTo(Infinity);
  yield { line: null, cursor };
}
