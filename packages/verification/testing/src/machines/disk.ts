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

/** The parts of a machine that its disk uses. */
interface Owner {
  readonly storage: MemoryStorage;
  readonly isUp: boolean;
  readonly life: number;
  readonly loop: TurnLoop;
  readonly receive: (life: number, run: () => void) => void;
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
  #queued: { readonly writes: Writes; readonly onSynced: () => void }[] = [];
  #syncing = false;
  hangs = false;
  isFull = false;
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
    for (const { writes } of this.#queued.slice(0, reached)) this.#flush(writes);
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
    const { machine } = this.#options;
    if (full === this.isFull) return;
    this.isFull = full;
    machine.receive(machine.life, () => machine.loop.setStorageFull(full));
    this.#sync();
  }

  #sync(): void {
    if (this.#syncing || this.hangs || this.isFull || this.#queued.length === 0) return;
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
    if (this.hangs || this.isFull) return;
    const durable = this.#queued.splice(0, count);
    for (const { writes } of durable) this.#flush(writes);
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

  #flush(writes: Writes): void {
    this.#options.machine.storage.flushOne();
    this.#options.onDurable(writes);
  }
}
