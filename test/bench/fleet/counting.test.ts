import { expect, test } from 'vitest';
import { censusOf, longestTurnMs, probeSummaryOf } from './counting.ts';

test('the census counts only the renewals and losses after the given times', () => {
  const states = [
    { hasJoined: false, confirmedMs: 0, lostMs: 0 },
    { hasJoined: true, confirmedMs: 90, lostMs: 40 },
    { hasJoined: true, confirmedMs: 110, lostMs: 60 },
    { hasJoined: true, confirmedMs: 0, lostMs: 120 },
  ];
  expect(censusOf(states, { confirmedSinceMs: 100, lostSinceMs: 50 })).toEqual({ joined: 3, confirmed: 1, lost: 2 });
});

const period = { fromMs: 1_000, toMs: 5_000 };

test('a late response ends a gap of the probe, but only a new write shows that calls succeed again', () => {
  const writes = [
    { startMs: 500, endMs: 1_100 },
    { startMs: 1_000, endMs: null },
    { startMs: 2_000, endMs: 4_000 },
    { startMs: 3_000, endMs: 3_500 },
    { startMs: 4_000, endMs: 4_100 },
  ];
  expect(probeSummaryOf(writes, period)).toEqual({ gapMs: 2_400, failedSeconds: 1, probeBackSeconds: 2.5 });
});

test('a probe that never succeeds has a gap of the whole period', () => {
  const writes = [{ startMs: 2_000, endMs: null }];
  expect(probeSummaryOf(writes, period)).toEqual({ gapMs: 4_000, failedSeconds: 4, probeBackSeconds: 4 });
});

test('the longest turn leaves out the turns before the period', () => {
  expect(longestTurnMs('900 300\n1000 12.5\n1100 4\n', 1_000)).toBe(12.5);
});
