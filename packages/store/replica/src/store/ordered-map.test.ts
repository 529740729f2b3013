import { SeededRandom, randomInt } from '@skerry/base';
import { describe, expect, it, vi } from 'vitest';
import { OrderedMap } from './ordered-map.ts';

describe('an ordered map', () => {
  it('returns the same ranges as a full sort, within and across key prefixes', () => {
    const random = new SeededRandom(7);
    const map: OrderedMap<number> = new OrderedMap();
    const model: Map<string, number> = new Map();
    const kinds = ['s/0000/0/k', 's/0000/0/x', 's/0001/1/k', 'l', 'w'];
    const draw = (): string =>
      `${kinds[randomInt(random, 0, kinds.length - 1)] as string}/${randomInt(random, 0, 299)}`;
    let found = 0;
    for (let step = 0; step < 30_000; step++) {
      const key = draw();
      if (randomInt(random, 0, 2) > 0) {
        map.set(key, step);
        model.set(key, step);
      } else {
        map.delete(key);
        model.delete(key);
      }
      if (step % 50 > 0) continue;
      const across = randomInt(random, 0, 1) > 0;
      const kind = kinds[randomInt(random, 0, kinds.length - 1)] as string;
      const [a, b] = across ? [draw(), draw()] : [`${kind}/${randomInt(random, 0, 299)}`, `${kind}0`];
      const [from, to] = a < b ? [a, b] : [b, a];
      const wanted = [...model.keys()].filter((one) => one >= from && one < to).sort();
      expect([...map.range(from, to)]).toEqual(wanted);
      expect([...map.range(from, to, true)]).toEqual(wanted.toReversed());
      found += wanted.length;
      expect(map.get(key)).toBe(model.get(key));
      expect(map.size).toBe(model.size);
    }
    expect(found).toBeGreaterThan(10_000);
  });

  it('stays sorted when range queries are interleaved with changes', () => {
    const random = new SeededRandom(8);
    const map: OrderedMap<number> = new OrderedMap();
    const model: Set<string> = new Set();
    const draw = (): string => `w/${randomInt(random, 1_000, 9_999)}`;
    for (let step = 0; step < 8_000; step++) {
      const key = draw();
      // The map grows first, and then stays at about that size.
      if (step < 5_000 || step % 2 === 0) {
        map.set(key, step);
        model.add(key);
      } else {
        map.delete(key);
        model.delete(key);
      }
      if (step < 5_000 || step % 7 > 0) continue;
      const [from, to] = [draw(), draw()].sort() as [string, string];
      const found = [...map.range(from, to)];
      expect(found).toEqual([...new Set(found)].sort());
      expect(found).toHaveLength([...model].filter((one) => one >= from && one < to).length);
    }
  });

  it('does not keep passing over keys that came and went between two scans', () => {
    const table = new Map();
    const map = new OrderedMap(table);
    map.set('q/last', true);
    expect([...map.range('q/', 'q0')]).toEqual(['q/last']);
    for (let at = 0; at < 1_000; at++) map.set(`q/${at}`, true);
    for (let at = 0; at < 1_000; at++) map.delete(`q/${at}`);
    expect([...map.range('q/', 'q0')]).toEqual(['q/last']);
    const lookups = vi.spyOn(table, 'has');
    for (let scans = 0; scans < 10; scans++) expect([...map.range('q/', 'q0')]).toEqual(['q/last']);
    expect(lookups).toHaveBeenCalledTimes(10);
  });

  it('stays sorted after more insertions than its index tracks', () => {
    const map: OrderedMap<number> = new OrderedMap();
    map.set('w/1', 1);
    expect([...map.range('w/', 'w0')]).toEqual(['w/1']);
    for (let i = 10_000; i < 19_999; i++) map.set(`w/${i}`, i);
    expect([...map.range('w/19990', 'w0')]).toHaveLength(9);
    map.delete('w/19998');
    map.set('w/19998', 2);
    expect([...map.range('w/19998', 'w0')]).toEqual(['w/19998']);
  });
});
