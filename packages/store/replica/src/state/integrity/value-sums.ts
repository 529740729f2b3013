import { compareText, DecodeError, hashText, mixHash } from '@skerry/base';
import { digestAccumulator, isTombstone, payloadHash, type Digest } from '@skerry/crdt';
import type { StateKeys } from '../../store/keys.ts';
import type { StagedStore } from '../../store/staged-store.ts';
import { viewKeyRecord, type KeyRecord } from '../values/key-record.ts';

/** What one step of the scrub may still read. The step subtracts what it has read. */
export interface ScrubBudget {
  records: number;
  bytes: number;
}

/** Sums of 32-bit hashes over a set of values. Tombstones count as 0, because regions collect them at different times. */
class Sums {
  /** The keys with the bytes of their values. */
  payloads = 0;
  /** The same, with what only this region knows of a key: its lease, lock index, revisions and published expiry. */
  records = 0;

  add({ payloads, records }: Sums, sign: 1 | -1): void {
    this.payloads = (this.payloads + sign * payloads) | 0;
    this.records = (this.records + sign * records) | 0;
  }
}

/** A pass of the scrub, with the sums of the keys up to `lastKey`. */
class Pass {
  lastKey: string | null = null;
  readonly sums: Sums = new Sums();
  /** The high and the low half of the sum of the anti-entropy digests. */
  readonly digest: Uint32Array = new Uint32Array(2);
  readonly addDigest: ReturnType<typeof digestAccumulator> = digestAccumulator(this.digest, 1);
  readonly subtractDigest: ReturnType<typeof digestAccumulator> = digestAccumulator(this.digest, -1);
}

/**
 * Hashes of all values of a partition, which replicas and regions compare (I36). They are not stored. The *scrub* computes
 * them from the stored records, in steps, and each write then updates them. So every node scrubs at its own pace, and
 * still knows the hashes at every later index.
 */
export class ValueSums {
  /** Counts the completed passes. */
  passCount = 0;
  readonly #keys: StateKeys;
  readonly #store: StagedStore;
  readonly #owns: (key: string) => boolean;
  /** Null until the first pass has completed. */
  #total: Sums | null = null;
  /** How far the digests of the scrubbed values were from the stored digests. It is 0 in a sound replica. */
  #digestError = 0;
  #pass: Pass | null = new Pass();
  /** Scratch space for the hashes of one record. */
  readonly #one: Sums = new Sums();

  constructor(keys: StateKeys, store: StagedStore, owns: (key: string) => boolean) {
    this.#keys = keys;
    this.#store = store;
    this.#owns = owns;
  }

  get isScrubbing(): boolean {
    return this.#pass !== null;
  }

  /** The hash that regions with the same digest must share. Undefined until the first pass has completed. */
  get payloads(): number | undefined {
    return this.#total === null ? undefined : this.#total.payloads >>> 0;
  }

  /** The hash that replicas at the same index must share, or null if it is not known yet. `root` is the current digest. */
  ofReplica(root: Digest): number | null {
    return this.#total && mixHash(this.#total.records, root.low + this.#digestError) >>> 0;
  }

  /** Call it for every record that is written or deleted. */
  replace(key: string, before: KeyRecord | null, after: KeyRecord | null): void {
    const lastKey = this.#pass?.lastKey ?? null;
    const pass = lastKey !== null && compareText(key, lastKey) <= 0 ? this.#pass : null;
    const keyHash = hashText(key) | 0;
    if (before !== null) {
      const one = this.#hash(keyHash, before);
      this.#total?.add(one, -1);
      pass?.sums.add(one, -1);
      pass?.subtractDigest(key, before.value);
    }
    if (after === null) return;
    const one = this.#hash(keyHash, after);
    this.#total?.add(one, 1);
    pass?.sums.add(one, 1);
    pass?.addDigest(key, after.value);
    // The store does not hash the records of keys, so that their bytes are read only once.
    this.#store.writeHash.add(one.records);
  }

  /** Starts another pass, unless one is in progress. The current hashes stay valid meanwhile. */
  restartScrub(): void {
    this.#pass ??= new Pass();
  }

  /** Continues the pass. `root` is the current digest. */
  scrub(budget: ScrubBudget, root: Digest): void {
    const pass = this.#pass;
    if (pass === null) return;
    const { userFrom, userTo: to, user } = this.#keys;
    const from = pass.lastKey === null ? userFrom : `${user(pass.lastKey)}\0`;
    for (const { key: name, value } of this.#store.scan({ from, to })) {
      const key = (pass.lastKey = name.slice(userFrom.length));
      // Each node deletes the keys that a split has moved at its own pace.
      if (this.#owns(key)) this.#addStored(pass, key, value);
      budget.bytes -= value.length;
      if (--budget.records <= 0 || budget.bytes <= 0) return;
    }
    this.#total = pass.sums;
    this.#digestError = ((pass.digest[1] as number) - root.low) | 0;
    this.#pass = null;
    this.passCount++;
  }

  #addStored(pass: Pass, key: string, stored: Uint8Array): void {
    try {
      const record = viewKeyRecord(stored);
      pass.sums.add(this.#hash(hashText(key) | 0, record), 1);
      pass.addDigest(key, record.value);
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      // The record counts as missing, which the comparison reports. An exception would end the node after every start.
    }
  }

  /** The result is valid until the next call. */
  #hash(keyHash: number, { value, lease, lockIndex = 0, revisions, hiddenAtMs = 0 }: KeyRecord): Sums {
    const one = this.#one;
    one.payloads = one.records = 0;
    if (isTombstone(value)) return one;
    one.payloads = mixHash(keyHash, payloadHash(value, this.#store.writeHash.checksum));
    let hash = mixHash(one.payloads, lease === null ? 0 : hashText(lease));
    if (lockIndex !== 0 || hiddenAtMs !== 0) hash = mixHash(mixHash(hash, lockIndex), hiddenAtMs);
    if (revisions !== undefined)
      hash = mixHash(mixHash(mixHash(hash, revisions.modRevision), revisions.createRevision), revisions.changeCount);
    one.records = hash;
    return one;
  }
}
