import { ByteReader, ByteWriter, hashText, Slab } from '@skerry/base';
import { digestAccumulator, type Digest, type Value } from '@skerry/crdt';
import type { StateKeys } from '../../store/keys.ts';
import type { StagedStore } from '../../store/staged-store.ts';

export const bucketCount = 4_096;
/** Pages are small, so that few bytes are saved when few keys were written. */
const pageCount = 256;
const pageBuckets = bucketCount / pageCount;
/** Provides the buffers of the pages that are being saved. */
const slab = new Slab();

/**
 * The bucket of a key. It uses the high bits of a remixed hash, because the hash modulo the partition count already
 * selects the partition.
 */
export function bucketOf(key: string): number {
  return (Math.imul(hashText(key), 0x9e37_79b1) >>> 20) % bucketCount;
}

/**
 * The digests that anti-entropy compares (docs/internals/replication.md), stored with the state. A bucket's digest is
 * the sum of the digests of its values, so it does not depend on the order of writes. The root digest is the sum of all
 * buckets.
 */
export class Digests {
  readonly #keys: StateKeys;
  readonly #store: StagedStore;
  /** The high and low 32 bits of each bucket's digest. */
  readonly #buckets: Uint32Array = new Uint32Array(bucketCount * 2);
  readonly #dirtyPages: Set<number> = new Set();
  /** Caches the storage keys of the pages, because under load most pages are written in every save. */
  readonly #pageKeys: string[] = [];
  /** A scratch buffer for the change in one key's digest: the high and the low 32 bits. */
  readonly #change: Uint32Array = new Uint32Array(2);
  readonly #add = digestAccumulator(this.#change, 1);
  readonly #subtract = digestAccumulator(this.#change, -1);
  #rootHigh = 0;
  #rootLow = 0;

  constructor(keys: StateKeys, store: StagedStore) {
    this.#keys = keys;
    this.#store = store;
    for (let page = 0; page < pageCount; page++) {
      const record = store.get(keys.digestPage(page));
      if (record === undefined) continue;
      const reader = new ByteReader(record);
      for (let i = 0; i < pageBuckets * 2; i++) this.#buckets[page * pageBuckets * 2 + i] = reader.u32();
    }
    for (let bucket = 0; bucket < bucketCount; bucket++) {
      this.#rootHigh = (this.#rootHigh + (this.#buckets[bucket * 2] as number)) >>> 0;
      this.#rootLow = (this.#rootLow + (this.#buckets[bucket * 2 + 1] as number)) >>> 0;
    }
  }

  get root(): Digest {
    return { high: this.#rootHigh, low: this.#rootLow };
  }

  replace(key: string, before: Value | null, after: Value | null): void {
    this.#change[0] = this.#change[1] = 0;
    if (before !== null) this.#subtract(key, before);
    if (after !== null) this.#add(key, after);
    const high = this.#change[0];
    const low = this.#change[1];
    if (high === 0 && low === 0) return;
    const bucket = bucketOf(key);
    // The array stores the results modulo 2^32.
    this.#buckets[bucket * 2] = (this.#buckets[bucket * 2] as number) + high;
    this.#buckets[bucket * 2 + 1] = (this.#buckets[bucket * 2 + 1] as number) + low;
    this.#rootHigh = (this.#rootHigh + high) >>> 0;
    this.#rootLow = (this.#rootLow + low) >>> 0;
    this.#dirtyPages.add(Math.floor(bucket / pageBuckets));
  }

  /** Removes the contribution of the values that `part` covers, which have left this partition. */
  subtract(part: Digests): void {
    part.#buckets.forEach((half, at) => {
      if (half === 0) return;
      this.#buckets[at] = (this.#buckets[at] as number) - half;
      this.#dirtyPages.add(Math.floor(at / 2 / pageBuckets));
    });
    this.#rootHigh = (this.#rootHigh - part.#rootHigh) >>> 0;
    this.#rootLow = (this.#rootLow - part.#rootLow) >>> 0;
  }

  /** Encodes the digests of all buckets, for {@link differingBuckets}. */
  encode(): Uint8Array {
    const writer = new ByteWriter(bucketCount * 8);
    for (const half of this.#buckets) writer.u32(half);
    return writer.finish();
  }

  /** The buckets whose digests differ from those in `other`, or null if `other` is not a valid encoding. */
  differingBuckets(other: Uint8Array): number[] | null {
    if (other.length !== bucketCount * 8) return null;
    const reader = new ByteReader(other);
    const buckets: number[] = [];
    for (let bucket = 0; bucket < bucketCount; bucket++) {
      const high = reader.u32();
      const low = reader.u32();
      if (high !== this.#buckets[bucket * 2] || low !== this.#buckets[bucket * 2 + 1]) buckets.push(bucket);
    }
    return buckets;
  }

  /** Stages the changed pages in the store. With `isNew`, nothing is stored yet, so pages of only zeros are skipped. */
  save({ isNew }: { readonly isNew: boolean } = { isNew: false }): void {
    for (const page of this.#dirtyPages) {
      if (
        isNew &&
        this.#buckets.subarray(page * pageBuckets * 2, (page + 1) * pageBuckets * 2).every((half) => half === 0)
      )
        continue;
      const writer = new ByteWriter(pageBuckets * 8, slab);
      for (let i = 0; i < pageBuckets * 2; i++) writer.u32((this.#buckets[page * pageBuckets * 2 + i] as number) | 0);
      this.#store.defer((this.#pageKeys[page] ??= this.#keys.digestPage(page)), writer.finish());
    }
    this.#dirtyPages.clear();
  }
}
