import { expect, test } from 'vitest';
import { Latencies } from '@skerry/base';
import type { MetricSources } from '../metrics.ts';
import { MetricsHistory } from './history.ts';
import { Percentiles } from './percentiles.ts';

test('latency percentiles are reported for reads and writes, and cover the time since the previous sample', () => {
  const latencies = new Latencies();
  const percentiles = new Percentiles(() => latencies.entries());
  for (let i = 0; i < 98; i++) latencies.observe('get', 1.5);
  for (let i = 0; i < 2; i++) latencies.observe('list', 150);
  latencies.observe('swap', 60_000);
  latencies.observe('receipt', 5);
  // The precision is limited by the histogram buckets: 1 to 2 ms, 100 to 200 ms, and above the highest bound.
  expect(percentiles.take()).toEqual({
    reads: { medianMs: 1.51, highMs: 150 },
    writes: { medianMs: 30_000, highMs: 30_000 },
  });
  latencies.observe('set', 0.1);
  expect(percentiles.take()).toEqual({ writes: { medianMs: 0.25, highMs: 0.5 } });
  expect(percentiles.take()).toEqual({});
});

test('the metrics history keeps 15 minutes, and returns only the samples after a given time', async () => {
  const partitions = [{ partition: 0, head: 9, applied: 5, lagMs: 1_500, unacknowledged: 0 }];
  const sources = {
    numbers: () => ({ receipts_settled_total: 3, pending_writes: 2, elections_won_total: 4 }),
    counts: () => ({
      client_requests_total: ['operation', new Map([['get', 5]])],
      client_request_errors_total: ['code', new Map([['NO_LEADER', 6]])],
    }),
    regions: () => [{ region: 'b', state: 'up', nodes: [], partitions, clockOffsetMs: 0 }],
    storage: async () => ({ bytesUsed: 1, fileBytes: 2, bytesWritten: 3, syncCount: 4, lastSyncMs: 5 }),
  } as unknown as MetricSources;
  const history = new MetricsHistory(sources, new Percentiles(() => []));
  for (let atMs = 1; atMs <= 200; atMs++) await history.sample(atMs);
  expect(history.since(0)).toHaveLength(181);
  expect(history.since(199)).toMatchObject([
    {
      atMs: 200,
      requests: { get: 5 },
      errors: { NO_LEADER: 6 },
      elections: 4,
      unconfirmed: { b: { writes: null, seconds: null } },
      settled: 3,
      pending: 2,
      conflicts: 0,
      lag: { b: { operations: 4, seconds: 1.5 } },
    },
  ]);
});
