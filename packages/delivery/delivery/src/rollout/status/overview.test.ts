import { isInstanceReport, reportLeaseMs } from '@skerry/delivery-records';
import { expect, test } from 'vitest';
import { connectToNewNode, countRequests } from '../../testing/clients.ts';
import { controllerKeys } from '../records/formats.ts';
import { lastRolloutIn, type LastRollout } from './overview-rollout.ts';
import { scanKeys } from './overview-sources.ts';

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
  const db = await connectToNewNode();
  for (const keys of ['a/', 'b/'].map(controllerKeys)) {
    const records = [keys.current, keys.promotion('r1'), keys.summary('r1')];
    for (let index = 0; index < 1_200; index++) records.push(keys.replaced('r1', index));
    for (let index = 0; index < 3_000; index++) records.push(keys.selection(`p${index}`), keys.report(`p${index}`));
    const { id } = await db.lease(reportLeaseMs, { key: keys.report('p0') });
    const steps = records.map((key) => ({ set: key, value: '', ...(isInstanceReport(key) && { lease: id }) }));
    while (steps.length > 0) await db.txn({ then: steps.splice(0, 500) });
  }
  const requests = countRequests(db);
  const source = { db, call: { signal: new AbortController().signal } };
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
  expect(requests()).toBe(9);
});
