import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { PrefixTable } from './prefix-table.ts';

const text = fc.string({ unit: fc.constantFrom('a', 'b', 'ä'), maxLength: 5 });

describe('the prefix table', () => {
  it('finds the same matches as a linear scan', () => {
    fc.assert(
      fc.property(fc.array(fc.tuple(text, fc.boolean())), text, (steps, key) => {
        const table = new PrefixTable<number>();
        const model = new Map<number, string>();
        for (const [at, [prefix, stays]] of steps.entries()) {
          table.add(prefix, at);
          model.set(at, prefix);
          if (stays) continue;
          const [oldest, its] = [...model][0] ?? [at, prefix];
          table.delete(its, oldest);
          model.delete(oldest);
        }
        const wanted = [...model].filter(([, prefix]) => key.startsWith(prefix)).map(([at]) => at);
        expect([...table.matching(key)].flatMap((items) => [...items]).sort((a, b) => a - b)).toEqual(wanted);
      }),
    );
  });

  it('needs one lookup for 10,000 prefixes of equal length, and none after they are deleted', () => {
    const table = new PrefixTable<number>();
    for (let i = 10_000; i < 20_000; i++) table.add(`tenant/${i}/`, i);
    expect(table.lengthCount).toBe(1);
    expect([...table.matching('tenant/12345/name')]).toEqual([new Set([12_345])]);
    for (let i = 10_000; i < 20_000; i++) table.delete(`tenant/${i}/`, i);
    expect(table.lengthCount).toBe(0);
  });
});
