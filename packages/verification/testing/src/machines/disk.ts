import { randomChance, randomInt, type SeededRandom } from '@skerry/base';
import type { TurnLoop } from '@skerry/node';
import type { MemoryStorage, StorageWrite } from '@skerry/replica';
import type { EventQueue } from '../time/event-queue.ts';
import { draw, type Range } from '../time/range.ts';

type Writes = readonly StorageWrite[];

/**
 * The disk failures that stop a process. The production server exits immediately when a sync, write or read fails.
 *
 * - `torn`: the power fails while a batch is being written. The whole batch is lost, because the store's transactions
 *   are atomic.
 * - `writeError`: a write fails with EIO, and none of its data is stored.
 * - `syncError`: a sync fails, and the data may or may not be stored.
 * - `readError`: a read fails with EIO. The node must never mistake that for a missing record.
 */
export type DiskFailure = SyncFailure | 'readError';
export type SyncFailure = 'torn' | 'writeError' | 'syncError';

/** The size of a disk. Keys and values take their length, and deletes free it at once. */
export interface Capacity {
  readonly bytes: number;
  /** With less space than this, the disk reports that it is full, but still writes every batch that fits. */
  readonly reserveBytes: number;
}

/** As in the real storage, a full disk needs this multiple of its reserve to have space again. */
const resumeFactor = 1.25;

/** The parts of a machine that its disk uses. */
interface Owner {
  readonly storage: MemoryStorage;
  readonly isUp: boolean;
  readonly life: number;
  readonly loop: TurnLoop;
  readonly receive: (life: number, run: () => void) => void;
}

interface QueuedBatch {
  readonly writes: Writes;
  readonly onSynced: () => void;
}

interface DiskOptions {
  readonly machine: Owner;
  readonly queue: EventQueue;
  readonly random: SeededRandom;
  readonly syncMs: Range;
  readonly onDurable: (writes: Writes) => void;
  /** Called when the disk fails. The machine must crash immediately. */
  readonly onFailure: (failure: DiskFailure) => void;
}

/**
 * A simulated disk. It writes batches in order, and one sync makes all waiting batches durable (group commit). A crash
 * loses unsynced batches.
 */
export class Disk {
  readonly #options: DiskOptions;
  #queued: QueuedBatch[] = [];
  #syncing = false;
  hangs = false;
  /** True while {@link setFull} blocks all writes, whatever the capacity. */
  #isBlocked = false;
  /** Null for an unlimited disk. */
  #capacity: Capacity | null = null;
  /** True while the oldest batch does not fit. */
  #isOutOfSpace = false;
  #isOnReserve = false;
  /** What the process was last told. */
  #reported = { isFull: false, isStalled: false };
  /** The failure to inject into the next sync, or null for none. */
  failsNext: SyncFailure | null = null;
  #failed: SyncFailure | null = null;
  #lastNoticeMs = 0;
  /** The factor by which syncs are slowed down. */
  slowness = 1;
  /** The time that is added to each sync. */
  extraMs = 0;

  constructor(options: DiskOptions) {
    this.#options = options;
  }

  /** True if all submitted batches are durable. */
  get isIdle(): boolean {
    return this.#queued.length === 0;
  }

  get isFull(): boolean {
    return this.isStalled || this.#isOnReserve;
  }

  /** True while batches wait for space. */
  get isStalled(): boolean {
    return this.#isBlocked || this.#isOutOfSpace;
  }

