import { expect, test } from 'vitest';
import { judged } from '../figures.ts';
import { atMost, expiryReport } from './report.ts';

test('an expiry benchmark fails for a missed target and for a figure that it could not measure', () => {
  const figures = [249, 251, Number.NaN, null].map((value, at) =>
    judged('gap', atMost(250, 'ms', `Gap ${at}`), { value }),
  );
  expect(expiryReport('expiry-burst', { method: '', figures }).problems).toEqual([
    'Gap 1: 251 ms; target ≤ 250 ms',
    'Gap 2: NaN ms; target ≤ 250 ms',
    'Gap 3: –; target ≤ 250 ms',
  ]);
});
