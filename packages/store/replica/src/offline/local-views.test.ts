import { utf8Encode } from '@skerry/base';
import { describe, expect, it, vi } from 'vitest';
import type { Replica } from '../replica.ts';
import { World } from '../testing/world.ts';
import { setValues } from '../testing/views.ts';

const add = (key: string, element: string) =>
  ({
    kind: 'update',
    key,
    change: { type: 'set', action: 'add', element: utf8Encode(element) },
    consistent: false,
  }) as const;

describe('a node without a quorum that takes many writes of one key', () => {
  it('updates its local view incrementally, instead of rebuilding it from all pending writes', () => {
    const world = new World();
    world.awaitLeader();
    world.isolate('n1');
    world.run(1_000);
    const { views, state } = world.core('n1').replicasForTests[0] as Replica;
    const putTogether = vi.spyOn(state.duplicates, 'distinctOperations');
    const calls = Array.from({ length: 300 }, (_, i) => world.call('n1', add(i % 3 === 0 ? 'b' : 'a', `e${i}`)));
    expect(putTogether.mock.calls.length).toBeLessThan(10);
    world.until(() => calls.every(({ answer }) => answer !== undefined));
    for (const [key, count] of [
      ['a', 200],
      ['b', 100],
    ] as const) {
      expect(setValues(views.latestView(key))).toHaveLength(count);
      expect(setValues(views.durableView(key))).toEqual(setValues(views.latestView(key)));
    }
    world.heal();
    world.until(() => setValues(state.read('a')?.value ?? null)?.length === 200);
    expect(setValues(views.latestView('a'))).toHaveLength(200);
  });
});
