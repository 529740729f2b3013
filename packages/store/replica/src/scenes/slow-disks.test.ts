import { SeededRandom, randomInt } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { grant, renew } from '../testing/leases.ts';
import { RegionsWorld } from '../testing/regions-world.ts';
import { isSplit } from '../testing/splits.ts';
import { k0, k1, k2, partitionCount, put, region, txn } from '../testing/spanning.ts';
import { get, set, valueOf, World, type WorldOptions } from '../testing/world.ts';

function statusesAt(world: World, name: string) {
  return world.core(name).status.node().partitions;
}

/** The highest term of each partition. */
function termsOf(world: World): number[] {
  const all = world.names.filter((name) => world.isUp(name)).map((name) => statusesAt(world, name));
  return all[0]!.map((_, partition) => Math.max(...all.map((statuses) => statuses[partition]!.term)));
}

function settled(options: WorldOptions = {}) {
  const world = new World(options);
  const leader = world.awaitLeader();
  world.run(1_000);
  return { world, leader, others: world.names.filter((name) => name !== leader) };
}

/** Writes at the running nodes in turn for `forMs`. Each write must be applied within `withinMs`. */
function keepWriting(world: World, { forMs, withinMs }: { forMs: number; withinMs: number }): void {
  const names = world.names.filter((name) => world.isUp(name));
  for (let i = 0, endMs = world.nowMs + forMs; world.nowMs < endMs; i++) {
    const call = world.call(names[i % names.length]!, set(`k${i}`, 'v'));
    expect(world.settle(call, withinMs)).toMatchObject({ outcome: 'applied' });
    world.run(100);
  }
}

