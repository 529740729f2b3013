import { inInterval, intersection, isEmptyInterval, type KeyInterval } from '@skerry/api';
import type { Machine } from '../machine.ts';
import { countDeltaOf } from './history.ts';
import { scanInterval } from './interval-reader.ts';
import type { IntervalCount } from './key-blocks.ts';
import type { Steps } from './reader.ts';
import { changesAfter } from './replay.ts';

type Interval = Required<KeyInterval>;

/** The count of an interval with fewer registers is not remembered. */
const countMin = 64;
const countsMax = 256;
const changesPerStep = 256;

/** The most memory that one {@link IntervalCounts} takes. */
export const intervalCountsBytes: number = countsMax * 2_400;

/**
 * Counts the registers in intervals, because etcd reports the count with every page. A count is derived from the
 * earlier count of an enclosing interval, by subtracting the keys outside and adding the changes in between. The next
 * page or a repeated read therefore needs no full scan of the interval, even while it is being written.
 */
export class IntervalCounts {
  /** The remembered counts, oldest first. */
  #known: readonly IntervalCount[] = [];

  record(counted: IntervalCount): void {
    if (counted.count < countMin) return;
    const others = this.#known.filter(({ key, end }) => key !== counted.key || end !== counted.end);
    this.#known = [...others, counted].slice(-countsMax);
  }

  *count(machine: Machine, interval: Interval, revision: number): Steps<number> {
    if (isEmptyInterval(interval)) return 0;
    const { oldestRevision } = machine.header.history;
    let nearest = machine.values.history.blocks.enclosingCount(interval);
    for (const known of this.#known) {
      const isNearer = known.count <= (nearest?.count ?? known.count) && known.revision >= oldestRevision;
      if (isNearer && contains(known, interval)) nearest = known;
    }
    const scan = scanCount(machine, interval, revision);
    if (nearest === null) return yield* scan;
    // Either method can be the slower one, so they alternate until one has the count.
    const methods = [derivedCount(machine, nearest, { ...interval, revision }), scan];
    for (; ; yield) {
      for (const method of methods) {
        const step = method.next();
        if (step.done === true) return step.value;
      }
    }
  }
}

function contains(outer: Interval, inner: Interval): boolean {
  const common = intersection(outer, inner);
  return common?.key === inner.key && common.end === inner.end;
}

function* scanCount(machine: Machine, interval: Interval, revision: number): Steps<number> {
  let count = 0;
  for (const state of scanInterval(machine, interval, { revision, isWithoutValues: true })) {
    if (state === undefined) yield;
    else count++;
  }
  return count;
}

function* derivedCount(
  machine: Machine,
  known: IntervalCount,
  { key, end, revision }: Omit<IntervalCount, 'count'>,
): Steps<number> {
  const [low, high] = [Math.min(known.revision, revision), Math.max(known.revision, revision)];
  let [delta, scanned] = [0, 0];
  for (const change of low === high ? [] : changesAfter(machine, low)) {
    if (change.revision > high) break;
    if (inInterval(change.key, known)) delta += countDeltaOf(change);
    if (++scanned % changesPerStep === 0 || (change.previous?.value?.length ?? 0) > 16 * 1_024) yield;
  }
  let count = known.count + (revision === high ? delta : -delta);
  if (key !== known.key) count -= yield* scanCount(machine, { key: known.key, end: key }, revision);
  if (end !== known.end) count -= yield* scanCount(machine, { key: end, end: known.end }, revision);
  return count;
}
