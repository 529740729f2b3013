import { expect, test } from 'vitest';
import { bottleneckOf, shortBottleneck } from './bottleneck.ts';

test.each([
  [0.99, 10_000, 'its client (99 % busy)'],
  [0.4, 18_000, 'CPU (90 % busy)'],
  [0.4, 6_000, 'network and disk waits (CPU 30 % busy)'],
])(
  'a run with a client utilization of %d and %i calls of 100 µs on two cores is limited by %s',
  (clientBusy, perSecond, by) => {
    expect(bottleneckOf([{ clientBusy, perSecond, serverUsPerCall: 80, clientUsPerCall: 20 }], 2)).toBe(by);
  },
);

test.each([
  ['network and disk waits (CPU 30 % busy)', '30 %'],
  ['CPU (85 % busy)', '85 %'],
  ['its client (97 % busy)', 'limited by its client (97 % busy)'],
])('a table shows "%s" as "%s"', (bottleneck, cell) => {
  expect(shortBottleneck(bottleneck)).toBe(cell);
});
