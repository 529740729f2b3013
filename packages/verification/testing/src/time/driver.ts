import type { EventQueue } from './event-queue.ts';
import { realTime } from './real-time.ts';

interface Waiter {
  readonly isDone: () => boolean;
  readonly deadlineMs: number;
  readonly isUrgent: () => boolean;
  readonly resolve: (isDone: boolean) => void;
  readonly reject: (error: unknown) => void;
}

/** How long virtual time follows real time in one stretch, and in total. Code that waits longer has probably hung. */
const pacedMsMax = { stretch: 2_000, total: 20_000 };

const always = (): boolean => true;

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
  /** The real and the virtual time since which no wait has been urgent, or null. */
  #pacedSince: { readonly realMs: number; readonly queueMs: number } | null = null;
  /** The real time of the earlier stretches without an urgent wait. */
  #pacedMs = 0;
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

  /**
   * Resolves with true at the first instant after whose events `isDone` holds, or with false after `msMax`.
   *
   * While no wait `isUrgent`, the waiting code is busy with real I/O or timers. Virtual time then passes no faster than
   * real time, because hashing a password would otherwise take minutes of it.
   */
  until(isDone: () => boolean, msMax: number, isUrgent: () => boolean = always): Promise<boolean> {
    return new Promise((resolve, reject) => {
      this.throwIfStopped();
      const { nowMs } = this;
      const deadlineMs = nowMs + msMax;
      this.#waiters.add({
        isDone: () => this.#queue.nowMs >= nowMs && isDone(),
        deadlineMs,
        isUrgent,
        resolve,
        reject,
      });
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
    else if (this.#waiters.size > 0) this.#timer = realTime.setTimeout(() => this.#wake(), 1);
  }

  /** Returns the instant whose events run next, or null if it is not due yet. */
  #nextEndMs(): number | null {
    const { nowMs, nextMs } = this.#queue;
    // The code that waited continues at the same instant.
    if (nextMs <= nowMs || this.#settleWaiters()) return nowMs;
    const isDue = this.#offsetMs === null ? this.#isDueInVirtualTime(nextMs) : nextMs <= this.nowMs;
    return isDue ? nextMs : null;
  }

  #isDueInVirtualTime(nextMs: number): boolean {
    if (this.#waiters.size === 0) return false;
    for (const { isUrgent } of this.#waiters) {
      if (!isUrgent()) continue;
      if (this.#pacedSince !== null) this.#pacedMs += realTime.nowMs() - this.#pacedSince.realMs;
      this.#pacedSince = null;
      return true;
    }
    const { realMs, queueMs } = (this.#pacedSince ??= { realMs: realTime.nowMs(), queueMs: this.#queue.nowMs });
    const stretchMs = realTime.nowMs() - realMs;
    return nextMs <= queueMs + stretchMs || stretchMs > Math.min(pacedMsMax.stretch, pacedMsMax.total - this.#pacedMs);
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
