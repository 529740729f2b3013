import { diffArrays } from 'diff';

/** The items `from` up to `to` of the old sequence are replaced by the items `newFrom` up to `newTo` of the new one. */
export interface Hunk {
  readonly from: number;
  readonly to: number;
  readonly newFrom: number;
  readonly newTo: number;
}

/** The search takes time proportional to the length times the number of edits, so it gives up beyond this many. */
const editsMax = 1_000;

/**
 * Returns the ranges in which two sequences differ, from the last to the first, so that each can be applied at its own
 * position. If they differ in too many items, a single range covers all differences.
 */
export function diffSequences<T>(before: readonly T[], after: readonly T[]): Hunk[] {
  let start = 0;
  let [end, newEnd] = [before.length, after.length];
  while (start < end && start < newEnd && before[start] === after[start]) start++;
  while (end > start && newEnd > start && before[end - 1] === after[newEnd - 1]) {
    end--;
    newEnd--;
  }
  if (start === end && start === newEnd) return [];
  // Without a `timeout`, the result depends only on the two sequences.
  const changes = diffArrays(before.slice(start, end), after.slice(start, newEnd), { maxEditLength: editsMax });
  if (changes === undefined) return [{ from: start, to: end, newFrom: start, newTo: newEnd }];
  const hunks: Hunk[] = [];
  for (const { added, removed, count } of changes.toReversed()) {
    const [from, newFrom] = [added ? end : end - count, removed ? newEnd : newEnd - count];
    if (added || removed) {
      // A removal and the insertion beside it are one replacement.
      const later = hunks.at(-1)?.from === end && hunks.at(-1)?.newFrom === newEnd ? hunks.pop() : undefined;
      hunks.push({ from, to: later?.to ?? end, newFrom, newTo: later?.newTo ?? newEnd });
    }
    [end, newEnd] = [from, newFrom];
  }
  return hunks;
}
