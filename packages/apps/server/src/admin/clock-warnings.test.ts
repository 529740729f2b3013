import type { RegionId } from '@skerry/base';
import { expect, test } from 'vitest';
import { clockWarnings, confirmationProblem, regionClockWarnings } from './clock-warnings.ts';

const n1 = { node: 'n1', region: 'eu' };
const nowMs = Date.parse('2026-03-01T12:00:10Z');
const fine = { nowMs, stampMs: nowMs, isInDoubt: false, stampsAheadMs: 60_000, jump: null };

test('a node warns of an ignored jump, and of timestamps that are more than a minute ahead', () => {
  expect(clockWarnings(n1, fine)).toEqual([]);
  const wrong = { ...fine, stampsAheadMs: 86_400_000, jump: { byMs: 7_200_000, leftMs: 250_000 } };
  expect(clockWarnings(n1, wrong).map(({ what }) => what)).toEqual([
    'The clock of n1 has jumped ahead by 7200 s. The node ignores the jump for up to 5 more minutes.',
    expect.stringContaining('in the future, at 2026-03-02T12:00Z,'),
  ]);
});

test('a node whose clock is in doubt names its region and the command, which a caller with another date cannot run', () => {
  const stampMs = Date.parse('2025-03-01T00:00:00Z');
  expect(clockWarnings(n1, { ...fine, stampMs, isInDoubt: true })).toMatchObject([
    {
      what: expect.stringContaining('eu shows 2026-03-01, but no other region has confirmed a date after 2025-03-01.'),
      todo: expect.stringContaining('`skerry region confirm-clock` in eu'),
    },
  ]);
  expect(confirmationProblem(fine, nowMs + 60_000)).toBeNull();
  expect(confirmationProblem(fine, stampMs)).toContain("the caller's shows 2025-03-01");
});

test('a node names the regions whose clocks differ by more than five seconds, unless they are evicted', () => {
  const warnings = (state: 'up' | 'evicted', ...offsets: (number | null)[]): string[] =>
    regionClockWarnings(
      'own',
      offsets.map((clockOffsetMs, at) => ({ region: `r${at}` as RegionId, state, clockOffsetMs })),
    ).map(({ what }) => what);
  const yearMs = 365 * 86_400_000;
  expect([...warnings('up', 5_000, null), ...warnings('evicted', yearMs)]).toEqual([]);
  expect(warnings('up', -yearMs, 40 - yearMs, 0, 6_000)).toEqual([
    expect.stringContaining('The clock of own is 365 days ahead of r0, r1, and 6 s behind r3. '),
  ]);
  expect([...warnings('up', -yearMs, 40 - yearMs), ...warnings('up', 3, -yearMs), ...warnings('up', yearMs)]).toEqual([
    expect.stringContaining('The clock of own is 365 days ahead of most regions. '),
    expect.stringContaining('The clock of r1 is 365 days behind most regions. '),
    expect.stringContaining('The clock of own is 365 days behind r0. '),
  ]);
});
