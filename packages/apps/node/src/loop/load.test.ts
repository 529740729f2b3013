import { beforeEach, expect, test } from 'vitest';
import { LoadMeter } from './load.ts';

let activeMs: number;
let load: LoadMeter;
beforeEach(() => {
  activeMs = 1_000;
  load = new LoadMeter(() => activeMs, 0);
});

test("a node's load is the utilization of its event loop over the last 15 s", () => {
  expect(load.utilization).toBe(0);
  for (const [atMs, busyMs] of [
    [5_000, 5_000],
    [10_000, 2_500],
    [15_000, 0],
    [20_000, 0],
  ] as const) {
    activeMs += busyMs;
    load.tick(atMs);
  }
  expect(load.utilization).toBeCloseTo(0.5 / 3);
});

test('time counts as load while batches queue for the disk, but not while only one batch is in progress', () => {
  load.setBatches(1, 0);
  load.setBatches(2, 1_000);
  load.setBatches(1, 4_000);
  load.tick(5_000);
  expect(load.utilization).toBeCloseTo(0.6);
  load.setBatches(3, 5_000);
  load.tick(10_000);
  load.tick(15_000);
  expect(load.utilization).toBeCloseTo(2.6 / 3);
});
