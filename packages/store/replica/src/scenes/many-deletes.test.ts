import { SeededRandom } from '@skerry/base';
import { describe, expect, it, vi } from 'vitest';
import type { Replica } from '../replica.ts';
import { del } from '../testing/evictions.ts';
import { set, World, type WorldOptions } from '../testing/world.ts';

const keyOf = (index: number): string => `jobs/${String(index).padStart(5, '0')}`;

function emptied(count: number, options: WorldOptions = {}): { world: World; state: Replica['state'] } {
  const world = new World({ nodeCount: 1, ...options });
  world.awaitLeader();
  for (const operationOf of [(key: string) => set(key, 'v'), (key: string) => del(key)]) {
    for (let from = 0; from < count; from += 500) {
      const client = `${operationOf('').kind.slice(0, 3)}${from}`;
      const calls = Array.from({ length: 500 }, (_, i) => world.call('n1', operationOf(keyOf(from + i)), { client }));
      world.until(() => calls.every(({ answer }) => answer !== undefined));
    }
  }
  const [replica] = world.core('n1').replicasForTests;
  return { world, state: replica!.state };
}

function listed(world: World, consistent = true): string[] {
  const operation = { kind: 'list', prefix: 'jobs/', after: '', limit: 100, consistent, keysOnly: true } as const;
  const answer = world.settle(world.call('n1', operation));
  if (answer.kind !== 'list') throw new Error(`expected a list, got ${answer.kind}`);
  return answer.entries.map(({ key }) => key);
}

/** Counts the key records that are read from now on. */
function countReads(state: Replica['state']): { count: number } {
  const reads = { count: 0 };
  const scan = state.keyRecords.bind(state);
  vi.spyOn(state, 'keyRecords').mockImplementation(function* (range) {
    for (const record of scan(range)) {
      reads.count++;
      yield record;
    }
  });
  return reads;
}

it('more tombstones than fit in one command are collected without delay, and then the log stops growing', () => {
  const { world, state } = emptied(1_500, { timing: { tombstoneKeepMs: 5_000 } });
  world.skip(5_000);
  world.until(() => state.read(keyOf(0)) === null);
  // Two more commands, each after a short pause.
  world.run(2 * 40);
  expect([...state.keyRecords({ from: state.keys.userFrom, to: state.keys.userTo })].length).toBe(0);
  const { applied } = state;
  world.run(2_000);
  expect(state.applied - applied).toBeLessThanOrEqual(2);
});

describe('a listing of an emptied prefix', () => {
  it('reads no tombstone that an earlier listing has read', () => {
    const { world, state } = emptied(500);
    expect(listed(world)).toEqual([]);
    const reads = countReads(state);
    expect(listed(world)).toEqual([]);
    expect(reads.count).toBe(0);
    // A queue: each consumer takes the first key and deletes it.
    for (let i = 500; i < 520; i++) {
      world.settle(world.call('n1', set(keyOf(i), 'v')));
      expect(listed(world)).toEqual([keyOf(i)]);
      world.settle(world.call('n1', del(keyOf(i))));
    }
    expect(reads.count).toBeLessThanOrEqual(40);
  });

  it('shows keys that are written again, pending ones too', () => {
    const { world } = emptied(500, { nodeCount: 3 });
    expect(listed(world)).toEqual([]);
    const keys = ['jobs/', keyOf(0), keyOf(256), keyOf(499), 'jobs/z'];
    for (const key of keys) world.settle(world.call('n1', set(key, 'again')));
    expect(listed(world)).toEqual(keys);
    world.isolate('n1');
    world.settle(world.call('n1', set(keyOf(300), 'pending', false)));
    expect(listed(world, false)).toEqual([...keys, keyOf(300)].sort());
  });
});

it('listings of random ranges show exactly the live keys while keys are written and deleted among tombstones', () => {
  const { world } = emptied(1_000);
  const random = new SeededRandom(1);
  const live: Set<string> = new Set();
  for (let step = 0; step < 200; step++) {
    const isSet = random.uint32() % 12 >= live.size;
    const key = isSet ? keyOf(random.uint32() % 1_100) : [...live][random.uint32() % live.size]!;
    world.settle(world.call('n1', isSet ? set(key, 'v') : del(key)));
    if (isSet) live.add(key);
    else live.delete(key);
    const prefix = keyOf(random.uint32() % 1_100).slice(0, 7 + (random.uint32() % 2));
    const after = step % 2 === 0 ? '' : keyOf(random.uint32() % 1_100);
    const limit = 1 + (random.uint32() % 8);
    const expected = [...live].filter((one) => one.startsWith(prefix) && one > after).sort();
    const call = world.call('n1', { kind: 'list', prefix, after, limit, consistent: true, keysOnly: true });
    expect(world.settle(call)).toMatchObject({ entries: expected.slice(0, limit).map((one) => ({ key: one })) });
  }
});
