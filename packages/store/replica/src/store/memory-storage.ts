import { assert, compareText } from '@skerry/base';
import { lowerBound } from './ordered-map.ts';
import type { StorageRange, StorageRecord, StorageSource, StorageView, StorageWrite } from '../ports/storage.ts';

/**
 * In-memory storage for tests and the simulator. A batch becomes durable only at {@link flushOne}, so a test controls
 * what a crash loses.
 */
export class MemoryStorage implements StorageSource {
  reserveBytes: number | undefined = undefined;
  spareBytes: number | undefined = undefined;
  isReserveLow = false;
  #durable: Map<string, Uint8Array> = new Map();
  /** The keys of `#durable` in order, or null if they have not been sorted yet. */
  #ordered: string[] | null = [];
  #queued: (readonly StorageWrite[])[] = [];
  /** True while a view shares `#durable`; the next write copies it first. */
  #shared = false;
  #usedBytes = 0;

  /** The size of the durable keys and values. */
  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** By how much `batch` would change {@link usedBytes}. */
  growthBy(batch: readonly StorageWrite[]): number {
    let bytes = 0;
    for (const [key, value] of new Map(batch.map((write) => [write.key, write.value])))
      bytes += sizeOf(key, value) - sizeOf(key, this.#durable.get(key));
    return bytes;
  }

  get(key: string): Uint8Array | undefined {
    return this.#durable.get(key);
  }

  scan(range: StorageRange): Iterable<StorageRecord> {
    this.#ordered ??= [...this.#durable.keys()].sort(compareText);
    return scanOrdered(this.#durable, this.#ordered, range);
  }

  view(): StorageView {
    this.#ordered ??= [...this.#durable.keys()].sort(compareText);
    this.#shared = true;
    const records = this.#durable;
    const ordered = this.#ordered;
    return { get: (key) => records.get(key), scan: (range) => scanOrdered(records, ordered, range), close: () => {} };
  }

  /** Queues a batch; it is not durable, and not visible, before {@link flushOne}. */
  enqueue(batch: readonly StorageWrite[]): void {
    this.#queued.push(batch);
  }

  get queuedCount(): number {
    return this.#queued.length;
  }

  /** Makes the oldest queued batch durable. */
  flushOne(): void {
    const batch = this.#queued.shift();
    assert(batch !== undefined, 'no batch is queued');
    if (this.#shared) {
      this.#durable = new Map(this.#durable);
      this.#ordered &&= [...this.#ordered];
      this.#shared = false;
    }
    for (const { key, value } of batch) {
      const before = this.#durable.get(key);
      const isNew = before === undefined;
      this.#usedBytes += sizeOf(key, value) - sizeOf(key, before);
      if (value === null) {
        this.#durable.delete(key);
        if (!isNew) this.#ordered?.splice(lowerBound(this.#ordered, key), 1);
      } else {
        this.#durable.set(key, value);
        if (isNew) this.#ordered?.splice(lowerBound(this.#ordered, key), 0, key);
      }
    }
  }

  /** Simulates a power failure, which loses all queued batches. */
  crash(): void {
    this.#queued = [];
  }
}

function sizeOf(key: string, value: Uint8Array | null | undefined): number {
  return value === null || value === undefined ? 0 : key.length + value.length;
}

function* scanOrdered(
  records: ReadonlyMap<string, Uint8Array>,
  ordered: readonly string[],
  { from, to, limit = Number.POSITIVE_INFINITY, reverse = false }: StorageRange,
): Iterable<StorageRecord> {
  const start = lowerBound(ordered, from);
  const end = lowerBound(ordered, to);
  const count = Math.min(limit, end - start);
  for (let i = 0; i < count; i++) {
    const key = ordered[reverse ? end - 1 - i : start + i] as string;
    yield { key, value: records.get(key) as Uint8Array };
  }
}
