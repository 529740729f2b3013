import type { CancelTimer, NodeRuntime } from '../runtime/runtime.ts';

/**
 * The node stops its regular ticks after about this many without work. Switching timers for shorter pauses is not
 * worth the cost.
 */
const idleTicksMin = 3;
/**
 * A postponed timer is replaced only once it is due within this many ticks, which is more than the heartbeat interval.
 */
const spareTicks = 7;
/** Only a quiet node is idle this long. Its next heartbeat comes too late to replace a postponed timer. */
const quietTicksMin = 40;
/** Node.js timers may fire early by this much. */
const earlyMsMax = 1;

/**
 * Generates a node's ticks. A busy node gets one every `tickMs`. An idle node sets a timer only for a tick that
 * may have an effect, because running 100 times a second would cost more CPU than all its other work. The ticks that
 * elapsed meanwhile are delivered before the next event, so tick counts are always current when they are used.
 * After a process pause, missed ticks beyond the planned idle time are dropped, so that a pause does not by itself trigger
 * an election timeout on this node.
 */
export class Ticker {
  readonly #runtime: NodeRuntime;
  readonly #tickMs: number;
  readonly #onDue: () => void;
  readonly #idleTicksAhead: () => number;
  #cancelTimer: CancelTimer | null = null;
  /** The monotonic time up to which ticks were delivered, or null if the node is busy. */
  #tickedMs: number | null = null;
  /** The length of the current idle time, in ticks. */
  #plannedTicks = 1;
  /** When the timer of an idle node is due. Null if there is no such timer, or it has fired. */
  #dueMs: number | null = null;
  #idleStreak = 0;

  /**
   * `idleTicks` returns the number of ticks until the first one that may have an effect, or 0 if the node is busy.
   * `onDue` is called when the timer fires, and must call {@link take}.
   */
  constructor({
    runtime,
    tickMs,
    onDue,
    idleTicks,
  }: {
    readonly runtime: NodeRuntime;
    readonly tickMs: number;
    readonly onDue: () => void;
    readonly idleTicks: () => number;
  }) {
    this.#runtime = runtime;
    this.#tickMs = tickMs;
    this.#onDue = onDue;
    this.#idleTicksAhead = idleTicks;
  }

  get isIdle(): boolean {
    return this.#tickedMs !== null;
  }

  /** Ticks every `tickMs`. */
  start(): void {
    this.stop();
    this.#cancelTimer = this.#runtime.setRepeatingTimer(this.#tickMs, this.#onDue);
  }

  stop(): void {
    this.#dueMs = null;
    this.#tickedMs = null;
    this.#idleStreak = 0;
    this.#cancelTimer?.();
    this.#cancelTimer = null;
  }

  /**
   * Returns the number of ticks to deliver now. `byTimer` is true if the timer fired, and false before any other event.
   */
  take(nowMs: number, byTimer: boolean): number {
    if (byTimer) this.#dueMs = null;
    if (this.#tickedMs === null) return byTimer ? 1 : 0;
    const elapsedTicks = Math.floor((nowMs + earlyMsMax - this.#tickedMs) / this.#tickMs);
    const count = Math.max(0, Math.min(elapsedTicks, this.#plannedTicks));
    this.#tickedMs = elapsedTicks > this.#plannedTicks ? nowMs : this.#tickedMs + count * this.#tickMs;
    return count;
  }

  /** Schedules the next tick after a flush. `ticked` is true if that turn included a tick. */
  scheduleNext(nowMs: number, ticked: boolean): void {
    if (this.#cancelTimer === null || (this.#tickedMs === null && !ticked)) return;
    const ticks = this.#idleTicksAhead();
    if (ticks === 0) {
      if (this.#tickedMs !== null) this.start();
      this.#idleStreak = 0;
      return;
    }
    if (this.#tickedMs === null) {
      if (++this.#idleStreak < idleTicksMin) return;
      this.#tickedMs = nowMs;
    }
    this.#plannedTicks = ticks;
    const dueMs = this.#tickedMs + ticks * this.#tickMs;
    // Most events, such as the responses to a heartbeat, do not change the due time.
    if (this.#dueMs !== null && Math.abs(dueMs - this.#dueMs) < earlyMsMax) return;
    // Each heartbeat postpones a follower's timer. An early timer is harmless, so replace it only shortly before it
    // would fire.
    const isEarly = this.#dueMs !== null && this.#dueMs < dueMs && this.#dueMs - nowMs > spareTicks * this.#tickMs;
    if (isEarly && ticks < quietTicksMin) return;
    this.#dueMs = dueMs;
    this.#cancelTimer();
    this.#cancelTimer = this.#runtime.setTimer(Math.max(1, dueMs - nowMs), this.#onDue);
  }
}
