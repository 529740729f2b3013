import type { Now } from '../core-api.ts';

/** A forward jump of the wall clock that the node does not follow yet. */
export interface ClockJump {
  readonly byMs: number;
  /** The node follows the jump after this time at the latest. */
  readonly leftMs: number;
}

/** The wait is this share of the jump, because the damage of a wrong jump lasts as long as the jump is large. */
const waitShare = 0.01;
const waitMsMin = 300_000;
const waitMsMax = 3_600_000;

/**
 * The wall clock without its sudden forward jumps. Timestamps never decrease, so one reading from next year would keep those of all
 * regions there for a year, while a reading that is too early does no lasting harm. After a jump, this clock continues from
 * the monotonic clock, until the wall clock is corrected, another clock confirms the jump, or the jump has lasted.
 *
 * All offsets are a wall clock minus the monotonic clock.
 */
export class SteadyClock {
  /** The offset of the last trusted reading. Null before the first one, which is always trusted. */
  #trustedMs: number | null = null;
  /** The highest offset that the clock has left by jumping back. A return to it is a correction. */
  #leftBehindMs = Number.NEGATIVE_INFINITY;
  /** The offset that the clock has jumped to, and the monotonic time from which it is trusted. */
  #jump: { readonly offsetMs: number; readonly untilMs: number } | null = null;

  /** Returns the time to use. `jumpMsMax` is the largest jump that is followed immediately. */
  read({ wallMs, monoMs }: Now, jumpMsMax: number): number {
    const offsetMs = wallMs - monoMs;
    const trustedMs = this.#trustedMs ?? offsetMs;
    const byMs = offsetMs - trustedMs;
    if (byMs > jumpMsMax && Math.abs(offsetMs - this.#leftBehindMs) > jumpMsMax) {
      if (this.#jump === null || Math.abs(offsetMs - this.#jump.offsetMs) > jumpMsMax)
        this.#jump = { offsetMs, untilMs: monoMs + Math.min(Math.max(byMs * waitShare, waitMsMin), waitMsMax) };
      if (monoMs < this.#jump.untilMs) return Math.floor(monoMs + trustedMs);
    }
    if (byMs < -jumpMsMax) this.#leftBehindMs = Math.max(this.#leftBehindMs, trustedMs);
    this.#trustedMs = offsetMs;
    this.#jump = null;
    return wallMs;
  }

  /** Follows the jump if another clock, which has the offset `otherMs`, agrees with it. */
  confirm(otherMs: number, jumpMsMax: number): void {
    if (this.#jump === null || Math.abs(otherMs - this.#jump.offsetMs) > jumpMsMax) return;
    this.#trustedMs = this.#jump.offsetMs;
    this.#jump = null;
  }

  /** The jump that the last reading ignored, or null. */
  jumpAt(monoMs: number): ClockJump | null {
    if (this.#jump === null || this.#trustedMs === null) return null;
    return { byMs: this.#jump.offsetMs - this.#trustedMs, leftMs: this.#jump.untilMs - monoMs };
  }
}
