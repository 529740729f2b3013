import { describe, expect, it } from 'vitest';
import type { Answer } from '@skerry/api';
import { set, World } from '../testing/world.ts';

const list = (consistent: boolean, after = '') =>
  ({ kind: 'list', prefix: 'a/', after, limit: 3, consistent, keysOnly: true }) as const;

function keysIn(answer: Answer | undefined): { keys: string[]; next: string | null } {
  if (answer?.kind !== 'list') throw new Error(`not a list: ${JSON.stringify(answer)}`);
  return { keys: answer.entries.map(({ key }) => key), next: answer.next };
}

function number(i: number): string {
  return String(i).padStart(4, '0');
}

describe('a listing of a prefix in which many keys were deleted', () => {
  it.each([true, false])(
    'is spread over several event-loop iterations, and still finds every live key (consistent: %s)',
    (consistent) => {
      const world = new World({ nodeCount: 1, partitionCount: 2 });
      const node = world.awaitLeader();
      for (const partition of [0, 1]) world.until(() => world.leader(partition) !== null);
      const count = 1_600;
      const kept = [700, 701, 1_500, 1_501, 1_502];
      const calls = Array.from({ length: count }, (_, i) => world.call(node, set(`a/${number(i)}`, 'v')));
      for (let i = 0; i < count; i++)
        if (!kept.includes(i))
          calls.push(world.call(node, { kind: 'delete', key: `a/${number(i)}`, consistent: true }));
      world.until(() => calls.every(({ answer }) => answer !== undefined));
      world.piecesPerTurn = 1;
      world.step();
      const core = world.core(node);
      const call = world.call(node, list(consistent));
      let turns = 0;
      while (call.answer === undefined) {
        world.step();
        turns++;
      }
      expect(turns).toBeGreaterThan(3);
      expect(core.isBehind).toBe(false);
      const first = keysIn(call.answer);
      expect(first.keys).toEqual(kept.slice(0, 3).map((i) => `a/${number(i)}`));
      expect(first.next).toBe(first.keys.at(-1));
      const second = keysIn(world.settle(world.call(node, list(consistent, first.next ?? ''))));
      expect(second).toEqual({ keys: kept.slice(3).map((i) => `a/${number(i)}`), next: null });
    },
  );

  it('is scanned once for identical concurrent requests', () => {
    const world = new World({ nodeCount: 1 });
    const node = world.awaitLeader();
    const calls = Array.from({ length: 1_000 }, (_, i) => world.call(node, set(`a/${number(i)}`, 'v')));
    for (let i = 0; i < 999; i++)
      calls.push(world.call(node, { kind: 'delete', key: `a/${number(i)}`, consistent: true }));
    world.until(() => calls.every(({ answer }) => answer !== undefined));
    world.piecesPerTurn = 1;
    const lists = Array.from({ length: 100 }, () => world.call(node, list(true)));
    let turns = 0;
    while (lists.some(({ answer }) => answer === undefined)) {
      world.step();
      turns++;
    }
    expect(turns).toBeLessThan(20);
    for (const { answer } of lists) expect(keysIn(answer)).toEqual({ keys: ['a/0999'], next: null });
  });
});
