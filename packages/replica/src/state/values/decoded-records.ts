import { valueWeight } from '@skerry/crdt';
import type { KeyRecord } from './key-record.ts';

/** Writes that the kept values are made of, all together; each takes some 300 bytes of memory. */
const weightMax = 65_536;

interface Kept {
  readonly record: KeyRecord;
  readonly weight: number;
}

/**
 * The records that were used last, decoded, of values that consist of many writes: one more element of a set costs one element
 * then, and not the set. What is large by itself is kept as well, alone, or each write to it would decode it.
 */
export class DecodedRecords {
  /** The one that was used last comes last. */
  readonly #byKey: Map<string, Kept> = new Map();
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

  /** An empty map would hash the key all the same. */
  #find(key: string): Kept | undefined {
    return this.#byKey.size === 0 ? undefined : this.#byKey.get(key);
  }
}
