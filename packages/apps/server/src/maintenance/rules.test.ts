import { nodeId } from '@skerry/base';
import { describe, expect, test } from 'vitest';
import { readPresence } from './presence.ts';
import { awaitedPromotions, canRebuild, missingLinks, partitionsNeedingThisNode, type RegionView } from './rules.ts';

interface Sketch {
  /** One letter for each node. */
  readonly members?: string;
  /** The voters of each partition, with the learners after a plus sign. The first voter leads. */
  readonly groups?: readonly string[];
  readonly replication?: number;
}

/** The view of node b. `peers` has the note of each connected member. */
function viewOf(peers: Record<string, string>, { members = 'abc', groups = [members], replication = 0 }: Sketch = {}) {
  const ids = (letters = '') => letters.split('').map(nodeId);
  return {
    node: nodeId('b'),
    members: ids(members),
    peers: new Map(Object.entries(peers).map(([node, note]) => [nodeId(node), readPresence(note)])),
    partitions: groups.map((group, partition) => {
      const [voters, learners] = group.split('+');
      return { partition, leader: ids(voters)[0] ?? null, quorum: true, voters: ids(voters), learners: ids(learners) };
    }),
    replication,
  } satisfies RegionView;
}

describe('a restarted node', () => {
  test.each([
    ['waits for a member that a peer reaches', { a: 'serving 2' }, ['c']],
    ['does not wait for a member that is down', { a: 'serving 1' }, []],
    ['waits for every member until a peer has reported', { a: '' }, ['c']],
    ['does not wait when it reaches every member', { a: '', c: 'serving 2' }, []],
  ])('%s', (_, peers, missing) => {
    expect(missingLinks(viewOf(peers))).toEqual(missing);
  });

  test('waits to be promoted from learner to voter only in partitions that have too few voters', () => {
    const view = viewOf({}, { members: 'abcd', groups: ['acd+b', 'acd+b', 'ac+b'], replication: 3 });
    expect(awaitedPromotions(view)).toEqual([0, 2]);
  });
});

describe('a stopping node', () => {
  test.each<[string, Record<string, string>, Sketch, number[]]>([
    ['leaves a healthy region', { a: 'serving 2', c: 'serving 2' }, {}, []],
    ['stays until a voter that has just connected reports its presence', { a: 'serving 2', c: '' }, {}, [0]],
    ['stays while a voter is down', { a: 'serving 1' }, {}, [0]],
    ['stays while a voter catches up', { a: 'serving 2', c: 'starting 2' }, {}, [0]],
    ['stays while a rebuilt member is a learner', { a: 'serving 2', c: 'serving 2' }, { groups: ['ab+c'] }, [0]],
    ['lets a node with a higher name stop first', { a: 'serving 2', c: 'stopping 2' }, {}, [0]],
    ['stops before a node with a lower name', { a: 'stopping 2', c: 'serving 2' }, {}, []],
    ['leaves when all running nodes stop', { c: 'stopping 1' }, {}, []],
    ['leaves when the quorum is already lost', { a: 'serving 1' }, { members: 'abcde' }, []],
    ['leaves a region of two, which can never spare it', { a: 'serving 1' }, { members: 'ab' }, []],
    [
      'stays for a single partition',
      { a: 'serving 2', c: 'serving 2', d: 'serving 2' },
      { members: 'abcde', groups: ['abcde', 'abc', 'abe', 'ace'], replication: 3 },
      [2],
    ],
  ])('%s', (_, peers, sketch, held) => {
    expect(partitionsNeedingThisNode(viewOf(peers, sketch))).toEqual(held);
  });
});

describe('a member that has lost its data', () => {
  test.each<[string, Record<string, string>, Sketch, boolean]>([
    ['is rebuilt by a connected majority', { a: '' }, {}, true],
    ['is not rebuilt by a minority', { a: '' }, { members: 'abcde' }, false],
    ['is not rebuilt while it counts as a leader', { a: '' }, { groups: ['cab'] }, false],
    ['is not rebuilt if a partition cannot spare it', { a: '' }, { groups: ['abc', 'ac'], replication: 2 }, false],
  ])('%s', (_, peers, sketch, isSafe) => {
    expect(canRebuild(viewOf(peers, sketch), nodeId('c'))).toBe(isSafe);
  });
});
