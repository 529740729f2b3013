import { regionsOf } from '@skerry/diagnosis';
import { clusterOf, partitionOf } from '@skerry/diagnosis/testing';
import { expect, test } from 'vitest';
import { sharesOf } from './shares.ts';

test("the placement table prefers the leader's report of a partition to that of a node without a replica", () => {
  const everybody = ['a-1', 'a-2', 'a-3'];
  const first = (node: string): ReturnType<typeof partitionOf> => partitionOf(node, everybody);
  const moved = { partition: 1, leader: 'a-2', voters: ['a-2', 'a-1'], learners: ['a-3'], term: 5 };
  const old = { partition: 1, leader: 'a-2', voters: ['a-2', 'a-3'], role: 'elsewhere', term: 5 };
  const cluster = clusterOf(
    { a: 3 },
    {
      'a-1': { partitions: [first('a-1'), partitionOf('a-1', everybody, { ...moved, role: 'follower' })] },
      'a-2': { partitions: [first('a-2'), partitionOf('a-2', everybody, { ...moved, role: 'leader' })] },
      'a-3': { partitions: [first('a-3'), partitionOf('a-3', everybody, old)] },
    },
  );
  expect(regionsOf(cluster).flatMap(sharesOf)).toEqual([
    { node: 'a-1', parts: ['leads', 'follows'], led: 1, held: 2 },
    { node: 'a-2', parts: ['follows', 'leads'], led: 1, held: 2 },
    { node: 'a-3', parts: ['follows', 'learns'], led: 0, held: 1 },
  ]);
});