describe('if all disks are slow (I15)', () => {
  it.each([
    [1, 10_000],
    [2, 1_000],
    [3, 600],
    [3, 1_000],
    [3, 10_000],
    [5, 1_000],
  ])('%i voters at %i ms per sync keep their leader and complete writes', (nodeCount, syncMs) => {
    const { world } = settled({ nodeCount });
    const terms = termsOf(world);
    world.slowSyncMs = () => syncMs;
    keepWriting(world, { forMs: 8 * syncMs, withinMs: 3 * syncMs });
    expect(termsOf(world)).toEqual(terms);
  });

  it('a lease of 15 s survives, although the duration of a sync varies', () => {
    const { world, others } = settled();
    const terms = termsOf(world);
    const random = new SeededRandom(1);
    const granted = world.settle(world.call(others[0]!, grant('l', 15_000)));
    world.slowSyncMs = () => randomInt(random, 700, 2_000);
    for (let i = 0; i < 8; i++) {
      const call = world.call(others[0]!, renew('l'));
      world.run(5_000);
      expect(call.answer).toMatchObject({ kind: granted.kind, outcome: 'applied' });
    }
    expect(termsOf(world)).toEqual(terms);
  });

  it.each([
    [1, 1_000],
    [2, 1_000],
    [3, 1_000],
    [3, 10_000],
    [5, 3_000],
  ])('%i voters that start at %i ms per sync elect a leader within two terms', (nodeCount, syncMs) => {
    for (let seed = 1; seed <= (syncMs > 1_000 ? 1 : 3); seed++) {
      const world = new World({ nodeCount, seed });
      world.slowSyncMs = () => syncMs;
      expect(world.settle(world.call('n1', set('k', 'v')), 20 * syncMs)).toMatchObject({ outcome: 'applied' });
      expect(termsOf(world)[0], `seed ${seed}`).toBeLessThanOrEqual(2);
    }
  });

  it.each([
    ['equally slow', 3, [1_000, 1_000]],
    ['very slow', 3, [10_000, 10_000]],
    ['slow but one', 3, [null, 3_000]],
    ['slow but two', 5, [null, null, 3_000, 3_000]],
    ['unequally slow', 5, [600, 1_000, 3_000, 3_000]],
  ])('a killed leader is replaced within two terms if the others are %s', (_, nodeCount, times) => {
    for (let seed = 1; seed <= 2; seed++) {
      const { world, leader, others } = settled({ nodeCount, seed });
      const [term] = termsOf(world);
      world.slowSyncMs = (name) => times[others.indexOf(name)] ?? null;
      world.crash(leader);
      const limitMs = 12 * times.at(-1)!;
      expect(world.settle(world.call(others[0]!, set('k', 'v')), limitMs)).toMatchObject({ outcome: 'applied' });
      expect(termsOf(world)[0]! - term!, `seed ${seed}`).toBeLessThanOrEqual(2);
    }
  });

  it('an election that was waiting for the disks takes its usual time once they recover', () => {
    const { world, leader, others } = settled();
    world.crash(leader);
    world.passes = (_, __, message) => message.kind !== 'raft' || message.message.kind !== 'vote';
    for (const name of others) world.hangDisk(name, true);
    world.run(20_000);
    for (const name of others) world.hangDisk(name, false);
    world.run(50);
    world.passes = () => true;
    expect(world.settle(world.call(others[0]!, set('k', 'v')), 1_000)).toMatchObject({ outcome: 'applied' });
  });

  it('several partitions keep their leaders, and complete a transaction across all of them', () => {
    const world = region();
    world.run(1_000);
    const terms = termsOf(world);
    world.slowSyncMs = () => 3_000;
    const answer = world.settle(world.call('n1', txn([put(k0, 'a'), put(k1, 'b'), put(k2, 'c')])), 60_000);
    expect(answer).toMatchObject({ kind: 'txn', outcome: 'applied' });
    expect(termsOf(world)).toEqual(terms);
  });

  it("placed partitions apply another region's transaction", () => {
    const world = new RegionsWorld({ nodes: [1, 3], partitionCount, replication: 1 });
    world.awaitLeaders();
    world.run(4_000);
    world.world('r2').slowSyncMs = () => 3_000;
    world.ask('r1', txn([put(k0, 'a'), put(k1, 'b'), put(k2, 'c')]));
    world.run(40_000);
    expect([k0, k1, k2].map((key) => valueOf(world.ask('r2', get(key))))).toEqual(['a', 'b', 'c']);
  });

  it('partitions move to their places, and the nodes drop their surplus replicas', () => {
    const world = new World({ nodeCount: 4, partitionCount: 2, replication: 3 });
    const replicaCount = (): number =>
      world.names.filter((name) => world.core(name).replicasForTests[1]!.hasState).length;
    world.slowSyncMs = () => 1_500;
    world.until(() => replicaCount() === 3, 90_000);
    keepWriting(world, { forMs: 8_000, withinMs: 10_000 });
  });

  it('a partition splits', () => {
    const { world, leader } = settled();
    world.slowSyncMs = () => 1_000;
    world.call(leader, { kind: 'splitPartitions', count: 2 });
    world.until(() => isSplit(world, 2), 60_000);
    keepWriting(world, { forMs: 8_000, withinMs: 10_000 });
  });

  it('slowness that comes and goes causes no election', () => {
    const { world } = settled();
    const terms = termsOf(world);
    world.slowSyncMs = () => (world.nowMs % 3_700 < 1_500 ? 1_000 : null);
    keepWriting(world, { forMs: 30_000, withinMs: 3_000 });
    expect(termsOf(world)).toEqual(terms);
  });

  it('an idle region stops appending probes', () => {
    const { world, leader } = settled();
    const lastIndex = (): number => world.core(leader).replicasForTests[0]!.log.lastIndex();
    world.slowSyncMs = () => 1_000;
    keepWriting(world, { forMs: 1, withinMs: 3_000 });
    world.run(5_000);
    const before = lastIndex();
    world.run(20_000);
    expect(lastIndex()).toBe(before);
  });

  it('one attempt transfers the leadership, although the successor has writes to finish', () => {
    const { world, leader, others } = settled();
    world.slowSyncMs = () => 1_000;
    keepWriting(world, { forMs: 3_000, withinMs: 3_000 });
    world.call(leader, set('k', 'v'));
    world.run(50);
    world.linkEvent(leader, (core) => core.replicasForTests[0]!.transferLeadership(others[0]!));
    world.until(() => world.leader() === others[0], 10_000);
  });

  it('the metrics show the duration of a sync, until the disk recovers', () => {
    const { world, leader } = settled();
    const seconds = (): number | undefined => world.core(leader).status.metrics()['storage_slow_sync_seconds'];
    world.slowSyncMs = () => 1_000;
    keepWriting(world, { forMs: 3_000, withinMs: 3_000 });
    expect(seconds()).toBeCloseTo(1, 1);
    world.slowSyncMs = () => null;
    keepWriting(world, { forMs: 2_000, withinMs: 3_000 });
    expect(seconds()).toBe(0);
  });
});

