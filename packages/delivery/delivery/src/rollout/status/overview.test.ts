import { expect, test } from 'vitest';
import { MemoryStore } from '../../testing/memory-store.ts';
import { controllerKeys } from '../records/formats.ts';
import { lastRolloutIn, type LastRollout } from './overview-rollout.ts';
import { scanKeys } from './overview-sources.ts';
import type { RolloutClient } from '../records/store.ts';

/** The records are written in this order. */
function lastOf(...names: string[]): LastRollout | null {
  return lastRolloutIn(new Map(['current', ...names].map((name, index) => [name, String(index)])));
}

test('the outcome of the newest rollout is derived from the names of its record keys, unless a rollout may still be open', () => {
  const promoted = ['controller/summary/z', 'events/z/promotion'];
  expect(lastOf(...promoted, 'events/z/abort')).toMatchObject({ id: 'z', state: 'promoted' });
  expect(lastOf(...promoted, 'controller/summary/a', 'events/a/abort')).toMatchObject({ id: 'a', state: 'aborted' });
  expect(lastOf('events/a/start', ...promoted)).toBeNull();
  expect(lastOf(...promoted, 'controller/summary/a')).toBeNull();
  expect(lastRolloutIn(new Map([['controller/ping', '1']]))).toEqual({ state: 'none' });
});

test('scanKeys merges the pages of each prefix, and requests no further pages of its instance reports or selections', async () => {
  const store = new MemoryStore();
  for (const keys of ['a/', 'b/'].map(controllerKeys)) {
    for (const key of [keys.current, keys.promotion('r1'), keys.summary('r1')]) store.write(key, '');
    for (let index = 0; index < 1_200; index++) store.write(keys.replaced('r1', index), '');
    for (let index = 0; index < 3_000; index++)
      for (const key of [keys.selection(`p${index}`), keys.report(`p${index}`)]) store.write(key, '');
  }
  const source = { db: store as unknown as RolloutClient, call: { signal: new AbortController().signal } };
  const found: unknown[] = [];
  for await (const { kind, prefixes } of scanKeys(source))
    for (const [prefix, versions] of prefixes)
      found.push([kind, prefix, versions.size, lastRolloutIn(versions)?.state]);
  expect(found).toEqual([
    ['report', 'a/', 1_000, 'none'],
    ['report', 'b/', 1_000, 'none'],
    ['rollout', 'a/', 2_000, 'promoted'],
    ['rollout', 'b/', 2_000, 'promoted'],
  ]);
  expect(store.requests).toBe(9);
});
