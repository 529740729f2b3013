import { compareText } from '@skerry/base';
import { contentBytes, type Answer, type ClientRequest, type ConflictEntry, type WatchEvent } from '@skerry/api';

export type ListPage = Extract<Answer, { kind: 'list' }>;
type ConflictsPage = Extract<Answer, { kind: 'conflicts' }>;

/** A page is one message, so it ends once its values exceed this size. */
export const pageBytesMax: number = 1_024 * 1_024;
/** Each partition contributes a page, and a region can have a thousand partitions. */
const mergedBytesMax = 4 * pageBytesMax;

export const timedOutList: ListPage = { kind: 'list', entries: [], next: null, timeout: true };

/** Merges the pages that several nodes returned for disjoint sets of partitions. None of them may be an error. */
export function mergeAnswers(
  { kind, limit }: Extract<ClientRequest['operation'], { kind: 'list' | 'conflicts' }>,
  answers: readonly Answer[],
): Answer {
  if (kind === 'list') return mergeLists(answers as readonly ListPage[], limit);
  const pages = answers as readonly ConflictsPage[];
  const ledgers: Map<number, ConflictEntry[]> = new Map();
  for (const entry of pages.flatMap(({ entries }) => entries)) {
    const [partition] = positionOf(entry.id);
    if (ledgers.get(partition)?.push(entry) === undefined) ledgers.set(partition, [entry]);
  }
  const unread = pages.flatMap(({ next }) => next?.split(',') ?? []).map(positionOf);
  return mergeConflicts([...ledgers.values()], limit, new Map(unread));
}

/** Nothing is known beyond the last key of a truncated page, so the merged page ends there too. */
export function mergeLists(pages: readonly ListPage[], limit: number): ListPage {
  if (pages.some(({ timeout }) => timeout)) return timedOutList;
  const end = pages.flatMap(({ next }) => next ?? []).sort(compareText)[0] ?? null;
  const known = pages.flatMap(({ entries }) => entries).filter(({ key }) => end === null || compareText(key, end) <= 0);
  const entries = known.sort((a, b) => compareText(a.key, b.key)).slice(0, limit);
  if (pages.length > 1) entries.length = countWithin(entries, mergedBytesMax);
  const next = entries.length < known.length ? (entries.at(-1)?.key ?? null) : end;
  return listPage({ entries, next }, pages);
}

/** A response that is as stale as the stalest of its parts. */
export function listPage({ entries, next }: Pick<ListPage, 'entries' | 'next'>, pages: readonly ListPage[]): ListPage {
  const stalenessMs = Math.max(...pages.map((page) => page.stalenessMs ?? Infinity));
  return { kind: 'list', entries, next, timeout: false, ...(Number.isFinite(stalenessMs) && { stalenessMs }) };
}

/** The number of entries up to and including the one that reaches `bytesMax`. */
function countWithin(entries: ListPage['entries'], bytesMax: number): number {
  let bytes = 0;
  const last = entries.findIndex(({ value, view }) => (bytes += (value?.length ?? 0) + contentBytes(view)) >= bytesMax);
  return last < 0 ? entries.length : last + 1;
}

/**
 * Merges one ledger per partition, newest record first. Each ledger keeps its own order even if clocks went backwards,
 * so one number per partition identifies exactly which records remain. `unread` has that number for partitions with
 * more records than were passed in `ledgers`.
 */
export function mergeConflicts(
  ledgers: readonly Iterable<ConflictEntry>[],
  limit: number,
  unread: Map<number, number> = new Map(),
): ConflictsPage {
  const heads: { entry: ConflictEntry; rest: Iterator<ConflictEntry> }[] = [];
  const advance = (rest: Iterator<ConflictEntry>, at: number): void => {
    const next = rest.next();
    heads.splice(at, 1, ...(next.done === true ? [] : [{ entry: next.value, rest }]));
  };
  for (const ledger of ledgers) advance(ledger[Symbol.iterator](), heads.length);
  const entries: ConflictEntry[] = [];
  for (let bytes = 0; heads.length > 0 && entries.length < limit && bytes < pageBytesMax;) {
    const newest = heads.reduce((best, head) => (head.entry.timeMs > best.entry.timeMs ? head : best));
    const { key, loser, winner } = newest.entry;
    entries.push(newest.entry);
    bytes += key.length + contentBytes(loser) + contentBytes(winner);
    advance(newest.rest, heads.indexOf(newest));
  }
  for (const [partition, number] of heads.map(({ entry }) => positionOf(entry.id))) unread.set(partition, number + 1);
  const next = Array.from(unread, (position) => position.join(':')).join(',');
  return { kind: 'conflicts', entries, next: next === '' ? null : next };
}

/** Parses `PARTITION:NUMBER`, the form of a record's id and of each part of `next`. */
export function positionOf(text: string): [partition: number, number: number] {
  const [partition, number] = text.split(':');
  return [Number(partition), Number(number)];
}

export function eventBytes({ key, value, view }: WatchEvent): number {
  return key.length + (value?.length ?? 0) + contentBytes(view ?? null);
}
