import type { EventQueue } from './event-queue.ts';
import { realTime } from './real-time.ts';

interface Waiter {
  readonly isDone: () => boolean;
  readonly deadlineMs: number;
  readonly resolve: (isDone: boolean) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Runs the events of a queue in the background. Events that are due now always run. Time passes only while somebody
 * waits in {@link until}, and then as fast as possible, unless the driver follows real time.
 *
 * A driver that has fallen behind real time catches up event by event. A busy machine therefore causes no election.
 */
export class Driver {
  readonly #queue: EventQueue;
  readonly #waiters = new Set<Waiter>();
  /** Real time minus the queue's time, or null if time is virtual. */
  #offsetMs: number | null = null;
  #state: 'idle' | 'running' | 'stopped' = 'idle';
  #timer: NodeJS.Timeout | undefined;
  /** Why the driver has stopped. */
  #reason: unknown;

  constructor(queue: EventQueue) {
    this.#queue = queue;
    queue.onScheduled = () => this.#wake();
  }

  /** The time for the code outside the cluster. The queue's time can lag behind it. */
  get nowMs(): number {
    return this.#offsetMs === null ? this.#queue.nowMs : realTime.nowMs() - this.#offsetMs;
  }

  followRealTime(): void {
    this.#offsetMs = realTime.nowMs() - this.#queue.nowMs;
    this.#wake();
  }

  /** Resolves with true at the first instant after whose events `isDone` holds, or with false after `msMax`. */
  until(isDone: () => boolean, msMax: number): Promise<boolean> {
    return new Promise((resolve, reject) => {
      this.throwIfStopped();
      const { nowMs } = this;
      const deadlineMs = nowMs + msMax;
      this.#waiters.add({ isDone: () => this.#queue.nowMs >= nowMs && isDone(), deadlineMs, resolve, reject });
      for (const atMs of [nowMs, deadlineMs]) this.#queue.at(atMs, () => {});
    });
  }

  throwIfStopped(): void {
    if (this.#state === 'stopped') throw this.#reason;
  }

  stop(reason: unknown): void {
    this.#state = 'stopped';
    this.#reason ??= reason;
    realTime.clearTimeout(this.#timer);
    for (const { reject } of this.#waiters) reject(reason);
    this.#waiters.clear();
  }

  #wake(): void {
    if (this.#state !== 'idle') return;
    this.#state = 'running';
    realTime.clearTimeout(this.#timer);
    void this.#run().catch((error: unknown) => {
      const isAwaited = this.#waiters.size > 0;
      this.stop(error);
      // As an unhandled rejection, the error fails the test that would otherwise hang.
      if (!isAwaited) throw error;
    });
  }

  async #run(): Promise<void> {
    const queue = this.#queue;
    for (let endMs: number | null = queue.nowMs; endMs !== null; endMs = this.#nextEndMs()) {
      queue.owePromises();
      await queue.run(endMs);
      if (this.#state === 'stopped') return;
    }
    this.#state = 'idle';
    if (this.#offsetMs !== null)
      this.#timer = realTime.setTimeout(() => this.#wake(), Math.max(1, Math.min(1_000, queue.nextMs - this.nowMs)));
  }

  /** Returns the instant whose events run next, or null if it is not due yet. */
  #nextEndMs(): number | null {
    const { nowMs, nextMs } = this.#queue;
    // The code that waited continues at the same instant.
    if (nextMs <= nowMs || this.#settleWaiters()) return nowMs;
    const isDue = this.#offsetMs === null ? this.#waiters.size > 0 : nextMs <= this.nowMs;
    return isDue ? nextMs : null;
  }

  /** Returns true if any wait has ended. */
  #settleWaiters(): boolean {
    const count = this.#waiters.size;
    for (const waiter of this.#waiters) {
      const isDone = waiter.isDone();
      if (!isDone && this.#queue.nowMs < waiter.deadlineMs) continue;
      this.#waiters.delete(waiter);
      waiter.resolve(isDone);
    }
    return this.#waiters.size < count;
  }
}
