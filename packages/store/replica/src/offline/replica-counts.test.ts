import { describe, expect, it } from 'vitest';
import type { Answer, Operation } from '@skerry/api';
import { del } from '../testing/evictions.ts';
import { get, set, valueOf, World, type WorldOptions } from '../testing/world.ts';

const write = (value: string, w: number): Operation => ({ ...set('k', value, false), w }) as Operation;
const read = (r: number): Operation => ({ ...get('k', false), r }) as Operation;

const idempotency = { name: 'a', fingerprint: 'f', keepMs: 3_600_000, mode: 'write' } as const;

function valueAt(world: World, name: string, r = 1): string | null {
  return valueOf(world.settle(world.call(name, read(r))));
}

/** Leaves only the connections within each group. */
function divide(world: World, ...groups: string[][]): void {
  world.heal();
  for (const a of world.names)
    for (const b of world.names)
      if (a < b && !groups.some((group) => group.includes(a) && group.includes(b))) world.cut(a, b);
}

/** Five nodes have the value `old`. Then n4 and n5 are partitioned from the others. */
function divided(options: WorldOptions = {}): World {
  const world = new World({ nodeCount: 5, ...options });
  world.awaitLeader();
  world.settle(world.call('n1', set('k', 'old')));
  world.run(2_000);
  divide(world, ['n1', 'n2', 'n3'], ['n4', 'n5']);
  return world;
}

/** n1 has committed `change`, which n4 and n5 lack. These three can now serve reads for each other, and nothing else. */
function stale(change: Operation = set('k', 'new'), options: WorldOptions = {}): World {
  const world = divided(options);
  world.settle(world.call('n1', change));
  world.run(3_000);
  world.passes = (_from, _to, { kind }) => kind !== 'raft';
  divide(world, ['n1', 'n4', 'n5']);
  expect([valueAt(world, 'n4'), valueAt(world, 'n5')]).toEqual(['old', 'old']);
  return world;
}

describe('the write quorum `w`', () => {
  it('waits for that many replicas, although fewer have committed the write', () => {
    const world = divided();
    const call = world.call('n1', write('new', 4));
    world.run(3_000);
    expect([valueOf(world.settle(world.call('n2', get('k')))), call.answer]).toEqual(['new', undefined]);
    divide(world, ['n1', 'n2', 'n3', 'n4']);
    expect(world.settle(call)).toMatchObject({ valid: true });
    divide(world, ['n4', 'n5']);
    expect(valueAt(world, 'n5', 2)).toBe('new');
  });

  it.each<[string, Parameters<World['call']>[2], Parameters<World['call']>[2]]>([
    ['its sequence number', { sequence: 9 }, { sequence: 9, retry: true }],
    ['its idempotency key', { idempotency }, { idempotency }],
  ])('also waits in the retry of a committed write with %s', (_, first, again) => {
    const world = divided();
    const undecided = { valid: false, timeout: true, outcome: 'undecided' };
    expect(world.settle(world.call('n1', write('new', 4), { ...first, timeoutMs: 3_000 }))).toMatchObject(undecided);
    expect(world.settle(world.call('n2', write('new', 4), { ...again, timeoutMs: 500 }))).toMatchObject(undecided);
    const retry = world.call('n3', write('new', 4), again);
    world.heal();
    expect(world.settle(retry)).toMatchObject({ valid: true });
  });

  it('counts a replica that got the write through the Raft log only once the write would be readable there after a restart', () => {
    const world = divided();
    const call = world.call('n1', write('new', 5));
    world.run(3_000);
    world.passes = (_from, _to, { kind }) => kind !== 'push';
    world.heal();
    expect(world.settle(call)).toMatchObject({ valid: true });
    for (const name of world.names) world.crash(name);
    divide(world);
    for (const name of world.names) world.start(name);
    expect(world.names.map((name) => valueAt(world, name))).toEqual(['new', 'new', 'new', 'new', 'new']);
  });

  it('means all replicas if it exceeds the number of replicas, and so does the read quorum `r`', () => {
    const world = divided();
    const calls = [world.call('n1', write('new', 9)), world.call('n4', read(9))];
    world.run(3_000);
    expect(calls.map(({ answer }) => answer)).toEqual([undefined, undefined]);
    world.heal();
    expect(calls.map((call) => world.settle(call))).toMatchObject([{ valid: true }, { valid: true }]);
    const alone = new World({ nodeCount: 1 });
    expect(alone.settle(alone.call('n1', write('new', 2)))).toMatchObject({ valid: true });
    expect(valueAt(alone, 'n1', 2)).toBe('new');
  });
});

