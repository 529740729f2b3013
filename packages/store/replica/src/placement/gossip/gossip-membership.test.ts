import { nodeId, partitionId, type NodeId } from '@skerry/base';
import { expect, test } from 'vitest';
import type { GossipMessage } from '../../messages/gossip-message.ts';
import type { GroupMembership } from '../../messages/placement-message.ts';
import { defaultTiming } from '../../node/core-api.ts';
import { GossipMembership } from './gossip-membership.ts';

const [a, b, c] = ['a', 'b', 'c'].map(nodeId) as [NodeId, NodeId, NodeId];
const members = [a, b, c].map((node) => ({ node })) as never;

const report = (term: number, learner: string): GroupMembership => ({
  partition: partitionId(1),
  term,
  voters: [a, b],
  learners: [nodeId(learner)],
  isChanging: false,
});

/** Three nodes that learn of each other's groups only through gossip. */
function setUp() {
  const now = { monoMs: 0, wallMs: 0 };
  const inTransit: { from: NodeId; to: NodeId; message: GossipMessage }[] = [];
  const received = new Map<NodeId, GroupMembership | undefined>();
  const versions = new Set<number>();
  const nodes = new Map(
    [a, b, c].map((node, replica) => {
      const send = (to: NodeId, { message }: { message: GossipMessage }) => inTransit.push({ from: node, to, message });
      const options = { node, replica, timing: defaultTiming };
      const nodeContext = { now, options, send, connected: new Set(), roundTrips: { slowestMs: 1 } };
      const receiveReports = (_: NodeId, [group]: GroupMembership[]) => void received.set(node, group);
      return [
        node,
        new GossipMembership(nodeContext as never, { table: { copies: 2 }, receiveReports } as never, () => {}),
      ];
    }),
  );
  const run = (): void => {
    for (const endMs = now.monoMs + 1_000; now.monoMs < endMs; now.monoMs += 10) {
      for (const node of nodes.values()) node.tick(members);
      for (const { from, to, message } of inTransit.splice(0)) {
        for (const { version } of message.facts) versions.add(version);
        nodes.get(to)?.receive(from, message);
      }
    }
  };
  run();
  const spread = (node: NodeId, group: GroupMembership): void => nodes.get(node)?.spreadReports([group]);
  return { run, spread, received, versions };
}

test("gossip still spreads a partition's membership after 65,536 changes in one term, and also under the next leader", () => {
  const { run, spread, received } = setUp();
  for (let change = 1; change < 65_535; change++) spread(a, report(7, `n${change}`));
  for (const learner of ['w', 'x', 'y', 'z']) {
    spread(a, report(7, learner));
    run();
    expect(received.get(c)).toEqual(report(7, learner));
  }
  // The next leader has not yet heard of the last of these versions.
  spread(a, report(7, 'late1'));
  spread(a, report(7, 'late2'));
  spread(b, report(8, 'next'));
  run();
  expect(received.get(c)).toEqual(report(8, 'next'));
});

test('the membership that a deposed leader gossips does not replace that of a later term', () => {
  const { run, spread, received } = setUp();
  spread(b, report(8, 'new'));
  run();
  spread(a, report(7, 'old'));
  run();
  expect(received.get(c)).toEqual(report(8, 'new'));
});

test('an unchanged membership is gossiped again under the same version number', () => {
  const { run, spread, versions } = setUp();
  for (let repeat = 0; repeat < 3; repeat++) {
    spread(a, report(7, 'x'));
    run();
  }
  expect([...versions]).toEqual([7 * 65_536]);
});
