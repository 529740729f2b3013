import { describe, expect, it } from 'vitest';
import type { Operation } from '@skerry/api';
import { utf8Encode } from '@skerry/base';
import type { PeerMessage } from '../messages/peer-message.ts';
import { k0, k1, k2, put, read, region, txn, valuesOf } from '../testing/spanning.ts';
import type { StateMachine } from '../state/state-machine.ts';
import { get, set, valueOf, type Call, type World } from '../testing/world.ts';

const isForward = (message: PeerMessage, partition: number): boolean =>
  message.kind === 'forward' && message.partition === partition;

/** A region in which n1 leads partition 0 and n2 the others. */
function led(): World {
  const world = region();
  for (const [partition, wanted] of ['n1', 'n2', 'n2'].entries()) {
    const leader = world.awaitLeader(partition);
    if (leader === wanted) continue;
    world.core(leader).replicasForTests[partition]!.transferLeadership(world.names.find((n) => n === wanted)!);
    world.until(() => world.leader(partition) === wanted);
  }
  return world;
}

/**
 * Starts a transaction for which partition 0 locks `k0`. Partition 1 receives nothing of it until the test resets
 * `world.passes`.
 */
function held(world: World): Call {
  world.passes = (_, __, message) => !isForward(message, 1);
  const call = world.call('n1', txn([put(k0, 'new'), put(k1, 'new')]), { client: 't' });
  world.until(() => world.core('n3').replicasForTests[0]!.state.crossPartition.prepared.size === 1);
  return call;
}

function goOn(world: World): void {
  world.passes = () => true;
}

describe('while a cross-partition transaction has locked a key', () => {
  it('consistent reads and lists wait for it to finish, and local reads return the previous value', () => {
    const world = led();
    world.settle(world.call('n1', set(k0, 'old')));
    held(world);
    const list: Operation = { kind: 'list', prefix: 'k', after: '', limit: 10, consistent: true, keysOnly: false };
    const waiting = [world.call('n2', get(k0)), world.call('n3', get(k0)), world.call('n3', list)];
    const free = world.call('n3', get(k2));
    world.run(100);
    expect(waiting.map(({ answer }) => answer)).toEqual([undefined, undefined, undefined]);
    expect(valueOf(free.answer)).toBeNull();
    expect(valueOf(world.settle(world.call('n3', get(k0, false))))).toBe('old');
    goOn(world);
    expect(valueOf(world.settle(waiting[0]!))).toBe('new');
    expect(valueOf(world.settle(waiting[1]!))).toBe('new');
    expect(world.settle(waiting[2]!)).toMatchObject({
      entries: expect.arrayContaining([expect.objectContaining({ key: k0, value: utf8Encode('new') })]) as unknown,
    });
  });

  it('writes to that key wait in order, and writes to other keys do not wait', () => {
    const world = led();
    const transaction = held(world);
    const writes = ['a', 'b', 'c'].map((value, i) =>
      world.call('n3', set(k0, value), { client: value, sequence: i + 1 }),
    );
    expect(world.settle(world.call('n3', set(k2, 'x')))).toMatchObject({ outcome: 'applied' });
    world.run(100);
    expect(writes.every(({ answer }) => answer === undefined)).toBe(true);
    goOn(world);
    for (const call of [transaction, ...writes]) expect(world.settle(call)).toMatchObject({ outcome: 'applied' });
    expect(valueOf(world.settle(world.call('n1', get(k0))))).toBe('c');
  });

  it('a quorum-less write is accepted immediately, and promoted after the transaction', () => {
    const world = led();
    held(world);
    const accepted = world.settle(world.call('n3', set(k0, 'late', false)));
    expect(accepted).toMatchObject({ valid: true });
    expect(valueOf(world.settle(world.call('n3', get(k0, false))))).toBe('late');
    goOn(world);
    expect(valueOf(world.settle(world.call('n3', get(k0))))).toBe('late');
  });

  it('an expiring lease waits for the transaction, and does not delete the value that it wrote', () => {
    const world = led();
    world.settle(world.call('n1', { kind: 'leaseGrant', lease: 'l', ttlMs: 500, key: k0 }));
    const leased: Operation = { kind: 'set', key: k0, value: utf8Encode('mine'), consistent: true, lease: 'l' };
    world.settle(world.call('n1', leased));
    const transaction = held(world);
    world.run(1_500);
    expect(valueOf(world.settle(world.call('n1', get(k0, false))))).toBe('mine');
    goOn(world);
    expect(world.settle(transaction)).toMatchObject({ outcome: 'applied' });
    world.run(500);
    expect(valueOf(world.settle(world.call('n1', get(k0))))).toBe('new');
    expect(world.settle(world.call('n1', { kind: 'leaseKeepAlive', lease: 'l', key: k0 }))).toMatchObject({
      code: 'LEASE_NOT_FOUND',
    });
  });

  it('other calls can read the key if the transaction only reads', () => {
    const world = led();
    world.passes = (_, __, message) => !isForward(message, 1);
    world.call('n1', read(k0, k1), { client: 't' });
    world.until(() => world.core('n1').replicasForTests[0]!.state.crossPartition.prepared.size === 1);
    expect(valueOf(world.settle(world.call('n1', get(k0))))).toBeNull();
    expect(valuesOf(world.settle(world.call('n1', read(k0, k2))))).toEqual([null, null]);
  });
});

describe('the ticket of a transaction over several partitions', () => {
  it('yields an outcome only once the queried node shows all writes of the transaction', () => {
    const world = led();
    for (const key of [k0, k1]) world.settle(world.call('n1', set(key, 'old')));
    world.call('n1', txn([put(k0, 'new'), put(k1, 'new')]), { client: 't' });
    const partitionOf = (id: number): StateMachine => world.core('n3').replicasForTests[id]!.state;
    world.until(() => partitionOf(1).crossPartition.prepared.size === 1);
    // The home partition decides, but partition 1 does not receive the decision.
    world.passes = (_, __, message) => !isForward(message, 1);
    world.until(() => partitionOf(0).crossPartition.decisions.size === 1);
    const ticket = `r:0:${world.clientIdOf('t')}:1`;
    const calls = world.names.map((name) => world.call(name, { kind: 'resolve', ticket }, { client: name }));
    const short = world.call('n3', { kind: 'resolve', ticket }, { client: 'short', timeoutMs: 100 });
    expect(world.settle(short)).toMatchObject({ outcome: 'undecided' });
    expect(calls.map(({ answer }) => answer)).toEqual([undefined, undefined, undefined]);
    goOn(world);
    for (const [i, name] of world.names.entries()) {
      expect(world.settle(calls[i]!)).toMatchObject({ outcome: 'applied' });
      for (const key of [k0, k1]) expect(valueOf(world.settle(world.call(name, get(key, false))))).toBe('new');
    }
  });
});
