import { stampMax, stampZero } from '@skerry/crdt';
import { decodeRegionEntry } from '../../state/regions/region-entry.ts';
import type { StateMachine } from '../../state/state-machine.ts';

/** The entries from `first` up to the next mark were committed at `wallMs`, or at most {@link resolutionMs} later. */
interface Mark {
  readonly first: number;
  readonly wallMs: number;
}

const resolutionMs = 100;
const marksMax = 1_024;

/**
 * Records when the entries of this region's log were committed, by the leader's clock. The timestamps in the entries
 * are unreliable for this, because the delete that ends a lease is as old as the deleted value. They are used only for
 * entries that this process did not apply itself.
 */
export class CommitTimes {
  /** The marks describe this state and the log `#origin`. A snapshot or a split replaces the state. */
  #state: StateMachine | null = null;
  #origin = 0;
  #head = 0;
  /** In ascending order. */
  #marks: Mark[] = [];

  /** Call before a batch is applied. */
  resetIfReplaced(state: StateMachine): void {
    if (state === this.#state && state.header.origin === this.#origin) return;
    this.#state = state;
    this.#origin = state.header.origin;
    this.#head = state.regions.received(state.header.origin);
    this.#marks = [];
  }

  /** Call after a batch is applied. `wallMs` is the batch's time. */
  recordBatch(state: StateMachine, wallMs: number): void {
    const head = state.regions.received(state.header.origin);
    if (head === this.#head) return;
    const last = this.#marks.at(-1);
    if (last === undefined || Math.abs(wallMs - last.wallMs) >= resolutionMs)
      this.#marks.push({ first: this.#head + 1, wallMs });
    this.#head = head;
  }

  get isFull(): boolean {
    return this.#marks.length > marksMax;
  }

  /** Halves the older marks. The times of the `oldestUnconfirmed` entries stay exact, however long an outage lasts. */
  downsample(oldestUnconfirmed: readonly number[]): void {
    const needed = new Set(oldestUnconfirmed.map((sequence) => this.#markOf(sequence)));
    this.#marks = this.#marks.filter((mark, at) => at % 2 === 0 || at >= marksMax / 2 || needed.has(mark));
  }

  /**
   * Returns the entry's commit time, or null if it was committed before this process started and has since been dropped
   * from the log.
   */
  commitTimeOf(state: StateMachine, sequence: number): number | null {
    this.resetIfReplaced(state);
    const mark = this.#markOf(sequence);
    if (mark !== undefined) return mark.wallMs;
    const { origin, origins } = state.header;
    const isKept = sequence >= (origins.get(origin)?.first ?? Number.POSITIVE_INFINITY);
    const [entry] = isKept ? state.values.log.read(origin, sequence, 0) : [];
    const stamps = entry === undefined ? [] : decodeRegionEntry(entry).effects.map(({ op }) => op.stamp);
    return stamps.length === 0 ? null : stamps.reduce(stampMax, stampZero).wallMs;
  }

  #markOf(sequence: number): Mark | undefined {
    return this.#marks.findLast(({ first }) => first <= sequence);
  }
}
