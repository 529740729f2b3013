import { describe, expect, it } from 'vitest';
import { pendingKeysMax, type ControlOperation } from '@skerry/api';
import { filled, goes, isSplit, split } from '../../testing/splits.ts';
import { set, World, type Call } from '../../testing/world.ts';

function watch(key: string, pendingKeys: readonly string[] = []): ControlOperation {
  return { kind: 'watch', key, prefix: true, cursor: null, pendingKeys };
}

function eventsOf({ answers }: Call): { key: string; pending?: true }[] {
  return answers.flatMap((answer) => (answer.kind === 'watch' ? answer.events : []));
}

describe('a local watch', () => {
  it('still follows the pending writes of a key that a split has moved', () => {
    const world = filled();
    const call = world.call('n1', watch(goes));
    split(world, 2);
    world.until(() => isSplit(world, 2));
    world.isolate('n1');
    world.settle(world.call('n1', { kind: 'delete', key: goes, consistent: false }));
    world.run(20);
    expect(eventsOf(call)).toMatchObject([{ key: goes, value: null, pending: true }]);
  });

  it('reports only on the listed keys that it watches, and refuses a list beyond the limits', () => {
    const world = new World({ nodeCount: 1 });
    world.awaitLeader();
    world.settle(world.call('n1', set('secret', 'v')));
    const lists = [['secret', 'app/a'], [''], Array.from({ length: pendingKeysMax + 1 }, () => 'app/a')];
    const [valid, ...invalid] = lists.map((keys) => world.call('n1', watch('app/', keys)));
    world.run(20);
    expect(eventsOf(valid as Call)).toEqual([{ key: 'app/a', value: null, version: '' }]);
    expect(invalid.map(({ answer }) => answer)).toMatchObject([{ code: 'KEY_EMPTY' }, { code: 'BAD_REQUEST' }]);
  });
});
