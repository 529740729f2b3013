import { valueWeight } from '@skerry/crdt';
import type { KeyRecord } from './key-record.ts';

/** The limit on the total number of writes that the cached values consist of. Each takes about 300 bytes of memory. */
const weightMax = 65_536;

interface CachedRecord {
  readonly record: KeyRecord;
  readonly weight: number;
}

/**
 * An LRU cache of decoded records whose values consist of many writes, so that adding an element to a set does not
 * decode the entire set. A value that exceeds the limit by itself stays as the only entry, because each write to it
 * would otherwise decode it.
 */
export class DecodedRecords {
  /** In order of use, with the most recent last. */
  readonly #byKey: Map<string, CachedRecord> = new Map();
  #weight = 0;

  has(key: string): boolean {
    return this.#byKey.has(key);
  }

  get(key: string): KeyRecord | undefined {
    const found = this.#find(key);
    if (found === undefined) return undefined;
    this.#byKey.delete(key);
    this.#byKey.set(key, found);
    return found.record;
  }

  put(key: string, record: KeyRecord): void {
    this.delete(key);
    const weight = valueWeight(record.value);
    this.#byKey.set(key, { record, weight });
    this.#weight += weight;
    for (const oldest of this.#byKey.keys()) {
      if (this.#weight <= weightMax || oldest === key) return;
      this.delete(oldest);
    }
  }

  delete(key: string): void {
    const found = this.#find(key);
    if (found === undefined) return;
    this.#byKey.delete(key);
    this.#weight -= found.weight;
  }

  /** Skips the lookup in an empty map, which would still hash the key. */
  #find(key: string): CachedRecord | undefined {
    return this.#byKey.size === 0 ? undefined : this.#byKey.get(key);
  }
}
