import type { Census, ProbeOutcome } from './orders.ts';

/** The history of one registered instance. A time is 0 if the event has not happened. */
export interface InstanceState {
  hasJoined: boolean;
  /** The time of the last registration or renewal. It is reset when the registration ends. */
  confirmedMs: number;
  lostMs: number;
}

export function censusOf(
  states: readonly InstanceState[],
  { confirmedSinceMs, lostSinceMs }: { readonly confirmedSinceMs: number; readonly lostSinceMs: number },
): Omit<Census, 'dials'> {
  return {
    joined: states.filter(({ hasJoined }) => hasJoined).length,
    confirmed: states.filter(({ confirmedMs }) => confirmedMs > confirmedSinceMs).length,
    lost: states.filter(({ lostMs }) => lostMs > lostSinceMs).length,
  };
}

export interface ProbeSummary {
  /** The longest time without a successful response. */
  readonly gapMs: number;
  /** The time that the failed writes stand for. */
  readonly failedSeconds: number;
  /** The time until the first success of a write that was sent in the period, or the whole period if there was none. */
  readonly probeBackSeconds: number;
}

export function probeSummaryOf(
  writes: ProbeOutcome['writes'],
  { fromMs, toMs }: { readonly fromMs: number; readonly toMs: number },
): ProbeSummary {
  const isWithin = (ms: number | null): ms is number => ms !== null && ms >= fromMs && ms <= toMs;
  const successes = writes.map(({ endMs }) => endMs).filter(isWithin);
  const marks = [fromMs, ...successes.toSorted((a, b) => a - b), toMs];
  const sent = writes.filter(({ startMs }) => isWithin(startMs));
  const failedShare = sent.filter(({ endMs }) => endMs === null).length / Math.max(1, sent.length);
  return {
    gapMs: Math.max(...marks.slice(1).map((ms, index) => ms - (marks[index] as number))),
    failedSeconds: (failedShare * (toMs - fromMs)) / 1_000,
    probeBackSeconds: (Math.min(toMs, ...sent.map(({ endMs }) => endMs ?? toMs)) - fromMs) / 1_000,
  };
}

/** The CPU time of the longest turn in the output of `turn-probe.ts` that ended after `fromMs`. */
export function longestTurnMs(lines: string, fromMs: number): number {
  return lines
    .split('\n')
    .map((line) => line.split(' ').map(Number))
    .reduce((longest, [endMs = 0, cpuMs = 0]) => (endMs >= fromMs ? Math.max(longest, cpuMs) : longest), 0);
}
