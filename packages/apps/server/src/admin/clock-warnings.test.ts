import { expect, test } from 'vitest';
import { clockWarnings } from './clock-warnings.ts';

const fine = { nowMs: Date.parse('2026-03-01T12:00:10Z'), stampsAheadMs: 60_000, jump: null };

test('a node warns of an ignored jump, and of timestamps that are more than a minute ahead', () => {
  expect(clockWarnings('n1', fine)).toEqual([]);
  const wrong = { ...fine, stampsAheadMs: 86_400_000, jump: { byMs: 7_200_000, leftMs: 250_000 } };
  expect(clockWarnings('n1', wrong).map(({ what }) => what)).toEqual([
    'The clock of n1 has jumped ahead by 7200 s. The node ignores the jump for up to 5 more minutes.',
    expect.stringContaining('in the future, at 2026-03-02T12:00Z,'),
  ]);
});
