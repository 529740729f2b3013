import { nodeId, type NodeId } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { partitionOf, type Answer, type MemberSpec } from '@skerry/api';
import type { PeerMessage } from '../../messages/peer-message.ts';
import { get, set, valueOf, World, type Call, type WorldOptions } from '../../testing/world.ts';

const partitionCount = 8;
const keys = Array.from({ length: 40 }, (_, i) => `k${i}`);

function specOf(node: string): MemberSpec {
  return {
    node: nodeId(node),
    peerUrl: `ws://${node}/peer`,
    clientUrl: `ws://${node}/client`,
    adminUrl: `http://${node}/admin`,
    learner: false,
    replica: null,
  };
}

/** Three nodes host all partitions, and three more wait to be added as members. */
function grown(options: Partial<WorldOptions> = {}): World {
  const world = new World({
    nodeCount: 6,
    votersAtStart: 3,
    partitionCount,
    replication: null,
    limits: { logKeepEntries: 20 },
    ...options,
  });
  for (let partition = 0; partition < partitionCount; partition++) world.awaitLeader(partition);
  return world;
}

function holdersOf(world: World, partition: number): NodeId[] {
  return world.names.filter((name) => world.core(name).replicasForTests[partition]?.hasState === true);
}

function isSpread(world: World): boolean {
  return Array.from({ length: partitionCount - 1 }, (_, i) => i + 1).every((partition) => {
    const voters = world.core(world.leader(partition) ?? 'n1').status.node().partitions[partition]?.voters ?? [];
    return holdersOf(world, partition).join() === [...voters].sort().join();
  });
}

function addAll(world: World): void {
  for (const node of ['n4', 'n5', 'n6']) {
    const added = world.call('n1', { kind: 'changeMembers', add: [specOf(node)], remove: [] });
    expect(world.settle(added).kind).toBe('done');
  }
  // Wait until the partitions are spread over all nodes.
  world.until(
    () => world.names.every((name) => heldBy(world, name) < partitionCount) && isSpread(world),
    60_000,
    'all moves',
  );
}

function heldBy(world: World, name: string): number {
  return world.core(name).replicasForTests.filter(({ hasState: isHere }) => isHere).length;
}

function entriesOf(answer: Answer): readonly string[] {
  if (answer.kind !== 'list') throw new Error(`not a list: ${JSON.stringify(answer)}`);
  return answer.entries.map(({ key }) => key);
}

it('a partition stays on its current replicas while a majority of its target replicas is unavailable', () => {
  const world = new World({ partitionCount, replication: 2 });
  world.until(() => world.leader() !== null && world.core('n1').replicasForTests[0]?.state.placement.table() != null);
  world.crash('n3');
  world.run(5_000);
  const served = keys.filter((key) => {
    const answer = world.settle(world.call('n1', set(key, 'v'), { timeoutMs: 1_000 }));
    return answer.kind === 'key' && answer.outcome === 'applied';
  });
  expect(served).toEqual(keys);
});

