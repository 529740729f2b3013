import { describe, expect, it } from 'vitest';
import { k0, k1, k2, partitionCount, put, read, region, txn, valuesOf } from '../../testing/spanning.ts';
import { get, set, valueOf, type World, type WorldOptions } from '../../testing/world.ts';

const holdersOf = (world: World, partition: number): string[] =>
  world.names.filter((name) => world.isUp(name) && world.core(name).replicasForTests[partition]!.hasState);

/** A region of four nodes. Partition 0 is on all of them, and every other partition has one replica. */
function placed(options: WorldOptions = {}): World {
  const world = region({ nodeCount: 4, replication: 1, ...options });
  const others = Array.from({ length: partitionCount - 1 }, (_, i) => i + 1);
  world.until(() => others.every((id) => holdersOf(world, id).length === 1 && world.leader(id) !== null), 60_000);
  world.run(1_500);
  // All nodes have announced support for cross-partition transactions, and this first transaction records that.
  expect(world.settle(world.call('n1', read(k1, k2)))).toMatchObject({ outcome: 'applied' });
  world.run(100);
  return world;
}

describe('a transaction over several partitions that are on different nodes', () => {
  it('is accepted by every node, whichever partitions that node hosts', () => {
    const world = placed();
    expect(holdersOf(world, 1)).not.toEqual(holdersOf(world, 2));
    for (const [i, name] of world.names.entries()) {
      const keys = [k0, k1, k2].map((_, j, all) => all[(i + j) % 3]!);
      const answer = world.settle(world.call(name, txn(keys.map((key) => put(key, name)))));
      expect(answer).toMatchObject({ kind: 'txn', outcome: 'applied', succeeded: true });
      for (const key of keys) expect(valueOf(world.settle(world.call(name, get(key, false))))).toBe(name);
      for (const other of world.names) {
        expect(valuesOf(world.settle(world.call(other, read(k2, k1, k0))))).toEqual([name, name, name]);
        expect(valueOf(world.settle(world.call(other, get(k1))))).toBe(name);
      }
    }
  });

  it('is visible at a node as soon as that node reports the outcome for its ticket, although another node hosts the coordinating partition', () => {
    const world = placed();
    const [home] = holdersOf(world, 1);
    const asked = world.names.find((name) => name !== home && name !== world.leader(0))!;
    world.settle(world.call(asked, set(k0, 'old')));
    world.passes = (_, to, message) => to !== asked || !('partition' in message) || message.partition !== 0;
    world.settle(world.call(home!, txn([put(k1, 'new'), put(k0, 'new')]), { client: 't' }));
    const resolved = world.call(asked, { kind: 'resolve', ticket: `r:1:${world.clientIdOf('t')}:1` });
    world.run(50);
    expect(valueOf(world.settle(world.call(asked, get(k0, false))))).toBe('old');
    expect(resolved.answer).toBeUndefined();
    world.passes = () => true;
    expect(world.settle(resolved)).toMatchObject({ outcome: 'applied' });
    expect(valueOf(world.settle(world.call(asked, get(k0, false))))).toBe('new');
  });

  it('reads no more than the limit, wherever the values are', () => {
    const world = placed({ limits: { txnReadBytesMax: 100, valueBytesMax: 80 } });
    for (const key of [k1, k2]) world.settle(world.call('n1', set(key, 'x'.repeat(60))));
    const both = [k1, k2].map((key) => ({ kind: 'get' as const, key }));
    for (const name of world.names)
      expect(world.settle(world.call(name, txn([...both, put(k0, 'x')])))).toMatchObject({ code: 'TXN_TOO_LARGE' });
    expect(valuesOf(world.settle(world.call('n1', read(k0, k1))))).toEqual([null, 'x'.repeat(60)]);
  });

  it('succeeds while a node is down that hosts none of them', () => {
    const world = placed();
    const [away, asked] = world.names.filter((name) => ![1, 2].some((id) => holdersOf(world, id).includes(name)));
    world.crash(away!);
    world.awaitLeader(0);
    const answer = world.settle(world.call(asked!, txn([put(k0, 'y'), put(k1, 'y')])));
    expect(answer).toMatchObject({ outcome: 'applied' });
  });

  it('ends as notApplied if one of them has no replica left, and leaves no key locked', () => {
    const world = placed();
    const [holder] = holdersOf(world, 2);
    const asked = world.names.find((name) => name !== holder)!;
    world.crash(holder!);
    world.awaitLeader(0);
    const call = world.call(asked, txn([put(k0, 'x'), put(k2, 'x')]), { timeoutMs: 300 });
    expect(world.settle(call)).toMatchObject({ timeout: true, outcome: 'notApplied' });
    expect(world.settle(world.call(asked, set(k0, 'free')))).toMatchObject({ outcome: 'applied' });
  });
});
