import { expect, test } from 'vitest';
import { checkLinearizability } from '../linearizability.ts';
import type { Operation } from '../model.ts';
import {
  partitionModel,
  type KeyChange,
  type KeyValue,
  type PartitionInput,
  type PartitionOutput,
} from './partition.ts';

type Call = Operation<PartitionInput, PartitionOutput>;

/** Builds sequential changes. Change `index` is called at time 2 · index + 1 and returns at 2 · index + 2. */
function changes(all: readonly (readonly [string, KeyChange])[]): Call[] {
  return all.map(([key, change], index) => ({
    id: index,
    process: 'writer',
    input: { op: 'change', partition: '0', key, change },
    callAt: 2 * index + 1,
    completion: { kind: 'returned', output: { outcome: 'applied' }, at: 2 * index + 2 },
  }));
}

function reading(values: Record<string, KeyValue>, { from = 0, to = 100 } = {}): Call {
  const output = { outcome: 'read', values: new Map(Object.entries(values)) } as const;
  return {
    id: 1_000,
    process: 'reader',
    input: { op: 'readAll', partition: '0' },
    callAt: from,
    completion: { kind: 'returned', output, at: to },
  };
}

const verdictOf = (calls: readonly Call[]): string => checkLinearizability(partitionModel, calls).verdict;

test('a read of all keys must be a snapshot of one instant, even if each value is valid by itself', () => {
  const history = changes([
    ['a', { kind: 'put', value: '1' }],
    ['b', { kind: 'put', value: '1' }],
    ['a', { kind: 'put', value: '2' }],
    ['b', { kind: 'put', value: '2' }],
  ]);
  for (const values of [{}, { a: '1' }, { a: '1', b: '1' }, { a: '2', b: '1' }, { a: '2', b: '2' }])
    expect(verdictOf([...history, reading(values)]), JSON.stringify(values)).toBe('ok');
  for (const values of [{ b: '1' }, { a: '2' }, { a: '1', b: '2' }])
    expect(verdictOf([...history, reading(values)]), JSON.stringify(values)).toBe('violated');
  // This snapshot did exist, but only before the read began.
  expect(verdictOf([...history, reading({ a: '1' }, { from: 5 })])).toBe('violated');
});

test('the partition model applies changes to counters, sets and lists, and deletes keys', () => {
  const history = changes([
    ['count', { kind: 'add', amount: 2 }],
    ['tags', { kind: 'include', element: 'b' }],
    ['tags', { kind: 'include', element: 'a' }],
    ['lines', { kind: 'append', element: 'b' }],
    ['lines', { kind: 'append', element: 'a' }],
    ['gone', { kind: 'put', value: 'x' }],
    ['count', { kind: 'add', amount: -3 }],
    ['tags', { kind: 'exclude', element: 'b' }],
    ['gone', { kind: 'put', value: null }],
  ]);
  const last = { count: -1, tags: ['a'], lines: ['b', 'a'] };
  expect(verdictOf([...history, reading(last, { from: 50 })])).toBe('ok');
  expect(verdictOf([...history, reading({ ...last, lines: ['a', 'b'] })])).toBe('violated');
});
