import { overviewOf, type PartitionStatus, regionsOf, toleratedFailures } from '@skerry/diagnosis';
import { clusterOf, clusterWith, type Faults, nodesOf, partitionOf, type Shape } from '@skerry/diagnosis/testing';
import { expect, test } from 'vitest';
import { rosterOf } from './roster.ts';
import { tilesOf } from './summary.ts';

const five = { a: 5 };

/** Every node of region a reports partitions with these voters. */
function withVoters(...voters: readonly (readonly string[])[]): NonNullable<Faults['change']> {
  const of = (node: string): PartitionStatus[] =>
    voters.map((members, partition) => partitionOf(node, members, { partition }));
  return Object.fromEntries(nodesOf(five).map((node) => [node, { partitions: of(node) }]));
}

test.each<readonly [string, Faults, number]>([
  ['five voters', {}, 2],
  ['one dead voter', { dead: ['a-5'] }, 1],
  ['a voter that only the browser cannot reach', { hidden: ['a-5'] }, 2],
  ['an isolated voter', { isolated: ['a-5'] }, 1],
  ['one cut between followers', { cutPeers: ['a-4 a-5'] }, 2],
  [
    'two followers that reach only the leader',
    { cutPeers: ['a-2 a-4', 'a-3 a-4', 'a-2 a-5', 'a-3 a-5', 'a-4 a-5'] },
    0,
  ],
  ['a voter that lost its disk', { change: { 'a-5': { notReady: 'no data' } } }, 1],
  ['three voters and two learners', { change: withVoters(['a-1', 'a-2', 'a-3']) }, 1],
  ['a dead learner', { dead: ['a-5'], change: withVoters(['a-1', 'a-2', 'a-3']) }, 1],
  [
    'a dead replica of a partition on three nodes',
    { dead: ['a-5'], change: withVoters(nodesOf(five), ['a-1', 'a-4', 'a-5']) },
    0,
  ],
])('a region tolerates as many node failures as its weakest partition: %s', (_, faults, expected) => {
  expect(regionsOf(clusterWith(five, faults)).map(toleratedFailures)).toEqual([expected]);
});

test('the map shows the leader that the nodes with a quorum name in the latest term', () => {
  const members = ['a-1', 'a-2', 'a-3'];
  const old = { partitions: [partitionOf('a-1', members, { term: 2 })] };
  const newer = (node: string): object => ({ partitions: [partitionOf(node, members, { term: 3, leader: 'a-2' })] });
  const cluster = clusterOf({ a: 3 }, { 'a-1': old, 'a-2': newer('a-2'), 'a-3': newer('a-3') });
  expect(regionsOf(cluster)[0]?.partitions).toMatchObject([{ leader: 'a-2', term: 3, copies: [{}, {}, {}] }]);
});

const shape = { a: 3, b: 1, c: 1 };
const tiles = (faults: Faults, of: Shape = shape): Record<string, string> =>
  Object.fromEntries(tilesOf(overviewOf(clusterWith(of, faults))).map(({ label, value }) => [label, value]));

test('the count of unconfirmed writes is unknown for a dead region, and known for the surviving regions', () => {
  const { links } = overviewOf(clusterWith(shape, { dead: ['b-1'], backlog: 7 }));
  expect(links.filter(({ from, to }) => from !== 'c' && to !== 'c')).toMatchObject([
    { from: 'a', state: 'down', unconfirmed: 7, oldestSeconds: 7 },
    { from: 'b', state: 'down', unconfirmed: null, oldestSeconds: null, clockSeconds: null },
  ]);
  expect(tiles({ dead: ['b-1'], backlog: 7 })).toEqual({
    'Nodes up': '4 of 5',
    'Node failures tolerated': '0',
    'Regions available': '2 of 3',
    'Voting regions connected': '2 of 3',
    'Unconfirmed writes': '≥ 14',
  });
  expect(tiles({ dead: ['b-1'] })['Unconfirmed writes']).toBe('unknown');
});

test('a region whose two followers have no link is not healthy, and tolerates no failure', () => {
  const faults = { cutPeers: ['a-2 a-3'] };
  expect(tiles(faults, { a: 3 })['Node failures tolerated']).toBe('0');
  expect(rosterOf(overviewOf(clusterWith(shape, faults)))[0]).toMatchObject({
    conditions: ['link down'],
    details: ['a-2 to a-3'],
  });
});
