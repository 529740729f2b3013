import type { Now, TimeSlice } from '@skerry/replica';

export type CancelTimer = () => void;

/** The clocks, timers and randomness of a node. No timer keeps the process alive; a server's ports do that. */
export interface NodeRuntime {
  /** The monotonic clock, in milliseconds. */
  readonly nowMs: () => number;
  /** The wall clock, in milliseconds since 1970. */
  readonly wallMs: () => number;
  readonly setTimer: (delayMs: number, run: () => void) => CancelTimer;
  /** After a pause of the process, the timer fires once, and not once for each missed period. */
  readonly setRepeatingTimer: (everyMs: number, run: () => void) => CancelTimer;
  /** Calls `run` after the events of the current iteration of the event loop. */
  readonly nextTurn: (run: () => void) => void;
  /** Called when a turn that began at `firstEventMs` is flushed. The result tells whether a kind of work has time left. */
  readonly turnBudget: (firstEventMs: number) => (slice: TimeSlice) => boolean;
  /** The total time for which the event loop has been busy. */
  readonly activeMs: () => number;
  /** Returns random bytes in hexadecimal. On a server, they cannot be guessed. */
  readonly randomHex: (byteCount: number) => string;
}

export function readClocks(runtime: NodeRuntime): Now {
  return { wallMs: runtime.wallMs(), monoMs: runtime.nowMs() };
}

export function pause(delayMs: number, runtime: NodeRuntime): Promise<void> {
  return new Promise((resolve) => void runtime.setTimer(delayMs, resolve));
}
