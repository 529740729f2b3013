import { nodeId } from '@skerry/base';
import { expect, it } from 'vitest';
import { k1, region } from '../../testing/spanning.ts';
import { set, type World } from '../../testing/world.ts';
import type { PeerMessage } from '../../messages/peer-message.ts';

const partition = 1;

it('an acknowledgement that a node sent before it deleted its replica is ignored after it rejoins the group', () => {
  const world = region({ nodeCount: 4, replication: 3, timing: { replaceAfterMs: 1_000 } });
  const isHere = (name: string): boolean => world.core(name).replicasForTests[partition]!.hasState;
  world.until(() => world.names.filter(isHere).length === 3 && world.leader(partition) !== null, 60_000);
  // Wait until leadership has settled.
  world.run(20_000);
  const leader = world.awaitLeader(partition);
  const gone = world.names.find((name) => name !== leader && isHere(name))!;
  let said: PeerMessage | null = null;
  world.passes = (from, to, message) => {
    const isIt =
      message.kind === 'raft' && message.partition === partition && message.message.kind === 'appendResponse';
    if (isIt && from === gone && to === leader) said = message;
    return true;
  };
  for (let i = 0; i < 30; i++) world.settle(world.call(leader, set(k1, `${i}`)));
  world.run(100);
  expect(said).not.toBeNull();
  world.passes = () => true;
  world.crash(gone);
  world.until(() => !votersOf(world, leader).includes(gone), 60_000, 'another holder');
  // Stop partition 0 from committing, or it could reassign the partition to the node before the node has left.
  world.passes = (_, to, message) =>
    to === gone || message.kind !== 'raft' || message.partition !== 0 || message.message.kind !== 'append';
  world.start(gone);
  world.until(() => !isHere(gone), 60_000, 'an empty folder');
  // The node receives no snapshot, so any progress that the leader records for it stems from its earlier membership.
  world.passes = (_, to, { kind }) => to !== gone || kind !== 'chunk';
  world.until(() => membersOf(world, leader).includes(gone), 60_000, 'that it is wanted again');
  world.linkEvent(leader, (core, now) => core.receive(nodeId(gone), said!, now));
  const { peers } = world.core(leader).replicasForTests[partition]!.raft.status();
  expect(peers.find(({ id }) => id === gone)?.match).toBe(0);
});

function votersOf(world: World, leader: string): readonly string[] {
  return world.core(leader).status.node().partitions[partition]!.voters;
}

function membersOf(world: World, leader: string): readonly string[] {
  return [...votersOf(world, leader), ...world.core(leader).status.node().partitions[partition]!.learners];
}
