import { compareText } from '@skerry/base';
import type {
  Answer,
  ClientRequest,
  HistoryAnswer,
  HistoryEntry,
  HistoryOperation,
  HistoryStatusAnswer,
  RangeAnswer,
} from '@skerry/api';
import { pageBytesMax } from '../reads/merge.ts';

export type HistoryQuery = Extract<ClientRequest['operation'], { kind: 'history' | 'range' | 'historyStatus' }>;

export function isHistoryQuery(operation: ClientRequest['operation']): operation is HistoryQuery {
  return operation.kind === 'history' || operation.kind === 'range' || operation.kind === 'historyStatus';
}

/** A page continues at `revision`, after the first `skip` of its changes that match the request. */
export interface HistoryPosition {
  readonly revision: number;
  readonly skip: number;
}

/** `PARTITION:REVISION:SKIP` for each partition that has more, separated by commas, then `_` and the number of partitions. */
const cursorPattern = /^\d{1,5}:\d{1,15}:\d{1,9}(?:,\d{1,5}:\d{1,15}:\d{1,9})*_\d{1,5}$/;

export function formatPositions(
  positions: ReadonlyMap<number, HistoryPosition>,
  partitionCount: number,
): string | null {
  const parts = Array.from(positions, ([partition, { revision, skip }]) => `${partition}:${revision}:${skip}`);
  return parts.length === 0 ? null : `${parts.join(',')}_${partitionCount}`;
}

/** Returns null if the text is not a valid cursor. */
export function parsePositions(
  cursor: string,
): { positions: Map<number, HistoryPosition>; partitionCount: number } | null {
  if (!cursorPattern.test(cursor)) return null;
  const [parts = '', count] = cursor.split('_');
  const positions = parts.split(',').map((part): [number, HistoryPosition] => {
    const [partition = 0, revision = 0, skip = 0] = part.split(':').map(Number);
    return [partition, { revision, skip }];
  });
  return { positions: new Map(positions), partitionCount: Number(count) };
}

/** The position after `entry`, which follows the position `from`. */
export function positionAfter(from: HistoryPosition | undefined, { revision }: HistoryEntry): HistoryPosition {
  return { revision, skip: from?.revision === revision ? from.skip + 1 : 1 };
}

export function entryBytes({ key, value, message }: HistoryEntry): number {
  return key.length + (value?.length ?? 0) + (message?.length ?? 0);
}

export function timedOutQuery({ kind }: HistoryQuery): Answer {
  if (kind === 'history') return { kind, entries: [], next: null, conflicts: false, timeout: true };
  if (kind === 'range') return { kind, entries: [], next: null, timeout: true };
  return { kind: 'error', code: 'NO_LEADER', detail: 'a partition did not respond in time' };
}

/** Merges the responses for disjoint sets of partitions. None of them may be an error. */
export function mergeQuery(operation: HistoryQuery, answers: readonly Answer[], partitionCount: number): Answer {
  if (answers.length === 1) return answers[0] as Answer;
  if (answers.some((answer) => 'timeout' in answer && answer.timeout)) return timedOutQuery(operation);
  if (operation.kind === 'history')
    return mergeHistories(operation, answers as readonly HistoryAnswer[], partitionCount);
  if (operation.kind === 'range') return mergeRanges(answers as readonly RangeAnswer[], operation.limit);
  const partitions = (answers as readonly HistoryStatusAnswer[]).flatMap((answer) => answer.partitions);
  return { kind: 'historyStatus', partitions: partitions.sort((a, b) => a.partition - b.partition) };
}

/** Nothing is known beyond the last key of a truncated page, so the merged page ends there too. */
function mergeRanges(pages: readonly RangeAnswer[], limit: number): RangeAnswer {
  const end = pages.flatMap(({ next }) => next ?? []).sort(compareText)[0] ?? null;
  const known = pages.flatMap(({ entries }) => entries).filter(({ key }) => end === null || compareText(key, end) <= 0);
  known.sort((a, b) => compareText(a.key, b.key));
  let bytes = 0;
  const entries = known.slice(0, limit).filter(({ value, current }) => {
    const hasRoom = bytes < pageBytesMax;
    bytes += (value?.length ?? 0) + (current?.value?.length ?? 0);
    return hasRoom;
  });
  return {
    kind: 'range',
    entries,
    next: entries.length < known.length ? (entries.at(-1)?.key ?? null) : end,
    timeout: false,
  };
}

/** Interleaves the pages by time. Each page keeps its own order even if clocks went backwards, so one position per partition suffices. */
function mergeHistories(
  { limit, before }: HistoryOperation,
  pages: readonly HistoryAnswer[],
  partitionCount: number,
): HistoryAnswer {
  const queues = pages.map(({ entries, next }) => ({ left: [...entries].reverse(), next: parsePositions(next ?? '') }));
  const entries: HistoryEntry[] = [];
  for (let bytes = 0; entries.length < limit && bytes < pageBytesMax;) {
    // The entries that follow a truncated page may be newer than the remaining entries of the other pages.
    if (queues.some(({ left, next }) => left.length === 0 && next !== null)) break;
    const newest = queues.reduce((best, one) => (newestTime(one.left) > newestTime(best.left) ? one : best));
    const entry = newest.left.pop();
    if (entry === undefined) break;
    entries.push(entry);
    bytes += entryBytes(entry);
  }
  const reached = parsePositions(before ?? '')?.positions ?? new Map<number, HistoryPosition>();
  for (const entry of entries) reached.set(entry.partition, positionAfter(reached.get(entry.partition), entry));
  const positions = new Map(queues.flatMap(({ next }) => [...(next?.positions ?? [])]));
  for (const { partition, revision } of queues.flatMap(({ left }) => left)) {
    const last = reached.get(partition);
    positions.set(partition, { revision, skip: last?.revision === revision ? last.skip : 0 });
  }
  return {
    kind: 'history',
    entries,
    next: formatPositions(positions, partitionCount),
    conflicts: false,
    timeout: false,
  };
}

function newestTime(left: readonly HistoryEntry[]): number {
  return left.at(-1)?.timeMs ?? -1;
}
