import { hashText } from '@skerry/base';

/** An entry of a cache. */
export interface Cached {
  /** The {@link CacheBudget.epoch} in which it was loaded or last written. */
  readonly epoch: number;
  evict(): void;
}

const epochBytes = 4 * 1_024 * 1_024;
/** Entries are evicted after this many epochs, so they keep about 16 MiB alive. */
const epochsKept = 4;
const entriesMax = 32_768;

/**
 * Bounds the memory of the caches of all partitions of a node. Every miss and write is charged, and ages all entries. A key is
 * admitted only when it is missed again soon (the doorkeeper of Einziger et al., "TinyLFU", 2017), so a workload that does not fit
 * keeps the cache almost empty.
 */
export class CacheBudget {
  epoch = 0;
  readonly #entries: Cached[] = [];
  #bytes = 0;
  /** Hashes of keys that were missed. */
  readonly #missed: Int32Array = new Int32Array(entriesMax);

  admits(key: string): boolean {
    const hash = hashText(key) | 0;
    // The low bits select the partition.
    const slot = (hash >>> 16) % entriesMax;
    const isRepeated = this.#missed[slot] === hash;
    this.#missed[slot] = hash;
    return isRepeated && this.#entries.length < entriesMax;
  }

  add(entry: Cached): void {
    this.#entries.push(entry);
  }

  charge(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes >= epochBytes) this.#age();
  }

  #age(): void {
    this.epoch += Math.floor(this.#bytes / epochBytes);
    this.#bytes %= epochBytes;
    let count = 0;
    for (const entry of this.#entries) {
      if (this.epoch - entry.epoch < epochsKept) this.#entries[count++] = entry;
      else entry.evict();
    }
    this.#entries.length = count;
  }
}
