import { hashText, nodeId } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import type { Operation } from '@skerry/api';
import { dayMs, hourMs, newClientAt, read, recordCount, stateOf, writeAsNewClient } from '../../testing/aging.ts';
import { filled, goes, isSplit, manyKeys, setOn, split, stays } from '../../testing/splits.ts';
import { set, World, type WorldOptions } from '../../testing/world.ts';

const grant = (lease: string, ttlMs: number): Operation => ({ kind: 'leaseGrant', lease, ttlMs, key: 'k' });

function hold(world: World, key: string, ttlMs: number, node = 'n1'): void {
  const lease = `of-${key}`;
  expect(writeAsNewClient(world, grant(lease, ttlMs), node)).toMatchObject({ outcome: 'applied' });
  expect(writeAsNewClient(world, setOn(lease, key), node)).toMatchObject({ outcome: 'applied' });
}

function idle(world: World, ms: number): void {
  world.run(300);
  world.skip(ms);
  world.run(1_200);
}

function awaitLeaders(world: World): void {
  const up = world.names.find((name) => world.isUp(name))!;
  for (const { partition } of world.core(up).status.node().partitions) world.awaitLeader(partition);
  world.run(100);
}

function restartAll(world: World, whileDown: (name: string) => void = () => {}): void {
  for (const name of world.names) world.crash(name);
  for (const name of world.names) whileDown(name);
  for (const name of world.names) world.start(name);
  awaitLeaders(world);
}

function restartEach(world: World): void {
  for (const name of world.names) {
    world.crash(name);
    world.start(name);
    awaitLeaders(world);
  }
}

/** Leaves the node's data as 0.4 does, which stores no idle time. */
function dropIdleTime(world: World, name: string): void {
  world.restore(
    name,
    world.backup(name).filter(({ key }) => key !== 'm/times'),
  );
}

function transferTo(world: World, name: string): void {
  world.settle(world.call(name, { kind: 'transferLeadership', partition: null, to: nodeId(name) }));
  world.until(() => world.leader() === name);
}

describe('a TTL of 20 hours ends on time in an idle region', () => {
  function expectExpiryAcross(world: World, disturb: () => void): void {
    world.awaitLeader();
    hold(world, 'k', 20 * hourMs);
    idle(world, 12 * hourMs);
    disturb();
    idle(world, 8 * hourMs - 60_000);
    expect(read(world, 'k')).toBe('of-k');
    idle(world, 65_000);
    expect(read(world, 'k')).toBeNull();
  }

  it.each([1, 3])('whose %i nodes crash together after 12 hours', (nodeCount) => {
    const world = new World({ nodeCount });
    expectExpiryAcross(world, () => restartAll(world));
  });

  it('whose nodes restart one at a time', () => {
    const world = new World();
    expectExpiryAcross(world, () => restartEach(world));
  });

  it('whose new leader was down for the first 12 hours, and missed the grant', () => {
    const world = new World();
    world.awaitLeader();
    world.crash('n3');
    expectExpiryAcross(world, () => {
      world.start('n3');
      world.run(100);
      transferTo(world, 'n3');
    });
  });

  it('whose new leader has just received its state as a snapshot', () => {
    const world = new World({ limits: { logKeepEntries: 1 } });
    world.awaitLeader();
    world.crash('n3');
    for (const key of manyKeys) world.settle(world.call('n1', set(key, 'v')));
    expectExpiryAcross(world, () => {
      world.start('n3');
      world.until(() => stateOf(world, 0, 'n3').applied === stateOf(world).applied);
      expect(world.core('n3').status.node().partitions[0]!.firstIndex).toBeGreaterThan(20);
      transferTo(world, 'n3');
    });
  });

  it('whose nodes were all off for a day, which does not count toward the TTL', () => {
    const world = new World();
    expectExpiryAcross(world, () => restartAll(world, () => world.skip(dayMs)));
  });
});

