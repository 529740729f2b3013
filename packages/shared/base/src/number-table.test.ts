import fc from 'fast-check';
import { expect, it } from 'vitest';
import { NumberTable } from './number-table.ts';

/** Generates keys that are consecutive, that are multiples of the table's size, and that exceed 32 bits. */
const key = fc.oneof(
  fc.integer({ min: 0, max: 40 }),
  fc.integer({ min: 0, max: 40 }).map((n) => 16 * n),
  fc.integer({ min: 0, max: 10 }).map((n) => 2 ** 32 - 5 + n),
  fc.maxSafeNat(),
);
const step = fc.oneof(
  fc.record({ kind: fc.constant('set' as const), key, value: fc.nat() }),
  fc.record({ kind: fc.constant('delete' as const), key }),
  fc.record({ kind: fc.constant('get' as const), key }),
);

it('a NumberTable behaves like a Map under random operations', () => {
  fc.assert(
    fc.property(fc.array(step, { maxLength: 200 }), (steps) => {
      const table = new NumberTable<number>();
      const map = new Map<number, number>();
      for (const one of steps) {
        if (one.kind === 'set') {
          table.set(one.key, one.value);
          map.set(one.key, one.value);
        } else if (one.kind === 'delete') {
          expect(table.delete(one.key)).toBe(map.delete(one.key));
        }
        expect(table.get(one.key)).toBe(map.get(one.key));
        expect(table.has(one.key)).toBe(map.has(one.key));
        expect(table.size).toBe(map.size);
      }
      expect(new Map(table.entries())).toEqual(map);
      for (const [each, value] of map) expect(table.get(each)).toBe(value);
    }),
    { numRuns: 500 },
  );
});

it('a NumberTable is empty and usable after clear', () => {
  const table = new NumberTable<number>();
  for (let i = 0; i < 100; i++) table.set(i, i);
  table.clear();
  expect([table.size, table.entries(), table.get(5)]).toEqual([0, [], undefined]);
  table.set(5, 6);
  expect(table.entries()).toEqual([[5, 6]]);
});

it('a NumberTable keeps long-lived entries while thousands of others are added and removed', () => {
  const table = new NumberTable<{ readonly id: number }>();
  for (const id of [3, 1_027, 70_000]) table.set(id, { id });
  let deleted = 0;
  for (let id = 100_000; id < 130_000; id++) {
    table.set(id, { id });
    if (id >= 100_300 && table.delete(id - 300)) deleted++;
  }
  expect(deleted).toBe(29_700);
  expect(table.size).toBe(303);
  expect([3, 1_027, 70_000, 129_999, 129_700].map((id) => table.get(id)?.id)).toEqual([
    3, 1_027, 70_000, 129_999, 129_700,
  ]);
});

it('a NumberTable deletes 300,000 consecutive keys without taking quadratic time', () => {
  const table = new NumberTable<true>();
  const count = 300_000;
  for (let i = 0; i < count; i++) table.set(i, true);
  // If each delete scanned the remaining keys, this would take about 45 billion steps, and the test would time out.
  for (let i = 0; i < count; i++) table.delete(i);
  expect(table.size).toBe(0);
});
