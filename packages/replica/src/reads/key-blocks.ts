import type { KeyInterval } from '@skerry/api';
import { compareText } from '@skerry/base';
import { valueType } from '@skerry/crdt';
import { hasHistory } from '../state/history/history.ts';
import { storageRangeOf } from '../state/history/interval-reader.ts';
import type { StateMachine } from '../state/state-machine.ts';
import { countDeltaOf, type IntervalCount } from './interval-counts.ts';

/** A step reads this many records or bytes. A block is divided once it has twice as many registers. */
const keysPerBlock = 256;
const stepBytes = 256 * 1_024;

/** The keys from `from` to the start of the next block. */
interface Block {
  from: string;
  /** The number of its registers at the latest revision, or null if they have not been counted yet. */
  count: number | null;
}

/**
 * The number of registers in consecutive blocks of keys, so that the first count of an interval reads only the blocks at its ends. This is
 * an index in one node's memory. The node builds it in small steps after its start, and then follows the history.
 */
export class KeyBlocks {
  #state: StateMachine | null = null;
  #generation = 0;
  /** In key order. The first one begins at ''. */
  #blocks: Block[] = [];
  /** The blocks that are uncounted or too large. */
  readonly #toCount: Set<Block> = new Set();

  /** Call it after each log entry. */
  onApplied(state: StateMachine): void {
    if (!this.#isCurrentFor(state)) return;
    for (const change of state.values.history.appended) {
      const delta = countDeltaOf(change);
      const at = delta === 0 ? -1 : this.#indexOf(change.key);
      const block = this.#blocks[at];
      if (block?.count == null) continue;
      block.count += delta;
      if (block.count >= 2 * keysPerBlock) this.#toCount.add(block);
      else if (block.count === 0 && at > 0) this.#remove(at);
    }
  }

  /** Counts the first keys of one block that is uncounted or too large, and makes them a block of their own. */
  step(state: StateMachine): void {
    if (!state.header.history.isEnabled) return;
    if (!this.#isCurrentFor(state)) this.#restart(state);
    const [block] = this.#toCount;
    if (block === undefined) return;
    const at = this.#indexOf(block.from);
    const { count, next } = countFirst(state, { key: block.from, end: this.#blocks[at + 1]?.from ?? '' });
    if (next === null) block.count = count;
    else {
      const before = this.#blocks[at - 1];
      if (before?.count != null && before.count + count <= keysPerBlock) before.count += count;
      else this.#blocks.splice(at, 0, { from: block.from, count });
      block.from = next;
      if (block.count !== null) block.count -= count;
    }
    if (block.count !== null && block.count < 2 * keysPerBlock) this.#toCount.delete(block);
  }

  /** The total count of the blocks that cover the interval, or null if some are uncounted. */
  enclosingCount(state: StateMachine, { key, end }: Required<KeyInterval>): IntervalCount | null {
    if (!this.#isCurrentFor(state)) return null;
    const first = this.#indexOf(key);
    const last = end === '' ? this.#blocks.length - 1 : Math.max(first, this.#indexOf(end));
    let count = 0;
    for (const block of this.#blocks.slice(first, last + 1)) {
      if (block.count === null) return null;
      count += block.count;
    }
    const { revision } = state.header.history;
    return { key: (this.#blocks[first] as Block).from, end: this.#blocks[last + 1]?.from ?? '', revision, count };
  }

  #isCurrentFor(state: StateMachine): boolean {
    return state === this.#state && state.header.history.generation === this.#generation;
  }

  #restart(state: StateMachine): void {
    const all: Block = { from: '', count: null };
    this.#state = state;
    this.#generation = state.header.history.generation;
    this.#blocks = [all];
    this.#toCount.clear();
    this.#toCount.add(all);
  }

  #remove(at: number): void {
    for (const block of this.#blocks.splice(at, 1)) this.#toCount.delete(block);
  }

  #indexOf(key: string): number {
    let [low, high] = [0, this.#blocks.length];
    while (high - low > 1) {
      const middle = (low + high) >>> 1;
      if (compareText((this.#blocks[middle] as Block).from, key) <= 0) low = middle;
      else high = middle;
    }
    return low;
  }
}

/**
 * Counts the registers for one step. `next` is the first key that was not counted, or null at the end of the interval.
 */
function countFirst(state: StateMachine, interval: Required<KeyInterval>): { count: number; next: string | null } {
  let [count, scanned, bytes] = [0, 0, 0];
  for (const { key: name, value, decode } of state.visibleRecords(storageRangeOf(state.keys, interval))) {
    const key = name.slice(state.keys.userFrom.length);
    if (scanned++ === keysPerBlock || bytes >= stepBytes) return { count, next: key };
    bytes += value.length;
    if (hasHistory(key) && valueType(decode(true)) === 'register') count++;
  }
  return { count, next: null };
}