  get freeBytes(): number {
    return (this.#capacity?.bytes ?? Number.POSITIVE_INFINITY) - this.#options.machine.storage.usedBytes;
  }

  submit(writes: Writes, onSynced: () => void): void {
    this.#options.machine.storage.enqueue(writes);
    this.#queued.push({ writes, onSynced });
    this.#sync();
  }

  /** Drops the unsynced batches, except for a random prefix of them that had already reached the disk. */
  crash(): void {
    const { machine, random } = this.#options;
    const failed = this.#failed;
    this.#failed = null;
    this.failsNext = null;
    const reachedMax = failed === 'writeError' ? 0 : Math.max(0, this.#queued.length - (failed === 'torn' ? 1 : 0));
    const reached = randomChance(random, 0.5) ? 0 : randomInt(random, 0, reachedMax);
    this.#flushWhileFitting(reached);
    this.#isOutOfSpace = false;
    machine.storage.crash();
    this.#queued = [];
    this.#syncing = false;
  }

  /** Ends a hang or a slowdown, and cancels a pending sync failure. */
  heal(): void {
    this.hangs = false;
    this.failsNext = null;
    this.slowness = 1;
    this.extraMs = 0;
    this.#sync();
  }

  setFull(full: boolean): void {
    if (full === this.#isBlocked) return;
    this.#isBlocked = full;
    this.#reportSpace();
    this.#sync();
  }

  /** Resizes the disk. Shrinking it also stands for another process that takes space. */
  setCapacity(capacity: Capacity | null): void {
    this.#capacity = capacity;
    this.#isOutOfSpace = false;
    this.#reportSpace();
    this.#sync();
  }

  /** Reports a full disk to a process that has just started. */
  onStarted(): void {
    this.#measure();
    const { isFull, isStalled } = this;
    this.#reported = { isFull, isStalled };
    if (isFull) this.#options.machine.loop.setStorageFull(true, isStalled);
  }

  #measure(): void {
    const { storage } = this.#options.machine;
    storage.reserveBytes = this.#capacity?.reserveBytes;
    storage.spareBytes = Math.max(0, this.freeBytes - (storage.reserveBytes ?? 0));
    const neededBytes = (this.#capacity?.reserveBytes ?? 0) * (this.#isOnReserve ? resumeFactor : 1);
    this.#isOnReserve = this.freeBytes < neededBytes;
  }

  #reportSpace(): void {
    this.#measure();
    const { isFull, isStalled } = this;
    if (isFull === this.#reported.isFull && isStalled === this.#reported.isStalled) return;
    this.#reported = { isFull, isStalled };
    const { machine } = this.#options;
    machine.receive(machine.life, () => machine.loop.setStorageFull(isFull, isStalled));
  }

  #sync(): void {
    if (this.#syncing || this.hangs || this.isStalled || this.#queued.length === 0) return;
    this.#syncing = true;
    const { machine, queue, random, syncMs } = this.#options;
    const { life } = machine;
    const count = this.#queued.length;
    const tookMs = draw(random, syncMs) * this.slowness + this.extraMs;
    if (this.failsNext === null) queue.after(tookMs, () => this.#synced(life, count));
    else queue.after(this.failsNext === 'syncError' ? tookMs : tookMs / 2, () => this.#fail(life));
  }

  #synced(life: number, count: number): void {
    const { machine, queue, random, syncMs } = this.#options;
    if (life !== machine.life || !machine.isUp) return;
    this.#syncing = false;
    if (this.hangs || this.isStalled) return;
    const durable = this.#flushWhileFitting(count);
    this.#isOutOfSpace = durable.length < count;
    this.#reportSpace();
    // Notify the process slightly later, so that it can crash after the sync but before it learns of it.
    this.#lastNoticeMs = Math.max(
      this.#lastNoticeMs,
      queue.nowMs + Math.min(syncMs.max, random.uint32() % 4 === 0 ? 0.3 : 0.02),
    );
    queue.at(this.#lastNoticeMs, () => {
      machine.receive(life, () => {
        for (const { onSynced } of durable) onSynced();
      });
    });
    this.#sync();
  }

  #fail(life: number): void {
    const { machine, onFailure } = this.#options;
    if (life !== machine.life || !machine.isUp) return;
    this.#syncing = false;
    // The disk was healed during the sync.
    if (this.failsNext === null) return this.#sync();
    this.#failed = this.failsNext;
    onFailure(this.#failed);
  }

  /** Makes up to `count` batches durable, and returns them. It stops at the first batch that does not fit. */
  #flushWhileFitting(count: number): QueuedBatch[] {
    const { machine, onDurable } = this.#options;
    const batches = this.#queued.splice(0, count);
    for (const [at, { writes }] of batches.entries()) {
      if (this.#capacity !== null && machine.storage.growthBy(writes) > Math.max(0, this.freeBytes)) {
        this.#queued.unshift(...batches.splice(at));
        break;
      }
      machine.storage.flushOne();
      onDurable(writes);
    }
    return batches;
  }
}
