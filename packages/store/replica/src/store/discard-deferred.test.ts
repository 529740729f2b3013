import { randomInt, randomPick, SeededRandom, utf8Decode, utf8Encode } from '@skerry/base';
import { expect, it } from 'vitest';
import type { StorageReader } from '../ports/storage.ts';
import { MemoryStorage } from './memory-storage.ts';
import { StagedStore } from './staged-store.ts';

type Content = Map<string, string | null>;

const halted = { from: 's/0000/0/', to: 's/0000/00' };
const keys = ['0000', '0001'].flatMap((partition) => ['a', 'b', 'c'].map((key) => `s/${partition}/0/k/${key}`));
const read = (reader: StorageReader): string[] =>
  Array.from(reader.scan({ from: 's/', to: 's0' }), ({ key, value }) => `${key}=${utf8Decode(value)}`);
const lines = (content: Content): string[] =>
  [...content].flatMap(([key, value]) => (value === null ? [] : [`${key}=${value}`])).sort();

it('discarding drops the deferred writes of one range, and keeps all batched ones', () => {
  const random = new SeededRandom(1);
  const memory = new MemoryStorage();
  const store = new StagedStore(memory);
  const batched: Content = new Map();
  const deferred: Content = new Map();
  const inFlight: { readonly id: number; readonly content: string[] }[] = [];
  const defer = (write: (key: string, value: Uint8Array) => void, value: string | null): void => {
    const key = randomPick(random, keys);
    write(key, utf8Encode(value ?? ''));
    deferred.set(key, value);
  };
  const steps = [
    (value: string) => defer((key, bytes) => store.deferRegister(key, bytes), value),
    (value: string) => defer((key, bytes) => store.defer(key, bytes), value),
    () => defer((key) => store.deferDelete(key), null),
    () => store.getCached(randomPick(random, keys), () => true),
    () => {
      store.saveDeferred();
      for (const [key, value] of deferred) batched.set(key, value);
      deferred.clear();
    },
    () => {
      const batch = store.takeBatch();
      if (batch === null) return;
      memory.enqueue(batch.writes);
      inFlight.push({ id: batch.id, content: lines(batched) });
    },
    () => {
      const oldest = inFlight.shift();
      if (oldest === undefined) return;
      memory.flushOne();
      store.onDurable(oldest.id);
      expect(read(memory)).toEqual(oldest.content);
    },
    () => {
      store.discardDeferred(halted);
      for (const key of keys) if (key.startsWith(halted.from)) deferred.delete(key);
    },
  ];
  for (let step = 0; step < 400; step++) {
    steps[randomInt(random, 0, steps.length - 1)]?.(String(step));
    expect(read(store)).toEqual(lines(new Map([...batched, ...deferred])));
  }
});