describe('the read quorum `r`', () => {
  it.each(['n1', 'n4'])('repairs the replicas that a read at %s consulted with a committed value', (reader) => {
    const world = stale();
    expect(valueAt(world, reader, 3)).toBe('new');
    divide(world);
    expect([valueAt(world, 'n4'), valueAt(world, 'n5')]).toEqual(['new', 'new']);
  });

  it.each(['n1', 'n4'])('repairs the replicas that a read at %s consulted with a pending write', (reader) => {
    const world = divided();
    world.passes = (from, _to, { kind }) => kind !== 'raft' && kind !== 'forward' && (kind !== 'push' || from !== 'n5');
    divide(world, ['n1', 'n4', 'n5']);
    world.settle(world.call('n5', write('new', 1)));
    expect([valueAt(world, 'n1'), valueAt(world, 'n4')]).toEqual(['old', 'old']);
    expect(valueAt(world, reader, 3)).toBe('new');
    const calls = ['n1', 'n4'].map((name) => world.call(name, read(1)));
    expect(calls.map((call) => valueOf(world.settle(call)))).toEqual(['new', 'new']);
  });

  it('returns a key as deleted and repairs the stale replicas, even if the tombstone was collected', () => {
    const world = stale(del('k'), { timing: { tombstoneKeepMs: 100 } });
    expect(world.core('n1').replicasForTests[0]?.state.read('k')).toBeNull();
    expect([valueAt(world, 'n4', 3), valueAt(world, 'n4'), valueAt(world, 'n5')]).toEqual([null, null, null]);
  });

  it('I6: a write at a replica with a slow clock still replaces a value that the replica got by read repair', () => {
    const world = divided();
    for (const name of ['n1', 'n2', 'n3']) world.setClock(name, 60_000);
    world.run(3_000);
    world.settle(world.call('n1', set('k', 'new')));
    world.passes = (_from, _to, { kind }) => kind !== 'raft';
    divide(world, ['n1', 'n4']);
    expect(valueAt(world, 'n4', 2)).toBe('new');
    world.settle(world.call('n4', write('newer', 1)));
    expect(valueAt(world, 'n4')).toBe('newer');
  });

  it('responds although a replica does not confirm its repair', () => {
    const world = stale();
    world.passes = (_from, _to, { kind }) => kind !== 'raft' && kind !== 'repaired';
    expect(valueOf(world.settle(world.call('n1', read(3)), 500))).toBe('new');
  });

  it('I13: a session that read a repaired value gets `behind` from a stale replica, and from no other', () => {
    const world = stale();
    divide(world, ['n1', 'n4']);
    valueAt(world, 'n4', 2);
    const after = { positions: world.core('n4').status.seen().partitions[0]!.positions, dots: [] };
    const readAt = (name: string, r = 1): Answer =>
      world.settle(world.callAfter(name, read(r), { after, timeoutMs: 300 }));
    expect(['n1', 'n4', 'n5'].map((name) => 'behind' in readAt(name))).toEqual([false, false, true]);
    // The wait for the session takes the whole time, and the other replica is still consulted.
    divide(world, ['n1', 'n5']);
    expect(valueOf(readAt('n5', 2))).toBe('new');
  });
});
