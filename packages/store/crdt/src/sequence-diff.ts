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
  const hunks =
    start === end || start === newEnd ? null : shortestEdit(before.slice(start, end), after.slice(start, newEnd));
  return (hunks ?? [{ from: 0, to: end - start, newFrom: 0, newTo: newEnd - start }]).map((hunk) => ({
    from: start + hunk.from,
    to: start + hunk.to,
    newFrom: start + hunk.newFrom,
    newTo: start + hunk.newTo,
  }));
}

/** A path through the edit graph that has reached the positions `at` and `newAt`. Its last edit extended `previous`. */
interface Path {
  readonly at: number;
  readonly newAt: number;
  readonly previous: Path | null;
  readonly isDeletion: boolean;
}

/** The greedy algorithm of Myers (1986). The first items must differ. */
function shortestEdit<T>(before: readonly T[], after: readonly T[]): Hunk[] | null {
  // The furthest path on each diagonal that `edits` edits can reach, ordered by the number of deletions.
  let paths: Path[] = [{ at: 0, newAt: 0, previous: null, isDeletion: false }];
  for (let edits = 1; edits <= editsMax; edits++) {
    const next: Path[] = [];
    for (let i = 0; i <= edits; i++) {
      const [left, right] = [paths[i - 1], paths[i]];
      const isDeletion = right === undefined || (left !== undefined && left.at >= right.at);
      const previous = (isDeletion ? left : right) as Path;
      let at = previous.at + Number(isDeletion);
      let newAt = previous.newAt + Number(!isDeletion);
      while (at < before.length && newAt < after.length && before[at] === after[newAt]) {
        at++;
        newAt++;
      }
      const path = { at, newAt, previous, isDeletion };
      if (at === before.length && newAt === after.length) return hunksOf(path);
      next.push(path);
    }
    paths = next;
  }
  return null;
}

function hunksOf(last: Path): Hunk[] {
  const hunks: Hunk[] = [];
  for (let path = last; path.previous !== null; path = path.previous) {
    const { at: from, newAt: newFrom } = path.previous;
    const edit = { from, to: from + Number(path.isDeletion), newFrom, newTo: newFrom + Number(!path.isDeletion) };
    const later = hunks.at(-1);
    if (later?.from === edit.to && later.newFrom === edit.newTo) hunks[hunks.length - 1] = { ...later, from, newFrom };
    else hunks.push(edit);
  }
  return hunks;
}
