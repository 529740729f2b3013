import { expect, test } from 'vitest';
import { readFlags } from './flags.ts';

test('each benchmark mode has its own defaults, and flags override them', () => {
  expect(readFlags([])).toMatchObject({ seconds: 5, warmUpSeconds: 2, rounds: 3, only: null });
  expect(readFlags(['--quick'])).toMatchObject({
    seconds: 1.5,
    rounds: 5,
    hasDefaultTimes: true,
    parts: ['peers', 'ramp', 'allocation', 'size', 'regions', 'restart'],
  });
  expect(readFlags(['--against', 'previous'])).toMatchObject({
    only: ['skerry', 'baseline'],
    workloads: ['set', 'weak-set', 'local-get'],
  });
  expect(readFlags(['--quick', '--against', 'old', '--rounds', '9'])).toMatchObject({
    only: null,
    hasDefaultTimes: false,
  });
  expect(readFlags(['--full'])).toMatchObject({ seconds: 0.8, warmUpSeconds: 0.4, rounds: 3, minutesMax: 35 });
  expect(readFlags(['--full', '--long'])).toMatchObject({ seconds: 5, warmUpSeconds: 2, minutesMax: null });
  expect(readFlags(['--full', '--minutes', '5'])).toMatchObject({ minutesMax: 5 });
  expect(readFlags(['--experiment', 'flame'])).toMatchObject({ seconds: 5, only: ['skerry'] });
  expect(readFlags(['--experiment', 'fleet', '--against', 'previous', '--json'])).toMatchObject({
    only: null,
    rounds: 3,
    fleet: { instances: null, rounds: null },
    json: true,
  });
  expect(readFlags(['--experiment', 'regions'])).toMatchObject({
    only: ['skerry', 'baseline'],
    regionCounts: [3, 12, 24],
    links: ['direct', 'nats'],
    rounds: 1,
    writes: 100,
  });
  expect(readFlags(['--experiment', 'paging'])).toMatchObject({ keys: [20_000], pageSize: 500 });
  expect(readFlags(['--experiment', 'ramp'])).toMatchObject({ seconds: 30, only: ['skerry', 'etcd'] });
  expect(readFlags(['--quick', '--seconds', '1', '--part', 'size'])).toMatchObject({ seconds: 1, parts: ['size'] });
});

test('flags that take a list are parsed into arrays', () => {
  const flags = readFlags(['--workload', 'set, ycsb-a', '--in-flight', '1,64', '--distribution', 'zipf', '-o', 'json']);
  expect(flags).toMatchObject({ workloads: ['set', 'ycsb-a'], inFlight: [1, 64], distributions: ['zipf'], json: true });
});

test.each([
  [['--workload', 'sett'], /--workload takes set, get.*not "sett"/],
  [['--in-flight', '0'], /--in-flight takes a number above 0, not "0"/],
  [['--warm-up', 'soon'], /--warm-up takes seconds/],
  [['--seconds', '0'], /--seconds takes a number above 0/],
  [['--quick', '--long'], /go with --full/],
  [['--part', 'all'], /--part takes peers, ramp/],
  [['-o', 'xml'], /-o takes json or table/],
  [['--colour'], /colour/],
])('the benchmark rejects the arguments %j', (args, problem) => {
  expect(() => readFlags(args)).toThrow(problem);
});