describe('a leader with a slow disk', () => {
  it.each([
    ['a write', true],
    ['a save of its own, while the followers are idle', false],
  ])('is replaced as soon as storageStallMs has passed, if it hangs in %s', (_, isWrite) => {
    const { world, leader, others } = settled();
    world.run(3_500);
    world.hangDisk(leader, true);
    if (isWrite) world.call(leader, set('k', 'v'));
    else world.linkEvent(leader, (core, now) => core.saveApplied(now));
    world.run(830);
    expect(others).toContain(world.leader());
  });

  it('is replaced just as soon if load makes some of its turns long', () => {
    const { world, leader, others } = settled();
    world.hangDisk(leader, true);
    world.call(leader, set('k', 'v'));
    const startMs = world.nowMs;
    world.isThrottled = (name) => name === leader && (world.nowMs - startMs) % 200 > 130;
    world.run(830);
    expect(others).toContain(world.leader());
  });

  it('resigns once, in favor of the only fast voter', () => {
    const { world, others } = settled({ nodeCount: 5 });
    const [term] = termsOf(world);
    world.slowSyncMs = (name) => (name === others[2] ? null : 1_000);
    keepWriting(world, { forMs: 20_000, withinMs: 8_000 });
    expect([world.leader(), termsOf(world)]).toEqual([others[2], [term! + 1]]);
  });

  it.each(['disconnected', 'lagging', 'a learner'])('keeps leading if the only fast node is %s', (state) => {
    const { world, leader, others } = settled({ nodeCount: 4, votersAtStart: state === 'a learner' ? 3 : 4 });
    const fast = others[2]!;
    if (state === 'disconnected') world.isolate(fast);
    else if (state === 'lagging')
      world.passes = (_, to, message) => to !== fast || message.kind !== 'raft' || message.message.kind !== 'append';
    else {
      world.settle(
        world.call(leader, {
          kind: 'changeMembers',
          add: [
            {
              node: fast,
              learner: true,
              peerUrl: `ws://${fast}/peer`,
              clientUrl: `ws://${fast}/client`,
              adminUrl: `http://${fast}/admin`,
              replica: null,
            },
          ],
          remove: [],
        }),
      );
      world.run(1_000);
      expect(statusesAt(world, fast)[0]?.learners).toEqual([fast]);
    }
    const terms = termsOf(world);
    world.slowSyncMs = (name) => (name === fast ? null : 1_000);
    for (let i = 0; i < 5; i++)
      expect(world.settle(world.call(leader, set('k', 'v')), 3_000)).toMatchObject({ outcome: 'applied' });
    expect([world.leader(), termsOf(world)]).toEqual([leader, terms]);
  });

  it('is replaced if its disk hangs and the others are only slow', () => {
    const { world, leader, others } = settled();
    world.slowSyncMs = () => 1_000;
    world.hangDisk(leader, true);
    world.call(leader, set('k', 'v'));
    world.until(() => others.some((name) => world.leader() === name), 20_000);
    expect(valueOf(world.settle(world.call(others[0]!, get('k'))))).toBe('v');
  });

  it('gets no partition back from the balancer until its disk has recovered', () => {
    const world = new World({ partitionCount: 6, replication: 3 });
    const ledCount = (): number => statusesAt(world, 'n1').filter(({ role }) => role === 'leader').length;
    world.run(1_000);
    world.slowSyncMs = (name) => (name === 'n1' ? 1_000 : null);
    world.until(() => world.nowMs > 5_000 && ledCount() === 0);
    let transferCount = 0;
    world.passes = (_, to, message) => {
      if (to === 'n1' && message.kind === 'raft' && message.message.kind === 'timeoutNow') transferCount++;
      return true;
    };
    world.run(30_000);
    expect([transferCount, ledCount()]).toEqual([0, 0]);
    world.slowSyncMs = () => null;
    world.until(() => ledCount() > 0, 40_000);
  });
});

it('a follower at 12 s per sync receives its snapshot in one transfer', () => {
  const { world, leader, others } = settled({ limits: { logKeepEntries: 10, logKeepBytes: 1_000 } });
  const slow = others[0]!;
  world.crash(slow);
  for (let i = 0; i < 100; i++) world.settle(world.call(leader, set('k', `${i}`)));
  world.run(3_000);
  const transfers = new Set<number>();
  world.passes = (_, __, message) => message.kind !== 'chunk' || transfers.add(message.transfer).size > 0;
  world.slowSyncMs = (name) => (name === slow ? 12_000 : null);
  world.start(slow);
  const appliedAt = (name: string): number => world.core(name).replicasForTests[0]!.state.applied;
  world.until(() => appliedAt(slow) === appliedAt(leader), 120_000);
  expect(transfers.size).toBe(1);
});

describe('a node does not blame others for its own pause (I29)', () => {
  it.each([10_000, 20_000])(
    'a pause of all nodes for %i ms, in mid-write, causes no election and no slow disk',
    (pauseMs) => {
      const { world, leader } = settled();
      const terms = termsOf(world);
      world.slowSyncMs = () => 30;
      const call = world.call(leader, set('k', 'v'));
      world.run(5);
      world.hangDisk(leader, true);
      world.skip(pauseMs);
      world.run(100);
      expect(world.core(leader).status.metrics()['storage_slow_sync_seconds']).toBe(0);
      world.hangDisk(leader, false);
      expect(world.settle(call)).toMatchObject({ outcome: 'applied' });
      world.run(1_000);
      expect(termsOf(world)).toEqual(terms);
    },
  );

  it('a leader whose write takes six long turns to be noticed does not resign', () => {
    const { world, leader } = settled();
    const terms = termsOf(world);
    world.hangDisk(leader, true);
    const call = world.call(leader, set('k', 'v'));
    const endMs = world.nowMs + 900;
    world.isThrottled = (name) => name === leader && world.nowMs < endMs && world.nowMs % 150 !== 0;
    world.run(1_100);
    world.hangDisk(leader, false);
    expect(world.settle(call)).toMatchObject({ outcome: 'applied' });
    world.run(1_000);
    expect(termsOf(world)).toEqual(terms);
  });

  it.each(['the leader runs', 'all nodes run'])('no election is held while %s for 10 ms in every 100', (which) => {
    const { world, leader } = settled();
    const terms = termsOf(world);
    world.isThrottled = (name) =>
      (name === leader || which === 'all nodes run') && (world.nowMs + 30 * world.names.indexOf(name)) % 100 >= 10;
    world.run(10_000);
    keepWriting(world, { forMs: 5_000, withinMs: 1_000 });
    expect(termsOf(world)).toEqual(terms);
  });
});
