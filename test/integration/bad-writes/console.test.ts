// The console derives its incidents from the warnings that the server words, so this file joins the two.
import { nodeId, partitionId, regionId } from '@skerry/base';
import { diagnose, type NodeStatus } from '@skerry/diagnosis';
import { clusterOf, partitionOf } from '@skerry/diagnosis/testing';
import { expect, test } from 'vitest';
import { awaitsCopies } from '../../../packages/apps/node/src/lifecycle/not-ready-reason.ts';
import { differingPeersWarnings } from '../../../packages/apps/server/src/admin/differing-peers.ts';
import { mismatchWarning, mismatchWarnings } from '../../../packages/apps/server/src/admin/mismatch-warning.ts';
import { outOfServiceWarning } from '../../../packages/apps/server/src/admin/out-of-service.ts';
import { spaceWarnings } from '../../../packages/apps/server/src/admin/space.ts';
import type { OutOfServiceReplica, SpaceStatus } from '../../../packages/store/replica/src/index.ts';

type Change = Partial<NodeStatus>;

const members = ['a-1', 'a-2', 'a-3'];
const [partition, index, peer] = [partitionId(0), 42, nodeId('a-1')];
const halt: OutOfServiceReplica = {
  kind: 'halted',
  partition,
  index,
  origins: [regionId('b')],
  keys: ['k'],
  keyCount: 1,
  cause: 'TypeError',
};

function outOfService(replica: OutOfServiceReplica): Change {
  return {
    warnings: [outOfServiceWarning('a-2', replica)],
    partitions: [partitionOf('a-2', members, { role: replica.kind })],
  };
}

function withoutSpace(disk: SpaceStatus['disk'], fullNodes: SpaceStatus['fullNodes'] = []): Change {
  const status = {
    disk,
    fullNodes,
    fullPartitions: [],
    catchingUp: [],
    retained: null,
    laggingRegions: [],
    hasPeers: true,
  };
  return { storageFull: disk !== 'ok', warnings: spaceWarnings({ node: 'a-2', region: 'a' }, status) };
}

test.each<readonly [string, Change, string]>([
  ['A replica has halted', outOfService(halt), 'entry 42 (region of origin: b; keys: "k")'],
  ['A replica has diverged', outOfService({ kind: 'diverged', partition, index }), 'serves no reads'],
  [
    'A replica has a conflicting history',
    outOfService({ kind: 'conflicting', partition, index, leader: peer }),
    'its leader a-1',
  ],
  ['Nodes have conflicting histories', { warnings: differingPeersWarnings('a-2', [peer]) }, 'ignores a-1'],
  [
    'Replicas differ',
    { warnings: [mismatchWarning('a-2', { kind: 'replicas', partition, index, peers: [peer], diverged: [] })] },
    'on a-1',
  ],
  [
    'A value differs between regions',
    { warnings: [mismatchWarning('a-2', { kind: 'regions', partition, regions: [regionId('b')] })] },
    'than in b',
  ],
  ['The disk of a-2 is full', withoutSpace('reserve'), 'accepts only deletes and renewals'],
  ['The disk of a-2 is full', withoutSpace('stalled'), 'its reserve is used up'],
  ['Region a is full', withoutSpace('ok', [peer, nodeId('a-3')]), 'no space on a-1, a-3'],
])('the console shows one critical incident with a runbook: %s (%#)', (title, change, effect) => {
  expect(diagnose(clusterOf({ a: 3 }, { 'a-2': change }))).toMatchObject([
    {
      title,
      severity: 'critical',
      effect: expect.stringContaining(effect),
      nextStep: expect.stringMatching(/docs\/[\w-]+\.md#/),
    },
  ]);
});

test('the console names the node for which a restored region waits', () => {
  const waiting = { notReady: awaitsCopies(['a-3']).detail };
  expect(diagnose(clusterOf({ a: 3 }, { 'a-1': waiting, 'a-2': waiting }))).toMatchObject([
    { severity: 'critical', nextStep: expect.stringContaining('restored or copied, so this node waits for a-3') },
  ]);
});

test('the console gives the order of regions for a halt, and does not blame the network', () => {
  const partitions = [partitionOf('a-1', ['a-1'], { role: 'halted', leader: null, quorum: false })];
  const change = { partitions, warnings: [outOfServiceWarning('a-1', halt)] };
  const nextStep: unknown = expect.stringMatching(/healthy regions first.*region of origin last/);
  expect(diagnose(clusterOf({ a: 1 }, { 'a-1': change }))).toMatchObject([
    { title: 'Region a cannot elect a leader', nextStep },
    { title: 'A replica has halted', nextStep },
  ]);
});

test('a difference with a replica that has stopped raises no warning on either side', () => {
  const other = nodeId('a-3');
  const mismatch = { kind: 'replicas', partition, index, diverged: [peer] } as const;
  expect(mismatchWarnings(peer, [{ ...mismatch, peers: [other] }])).toEqual([]);
  expect(mismatchWarnings('a-2', [{ ...mismatch, peers: [peer] }])).toEqual([]);
  expect(mismatchWarnings('a-2', [{ ...mismatch, peers: [peer, other] }])).toMatchObject([
    { what: `The replica of partition ${partition} on a-2 differs from that on a-3.` },
  ]);
});
