import { expect, test } from 'vitest';
import { ContentCache } from './content-cache.ts';

test('concurrent readers of a document share one load, and the cache evicts the least recently used document', async () => {
  const cache = new ContentCache(2_600);
  const loaded: number[] = [];
  const read = (byte: number): Promise<string> =>
    cache.get([Uint8Array.of(byte)], async () => String(loaded.push(byte) && byte).repeat(1_000));
  expect(await Promise.all([read(1), read(1)])).toEqual(['1'.repeat(1_000), '1'.repeat(1_000)]);
  for (const byte of [2, 1, 3, 1, 2]) await read(byte);
  expect(loaded).toEqual([1, 2, 3, 2]);
});

test('a failed load is tried again', async () => {
  const cache = new ContentCache(1_000);
  await expect(cache.get([], () => Promise.reject(new Error('busy')))).rejects.toThrow('busy');
  expect(await cache.get([], async () => '{}')).toBe('{}');
});

test('a reader gets a document that is evicted while it loads, or that exceeds the limit', async () => {
  const cache = new ContentCache(1_256);
  let finish = (_: string): void => {};
  const slow = cache.get([Uint8Array.of(1)], () => new Promise((resolve) => (finish = resolve)));
  await cache.get([Uint8Array.of(2)], async () => '2'.repeat(1_000));
  finish('1');
  expect(await slow).toBe('1');
  expect(await cache.get([Uint8Array.of(3)], async () => '3'.repeat(5_000))).toHaveLength(5_000);
});
