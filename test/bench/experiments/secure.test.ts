import { expect, test } from 'vitest';
import type { Measurement } from '../lib/measured-system.ts';
import { secureLines } from './secure.ts';

const rounds = (...perSecond: number[]): Measurement[] =>
  perSecond.map((each) => ({ perSecond: each, serverUsPerCall: 100 }) as Measurement);

test('the summary reports the share of throughput that remains with security on, and whether it meets the target', () => {
  const plain = rounds(1_000, 2_000, 1_000);
  const good = secureLines([{ inFlight: 256, plain, secure: rounds(950, 1_800, 900) }]);
  expect(good).toContain('90.0 % of the throughput remains (90.0 % to 95.0 %), 950 versus 1,000');
  expect(good).toMatch(/PASS$/);
  expect(secureLines([{ inFlight: 1, plain, secure: rounds(890, 1_780, 1_000) }])).toMatch(/89\.0 %.*MISSED$/);
});
