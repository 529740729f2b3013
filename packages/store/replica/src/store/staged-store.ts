import { assert, compareText } from '@skerry/base';
import { mayHoldUserKeys } from './keys.ts';
import { OrderedMap } from './ordered-map.ts';
import type { StorageRange, StorageReader, StorageRecord, StorageSource, StorageWrite } from '../ports/storage.ts';
import { QueueHeads } from './queue-heads.ts';
import { RecordTable } from './record-table.ts';
import { scanOver } from './scan-over.ts';
import { WriteHash } from './write-hash.ts';

/** Encodes a record's value when it is first needed. */
type LazyValue = () => Uint8Array;

/** A write in the overlay that is not yet durable. */
interface StagedWrite {
  readonly key: string;
  /**
   * Null for a delete. A lazy value is encoded before it enters a batch, and then stays unchanged until the batch is
   * durable.
   */
  value: Uint8Array | null | LazyValue;
  /** Its share of {@link StagedStore.deferredBytes}. */
  bytes: number;
  /** True until the write enters a batch. */
  isDeferred: boolean;
  /** True if the overlay has a later write of the same key. */
  isOvertaken: boolean;
}

/** Collects in `changed` the keys with this prefix that receive a deferred write. */
interface ChangeTracker {
  readonly prefix: string;
  readonly changed: Set<string>;
}

/** The bytes charged for each write of a lazy value. This estimates the size of the change, not of the whole value. */
const lazyValueBytes = 128;
/** The memory budget of the register table, for all partitions of a node. */
const registerBytesMax = 16 * 1_024 * 1_024;

/**
 * The node's view of its storage: the durable records, overlaid with the writes that are not yet durable. There are two
 * kinds of writes:
 *
 * - `put` and `delete` enter the next batch. They are for data that must be durable before a message or acknowledgment
 *   is sent: the log, the hard state and pending writes.
 * - `defer` and `deferDelete` wait for {@link saveDeferred}. They are for applied state, which the log can rebuild,
 *   and which would otherwise cost each call a second sync. Repeated changes of a key cost one write. All deferred
 *   writes enter the same batch, so the applied index always matches the data (etcd #13766).
 *
 * Registers, the bulk of the state, are deferred in a separate table, which also caches them. That table takes
 * precedence over the overlay, so any other write of a key removes the key from it.
 */
export class StagedStore implements StorageReader {
  /** The durable records, without the overlay. */
  readonly durableSource: StorageSource;
  /** Sees every deferred write, so that replicas can compare what an entry has written. */
  readonly writeHash: WriteHash;
  readonly #registers: RecordTable;
  /** The keys of the registers that storage may lack, as of the last scan. */
  #registerKeys: OrderedMap<true> = new OrderedMap();
  readonly #overlay: OrderedMap<StagedWrite> = new OrderedMap();
  /** The writes of the next batch, in order. */
  #nextWrites: (StagedWrite | StorageWrite)[] = [];
  #deferred: StagedWrite[] = [];
  /** Deferred writes that may enter a batch before the others. */
  #early: StagedWrite[] = [];
  /** True if the next batch includes the deferred writes. */
  #isSaving = false;
  #deferredBytes = 0;
  #changedBytes = 0;
  #earlyBytes = 0;
  /** The batches that were taken and are not yet durable, oldest first. */
  readonly #inFlight: { readonly id: number; readonly writes: readonly (StagedWrite | StorageWrite)[] }[] = [];
  #nextBatchId = 1;
  #trackers: readonly ChangeTracker[] = [];
  #queueHeads = new QueueHeads();

  constructor(storage: StorageSource) {
    this.durableSource = storage;
    this.writeHash = new WriteHash(storage);
    this.#registers = new RecordTable(registerBytesMax, storage.hashSeed ?? 0);
  }

  get(key: string): Uint8Array | undefined {
    return this.#registers.get(key) ?? this.#getUncached(key);
  }

  /** Like {@link get}, for the record of a user's key. The result stays valid, and is cached if `isRegister` accepts it. */
  getCached(key: string, isRegister: (value: Uint8Array) => boolean): Uint8Array | undefined {
    const cached = this.#registers.get(key);
    if (cached !== undefined) return cached;
    const value = this.#getUncached(key);
    if (value === undefined) return undefined;
    return isRegister(value) ? this.#registers.cache(key, value) : value.slice();
  }

  /** Like {@link getCached}, for a caller that only measures the record. The result is valid until the next read. */
  peekCached(key: string, isRegister: (value: Uint8Array) => boolean): Uint8Array | undefined {
    const cached = this.#registers.get(key);
    if (cached !== undefined) return cached;
    const value = this.#getUncached(key);
    return value !== undefined && isRegister(value) ? this.#registers.cache(key, value) : value;
  }

