import { compareBytes, compareText, emptyBytes } from '@skerry/base';
import type { IntervalResult, KeyState, Selection } from '@skerry/api';

/**
 * The size that is counted for an entry in addition to its key and value, so that a limit in bytes also bounds the
 * number of entries.
 */
const entryOverheadBytes = 48;
/**
 * A sorted selection drops the entries beyond its limit once they reach this size, or the size of the entries that it
 * keeps.
 */
const surplusMin = { entries: 64, bytes: 1_024 * 1_024 };

/**
 * Filters, sorts and limits the keys of an interval. With a limit, it holds at most `limit + max(limit, 64)` entries.
 */
export class Selector {
  /** The total size of the retained entries. */
  bytes = 0;
  readonly #selection: Selection;
  readonly #limit: number;
  readonly #isInKeyOrder: boolean;
  #entries: KeyState[] = [];
  /** The number of keys added, including those that the filters reject. */
  #scannedCount = 0;
  /** The number of keys that passed the filters, including those beyond the limit. */
  #matchCount = 0;
  #bytesAfterTruncate = 0;

  constructor(selection: Selection) {
    this.#selection = selection;
    this.#limit = selection.limit ?? Number.POSITIVE_INFINITY;
    this.#isInKeyOrder = (selection.sortBy ?? 'key') === 'key' && selection.descending !== true;
  }

  /** The number of retained entries. */
  get size(): number {
    return this.#entries.length;
  }

  /**
   * True if more keys have matched than the limit allows. If the keys arrive in the order of the selection, further
   * keys cannot enter the result.
   */
  get isFull(): boolean {
    return this.#matchCount > this.#limit;
  }

  /** The keys must arrive in ascending order, unless the selection is in descending order of keys. */
  add(state: KeyState): void {
    const { countOnly, keysOnly, sortBy } = this.#selection;
    this.#scannedCount++;
    if (countOnly === true || !passesFilters(state, this.#selection)) return;
    if (++this.#matchCount > this.#limit && this.#isInKeyOrder) return;
    const entry = keysOnly === true && sortBy !== 'value' && state.value !== null ? withoutValue(state) : state;
    this.#entries.push(entry);
    this.bytes += stateBytes(entry);
    const surplus = this.#entries.length - this.#limit;
    const hasDoubled = this.bytes - this.#bytesAfterTruncate >= Math.max(this.#bytesAfterTruncate, surplusMin.bytes);
    if (surplus > 0 && (hasDoubled || surplus >= Math.max(this.#limit, surplusMin.entries))) this.#sortAndTruncate();
  }

  result(): IntervalResult {
    const { keysOnly, sortBy } = this.#selection;
    if (!this.#isInKeyOrder) this.#sortAndTruncate();
    const entries = keysOnly === true && sortBy === 'value' ? this.#entries.map(withoutValue) : this.#entries;
    return { entries, count: this.#scannedCount, more: this.#matchCount > entries.length };
  }

  #sortAndTruncate(): void {
    const { sortBy = 'key', descending } = this.#selection;
    const sign = descending === true ? -1 : 1;
    // The sort is stable, so entries that tie stay in the order of their keys.
    this.#entries = this.#entries.sort((a, b) => sign * compareBy(sortBy, a, b)).slice(0, this.#limit);
    this.bytes = this.#entries.reduce((sum, entry) => sum + stateBytes(entry), 0);
    this.#bytesAfterTruncate = this.bytes;
  }
}

/** True if the selection needs only the first keys of an interval from one of its ends, and the number of the others. */
export function isPage({ countOnly, limit, sortBy = 'key' }: Selection): boolean {
  return countOnly === true || (limit !== undefined && sortBy === 'key');
}

export function isWithoutValues({ countOnly, keysOnly, sortBy }: Selection): boolean {
  return countOnly === true || (keysOnly === true && sortBy !== 'value');
}

export function stateBytes({ key, value }: Pick<KeyState, 'key' | 'value'>): number {
  return entryOverheadBytes + key.length + (value?.length ?? 0);
}

export function withoutValue(state: KeyState): KeyState {
  return { ...state, value: null };
}

function passesFilters({ modRevision, createRevision }: KeyState, selection: Selection): boolean {
  return (
    modRevision >= (selection.minModRevision ?? 0) &&
    modRevision <= (selection.maxModRevision ?? modRevision) &&
    createRevision >= (selection.minCreateRevision ?? 0) &&
    createRevision <= (selection.maxCreateRevision ?? createRevision)
  );
}

function compareBy(target: NonNullable<Selection['sortBy']>, a: KeyState, b: KeyState): number {
  if (target === 'key') return compareText(a.key, b.key);
  return target === 'value' ? compareBytes(a.value ?? emptyBytes, b.value ?? emptyBytes) : a[target] - b[target];
}
