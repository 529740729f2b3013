import { diagnose, overviewOf } from '@skerry/diagnosis';
import { clusterOf, clusterWith, type Faults, type Shape, statusWith } from '@skerry/diagnosis/testing';
import { expect, test } from 'vitest';
import { isNews, nodesOfRound } from './polling.ts';
import { rosterOf } from './roster.ts';
import { tilesOf } from './summary.ts';
import { unconfirmed } from './traffic.ts';

const namesOf = (count: number): string[] => Array.from({ length: count }, (_, i) => `r${i + 1}`);
const shapeOf = (count: number): Shape => Object.fromEntries(namesOf(count).map((name) => [name, 1]));
const names = namesOf(24);
const shape = shapeOf(24);
const without = (...left: readonly string[]): string[] => names.filter((name) => !left.includes(name));
const pairs = (some: readonly string[], others: readonly string[]): string[] =>
  some.flatMap((a) => others.filter((b) => b !== a).map((b) => [a, b].toSorted().join(' ')));
const all = <T>(keys: readonly string[], value: T): Record<string, T> =>
  Object.fromEntries(keys.map((key) => [key, value]));
const spokes = without('r1');

test.each<readonly [string, Faults, readonly string[], Readonly<Record<string, string>>]>([
  ['no fault', {}, [], {}],
  [
    'a relayed link and a dead region',
    { relays: { 'r1 r3': 'r2' }, dead: ['r7-1'] },
    ['Region r7 is down or unreachable', 'The link between r1 and r3 is down, and its traffic is relayed through r2'],
    { r1: 'indirect', r3: 'indirect', r7: 'down' },
  ],
  [
    'a region with one link',
    { relays: all(pairs(['r3'], without('r2')), 'r2') },
    ['Region r3 reaches 22 regions only through r2'],
    { r3: 'indirect' },
  ],
  [
    'a hub with spokes',
    { relays: all(pairs(spokes, spokes), 'r1') },
    ['23 regions reach each other only through r1'],
    all(spokes, 'indirect'),
  ],
  [
    'spokes whose hub is dead',
    { cutLinks: pairs(spokes, spokes), dead: ['r1-1'] },
    ['Region r1 is down or unreachable', 'r2, r3, r4, r5 and 19 others are all partitioned from each other'],
    { r1: 'down', ...all(spokes, 'partitioned') },
  ],
  [
    'two regions apart from the rest',
    { cutLinks: pairs(['r1', 'r2'], without('r1', 'r2')) },
    ['Regions r1 and r2 are partitioned from r3, r4, r5, r6 and 18 others'],
    { r1: 'partitioned', r2: 'partitioned' },
  ],
  [
    'broken links that nothing relays',
    { cutLinks: pairs(['r3'], without('r2')) },
    ['22 links are down: r1 ↔ r3, r3 ↔ r4 and 20 others'],
    { r3: 'link down' },
  ],
  [
    'a slow receiver',
    {
      lagMs: all(
        without('r9').map((from) => `${from} r9`),
        12_000,
      ),
    },
    ['Region r9 is 12 s behind r1, r2, r3, r4 and 19 others'],
    { r9: 'lagging' },
  ],
  [
    'a slow sender',
    {
      lagMs: all(
        without('r9').map((to) => `r9 ${to}`),
        12_000,
      ),
    },
    ['23 regions are up to 12 s behind r9'],
    { r9: 'lagging' },
  ],
  ['an evicted region', { dead: ['r7-1'], evicted: ['r7'] }, [], { r7: 'evicted' }],
])('among 24 regions, each cause is one incident and marks only its regions: %s', (_, faults, titles, marks) => {
  const cluster = clusterWith(shape, faults);
  expect(diagnose(cluster).map(({ title }) => title)).toEqual(titles);
  const marked = rosterOf(overviewOf(cluster)).filter(({ conditions }) => conditions.length > 0);
  expect(Object.fromEntries(marked.map(({ name, conditions }) => [name, conditions.join()]))).toEqual(marks);
});

test('two regions that communicate only through a third cause a warning but count as connected, even if the fault was injected', () => {
  const cluster = clusterWith(shapeOf(3), { relays: { 'r1 r3': 'r2' }, change: { 'r1-1': { cutRegions: ['r3'] } } });
  expect(diagnose(cluster)).toMatchObject([
    { severity: 'warning', title: expect.stringContaining('through r2 (fault injection)') },
  ]);
  expect(tilesOf(overviewOf(cluster))[3]).toMatchObject({ value: '3 of 3' });
});

test('a polling round without changes polls at most nine regions, and successive rounds cover all regions', () => {
  const cluster = clusterOf(shapeOf(48));
  const rounds = [0, 1, 2, 3, 4, 5].map((round) => nodesOfRound(cluster, round).map(({ region }) => region));
  for (const round of rounds) expect([round.length <= 9, round.includes('r1')]).toEqual([true, true]);
  expect(new Set(rounds.flat()).size).toBe(48);
  expect(nodesOfRound(clusterOf(shapeOf(8)), 1)).toHaveLength(8);
});

test('a changed link or node triggers a poll of every region, but a growing backlog does not', () => {
  const cluster = clusterOf(shape);
  const reporting = (faults: Faults): boolean =>
    isNews(cluster, { kind: 'answered', status: statusWith(shape, 'r1-1', faults), isHost: true });
  expect([{}, { lagMs: { 'r1 r2': 100 } }, { dead: ['r7-1'] }, { relays: { 'r1 r3': 'r2' } }].map(reporting)).toEqual([
    false,
    false,
    true,
    true,
  ]);
  const silent = { kind: 'silent', id: 'r7/r7-1', atMs: 1 } as const;
  expect([cluster, clusterWith(shape, { dead: ['r7-1'] })].map((each) => isNews(each, silent))).toEqual([true, false]);
});

test('with many regions, the chart of unconfirmed writes shows the regions that have the most such writes, not every pair of regions', () => {
  const histories = names.map((region, writes) => {
    const disk = { writtenBytes: 0, lastSyncMs: 0, usedBytes: 0 };
    const figures = all(without(region), { writes, seconds: 0 });
    const sample = {
      atMs: 0,
      requests: {},
      latencies: {},
      settled: 0,
      pending: 0,
      conflicts: 0,
      errors: {},
      elections: 0,
      disk,
      unconfirmed: figures,
    };
    return { node: region, region, samples: [sample] };
  });
  const { series, omitted } = unconfirmed('writes')(histories, 0);
  expect([series.map(({ label }) => label), omitted]).toEqual([names.slice(16).map((name) => `${name} → slowest`), 16]);
});
