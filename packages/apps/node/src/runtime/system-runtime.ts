import { randomBytes } from 'node:crypto';
import { performance as eventLoop } from 'node:perf_hooks';
import type { TimeSlice } from '@skerry/replica';
import type { NodeRuntime } from './runtime.ts';

/**
 * The time in one turn for each kind of work that can be deferred. The rest continues in the next turn. This keeps
 * heartbeats, which are due every 50 ms, and small requests from waiting longer than a few turns.
 */
const sliceMs = 2;
/**
 * The log gets as much time as the turn's events took, up to this. Otherwise a node that is short of CPU time would spend
 * nearly all of it on receiving requests, and complete few (I29).
 */
const logSliceMsMax = 20;

const nowMs = (): number => performance.now();

/** The runtime of Node.js. It is the only part of this package that reads a real clock or sets a real timer. */
export const systemRuntime: NodeRuntime = {
  nowMs,
  wallMs: () => Date.now(),
  setTimer: (delayMs, run) => {
    const timer = setTimeout(run, delayMs).unref();
    return () => clearTimeout(timer);
  },
  setRepeatingTimer: (everyMs, run) => {
    const timer = setInterval(run, everyMs).unref();
    return () => clearInterval(timer);
  },
  nextTurn: (run) => void setImmediate(run),
  turnBudget: (firstEventMs) => turnBudget(firstEventMs, nowMs),
  activeMs: () => eventLoop.eventLoopUtilization().active,
  randomHex: (byteCount) => randomBytes(byteCount).toString('hex'),
};

/**
 * Call it when the flush begins; `firstEventMs` is when the turn did. The result tells whether a kind of work has time left. The
 * slice of the log starts now, and each other one at its first check.
 */
export function turnBudget(firstEventMs: number, nowMs: () => number): (slice: TimeSlice) => boolean {
  const startMs = nowMs();
  const logMs = Math.min(logSliceMsMax, Math.max(sliceMs, startMs - firstEventMs));
  const endsMs: Partial<Record<TimeSlice, number>> = { log: startMs + logMs };
  return (slice) => nowMs() < (endsMs[slice] ??= nowMs() + sliceMs);
}
