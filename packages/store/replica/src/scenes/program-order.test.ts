import { SeededRandom, utf8Encode } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import type { Answer, Operation, ValueType } from '@skerry/api';
import { get, set, valueOf, World } from '../testing/world.ts';

const keysOf = (seed: number): string[] => ['a', 'b', 'c'].map((key) => `${seed}/${key}`);
const types: readonly ValueType[] = ['register', 'multiRegister', 'counter', 'set', 'flag'];
const remove = (key: string, consistent = false): Operation => ({ kind: 'delete', key, consistent });
const read = (key: string, type: ValueType, consistent: boolean): Operation =>
  type === 'register' ? get(key, consistent) : { kind: 'read', key, type, consistent };

/** The result of a read, without timestamps and causal contexts, which promotion may change. */
function readResult(answer: Answer): unknown {
  if (answer.kind !== 'key') return answer.kind === 'error' ? answer.code : answer;
  const { value, view } = answer;
  return view === undefined || !('context' in view) ? { value, view } : { value, view: { ...view, context: '' } };
}

function drawWrite(random: SeededRandom, keys: readonly string[], number: number): Operation {
  const draw = (count: number): number => random.uint32() % count;
  const key = keys[draw(keys.length)] as string;
  if (draw(3) === 0) return remove(key);
  const element = utf8Encode(draw(2) === 0 ? 'x' : 'y');
  switch (types[draw(types.length)]) {
    case 'multiRegister':
      return {
        kind: 'update',
        key,
        consistent: false,
        change: { type: 'multiRegister', value: utf8Encode(`v${number}`), context: null },
      };
    case 'counter':
      return {
        kind: 'update',
        key,
        consistent: false,
        change:
          draw(3) === 0 ? { type: 'counter', action: 'reset' } : { type: 'counter', action: 'add', amount: number },
      };
    case 'set':
      return {
        kind: 'update',
        key,
        consistent: false,
        change: { type: 'set', action: draw(3) === 0 ? 'remove' : 'add', element },
      };
    case 'flag':
      return {
        kind: 'update',
        key,
        consistent: false,
        change: { type: 'flag', action: draw(2) === 0 ? 'enable' : 'disable' },
      };
    default:
      return set(key, `v${number}`, false);
  }
}

/**
 * The majority deletes another key and collects its tombstone, which is later than every write of the isolated node.
 */
function collectLater(world: World, leader: string): void {
  world.run(1_000);
  world.settle(world.call(leader, set('other', 'x'), { client: 'z' }));
  world.settle(world.call(leader, remove('other', true), { client: 'z' }));
  world.run(3_000);
}

describe("an isolated node's uncontended writes read the same everywhere after their promotion (I6, I9, I11)", () => {
  for (const { title, clockMs, tombstoneKeepMs } of [
    { title: 'with no other fault', clockMs: 0, tombstoneKeepMs: 3_600_000 },
    { title: 'with a clock in the future', clockMs: 100_000_000, tombstoneKeepMs: 3_600_000 },
    { title: 'when a later tombstone has been collected', clockMs: 0, tombstoneKeepMs: 0 },
  ]) {
    it(title, () => {
      // Five sequences of writes share a cluster, each on its own keys.
      for (const first of [1, 6, 11]) {
        const seeds = Array.from({ length: 5 }, (_, at) => first + at);
        const world = new World({ seed: first, timing: { tombstoneKeepMs } });
        const leader = world.awaitLeader();
        const alone = world.names.find((name) => name !== leader) as string;
        world.isolate(alone);
        world.crash(alone);
        world.setClock(alone, clockMs);
        world.start(alone);
        for (const seed of seeds) {
          const random = new SeededRandom(seed);
          for (let number = 1; number <= 12; number++)
            world.settle(world.call(alone, drawWrite(random, keysOf(seed), number)));
        }
        if (tombstoneKeepMs === 0) collectLater(world, leader);
        const all = (name: string, consistent: boolean): unknown => {
          const calls = seeds.flatMap(keysOf).flatMap((key) =>
            types.map((type) => ({
              key,
              type,
              call: world.call(name, read(key, type, consistent), { client: 'reader' }),
            })),
          );
          return Object.fromEntries(
            calls.map(({ key, type, call }) => [`${key} as ${type}`, readResult(world.settle(call))]),
          );
        };
        const before = all(alone, false);
        world.heal();
        world.until(() => world.core(alone).status.node().partitions[0]?.pending === 0);
        expect(all(leader, true)).toEqual(before);
      }
    });
  }

  it('when it deletes a missing key and then sets it, even if a later tombstone was collected meanwhile', () => {
    const world = new World({ timing: { tombstoneKeepMs: 0 } });
    const leader = world.awaitLeader();
    const alone = world.names.find((name) => name !== leader) as string;
    world.isolate(alone);
    world.settle(world.call(alone, remove('k')));
    world.settle(world.call(alone, set('k', 'v', false)));
    collectLater(world, leader);
    world.heal();
    world.until(() => world.core(alone).status.node().partitions[0]?.pending === 0);
    expect(valueOf(world.settle(world.call(leader, get('k'))))).toBe('v');
  });
});
