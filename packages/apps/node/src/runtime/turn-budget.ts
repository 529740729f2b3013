import type { TimeSlice } from '@skerry/replica';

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
