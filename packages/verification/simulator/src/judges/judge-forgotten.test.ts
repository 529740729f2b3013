import { expect, it } from 'vitest';
import { fallenIn } from './judge-forgotten.ts';

/**
 * Returns the version from which the key regressed. `history` lists r1's commits, such as `set@9 by 1`, and `inR2` those
 * of r2, which was evicted.
 */
function fallenAfter(history: string, inR2 = ''): string | undefined {
  const [committed, evicted] = [history, inR2].map((list) =>
    list.split(', ').map((text) => {
      const [, kind, version, home] = /^(\w+)@(\d) by (\d)$/.exec(text) ?? [];
      return { key: 'k', version, value: kind === 'set' ? 'v' : null, home: Number(home) - 1 };
    }),
  );
  const worlds = [
    { region: 'r1', index: 0, observer: { committed } },
    { region: 'r2', index: 1, observer: { committed: evicted } },
  ];
  return fallenIn({ worlds, evicted: new Set(['r2']), plan: {} } as unknown as Parameters<typeof fallenIn>[0]).get('k');
}

it.each([
  'delete@9 by 1, set@5 by 2',
  'delete@9 by 1, delete@5 by 2, set@6 by 1',
  'delete@9 by 1, delete@5 by 2, delete@6 by 1',
])("the checker allows a key's version to decrease after an eviction in the history: %s", (history) => {
  expect(fallenAfter(history)).toBe('9');
});

it.each([
  'delete@9 by 1, set@5 by 1',
  'delete@9 by 1, delete@5 by 2',
  'delete@9 by 1, delete@5 by 2, delete@6 by 2',
  'delete@9 by 1, delete@5 by 2, set@2 by 1',
  'set@9 by 1, delete@5 by 2, delete@6 by 1',
  'set@9 by 1, delete@5 by 2, set@6 by 1',
])('the checker makes no exception for an eviction in the history: %s', (history) => {
  expect(fallenAfter(history)).toBeUndefined();
});

it('the checker makes no exception for the overwrites of a value that the deleting region wrote', () => {
  const history = 'set@1 by 1, delete@9 by 1, set@5 by 2';
  expect(fallenAfter(history, 'set@1 by 1, set@4 by 2, set@5 by 2')).toBeUndefined();
  expect(fallenAfter(history, 'set@4 by 2, set@5 by 2')).toBe('9');
});
