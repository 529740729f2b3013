import type { Commit, PrefixOverview } from '@skerry/delivery';
import { expect, test } from 'vitest';
import { calm, failure, running } from '../testing/overviews.ts';
import { filterIn, filterRows, type PrefixFilter, queryOf, tableOf } from './prefixes.ts';

function on(digit: string, fields: Partial<Commit> = {}): Pick<PrefixOverview, 'applied'> {
  const commit = { hash: digit.repeat(40), subject: 'Tune', timeMs: 1, parents: [], modified: false, ...fields };
  return { applied: { author: 'ci', message: null, timeMs: 1, commit } };
}

function rowsOf(prefixes: Readonly<Record<string, Partial<PrefixOverview>>>): PrefixOverview[] {
  return Object.entries(prefixes).map(([prefix, fields]) => ({ ...calm, ...on('a'), prefix, ...fields }));
}

const aborted = { state: 'aborted', id: 'a1', timeMs: 1, isUnresolved: true, reason: null } as const;

test('the prefix table lists problems first, then open rollouts, then prefixes whose git commit differs from the most common commit', () => {
  const { rows } = tableOf(
    rowsOf({
      calm: {},
      'applied since': { rollout: { ...aborted, isUnresolved: false } },
      behind: on('b'),
      held: { rollout: { ...running, held: true } },
      lost: { unknown: 1 },
      unreadable: { applied: 'unreadable' },
      aborted: { rollout: aborted },
      sick: { unhealthy: 1, rollout: running },
      vanished: { vanished: { count: 1, oldestMs: 1, latest: [] } },
      failed: { rollout: { ...running, failure } },
      unattended: { rollout: { ...running, unattended: true } },
    }),
  );
  const problems = ['failed', 'unattended', 'sick', 'vanished', 'aborted', 'lost', 'unreadable'];
  expect(rows.map(({ prefix }) => prefix)).toEqual([...problems, 'held', 'behind', 'calm', 'applied since']);
  expect(rows.filter(({ hasProblem }) => hasProblem).map(({ prefix }) => prefix)).toEqual(problems);
});

test('a prefix is marked as on another commit only if its commit differs from the most common commit', () => {
  const others = (prefixes: Parameters<typeof rowsOf>[0]): string[] =>
    filterRows(tableOf(rowsOf(prefixes)).rows, { group: 'other-commit', text: '' }).map(({ prefix }) => prefix);
  const none = { applied: { author: null, message: null, timeMs: 1 } };
  const newer = on('b', { timeMs: 2 });
  expect(others({ a: {}, b: on('a', { modified: true }), newer, x: none, y: none, z: none })).toEqual(['newer']);
  expect(others({ older: {}, newer })).toEqual(['older']);
  expect(tableOf(rowsOf({ x: none, y: { applied: null } })).common).toBeNull();
});

test('the prefix filter requires each word to match the prefix, the commit subject or the start of the hash', () => {
  const { rows } = tableOf(
    rowsOf({ 'prod/shop/': { unhealthy: 1 }, 'prod/cart/': on('b', { subject: 'Fix (.*)' }), 'staging/shop/': {} }),
  );
  const found = (text: string, group: PrefixFilter['group'] = 'all'): string[] =>
    filterRows(rows, { group, text }).map(({ prefix }) => prefix);
  expect([found(' Shop  prod'), found('shop', 'problems')]).toEqual([['prod/shop/'], ['prod/shop/']]);
  expect([found('bbbb'), found('.*'), found('b')]).toEqual([['prod/cart/'], ['prod/cart/'], []]);
});

test("the prefix filter round-trips through the URL's query string", () => {
  const filter = { group: 'open', text: 'a&b=c #%/?+ ü' } as const;
  expect(filterIn(queryOf(filter))).toEqual(filter);
  expect(queryOf(filterIn('show=constructor&x=%'))).toBe('');
});
