import { expect, test } from 'vitest';
import { mergeLists, type ListPage } from './merge.ts';

test('a list page that is merged from many partitions stays within a few MiB, and the next page starts after its last key', () => {
  const value = new Uint8Array(512 * 1_024);
  const pages = Array.from({ length: 400 }, (_, i): ListPage => {
    return { kind: 'list', entries: [{ key: `k${100 + i}`, version: '1', value }], next: null, timeout: false };
  });
  const { entries, next } = mergeLists(pages, 1_000);
  expect([entries.length, next]).toEqual([8, 'k107']);
});