it('a short TTL ends on a node that crashes every few seconds', () => {
  const world = new World({ nodeCount: 1 });
  world.awaitLeader();
  hold(world, 'k', 10_000);
  for (let crashes = 0; crashes < 4; crashes++) {
    world.run(3_500);
    restartAll(world);
  }
  expect(read(world, 'k')).toBeNull();
});

it('a lease does not expire early if the monotonic clock of a follower jumps, even if that node leads later', () => {
  const world = new World();
  expect(world.awaitLeader()).toBe('n1');
  hold(world, 'k', hourMs);
  world.run(300);
  world.jumpMonotonicClock('n2', dayMs);
  world.run(300);
  transferTo(world, 'n2');
  world.run(300);
  expect(read(world, 'k')).toBe('of-k');
});

it("a lease does not expire early if the new leader's cluster time is hours ahead of the leader that granted the lease", () => {
  const world = new World();
  expect(world.awaitLeader()).toBe('n1');
  idle(world, 12 * hourMs);
  // n1 forgets the idle time and hears of none.
  world.passes = (_from, _to, { kind }) => kind !== 'times';
  world.crash('n1');
  dropIdleTime(world, 'n1');
  world.start('n1');
  world.awaitLeader();
  transferTo(world, 'n1');
  world.run(100);
  // The followers store the grant, but do not learn that it is committed.
  const { applied } = stateOf(world);
  world.passes = (from, _to, message) =>
    message.kind !== 'times' && (from !== 'n1' || stateOf(world).applied === applied);
  expect(writeAsNewClient(world, grant('l', hourMs))).toMatchObject({ outcome: 'applied' });
  expect(stateOf(world, 0, 'n2').leases.find('l')).toBeNull();
  world.crash('n1');
  world.passes = () => true;
  for (const name of ['n2', 'n3']) world.call(name, set('k', 'v'), { clientId: newClientAt(world, name), sequence: 1 });
  world.run(2_000);
  expect(stateOf(world, 0, 'n2').leases.find('l')).not.toBeNull();
});

describe('with one busy and one idle partition', () => {
  function twoDaysOfWritesTo(key: string, options: WorldOptions): World {
    const world = filled(options);
    split(world, 2);
    world.until(() => isSplit(world, 2));
    // The idle partition has then expired all its sessions, and commits nothing more.
    idle(world, 2 * dayMs);
    for (let day = 0; day < 2; day++) {
      idle(world, dayMs);
      expect(writeAsNewClient(world, set(key, 'v'))).toMatchObject({ outcome: 'applied' });
    }
    idle(world, 2_000);
    return world;
  }

  function withGap(busyKey: string): World {
    const world = twoDaysOfWritesTo(busyKey, { nodeCount: 1, history: true });
    restartAll(world, (name) => dropIdleTime(world, name));
    const [first, second] = [0, 1].map((partition) => stateOf(world, partition).header.clusterMs);
    expect(Math.abs(first! - second!)).toBeGreaterThan(1.9 * dayMs);
    return world;
  }

  function expectLeasesToWork(world: World): void {
    for (const key of [stays, goes]) hold(world, key, 1_000);
    world.run(800);
    expect([read(world, stays), read(world, goes)]).toEqual([`of-${stays}`, `of-${goes}`]);
    world.run(600);
    expect([read(world, stays), read(world, goes)]).toEqual([null, null]);
  }

  it.each([
    ['a restart of the only node', 1, restartAll],
    ['a restart of three nodes, one at a time', 3, restartEach],
  ])('leases work after %s', (_name, nodeCount, restart) => {
    const world = twoDaysOfWritesTo(goes, { nodeCount });
    restart(world);
    expectLeasesToWork(world);
  });

  it.each([
    ['partition 0', goes],
    ['partition 1', stays],
  ])('leases are granted, revoked and expired with data in which %s has lost two days', (_name, busyKey) => {
    const world = withGap(busyKey);
    expectLeasesToWork(world);
    hold(world, goes, hourMs);
    writeAsNewClient(world, { kind: 'leaseRevoke', lease: `of-${goes}`, key: 'k' });
    expect(read(world, goes)).toBeNull();
  });
});

