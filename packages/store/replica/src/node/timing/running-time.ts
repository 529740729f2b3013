import type { Now, NodeTiming } from '../core-api.ts';

/** The parts of `NodeContext` that `RunningTime` uses. */
interface RunningContext {
  readonly options: { readonly timing: NodeTiming };
  readonly now: Now;
}

/**
 * A tick that is later than this shows that the process was paused, or busy with a long turn. A disk write needs several
 * turns to be noticed, so a larger value would blame a healthy disk for a shortage of CPU time.
 */
const lateTicksMax = 2;
/** The process is short of CPU time if its ticks are late by this share of a tick on average. A single pause stays below it. */
const starvedLateness = 1 / 4;
/** The weight of each tick in that average. */
const latenessWeight = 1 / 16;

/**
 * A monotonic clock that leaves out the pauses of this process, which it detects by missing ticks. Timeouts that blame
 * a disk or a peer use it, because neither could have been heard during a pause.
 */
export class RunningTime {
  readonly #nodeContext: RunningContext;
  #tickedAtMs: number;
  /** The reading at the last tick. */
  #baseMs = 0;
  /** The time by which ticks have fallen behind the monotonic clock since the last heartbeat. */
  #lostMs = 0;
  #ticksSinceHeartbeat = 0;
  #lateness = 0;

  constructor(nodeContext: RunningContext) {
    this.#nodeContext = nodeContext;
    this.#tickedAtMs = nodeContext.now.monoMs;
  }

  get ms(): number {
    return this.#msWithin(1);
  }

  /** True while the process is short of CPU time. */
  get isStarved(): boolean {
    return this.#lateness > starvedLateness;
  }

  /** Records `count` ticks. Returns true if so many ticks were dropped that a whole heartbeat interval is missing. */
  tick(count: number): boolean {
    const { now, options } = this.#nodeContext;
    const { tickMs, heartbeatTicks } = options.timing;
    const lateMs = now.monoMs - this.#tickedAtMs - count * tickMs;
    this.#lostMs += lateMs;
    this.#lateness += (Math.min(lateMs / tickMs, lateTicksMax) - this.#lateness) * latenessWeight;
    this.#ticksSinceHeartbeat += count;
    this.#baseMs = this.#msWithin(count);
    this.#tickedAtMs = now.monoMs;
    const isHeartbeatLate = this.#lostMs >= heartbeatTicks * tickMs;
    if (isHeartbeatLate || this.#ticksSinceHeartbeat >= heartbeatTicks) this.#lostMs = this.#ticksSinceHeartbeat = 0;
    return isHeartbeatLate;
  }

  /** The current reading, if `ticks` were expected to pass since the last tick. */
  #msWithin(ticks: number): number {
    const { now, options } = this.#nodeContext;
    return this.#baseMs + Math.min(now.monoMs - this.#tickedAtMs, (ticks + lateTicksMax) * options.timing.tickMs);
  }
}
