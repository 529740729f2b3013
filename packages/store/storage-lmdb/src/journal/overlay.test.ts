import { describe, expect, it } from 'vitest';
import { SeededRandom, randomChance, randomInt, utf8Decode, utf8Encode } from '@skerry/base';
import { MemoryStorage, type StorageReader, type StorageWrite } from '@skerry/replica';
import { encodeJournalBatch } from './batch.ts';
import { Overlay } from './overlay.ts';

const everything = { from: '', to: '~' };
const put = (key: string, value: string): StorageWrite => ({ key, value: utf8Encode(value) });
const remove = (key: string): StorageWrite => ({ key, value: null });
const content = (reader: Pick<StorageReader, 'scan'>): string =>
  [...reader.scan(everything)].map(({ key, value }) => `${key}=${utf8Decode(value)}`).join(' ');

/** A fake tree that the tests checkpoint records into explicitly. */
class Tree extends MemoryStorage {
  take(...writes: readonly StorageWrite[]): void {
    this.enqueue(writes);
    this.flushOne();
  }
}

describe('the in-memory overlay of journal writes', () => {
  it('keeps a view of 5,000 keys stable during later writes, and still checkpoints the newest value of each key', () => {
    const overlay = new Overlay(256);
    const many = Array.from({ length: 5_000 }, (_, i) => put(`k${i}`, 'old'));
    overlay.add(encodeJournalBatch(many), 1);
    const view = overlay.viewOver(new Tree());
    overlay.add(encodeJournalBatch([put('k1', 'new'), remove('k2'), put('later', '')]), 1);
    expect(['k1', 'k2', 'later'].map((key) => view.get(key))).toEqual([
      utf8Encode('old'),
      utf8Encode('old'),
      undefined,
    ]);
    expect([...overlay.over(new Tree()).scan(everything)]).toHaveLength(5_000);
    overlay.add(encodeJournalBatch([put('next', '')]), 2);
    const full = overlay.oldestFull()!;
    expect([overlay.fullCount, [...full.keys()].length]).toEqual([1, 5_001]);
    expect(['k1', 'k2'].map((key) => full.write(key).value)).toEqual([utf8Encode('new'), null]);
  });

  it('serves its own writes and deletes, and reads other keys from the tree', () => {
    const tree = new Tree();
    tree.take(put('a', 'old'), put('b', 'old'), put('c', 'old'));
    const overlay = new Overlay(256);
    overlay.add(encodeJournalBatch([put('a', 'new'), remove('b'), put('d', '')]), 1);
    const reader = overlay.over(tree);
    expect(['a', 'b', 'c', 'd'].map((key) => utf8Decode(reader.get(key) ?? utf8Encode('none')))).toEqual([
      'new',
      'none',
      'old',
      '',
    ]);
    expect(content(reader)).toBe('a=new c=old d=');
  });

  it('drops the writes of a checkpointed journal file, and keeps later writes', () => {
    const overlay = new Overlay(256);
    overlay.add(encodeJournalBatch([put('a', '1'), put('b', '1')]), 1);
    overlay.add(encodeJournalBatch([put('b', '2')]), 2);
    expect([overlay.fullCount, overlay.oldestFull()?.file]).toEqual([1, 1]);
    overlay.dropOldest();
    expect(content(overlay.over(new MemoryStorage()))).toBe('b=2');
    expect([overlay.fullCount, overlay.oldestFull()]).toEqual([0, null]);
  });

  it('reuses the buffer of a dropped file without affecting returned values, open scans or views', () => {
    const overlay = new Overlay(256);
    let file = 0;
    const nextFile = (value: string) => {
      overlay.add(encodeJournalBatch([put('a', value), put('b', value)]), ++file);
      const memory = overlay.oldestFull()?.write('a').value?.buffer;
      if (file > 1) overlay.dropOldest();
      return memory;
    };
    const reader = overlay.over(new Tree());
    nextFile('1');
    const value = reader.get('a');
    expect(new Set(['2', '3', '4', '5'].map(nextFile)).size).toBe(2);
    expect(value).toEqual(utf8Encode('1'));
    const scan = reader.scan(everything)[Symbol.iterator]();
    scan.next();
    for (const later of ['6', '7']) nextFile(later);
    expect([scan.next().value, scan.next().done]).toEqual([put('b', '5'), true]);
    const view = overlay.viewOver(new Tree());
    for (const later of ['8', '9']) nextFile(later);
    expect(content(view)).toBe('a=7 b=7');
  });

  it('checkpoints the keys of the oldest full journal file, except those that a newer full file overwrites', () => {
    const overlay = new Overlay(256);
    overlay.add(encodeJournalBatch([put('a', '1'), put('b', '1'), put('a', '2'), remove('c'), put('d', '1')]), 1);
    overlay.add(encodeJournalBatch([put('b', '2')]), 2);
    overlay.add(encodeJournalBatch([put('d', '3')]), 3);
    const full = overlay.oldestFull();
    const keys = [...(full?.keys() ?? [])].sort();
    expect(keys.map((key) => full?.write(key))).toEqual([put('a', '2'), remove('c'), put('d', '1')]);
  });

  it('keeps views stable and reads current across random writes and checkpoints', () => {
    for (let seed = 1; seed <= 20; seed++) {
      const random = new SeededRandom(seed);
      const tree = new Tree();
      const overlay = new Overlay(256);
      let model = new Map<string, string>();
      let [file, carried]: [number, StorageWrite[]] = [1, []];
      const views: { readonly view: StorageReader; readonly then: string }[] = [];
      const text = (): string =>
        [...model.keys()]
          .sort()
          .map((key) => `${key}=${model.get(key)}`)
          .join(' ');
      for (let sequence = 1; sequence <= 60; sequence++) {
        const writes = Array.from({ length: randomInt(random, 1, 4) }, () => {
          const key = `k${randomInt(random, 0, 9)}`;
          return randomChance(random, 0.3) ? remove(key) : put(key, `${sequence}`);
        });
        model = new Map(model);
        for (const { key, value } of writes) {
          if (value === null) model.delete(key);
          else model.set(key, utf8Decode(value) ?? '');
        }
        overlay.add(encodeJournalBatch(writes), file);
        carried.push(...writes);
        if (randomChance(random, 0.2)) views.push({ view: overlay.viewOver(tree.view()), then: text() });
        if (randomChance(random, 0.1)) {
          tree.take(...carried);
          carried = [];
          file++;
          overlay.add(encodeJournalBatch([]), file);
          overlay.dropOldest();
        }
        expect(content(overlay.over(tree)), `seed ${seed}`).toBe(text());
        for (const { view, then } of views) expect(content(view), `seed ${seed}`).toBe(then);
      }
    }
  });
});
