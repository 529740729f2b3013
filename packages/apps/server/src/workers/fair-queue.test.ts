import { expect, test } from 'vitest';
import { FairQueue } from './fair-queue.ts';

interface Item {
  readonly name: string;
  readonly caller: unknown;
  readonly bytes: number;
}

/** The first letter names the caller. */
const item = (name: string, bytes = 0): Item => ({ name, caller: name[0], bytes });

test('FairQueue serves callers in rotation, and serves a new caller before the next item of the current caller', () => {
  const queue = new FairQueue<Item>({ countMax: 100, bytesMax: 100 });
  for (const name of ['a1', 'a2', 'a3', 'b1']) queue.add(item(name));
  const arrivals: Record<string, string[]> = { a1: ['c1', 'c2'], b1: ['b2', 'd1'] };
  const order: string[] = [];
  for (const { name } of queue.drain()) {
    order.push(name);
    for (const next of arrivals[name] ?? []) queue.add(item(next));
  }
  expect(order).toEqual(['a1', 'b1', 'c1', 'a2', 'd1', 'b2', 'c2', 'a3']);
});

test.each([
  ['count', { countMax: 16, bytesMax: Infinity }],
  ['bytes', { countMax: Infinity, bytesMax: 160 }],
])('the %s limit holds, and one caller cannot fill the queue', (_, limits) => {
  const queue = new FairQueue<Item>(limits);
  const fill = (caller: string): number => Array.from({ length: 50 }).filter(() => queue.add(item(caller, 10))).length;
  expect(['a', 'b', 'c', 'd', 'e', 'f'].map(fill)).toEqual([8, 4, 2, 1, 1, 0]);
  expect([...queue.drain()]).toHaveLength(16);
  expect(fill('f')).toBe(8);
});
