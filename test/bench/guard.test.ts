import { expect, test } from 'vitest';
import { figuresOf } from './figures.ts';
import { guardedFigures, regressionsOf } from './guard.ts';
import type { MatrixResult } from './matrix.ts';

test('only a missed target relative to the previous release is a regression', () => {
  const figures = figuresOf({
    'set-vs-previous': { value: 0.9 },
    'local-get-vs-previous': { value: 0.89 },
    'get-vs-etcd': { value: 1 },
  });
  expect(regressionsOf(figures)).toEqual([
    'local get throughput, relative to the previous release: 0.89×; target ≥ 0.9×',
  ]);
});

test.each(['set', 'weak-set', 'local-get'])(
  'a throughput of 80 percent of the baseline is reported as a regression in the workload %s',
  (workload) => {
    const series = Object.entries({ skerry: 80, baseline: 100 }).map(([system, perSecond]) => ({
      system,
      rounds: [{ perSecond }],
    }));
    const result = { workload, inFlight: 256, series } as unknown as MatrixResult;
    expect(regressionsOf(guardedFigures([result]))).toEqual([expect.stringContaining('0.8×')]);
  },
);