  scan(range: StorageRange): Iterable<StorageRecord> {
    if (!mayHoldUserKeys(range)) return this.#scanOverlay(range);
    for (const key of this.#registers.takeVolatileKeys()) this.#registerKeys.set(key, true);
    const keys = this.#registerKeys.range(range.from, range.to, range.reverse);
    return scanOver({ scan: (part) => this.#scanOverlay(part) }, range, keys, (key) => this.get(key) ?? null);
  }

  /**
   * The first records of a queue; see {@link QueueHeads}. The range must lie within one kind of record, other than the
   * users' keys, and `from` must be the same in each call.
   */
  scanQueue({ from, to, limit }: Required<Pick<StorageRange, 'from' | 'to' | 'limit'>>): StorageRecord[] {
    const head = this.#queueHeads.get(from);
    if (compareText(head, to) >= 0) return [];
    const found = this.#scanOverlay({ from: head, to, limit });
    const records = Array.from(found, ({ key, value }) => ({ key, value: new Uint8Array(value) }));
    this.#queueHeads.set(from, records[0]?.key ?? to);
    return records;
  }

  /** Records that a queue has no record up to `last` any more, so that the next scan does not read their deletions. */
  advanceQueue(from: string, last: string): void {
    this.#queueHeads.set(from, `${last}\0`);
  }

  put(key: string, value: Uint8Array): void {
    this.#write(key, value);
  }

  delete(key: string): void {
    this.#write(key, null);
  }

  defer(key: string, value: Uint8Array): void {
    this.#defer(key, value);
  }

  /** Like {@link defer}, for the record of a user's key that holds a register. `value` is copied, and the caller hashes it. */
  deferRegister(key: string, value: Uint8Array): void {
    this.#recordChange(key, key.length + value.length);
    this.#registers.write(key, value);
  }

  /**
   * Like {@link defer}, for a value that changes more often than it is saved. `encode` runs when it is read or saved.
   * The caller must add the change to {@link writeHash} itself.
   */
  deferLazy(key: string, encode: () => Uint8Array): void {
    this.#defer(key, encode);
  }

  /**
   * Like {@link defer}, for a new record that joins the next batch, whatever triggers that batch. A stream of such
   * records therefore makes saves no larger, and rarely more frequent. After a crash or in a snapshot, they can be ahead
   * of the applied index, and their owner must then drop them.
   */
  deferEarly(key: string, value: Uint8Array): void {
    this.#defer(key, value);
    this.#changedBytes -= key.length + value.length;
    this.#early.push(this.#overlay.get(key) as StagedWrite);
  }

  deferDelete(key: string): void {
    this.#defer(key, null);
  }

  /** Tracks deferred writes in `tracker` until the returned function is called. */
  trackChanges(tracker: ChangeTracker): () => void {
    this.#trackers = [...this.#trackers, tracker];
    return () => {
      this.#trackers = this.#trackers.filter((one) => one !== tracker);
    };
  }

  get deferredCount(): number {
    return this.#deferred.length + this.#registers.dirtyCount;
  }

  get deferredBytes(): number {
    return this.#deferredBytes + this.#registers.dirtyBytes;
  }

  /** Like {@link deferredBytes}, but includes the values that were overwritten since the last save. */
  get changedBytes(): number {
    return this.#changedBytes;
  }

  /** The bytes of {@link deferEarly} that have entered a batch since the last save. */
  get earlyBytes(): number {
    return this.#earlyBytes;
  }

  /** Puts all deferred writes into the next batch. */
  saveDeferred(): void {
    for (const staged of this.#deferred) {
      if (staged.isOvertaken || !staged.isDeferred) continue;
      valueOf(staged);
      staged.isDeferred = false;
      this.#nextWrites.push(staged);
    }
    this.#nextWrites = this.#nextWrites.concat(this.#registers.save(this.#nextBatchId));
    this.#isSaving = this.#nextWrites.length > 0;
    this.#early = [];
    this.#deferred = [];
    this.#deferredBytes = 0;
    this.#changedBytes = 0;
    this.#earlyBytes = 0;
  }

  /** Drops the deferred writes in the range, so that it reads as it would after the next batch and a restart. */
  discardDeferred({ from, to }: Pick<StorageRange, 'from' | 'to'>): void {
    for (const key of this.#registers.takeVolatileKeys()) this.#registerKeys.set(key, true);
    for (const key of [...this.#registerKeys.range(from, to), ...this.#overlay.range(from, to)]) {
      this.#registers.remove(key);
      const staged = this.#overlay.get(key);
      if (staged === undefined) continue;
      if (staged.isDeferred) this.#deferredBytes -= staged.bytes;
      staged.isOvertaken = true;
      this.#overlay.delete(key);
    }
    // A deferred write may have hidden one that is in a batch, but not durable yet.
    const restage = (write: StagedWrite | StorageWrite): StagedWrite | StorageWrite => {
      const { key, value } = write;
      if (compareText(key, from) < 0 || compareText(key, to) >= 0) return write;
      return this.#stage({ key, value, bytes: 0, isDeferred: false, isOvertaken: false }, this.#overlay.get(key));
    };
    for (const [at, { id, writes }] of this.#inFlight.entries())
      this.#inFlight[at] = { id, writes: writes.map(restage) };
    this.#nextWrites = this.#nextWrites.map(restage);
    this.#queueHeads = new QueueHeads();
  }

  /** True if {@link takeBatch} would return a batch. */
  get hasBatch(): boolean {
    return this.#nextWrites.length > 0;
  }

  /** The id that the next batch will have. */
  get nextBatchId(): number {
    return this.#nextBatchId;
  }

  /** The number of batches that were taken and are not yet durable. */
  get inFlightCount(): number {
    return this.#inFlight.length;
  }

  /**
   * Returns the next batch, or null if it is empty. Its writes are valid only until {@link onDurable} is called for it.
   */
  takeBatch(): { readonly id: number; readonly writes: readonly StorageWrite[] } | null {
    if (!this.hasBatch) return null;
    // A batch that contains a save must store exactly the state at its applied index, so it takes no later early
    // writes.
    if (!this.#isSaving && this.#early.length > 0) this.#batchEarlyWrites();
    this.#isSaving = false;
    const id = this.#nextBatchId++;
    const writes = this.#nextWrites;
    this.#inFlight.push({ id, writes });
    this.#nextWrites = [];
    return { id, writes: writes as readonly StorageWrite[] };
  }

  /** Records that all batches up to `id` are durable, and removes their writes from the overlay. */
  onDurable(id: number): void {
    assert(id < this.#nextBatchId, 'a batch is durable that was never taken', { id, next: this.#nextBatchId });
    if (this.#registers.onDurable(id)) this.#registerKeys = new OrderedMap();
    for (;;) {
      const oldest = this.#inFlight[0];
      if (oldest === undefined || oldest.id > id) return;
      this.#inFlight.shift();
      for (const staged of oldest.writes) {
        if (!('isOvertaken' in staged)) continue;
        if (!staged.isOvertaken) this.#overlay.delete(staged.key);
        // Release the bytes. Hash tables that the map has outgrown still refer to this object until the next full
        // garbage collection.
        staged.value = null;
      }
    }
  }

  #getUncached(key: string): Uint8Array | undefined {
    const staged = this.#overlay.get(key);
    return staged === undefined ? this.durableSource.get(key) : (valueOf(staged) ?? undefined);
  }

  #scanOverlay(range: StorageRange): Iterable<StorageRecord> {
    const keys = this.#overlay.range(range.from, range.to, range.reverse);
    return scanOver(this.durableSource, range, keys, (key) => this.get(key) ?? null);
  }

  #recordChange(key: string, bytes: number): void {
    this.#changedBytes += bytes;
    for (const { prefix, changed } of this.#trackers) if (key.startsWith(prefix)) changed.add(key);
  }

  #batchEarlyWrites(): void {
    for (const staged of this.#early) {
      if (staged.isOvertaken || !staged.isDeferred) continue;
      staged.isDeferred = false;
      this.#deferredBytes -= staged.bytes;
      this.#earlyBytes += staged.bytes;
      this.#nextWrites.push(staged);
    }
    this.#early = [];
  }

  #write(key: string, value: Uint8Array | null): void {
    this.#registers.remove(key);
    if (value !== null) this.#queueHeads.onWrite(key);
    const staged = { key, value, bytes: 0, isDeferred: false, isOvertaken: false };
    this.#nextWrites.push(this.#stage(staged, this.#overlay.get(key)));
  }

  #defer(key: string, value: StagedWrite['value']): void {
    const bytes = key.length + bytesOf(value);
    this.#deferredBytes += bytes;
    this.#recordChange(key, bytes);
    if (typeof value !== 'function') this.writeHash.addRecord(key, value);
    this.#registers.remove(key);
    if (value !== null) this.#queueHeads.onWrite(key);
    const before = this.#overlay.get(key);
    if (before?.isDeferred !== true) {
      this.#deferred.push(this.#stage({ key, value, bytes, isDeferred: true, isOvertaken: false }, before));
      return;
    }
    this.#deferredBytes -= before.bytes;
    before.value = value;
    before.bytes = bytes;
  }

  #stage(staged: StagedWrite, before: StagedWrite | undefined): StagedWrite {
    if (before !== undefined) before.isOvertaken = true;
    this.#overlay.set(staged.key, staged);
    return staged;
  }
}

function bytesOf(value: StagedWrite['value']): number {
  return typeof value === 'function' ? lazyValueBytes : (value?.length ?? 0);
}

function valueOf(staged: StagedWrite): Uint8Array | null {
  if (typeof staged.value === 'function') staged.value = staged.value();
  return staged.value;
}
