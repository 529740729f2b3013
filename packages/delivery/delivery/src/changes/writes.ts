import { compareText, partitionPoint, utf8Encode } from '@skerry/base';
import { timeOfVersion } from '@skerry/delivery-records';
import { parentPartition, parseBypassMessage, type HistoryEntry } from '@skerry/protocol';
import { hashOf } from '../record.ts';
import { commitIn, emptyLine, type ChangeLine } from './lines.ts';

/*
 * Groups history entries into lines, and tracks the position after each line. A position consists of revisions and not of times,
 * because the leaders of two partitions have different clocks, and a time repeats while a new leader's clock is behind.
 */

export type Write = Pick<
  HistoryEntry,
  | 'key'
  | 'partition'
  | 'revision'
  | 'timeMs'
  | 'region'
  | 'author'
  | 'message'
  | 'version'
  | 'deleted'
  | 'expired'
  | 'expiresAtMs'
>;

/**
 * The writes of a partition up to `revision` have been listed. A revision that came from another region can have several authors, and
 * thus several lines. `through` then is the hash of the last listed attribution in it. Unlike a count, that survives a split.
 */
export type PartitionPosition = readonly [partition: number, revision: number, through?: string];
export type HistoryPosition = readonly PartitionPosition[];

/** Writes that are further apart are separate changes, even if they have the same author and message, or none. */
export const lineGapMsMax = 5_000;
/** The partitions of one transaction may give it timestamps this far apart, so an event in between does not divide it. */
export const transactionSpreadMs = 100;

/** The writes of one revision that have the same attribution. They always share a line. */
interface Unit {
  readonly first: Write;
  readonly attribution: string;
  readonly writes: Write[];
}

/** A line, and the position after it. */
export interface WriteLine {
  readonly line: ChangeLine & { readonly timeMs: number };
  readonly writes: readonly Write[];
  readonly position: HistoryPosition;
}

/** Gives each partition a position. Both halves of a split continue the revisions of their parent, so a new partition inherits its position. */
export function inherit(
  position: HistoryPosition,
  partitions: readonly number[],
  initialCount: number,
): HistoryPosition {
  const known = new Map(position.map(([partition, ...rest]) => [partition, rest]));
  return partitions.map((partition) => {
    let id = partition;
    while (id >= initialCount && !known.has(id)) id = parentPartition(id, initialCount);
    const [revision, through] = known.get(id) ?? [0];
    return through === undefined ? [partition, revision] : [partition, revision, through];
  });
}

/** The last revision whose writes have all been listed. */
export function completeRevision([, revision, through]: PartitionPosition): number {
  return through === undefined ? revision : revision - 1;
}

interface Grouping {
  readonly from?: HistoryPosition;
  /** The revision up to which each partition was read. */
  readonly heads?: HistoryPosition;
  /** The sorted times of the other lines, such as promotions. The writes on both sides of one are not adjacent. */
  readonly eventTimes?: readonly number[];
}

/** Groups the writes after `from` into lines, oldest first. `before` is the position before the first line. */
export function writeLines(
  writes: readonly Write[],
  { from = [], heads = [], eventTimes = [] }: Grouping = {},
): { readonly before: HistoryPosition; readonly lines: readonly WriteLine[] } {
  const queues = queuesOf(writes, from);
  const ends = new Map(heads.map(([partition, revision]) => [partition, revision]));
  for (const { partition, revision } of writes) ends.set(partition, Math.max(ends.get(partition) ?? 0, revision));
  const reached = new Map(from.map((one) => [one[0], one]));
  const positionNow = (): HistoryPosition =>
    Array.from(ends, ([partition, end]): PartitionPosition => {
      const [next, last] = [queues.get(partition)?.at(-1)?.first.revision, reached.get(partition)];
      if (next === undefined) return [partition, end];
      return last?.[1] === next ? last : [partition, next - 1];
    });
  const before = positionNow();
  const lines: WriteLine[] = [];
  for (let next = oldestOf(queues); next !== undefined;) {
    const group: Write[] = [];
    for (let last = next; next !== undefined && continues(last, next, eventTimes); next = oldestOf(queues)) {
      const { partition, revision } = next.first;
      queues.get(partition)?.pop();
      reached.set(partition, [partition, revision, next.attribution]);
      for (const write of next.writes) group.push(write);
      last = next;
    }
    lines.push({ line: lineOf(group), writes: group, position: positionNow() });
  }
  return { before, lines };
}

