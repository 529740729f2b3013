import { isEmptyInterval, type KeyInterval } from '@skerry/api';
import { compareText, partitionPoint } from '@skerry/base';
import type { HistoryMeta } from './meta.ts';

type Interval = Required<KeyInterval>;

/** A block is measured in steps of this many records, and is divided once it has twice as many registers. */
export const keysPerBlock = 256;

/** The number of registers that an interval had at a revision. */
export interface IntervalCount extends Interval {
  readonly revision: number;
  readonly count: number;
}

/** A write or deletion. For a deletion whose tombstone is gone, `key` may be the prefix of its marker. */
export interface KeyChange {
  readonly key: string;
  readonly revision: number;
}

/** The keys from `from` to the start of the next block. */
interface Block {
  from: string;
  /** The number of its registers at the latest revision, or null if they have not been counted yet. */
  count: number | null;
  /** Its latest change (revision 0: it has none), or null if that is not known yet. */
  latest: KeyChange | null;
}

/** The result of scanning the start of an interval. */
export interface Measurement {
  readonly count: number;
  readonly latest: KeyChange;
  /** The first key that was not scanned, or null at the end of the interval. */
  readonly next: string | null;
}

/** The part of an interval that lies in one block. */
export interface Piece extends Interval {
  /** The number of its registers. Null if it is only a part of the block, or the block is uncounted. */
  readonly count: number | null;
  /** The latest change of the whole block, if known. */
  readonly latestOfBlock: KeyChange | null;
}

/**
 * The number of registers and the latest change in consecutive blocks of keys, so that a count or Consul's index of an interval
 * needs a scan only of the blocks at its ends. This is an index in one node's memory, and no part of the replicated state. The node
 * builds it in small steps, and the history keeps it current after each revision.
 */
export class KeyBlocks {
  /** A read has lacked the index, so the node should build it. */
  isWanted = false;
  readonly #meta: HistoryMeta;
  #generation: number | null = null;
  /** In key order. The first one begins at ''. */
  #blocks: Block[] = [];
  /** The blocks that are unmeasured or too large. */
  readonly #toMeasure: Set<Block> = new Set();

  constructor(meta: HistoryMeta) {
    this.#meta = meta;
  }

  /** `delta` is the difference that the change makes to the number of registers. */
  onChange({ key, revision }: KeyChange, delta: number): void {
    if (!this.#isCurrent) return;
    const at = this.#indexOf(key);
    const block = this.#blocks[at] as Block;
    if (block.latest !== null && revision > block.latest.revision) block.latest = { key, revision };
    if (block.count === null || delta === 0) return;
    block.count += delta;
    if (block.count >= 2 * keysPerBlock) this.#toMeasure.add(block);
    else if (block.count === 0 && at > 0) this.#removeEmpty(at);
  }

  /** Measures the first keys of one block that is unmeasured or too large, and makes them a block of their own. */
  step(measure: (interval: Interval) => Measurement): void {
    if (!this.#meta.isEnabled) return;
    if (!this.#isCurrent) this.#restart();
    const [block] = this.#toMeasure;
    if (block === undefined) return;
    const at = this.#indexOf(block.from);
    const { count, latest, next } = measure({ key: block.from, end: this.#endOf(at) });
    if (next === null) Object.assign(block, { count, latest });
    else {
      const before = this.#blocks[at - 1];
      if (before?.count != null && before.count + count <= keysPerBlock) {
        before.count += count;
        before.latest = laterOf(before.latest, latest);
      } else this.#blocks.splice(at, 0, { from: block.from, count, latest });
      block.from = next;
      if (block.count !== null) block.count -= count;
      if (block.latest !== null && compareText(block.latest.key, next) < 0) block.latest = null;
    }
    if (block.latest !== null && block.count !== null && block.count < 2 * keysPerBlock) this.#toMeasure.delete(block);
  }

  get hasStep(): boolean {
    return this.#meta.isEnabled && (!this.#isCurrent || this.#toMeasure.size > 0);
  }

  /** The total count of the blocks that cover the interval, or null if some are uncounted. */
  enclosingCount({ key, end }: Interval): IntervalCount | null {
    if (!this.#isCurrent) return null;
    const first = this.#indexOf(key);
    const last = end === '' ? this.#blocks.length - 1 : Math.max(first, this.#indexOf(end));
    let count = 0;
    for (const block of this.#blocks.slice(first, last + 1)) {
      if (block.count === null) return null;
      count += block.count;
    }
    return { key: (this.#blocks[first] as Block).from, end: this.#endOf(last), revision: this.#meta.revision, count };
  }

  /** Divides an interval at the bounds of the blocks, in descending order. The blocks may change between two pieces. */
  *piecesOf(interval: Interval): Generator<Piece, void, undefined> {
    if (isEmptyInterval(interval)) return;
    this.isWanted = true;
    for (let { end } = interval; ;) {
      if (!this.#isCurrent) return yield { key: interval.key, end, count: null, latestOfBlock: null };
      let at = end === '' ? this.#blocks.length - 1 : this.#indexOf(end);
      if (end !== '' && this.#blocks[at]?.from === end) at--;
      const { from, count, latest } = this.#blocks[at] as Block;
      const key = compareText(from, interval.key) < 0 ? interval.key : from;
      yield { key, end, count: key === from && end === this.#endOf(at) ? count : null, latestOfBlock: latest };
      if (key === interval.key) return;
      end = key;
    }
  }

  get #isCurrent(): boolean {
    return this.#meta.generation === this.#generation && this.#meta.isEnabled;
  }

  #restart(): void {
    const all: Block = { from: '', count: null, latest: null };
    this.#generation = this.#meta.generation;
    this.#blocks = [all];
    this.#toMeasure.clear();
    this.#toMeasure.add(all);
  }

  /** The previous block takes over the keys, and their deletions. */
  #removeEmpty(at: number): void {
    const [before, empty] = this.#blocks.slice(at - 1, at + 1) as [Block, Block];
    this.#blocks.splice(at, 1);
    this.#toMeasure.delete(empty);
    before.latest = laterOf(before.latest, empty.latest);
    if (before.latest === null) this.#toMeasure.add(before);
  }

  #endOf(at: number): string {
    return this.#blocks[at + 1]?.from ?? '';
  }

  #indexOf(key: string): number {
    return partitionPoint(this.#blocks.length - 1, (at) => compareText((this.#blocks[at + 1] as Block).from, key) <= 0);
  }
}

/** Null if either change is unknown. */
function laterOf(a: KeyChange | null, b: KeyChange | null): KeyChange | null {
  if (a === null || b === null) return null;
  return b.revision > a.revision ? b : a;
}
