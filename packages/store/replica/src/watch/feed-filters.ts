import { hashText } from '@skerry/base';

const blockEntries = 64;
const filterBytes = 512;
/** Enough for the longest feed that the default limits keep. */
const blocksMax = 256;

/** The most memory that one {@link FeedFilters} takes. */
export const feedFiltersBytes: number = blocksMax * (filterBytes + 256);

/** The log entries `first` to `last`. */
export interface EntryRange {
  readonly first: number;
  readonly last: number;
}

/**
 * Bloom filters of the keys that a partition's feed changes, one for each block of log entries. When a node fails, each instance of a
 * fleet resumes the watch of a key of its own. They share these filters, so the feed is read once instead of once for each watch.
 */
export class FeedFilters {
  /** By the block's first entry. */
  readonly #filters: Map<number, Uint8Array> = new Map();

  /** Yields the parts of `range` that may change `key`, in order. `keysIn` reads the changed keys of entries within `range`. */
  *candidates(key: string, range: EntryRange, keysIn: (block: EntryRange) => Iterable<string>): Iterable<EntryRange> {
    const bits = bitsOf(key);
    for (let first = range.first; first <= range.last;) {
      const last = Math.min(first - (first % blockEntries) + blockEntries - 1, range.last);
      const isWholeBlock = last - first + 1 === blockEntries;
      const filter = isWholeBlock ? this.#filterOf({ first, last }, keysIn) : null;
      if (filter === null || bits.every((bit) => isSet(filter, bit))) yield { first, last };
      first = last + 1;
    }
  }

  /** Null if there is no room, because the filters of newer blocks are useful for longer. */
  #filterOf(block: EntryRange, keysIn: (block: EntryRange) => Iterable<string>): Uint8Array | null {
    const known = this.#filters.get(block.first);
    if (known !== undefined) return known;
    if (this.#filters.size === blocksMax) {
      const oldest = Math.min(...this.#filters.keys());
      if (block.first < oldest) return null;
      this.#filters.delete(oldest);
    }
    const filter = new Uint8Array(filterBytes);
    for (const key of keysIn(block))
      for (const bit of bitsOf(key)) filter[bit >>> 3] = (filter[bit >>> 3] as number) | (1 << (bit & 7));
    this.#filters.set(block.first, filter);
    return filter;
  }
}

/** The low bits of the hash select the partition, so all keys of a feed share them. */
function bitsOf(key: string): number[] {
  const hash = hashText(key);
  return [hash >>> 20, (hash >>> 8) % (8 * filterBytes)];
}

function isSet(filter: Uint8Array, bit: number): boolean {
  return ((filter[bit >>> 3] as number) & (1 << (bit & 7))) !== 0;
}
