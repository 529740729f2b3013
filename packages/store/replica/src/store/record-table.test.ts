import { randomInt, randomPick, SeededRandom } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { RecordTable } from './record-table.ts';

const budget = 256 * 1_024;
const filled = (length: number, byte: number) => new Uint8Array(length).fill(byte);
const summary = (value: Uint8Array | null | undefined) => value && `${value.length}:${value[0]}:${value.at(-1)}`;

describe('the record table', () => {
  // The UTF-8 of "é" is the two bytes that are the code units of "Ã©".
  const keys = ['', 'é', 'Ã©', '😀', '\ufeffa', 'long/'.repeat(200), ...Array.from({ length: 150 }, (_, i) => `k${i}`)];
  // A record with the key "k1" and a value of 65,527 bytes fills a segment exactly.
  const lengths = [0, 1, 300, 300, 300, 300, 5_000, 40_000, 65_527, 65_528, 150_000];

  it.each([1, 2, 3])('loses no write that storage lacks, and returns no outdated value (seed %i)', (seed) => {
    const random = new SeededRandom(seed);
    const table = new RecordTable(budget, seed);
    const current = new Map<string, Uint8Array>();
    const dirty = new Set<string>();
    const saves: { batch: number; keys: string[] }[] = [];
    const listed = new Set<string>();
    const isVolatile = (key: string) => dirty.has(key) || saves.some((save) => save.keys.includes(key));
    let evictions = 0;
    for (let step = 1; step <= 6_000; step++) {
      const key = randomPick(random, keys);
      const dice = randomInt(random, 0, 99);
      if (dice < 35) {
        current.set(key, filled(randomPick(random, lengths), step));
        table.write(key, current.get(key)!);
        dirty.add(key);
      } else if (dice < 40) {
        table.remove(key);
        current.delete(key);
        dirty.delete(key);
        for (const save of saves) save.keys = save.keys.filter((other) => other !== key);
      } else if (dice < 45) {
        const bytes = [...dirty].reduce((sum, one) => sum + Buffer.byteLength(one) + current.get(one)!.length, 0);
        expect([table.dirtyCount, table.dirtyBytes]).toEqual([dirty.size, bytes]);
        const writes = table.save(step).map((write) => `${write.key}=${summary(write.value)}`);
        expect(writes.sort()).toEqual([...dirty].map((one) => `${one}=${summary(current.get(one))}`).sort());
        saves.push({ batch: step, keys: [...dirty] });
        dirty.clear();
      } else if (dice < 52) {
        if (table.onDurable(saves.shift()?.batch ?? 0)) listed.clear();
      } else if (dice < 56) {
        for (const one of table.takeVolatileKeys()) listed.add(one);
        expect(keys.filter((one) => isVolatile(one) && !listed.has(one))).toEqual([]);
      } else {
        const wanted = current.get(key);
        let found = table.get(key);
        if (found === undefined && wanted !== undefined && !isVolatile(key)) {
          evictions++;
          found = table.cache(key, wanted);
        }
        expect(summary(found)).toBe(summary(wanted));
      }
    }
    expect(evictions).toBeGreaterThan(100);
  });

  it('stays within its budget under reads, also while a save hangs', () => {
    const table = new RecordTable(budget, 0);
    const readAll = () => {
      const names = Array.from({ length: 5_000 }, (_, i) => `k${i}`);
      for (const name of names) if (table.get(name) === undefined) table.cache(name, filled(1_000, 1));
      return names.filter((name) => table.get(name) !== undefined).length * 1_000;
    };
    expect(readAll()).toBeGreaterThan(budget / 2);
    table.write('unsaved', filled(1, 2));
    table.save(1);
    expect(readAll()).toBeLessThan(1.5 * budget);
    expect(table.get('unsaved')).toEqual(filled(1, 2));
  });

  it('never changes a value that it has returned', () => {
    const table = new RecordTable(budget, 0);
    const source = filled(100, 1);
    table.write('a', source);
    const first = table.get('a');
    for (let i = 2; i < 10_000; i++) {
      table.write('a', source.fill(i));
      table.save(i);
      table.onDurable(i);
    }
    expect(first).toEqual(filled(100, 1));
  });
});
