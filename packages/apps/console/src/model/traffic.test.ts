import { expect, test } from 'vitest';
import {
  callsPerSecond,
  elections,
  errorsPerSecond,
  promotions,
  slowCalls,
  unconfirmed,
  type NodeHistory,
  type Sample,
} from './traffic.ts';

const nowMs = 1_000_000_000;

function sample(ago: number, change: Partial<Sample> = {}): Sample {
  const disk = { writtenBytes: 0, lastSyncMs: 0, usedBytes: 0 };
  return {
    atMs: nowMs - ago * 5_000,
    requests: {},
    latencies: {},
    settled: 0,
    pending: 0,
    conflicts: 0,
    errors: {},
    elections: 0,
    unconfirmed: {},
    disk,
    ...change,
  };
}

const node = (name: string, ...samples: Sample[]): NodeHistory => ({ node: name, region: name.slice(0, 1), samples });
const ends = ({ series }: ReturnType<typeof callsPerSecond>): unknown =>
  series.map(({ label, values }) => [label, ...values.slice(-3)]);

test('the request rate is summed over all nodes, and a restarted node counts from 0', () => {
  const nodes = [
    node(
      'a1',
      sample(2, { requests: { get: 100 } }),
      sample(1, { requests: { get: 200, read: 50 } }),
      sample(0, { requests: { get: 25 } }),
    ),
    node('a2', sample(1, { requests: { set: 0 } }), sample(0, { requests: { set: 5, status: 5 } })),
  ];
  expect(ends(callsPerSecond(nodes, nowMs))).toEqual([
    ['get', null, 30, 5],
    ['other', null, null, 1],
    ['set', null, null, 1],
  ]);
});

test('charts omit samples older than 15 minutes', () => {
  const { times, series } = callsPerSecond(
    [node('a1', sample(200, { requests: { get: 1 } }), sample(190, { requests: { get: 9 } }))],
    nowMs,
  );
  expect([times.length, times.at(-1), series]).toEqual([180, nowMs / 1_000, []]);
});

test('the latency chart shows the slowest node', () => {
  const slow = (highMs: number): Partial<Sample> => ({ latencies: { writes: { medianMs: 1, highMs } } });
  expect(ends(slowCalls([node('a1', sample(0, slow(3))), node('a2', sample(0, slow(9)))], nowMs))).toEqual([
    ['writes', null, null, 9],
  ]);
});

test('the chart shows a gap, not zero, when no node knows the number of unconfirmed writes', () => {
  const of = (writes: number | null): Partial<Sample> => ({ unconfirmed: { b: { writes, seconds: null } } });
  const nodes = [
    node('a1', sample(1, of(7)), sample(0, of(null))),
    node('a2', sample(1, of(null)), sample(0, of(null))),
  ];
  expect(ends(unconfirmed('writes')(nodes, nowMs))).toEqual([['a → b', null, 7, null]]);
});

test('errors and elections are summed over nodes', () => {
  const samples = [sample(1, { errors: {}, elections: 1 }), sample(0, { errors: { NO_LEADER: 10 }, elections: 3 })];
  const nodes = [node('a1', ...samples), node('a2', ...samples)];
  expect(ends(errorsPerSecond(nodes, nowMs))).toEqual([
    ['all errors', null, null, 4],
    ['NO_LEADER', null, null, 4],
  ]);
  expect(ends(elections(nodes, nowMs))).toEqual([['a', null, null, 4]]);
});

test('quorum-less writes that several nodes report are counted once', () => {
  const samples = [sample(1, { settled: 10 }), sample(0, { settled: 20, pending: 4 })];
  expect(ends(promotions([node('a1', ...samples), node('a2', ...samples)], nowMs))).toEqual([
    ['pending', null, 0, 4],
    ['settled per second', null, null, 2],
  ]);
});

test('a restart causes no spike', () => {
  const restarted = [sample(2, { settled: 900 }), sample(1, { settled: null }), sample(0, { settled: 900 })];
  expect(ends(promotions([node('a1', ...restarted)], nowMs))).toEqual([['pending', 0, 0, 0]]);
  const close = [sample(0), sample(0, { atMs: nowMs + 10, requests: { get: 5 } })];
  expect(ends(callsPerSecond([node('a1', ...close)], nowMs))).toEqual([['get', null, null, 1]]);
});
