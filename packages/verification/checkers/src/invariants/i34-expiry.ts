import {
  describeCall,
  describeValue,
  lateMsMax,
  type DeadlineCall,
  type DeadlineHistory,
  type TimeRange,
} from '../models/deadlines/history.ts';
import { explain } from '../models/deadlines/search.ts';
import type { Violation } from './facts.ts';

/**
 * Checks I34 for one key, and with it I3, I9 and I11: the naive model of deadlines must be able to give every response.
 * Returns `unknown` if the search reached its limit.
 */
export function checkExpiry(history: DeadlineHistory): readonly Violation[] | 'unknown' {
  const violations = checkExpiringReads(history);
  if (violations.length > 0) return violations;
  const early = history.calls.find((call) => vanishesEarly(call, history));
  if (early !== undefined) return [violationOf(history, early, 'a local read misses a value before its deadline')];
  const result = explain(history);
  if (result.verdict === 'violated') return [violationOf(history, result.call, 'the model cannot give this response')];
  return result.verdict === 'unknown' ? 'unknown' : [];
}

/** The part of {@link checkExpiry} that holds even if acknowledged writes were lost with their region. */
export function checkExpiringReads(history: DeadlineHistory): readonly Violation[] {
  const final = history.calls.find(({ isFinal }) => isFinal)?.shown ?? null;
  for (const call of history.calls) {
    const { action, shown = null, clock, isFinal = false } = call;
    if (isFinal && describeValue(shown) !== describeValue(final))
      return [{ ...violationOf(history, call, 'the final values differ'), invariant: 'I9' }];
    if (action.kind !== 'read' || shown === null) continue;
    const { deadlineMs } = shown;
    if (deadlineMs + lateMsMax < clock.earliestMs)
      return [violationOf(history, call, 'a value is shown more than a second after its deadline')];
    if (!deadlinesBefore(call, history).some((one) => one.earliestMs <= deadlineMs && deadlineMs <= one.latestMs))
      return [violationOf(history, call, 'a value has a deadline that no write gave')];
  }
  return [];
}

/** The deadlines of the writes that began before the read ended. A delete counts as a deadline that has always passed. */
function deadlinesBefore(read: DeadlineCall, { calls }: DeadlineHistory): TimeRange[] {
  return calls.flatMap(({ action, fromMs, outcome }) => {
    if (action.kind === 'read' || fromMs > read.toMs || outcome === 'refused') return [];
    if (action.kind === 'delete') return { earliestMs: -Infinity, latestMs: -Infinity };
    return action.deadline ?? { earliestMs: Infinity, latestMs: Infinity };
  });
}

/** A local read may be stale. But once its node has shown the key, only a delete or a deadline can make it miss the key. */
function vanishesEarly(read: DeadlineCall, history: DeadlineHistory): boolean {
  const { calls, clocks } = history;
  if (read.consistent || read.action.kind !== 'read' || read.shown !== null || read.node === undefined) return false;
  const dueMs = Math.min(...deadlinesBefore(read, history).map(({ earliestMs }) => earliestMs));
  return (
    calls.some(({ node, shown = null, toMs }) => node === read.node && shown !== null && toMs < read.fromMs) &&
    calls.every(({ outcome }) => outcome !== 'lost' && outcome !== 'unknown') &&
    clocks.every((clock) => clock.reachedAtMs(dueMs) > read.toMs)
  );
}

function violationOf({ key, calls }: DeadlineHistory, call: DeadlineCall, problem: string): Violation {
  const earlier = calls.filter(({ fromMs }) => fromMs <= call.toMs).sort((a, b) => a.fromMs - b.fromMs);
  const lines = earlier.map((one) => `${one === call ? '>' : ' '} ${describeCall(one)}`);
  return { invariant: 'I34', key, message: [`${key}: ${problem}: ${describeCall(call)}`, ...lines].join('\n') };
}
