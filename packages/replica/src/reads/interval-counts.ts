import { inInterval, intersection, isEmptyInterval, type KeyInterval } from '@skerry/api';
import type { LoggedChange } from '../state/history/chunk.ts';
import { scanInterval } from '../state/history/interval-reader.ts';
import type { Steps } from '../state/history/reader.ts';
import { changesAfter } from '../state/history/replay.ts';
import type { Machine } from '../state/machine.ts';

type Interval = Required<KeyInterval>;

/** The number of registers that an interval had at a revision. */
export interface Counted extends Interval {
  readonly revision: number;
  readonly count: number;
}

/** A smaller interval is counted again. */
const countMin = 64;
const countsMax = 256;
const changesPerStep = 256;

/** The most memory that one {@link IntervalCounts} takes. */
export const intervalCountsBytes: number = countsMax * 2_400;

/**
 * Counts the registers of intervals, as etcd reports them with every page. A count follows from an earlier one of an interval that
 * contains it, from the keys outside, and from the changes in between. The next page and a repeated read therefore need no scan of the
 * whole interval, also while it is written to.
 */
export class IntervalCounts {
  /** The oldest one first. */
  #known: readonly Counted[] = [];
  readonly #around: (interval: Interval) => Counted | null;

  /** `around` supplies a count where no read has left one. */
  constructor(around: (interval: Interval) => Counted | null) {
    this.#around = around;
  }

  note(counted: Counted): void {
    if (counted.count < countMin) return;
    const others = this.#known.filter(({ key, end }) => key !== counted.key || end !== counted.end);
    this.#known = [...others, counted].slice(-countsMax);
  }

  *count(machine: Machine, interval: Interval, revision: number): Steps<number> {
    if (isEmptyInterval(interval)) return 0;
    const { oldestRevision } = machine.header.history;
    let nearest = this.#around(interval);
    for (const known of this.#known) {
      const isNearer = known.count <= (nearest?.count ?? known.count) && known.revision >= oldestRevision;
      if (isNearer && contains(known, interval)) nearest = known;
    }
    const scan = scanCount(machine, interval, revision);
    if (nearest === null) return yield* scan;
    // Either way can be the longer one, so they take turns until one has the count.
    const ways = [derivedCount(machine, nearest, { ...interval, revision }), scan];
    for (; ; yield) {
      for (const way of ways) {
        const step = way.next();
        if (step.done === true) return step.value;
      }
    }
  }
}

/** How a change alters the number of registers. */
export function growthOf({ previous, deletedAs }: LoggedChange): number {
  return deletedAs === null ? Number(previous === null) : -1;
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
  known: Counted,
  { key, end, revision }: Omit<Counted, 'count'>,
): Steps<number> {
  const [low, high] = [Math.min(known.revision, revision), Math.max(known.revision, revision)];
  let [growth, seen] = [0, 0];
  for (const change of low === high ? [] : changesAfter(machine, low)) {
    if (change.revision > high) break;
    if (inInterval(change.key, known)) growth += growthOf(change);
    if (++seen % changesPerStep === 0 || (change.previous?.value?.length ?? 0) > 16 * 1_024) yield;
  }
  let count = known.count + (revision === high ? growth : -growth);
  if (key !== known.key) count -= yield* scanCount(machine, { key: known.key, end: key }, revision);
  if (end !== known.end) count -= yield* scanCount(machine, { key: end, end: known.end }, revision);
  return count;
}
