import { randomInt, randomPick, SeededRandom, utf8Decode, utf8Encode } from '@skerry/base';
import { expect, it, vi } from 'vitest';
import type { StorageReader } from '../ports/storage.ts';
import { MemoryStorage } from './memory-storage.ts';
import { StagedStore } from './staged-store.ts';

type Content = Map<string, string | null>;

const keys = ['a', 'b', 'c', 'd'].map((key) => `s/0000/0/k/${key}`);
const read = (reader: StorageReader): string[] =>
  Array.from(reader.scan({ from: 's/', to: 's0' }), ({ key, value }) => `${key}=${utf8Decode(value)}`);
const lines = (content: Content): string[] =>
  [...content].flatMap(([key, value]) => (value === null ? [] : [`${key}=${value}`])).sort();

it.each([1, 2, 3])(
  'reads return the last write of each key, and deferred writes reach the disk only with a save (seed %i)',
  (seed) => {
    const random = new SeededRandom(seed);
    const memory = new MemoryStorage();
    const store = new StagedStore(memory);
    const batched: Content = new Map();
    const deferred: Content = new Map();
    const underWay: { readonly id: number; readonly content: string[] }[] = [];
    for (let step = 0; step < 3_000; step++) {
      const key = randomPick(random, keys);
      const dice = randomInt(random, -3, 9);
      if (dice === -3) {
        const kept = store.getCached(key, () => true);
        expect(kept ? utf8Decode(kept) : null).toBe(new Map([...batched, ...deferred]).get(key) ?? null);
      } else if (dice < 0) {
        store.deferRegister(key, utf8Encode(`${step}`));
        deferred.set(key, `${step}`);
      } else if (dice < 2) {
        if (dice === 0) store.put(key, utf8Encode(`${step}`));
        else store.delete(key);
        batched.set(key, dice === 0 ? `${step}` : null);
        deferred.delete(key);
      } else if (dice < 5) {
        if (dice === 2) store.defer(key, utf8Encode(`${step}`));
        else if (dice === 3) store.deferLazy(key, () => utf8Encode(`${step}`));
        else store.deferDelete(key);
        deferred.set(key, dice === 4 ? null : `${step}`);
      } else if (dice === 5) {
        store.saveDeferred();
        for (const [one, value] of deferred) batched.set(one, value);
        deferred.clear();
      } else if (dice < 8) {
        const batch = store.takeBatch();
        if (batch === null) continue;
        memory.enqueue(batch.writes);
        underWay.push({ id: batch.id, content: lines(batched) });
      } else {
        const oldest = underWay.shift();
        if (oldest === undefined) continue;
        memory.flushOne();
        store.onDurable(oldest.id);
        expect(read(memory)).toEqual(oldest.content);
      }
      if (step % 3 === 0) expect(read(store)).toEqual(lines(new Map([...batched, ...deferred])));
    }
  },
);

it('the staged store keeps no write in memory once all writes are durable', () => {
  const memory = new MemoryStorage();
  const store = new StagedStore(memory);
  store.put('s/a', utf8Encode('1'));
  store.defer('s/a', utf8Encode('2'));
  store.saveDeferred();
  expect(store.get('s/a')).toEqual(utf8Encode('2'));
  store.onDurable(store.takeBatch()?.id ?? 0);
  expect(store.get('s/a')).toBeUndefined();
});

it('a scan does not look up registers that were deleted before they were saved', () => {
  const memory = new MemoryStorage();
  const store = new StagedStore(memory);
  for (let round = 0; round < 10; round++) {
    store.deferRegister(`s/0000/0/k/${round}`, utf8Encode('1'));
    expect(read(store)).toHaveLength(1);
    store.deferDelete(`s/0000/0/k/${round}`);
    store.saveDeferred();
    store.onDurable(store.takeBatch()?.id ?? 0);
  }
  const lookUps = vi.spyOn(memory, 'get');
  expect(read(store)).toEqual([]);
  expect(lookUps).not.toHaveBeenCalled();
});

it.each([
  [{ from: 's/0000/0/k/', to: 's/0000/0/k0' }, 1],
  [{ from: 's/0000/0/j/', to: 's/0000/0/l' }, 1],
  [{ from: 's/0000/0/', to: 's/0000/00' }, 1],
  [{ from: '', to: '~' }, 1],
  [{ from: 's/0000/0/k/b', to: 's/0000/0/k0' }, 0],
  [{ from: 's/0000/0/x/', to: 's/0000/0/x0' }, 0],
])('a scan of %o finds %i deferred registers', (range, count) => {
  const store = new StagedStore(new MemoryStorage());
  store.deferRegister('s/0000/0/k/a', utf8Encode('1'));
  expect([...store.scan(range)]).toHaveLength(count);
});

it('a write made with deferEarly() triggers no disk batch, and joins the next batch that contains no earlier save', () => {
  const store = new StagedStore(new MemoryStorage());
  const nextBatch = (): string[] | undefined => store.takeBatch()?.writes.map(({ key }) => key);
  store.defer('s/state', utf8Encode('x'));
  store.deferEarly('s/first', utf8Encode('x'));
  expect(nextBatch()).toBeUndefined();
  store.put('l/1', utf8Encode('x'));
  expect(nextBatch()).toEqual(['l/1', 's/first']);
  expect(store.deferredBytes).toBe('s/state'.length + 1);
  store.saveDeferred();
  store.deferEarly('s/second', utf8Encode('x'));
  expect(nextBatch()).toEqual(['s/state']);
  store.saveDeferred();
  expect(nextBatch()).toEqual(['s/second']);
});

it.each([1, 2, 3])('scanQueue() returns what scan() does, after any writes, deletes and saves (seed %i)', (seed) => {
  const random = new SeededRandom(seed);
  const memory = new MemoryStorage();
  const store = new StagedStore(memory);
  const keyAt = (queue: number, position: number): string => `s/0000/0/y/${queue}/${100 + position}`;
  for (let step = 0; step < 3_000; step++) {
    const queue = randomInt(random, 0, 1);
    const key = keyAt(queue, randomInt(random, 0, 40));
    const range = { from: keyAt(queue, 0), to: key, limit: randomInt(random, 1, 3) };
    const dice = randomInt(random, 0, 9);
    if (dice < 2) store[dice === 0 ? 'put' : 'defer'](key, utf8Encode(key));
    else if (dice < 9) {
      const records = store.scanQueue(range);
      expect(records).toEqual([...store.scan(range)]);
      if (dice < 4) for (const record of records) store.deferDelete(record.key);
    } else {
      store.saveDeferred();
      const batch = store.takeBatch();
      if (batch === null) continue;
      memory.enqueue(batch.writes);
      memory.flushOne();
      store.onDurable(batch.id);
    }
  }
});

it('a scan can return a placeholder for each deletion that it would pass over', () => {
  const memory = new MemoryStorage();
  const store = new StagedStore(memory);
  const [a, b, c] = keys as [string, string, string];
  for (const key of [a, b, c]) store.deferRegister(key, utf8Encode('kept'));
  store.deferDelete(a);
  store.deferDelete(c);
  const records = store.scan({ from: 's/', to: 's0', deletedAs: utf8Encode('gone') });
  expect(Array.from(records, ({ value }) => utf8Decode(value))).toEqual(['gone', 'kept', 'gone']);
});