describe('a region that grows', () => {
  it('has each partition on three nodes in the end, and every node serves every key', () => {
    const world = grown();
    for (const key of keys) world.settle(world.call('n1', set(key, `${key} first`)));
    addAll(world);
    for (let partition = 1; partition < partitionCount; partition++)
      expect(holdersOf(world, partition)).toHaveLength(3);
    expect(holdersOf(world, 0)).toHaveLength(6);
    for (const [i, key] of keys.entries()) {
      const node = `n${(i % 6) + 1}`;
      expect(valueOf(world.settle(world.call(node, get(key))))).toBe(`${key} first`);
      expect(valueOf(world.settle(world.call(node, get(key, false))))).toBe(`${key} first`);
      expect(world.settle(world.call(node, set(key, 'second')))).toMatchObject({ outcome: 'applied' });
    }
    for (const name of world.names) {
      const list = { kind: 'list', prefix: 'k', after: '', limit: 100, consistent: true, keysOnly: true } as const;
      expect(entriesOf(world.settle(world.call(name, list)))).toEqual([...keys].sort());
      const page = world.settle(world.call(name, { ...list, limit: 7 }));
      expect(entriesOf(page)).toEqual([...keys].sort().slice(0, 7));
    }
  });

  it('makes every node the leader of some partition', () => {
    const world = grown();
    addAll(world);
    const leaders = (): Set<NodeId | null> =>
      new Set(Array.from({ length: partitionCount }, (_, partition) => world.leader(partition)));
    const startMs = world.nowMs;
    while (!world.names.every((name) => leaders().has(name))) {
      expect(world.nowMs - startMs).toBeLessThan(40_000);
      world.run(500);
    }
  });

  it('fails no call while partitions move', () => {
    const world = grown();
    const open: Call[] = [];
    let written = 0;
    const writeOn = (): void => {
      const key = keys[written % keys.length] as string;
      open.push(
        world.call(`n${(written % 3) + 1}`, set(key, `${written++}`), { client: `c${written % 5}`, timeoutMs: 2_000 }),
      );
    };
    const specs = ['n4', 'n5', 'n6'].map(specOf);
    world.call('n1', { kind: 'changeMembers', add: specs, remove: [] });
    world.until(
      () => {
        if (world.nowMs % 10 === 0) writeOn();
        return world.names.every((name) => heldBy(world, name) < partitionCount) && isSpread(world);
      },
      60_000,
      'all moves',
    );
    for (const call of open) expect(world.settle(call)).toMatchObject({ outcome: 'applied' });
  });

  it('delivers every change to a watcher once while partitions move', () => {
    const world = grown();
    const watch = world.call('n1', { kind: 'watch', key: 'k', prefix: true, cursor: null });
    world.settle(watch);
    world.call('n1', { kind: 'changeMembers', add: ['n4', 'n5', 'n6'].map(specOf), remove: [] });
    let written = 0;
    const told = (): string[] =>
      watch.answers.flatMap((answer) => (answer.kind === 'watch' ? answer.events.map(({ version }) => version) : []));
    const versions: (string | null)[] = [];
    while (written < 60 || !isSpread(world)) {
      const answer = world.settle(world.call('n2', set(keys[written++ % keys.length] as string, `${written}`)));
      versions.push(answer.kind === 'key' ? answer.version : null);
      world.run(50);
    }
    world.until(() => versions.every((version) => told().includes(version as string)), 10_000, 'all told');
    expect(watch.answers.every((answer) => answer.kind === 'watch' && answer.reset === undefined)).toBe(true);
    expect(new Set(told()).size).toBe(told().length);
  });

  it('moves all data back to three nodes when the others are drained, and no longer needs the drained nodes', () => {
    const world = grown();
    for (const key of keys) world.settle(world.call('n1', set(key, 'v')));
    addAll(world);
    for (const node of ['n4', 'n5', 'n6'])
      expect(
        world.settle(world.call('n1', { kind: 'changeMembers', add: [], remove: [nodeId(node)] }), 60_000).kind,
      ).toBe('done');
    for (const node of ['n4', 'n5', 'n6']) world.crash(node);
    for (const key of keys) expect(valueOf(world.settle(world.call('n3', get(key))))).toBe('v');
    for (const { voters, learners } of world.core('n2').status.node().partitions)
      expect([...voters, ...learners].sort()).toEqual(['n1', 'n2', 'n3']);
  });

  it('recreates the replicas of a node that stays down, and lets that node rejoin', () => {
    const world = grown({ timing: { replaceAfterMs: 2_000 } });
    addAll(world);
    const gone = 'n5';
    world.crash(gone);
    const isWhole = (): boolean =>
      world
        .core('n1')
        .status.node()
        .partitions.every(
          ({ partition, voters }) => partition === 0 || (voters.length === 3 && !voters.includes(nodeId(gone))),
        );
    world.until(isWhole, 60_000, 'three copies elsewhere');
    world.start(gone, { join: true });
    world.until(() => heldBy(world, gone) > 1 && isSpread(world), 60_000, 'its share');
  });
});

describe('a node that is assigned a partition again before it has deleted its old replica', () => {
  it('serves nothing from that stale replica until it is a voter again', () => {
    const world = grown();
    for (const key of keys) world.settle(world.call('n1', set(key, 'old')));
    // Drop n1's requests to leave, so that it keeps its replicas.
    const isLeave = (from: string, { kind }: PeerMessage): boolean => from === 'n1' && kind === 'leave';
    world.passes = (from, _, message) => !isLeave(from, message);
    for (const node of ['n4', 'n5', 'n6'])
      world.settle(world.call('n1', { kind: 'changeMembers', add: [specOf(node)], remove: [] }));
    world.until(() => forwardedPartitionCount(world, 'n1') === 5, 60_000, 'its share to be elsewhere');
    const given = keys.filter((key) => !votesIn(world, 'n1', key));
    // n1 receives Raft messages only for partition 0, so it learns only that its former partitions are assigned to it
    // again.
    world.passes = (from, to, message) =>
      !isLeave(from, message) && (to !== 'n1' || message.kind !== 'raft' || message.partition === 0);
    world.call('n2', { kind: 'changeMembers', add: [], remove: ['n4', 'n5', 'n6'].map((name) => nodeId(name)) });
    world.run(2_000);
    for (const key of given) world.settle(world.call('n2', set(key, 'new')));
    for (const key of given) expect(valueOf(world.settle(world.call('n1', get(key, false))))).toBe('new');
    world.passes = () => true;
    world.until(() => forwardedPartitionCount(world, 'n1') === 0, 60_000, 'everything to be back');
    for (const key of given) expect(valueOf(world.settle(world.call('n1', get(key, false))))).toBe('new');
  });
});

/** The number of partitions whose requests the node forwards to other nodes. */
function forwardedPartitionCount(world: World, name: string): number {
  return world.core(name).status.metrics()['partitions_elsewhere'] ?? 0;
}

function votesIn(world: World, name: string, key: string): boolean {
  const replica = world.core(name).replicasForTests[partitionOf(key, partitionCount)];
  return replica?.config.voters.includes(nodeId(name)) === true;
}