describe("after a restart has set a partition's cluster time back by the time that it was idle", () => {
  it("the partition's leases keep their remaining time, and its sessions are collected after one day", () => {
    const world = filled({ nodeCount: 1 });
    split(world, 2);
    world.until(() => isSplit(world, 2));
    idle(world, 2 * dayMs);
    hold(world, stays, 100 * dayMs);
    idle(world, 2 * dayMs);
    idle(world, 40 * dayMs);
    writeAsNewClient(world, set(goes, 'v'));
    idle(world, 2_000);
    restartAll(world, (name) => dropIdleTime(world, name));
    const client = { clientId: newClientAt(world, 'n1'), sequence: 1 };
    world.settle(world.call('n1', set(stays, 'once'), client));
    idle(world, 23 * hourMs);
    expect(recordCount(stateOf(world), 'c')).toBe(1);
    idle(world, 2 * hourMs);
    expect(recordCount(stateOf(world), 'c')).toBe(0);
    // The horizon has passed the forgotten session, so a retry is not applied again.
    expect(world.settle(world.call('n1', set(stays, 'twice'), client))).toMatchObject({ code: 'SESSION_EXPIRED' });
    idle(world, 90 * dayMs);
    expect(stateOf(world).leases.find(`of-${stays}`)).not.toBeNull();
  });

  it('the partition accepts a client ID that counts as expired only by the time of another partition', () => {
    const world = filled({ nodeCount: 1 });
    split(world, 2);
    world.until(() => isSplit(world, 2));
    idle(world, 2 * dayMs);
    const clientId = newClientAt(world, 'n1');
    idle(world, 40 * dayMs);
    writeAsNewClient(world, set(goes, 'v'));
    idle(world, 2_000);
    restartAll(world, (name) => dropIdleTime(world, name));
    writeAsNewClient(world, grant('expiring', 100));
    world.run(1_000);
    expect(world.settle(world.call('n1', set(stays, 'late'), { clientId }))).toMatchObject({ outcome: 'applied' });
  });

  it('every node still issues usable client IDs, even a node that does not host the partition with the latest time', () => {
    const world = new World({ nodeCount: 4, partitionCount: 2, replication: 1 });
    const hostsOf = () => world.names.filter((name) => world.core(name).replicasForTests[1]!.hasState);
    world.until(() => hostsOf().length === 1, 30_000);
    const key = manyKeys.find((one) => hashText(one) % 2 === 1)!;
    for (let day = 0; day < 3; day++) {
      idle(world, dayMs + hourMs);
      expect(writeAsNewClient(world, set(key, 'v'))).toMatchObject({ outcome: 'applied' });
    }
    idle(world, 2_000);
    restartAll(world, (name) => dropIdleTime(world, name));
    for (const node of world.names)
      expect(writeAsNewClient(world, set(key, node), node)).toMatchObject({ outcome: 'applied' });
  });
});

it('a session whose client ID has a future timestamp is kept until that time has passed', () => {
  const world = new World({ nodeCount: 1 });
  world.awaitLeader();
  const clientId = ((3 * dayMs).toString(16).padStart(12, '0') + 'a'.repeat(20)) as never;
  const write = (value: string) => world.settle(world.call('n1', set('k', value), { clientId, sequence: 1 }));
  write('once');
  idle(world, 2 * dayMs);
  write('twice');
  expect(read(world, 'k')).toBe('once');
  idle(world, 3 * dayMs);
  expect(recordCount(stateOf(world), 'c')).toBe(0);
  expect(write('twice')).toMatchObject({ code: 'SESSION_EXPIRED' });
});

it('leases work in both halves of a split if sessions are kept for two seconds', () => {
  const world = filled({ nodeCount: 1, timing: { sessionIdleMs: 2_000 } });
  split(world, 2);
  world.until(() => isSplit(world, 2));
  idle(world, 20_000);
  hold(world, goes, 1_000);
});