/** The units of each partition that follow `from`, newest first. */
function queuesOf(writes: readonly Write[], from: HistoryPosition): Map<number, Unit[]> {
  const hashes = new Map<string, string>();
  const units = new Map<string, Unit>();
  for (const write of writes) {
    // Expiries get their own lines. Cursors contain these hashes, so the text of other writes must not change.
    const text = write.expired ? 'expired' : JSON.stringify([write.region, write.author, write.message]);
    const attribution = hashes.get(text) ?? hashOf(utf8Encode(text));
    hashes.set(text, attribution);
    const name = `${write.partition} ${write.revision} ${attribution}`;
    if (units.get(name)?.writes.push(write) === undefined)
      units.set(name, { first: write, attribution, writes: [write] });
  }
  const listed = new Map(from.map(([partition, ...rest]) => [partition, rest]));
  const queues = new Map<number, Unit[]>();
  const newestFirst = (a: Unit, b: Unit): number =>
    b.first.revision - a.first.revision || compareText(b.attribution, a.attribution);
  for (const unit of [...units.values()].sort(newestFirst)) {
    const { partition, revision } = unit.first;
    const [last = -1, through] = listed.get(partition) ?? [];
    const isNew = revision > last || (revision === last && compareText(unit.attribution, through ?? '~') > 0);
    if (isNew && queues.get(partition)?.push(unit) === undefined) queues.set(partition, [unit]);
  }
  return queues;
}

/** Partitions are interleaved by time, and each keeps its own order. */
function oldestOf(queues: ReadonlyMap<number, readonly Unit[]>): Unit | undefined {
  let oldest: Unit | undefined;
  for (const queue of queues.values()) {
    const unit = queue.at(-1);
    if (unit !== undefined && unit.first.timeMs < (oldest?.first.timeMs ?? Infinity)) oldest = unit;
  }
  return oldest;
}

function continues(last: Unit, next: Unit, eventTimes: readonly number[]): boolean {
  if (last.attribution !== next.attribution || Math.abs(next.first.timeMs - last.first.timeMs) > lineGapMsMax)
    return false;
  // An expiry has the version of the value that it ends.
  if (next.first.expired) return true;
  // After a partition, this region commits within moments what another one wrote over a long time.
  const [lastMs, nextMs] = [timeOfVersion(last.first.version), timeOfVersion(next.first.version)];
  if (Math.abs(nextMs - lastMs) > lineGapMsMax) return false;
  return (
    nextMs - lastMs <= transactionSpreadMs ||
    (firstAfter(eventTimes, lastMs + transactionSpreadMs) ?? Infinity) > nextMs + transactionSpreadMs
  );
}

function firstAfter(times: readonly number[], timeMs: number): number | undefined {
  return times[partitionPoint(times.length, (at) => (times[at] as number) <= timeMs)];
}

/** The writes are oldest first, and have the same attribution. */
function lineOf(writes: readonly Write[]): WriteLine['line'] {
  const { region = null, author = null, message: stored = null, expired } = writes[0] ?? {};
  const { bypass, message } = parseBypassMessage(stored);
  const latest = new Map(writes.map((write) => [write.key, write]));
  const keys = [...latest.keys()].sort(compareText);
  const deadlines = [...latest.values()].flatMap(({ key, deleted, expiresAtMs }) =>
    deleted || expiresAtMs === undefined ? [] : [{ key, expiresAtMs }],
  );
  return {
    ...emptyLine('write'),
    timeMs: writes.reduce((newest, { timeMs }) => Math.max(newest, timeMs), 0),
    region,
    author,
    message,
    commit: commitIn(message),
    bypass,
    keys,
    deleted: keys.filter((key) => latest.get(key)?.deleted),
    ...(expired && { expired }),
    ...(deadlines.length > 0 && { deadlines }),
  };
}
