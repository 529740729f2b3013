/**
 * The naive model of a value with a deadline. It keeps every write for good, with all the writes that it had seen, and
 * derives the value from them. It consults no clock, and shares no code with the store.
 */
import type { ExpiringType } from './history.ts';

export interface ModelWrite {
  readonly region: number;
  /** The true times between which the write took effect in its region. */
  readonly fromMs: number;
  readonly toMs: number;
  readonly saw: readonly ModelWrite[];
  /** The value that `saw` merges to, whether it was hidden or not. */
  readonly found: Merged | null;
  /** True for a delete, and for a write to a hidden key. */
  readonly clears: boolean;
  /** Null for a delete and for `expire`. */
  readonly item: number | null;
  /** The deadline that the write gives, which is infinite for "never". */
  readonly givenMs: number | null;
  /** Stands for the timestamp of a register's set or delete. It is 0 for all other writes. */
  readonly rank: number;
  /** True if a majority of the regions had the write by `toMs`. */
  readonly isOnMajority?: boolean;
}

export interface Merged {
  /** The writes whose items the value holds. */
  readonly content: readonly ModelWrite[];
  readonly deadlineMs: number;
}

/** Returns the values to which the writes may merge. There are several only where the rules leave the deadline open. */
export function merge(type: ExpiringType, writes: readonly ModelWrite[]): (Merged | null)[] {
  const content = contentOf(type, writes);
  const [first] = content;
  if (first === undefined) return [null];
  const deadlines = type === 'register' ? [registerDeadline(first, writes)] : mergedDeadlines(content, writes);
  return deadlines.map((deadlineMs) => ({ content, deadlineMs }));
}

export function highestRank(writes: readonly ModelWrite[]): number {
  return Math.max(0, ...writes.map(({ rank }) => rank));
}

function contentOf(type: ExpiringType, writes: readonly ModelWrite[]): ModelWrite[] {
  const removed = writes.flatMap(({ clears, found }) => (clears ? (found?.content ?? []) : []));
  const left = writes.filter((write) => write.item !== null && !removed.includes(write));
  if (type === 'register') return left.filter(({ rank }) => rank === highestRank(writes));
  if (type !== 'document') return left;
  // A change of a document is lost with the document on which it was built.
  const ended = removed.flatMap(creationsOf);
  return left.filter((write) => !creationsOf(write).some((creation) => ended.includes(creation)));
}

/** The content to which a write was added. */
function baseOf({ clears, found }: ModelWrite): readonly ModelWrite[] {
  return clears ? [] : (found?.content ?? []);
}

function creationsOf(write: ModelWrite): ModelWrite[] {
  return baseOf(write).length === 0 ? [write] : baseOf(write).flatMap(creationsOf);
}

/** A register has the deadline of its winning write, as changed by each `expire` that found that write. */
function registerDeadline(winner: ModelWrite, writes: readonly ModelWrite[]): number {
  const bound = [winner, ...writes.filter((write) => write.item === null && baseOf(write).includes(winner))];
  const latest = bound.filter((write) => !bound.some(({ saw }) => saw.includes(write)));
  return Math.max(...latest.map(({ givenMs }) => givenMs ?? Infinity));
}

/** The latest deadline wins among those that no later deadline has replaced, and no delete has removed. */
function mergedDeadlines(content: readonly ModelWrite[], writes: readonly ModelWrite[]): number[] {
  const isCleared = (write: ModelWrite): boolean => writes.some(({ clears, saw }) => clears && saw.includes(write));
  const givers = writes.filter(({ givenMs }) => givenMs !== null);
  const isReplaced = (write: ModelWrite): boolean => givers.some(({ saw }) => saw.includes(write));
  const certain: number[] = [];
  const possible: number[] = [];
  for (const write of givers.filter((one) => !isReplaced(one) && !isCleared(one))) {
    const base = baseOf(write);
    const givenMs = write.givenMs ?? Infinity;
    if (content.some((one) => one === write || base.includes(one))) certain.push(givenMs);
    // The content that an `expire` found is deleted, but a concurrent update of that content survives.
    else if (content.some((one) => baseOf(one).some((older) => base.includes(older)))) possible.push(givenMs);
  }
  for (const write of content.filter((one) => one.givenMs === null && !isReplaced(one))) {
    const base = baseOf(write);
    if (write.found === null || base.every((one) => content.includes(one))) continue;
    // The update has survived a concurrent delete, so it keeps the deadline that it saw. It is open whether that
    // also holds against a concurrent change of that deadline, and whether the lack of a deadline counts as "never".
    const isChanged = givers.some(
      (giver) => !write.saw.includes(giver) && !isCleared(giver) && baseOf(giver).some((one) => base.includes(one)),
    );
    // If that content has merely not arrived yet, the update need not count against a given deadline either.
    (isChanged || !base.some(isCleared) || write.found.deadlineMs === Infinity ? possible : certain).push(
      write.found.deadlineMs,
    );
  }
  // A delete can remove a later deadline, and miss older content that had not reached its region. That content must not
  // become permanent. It is open whether it has its own deadline or a removed one.
  // An update covers the content that it saw too, because it repeats the deadline that it found.
  const removed = givers.filter(isCleared);
  const repeaters = writes.filter(
    ({ item, clears, found }) => item !== null && !clears && (found?.deadlineMs ?? Infinity) < Infinity,
  );
  for (const write of content) {
    const given = givers.filter(({ saw }) => saw.includes(write));
    const replacements = given.length > 0 ? given : repeaters.filter(({ saw }) => saw.includes(write));
    if (replacements.length === 0 || !replacements.every(isCleared)) continue;
    const ownMs = write.givenMs ?? (write.clears ? undefined : write.found?.deadlineMs) ?? Infinity;
    possible.push(ownMs, ...removed.flatMap(({ givenMs }) => givenMs ?? []));
  }
  const candidates = [...certain, ...possible].map((deadlineMs) => Math.max(deadlineMs, ...certain));
  return candidates.length === 0 ? [Infinity] : [...new Set(candidates)];
}
