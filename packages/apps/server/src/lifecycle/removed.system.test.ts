import { afterEach, expect, test } from 'vitest';
import { TestRegion } from '../testing/region.ts';

const names = ['a', 'b', 'c'];
let region: TestRegion | null = null;
afterEach(async () => {
  await region?.stop();
  expect(region?.fatals ?? []).toEqual([]);
});

async function started(): Promise<TestRegion> {
  region = await TestRegion.start(names);
  await region.untilLeader();
  await region.set('a', 'k', 'v');
  await region.untilReady('c');
  return region;
}

async function expectToBeRemoved(made: TestRegion): Promise<void> {
  const removed = { status: 503, detail: expect.stringContaining('was removed') as unknown };
  await expect.poll(() => made.readiness('c', 'local'), { timeout: 10_000 }).toEqual(removed);
  for (const mode of ['consistent', 'synced']) expect(await made.readiness('c', mode)).toEqual(removed);
  expect(await made.get('c', 'k', 'consistent=false')).toBeUndefined();
  expect(await made.set('c', 'k', 'x', 'consistent=false')).toMatchObject({ status: 503 });
}

test('a removed node is not ready and serves nothing until it is added again, also if it was down during its removal', async () => {
  const made = await started();
  expect(await made.adminPost('c', '/admin/members', { remove: ['c'] })).toMatchObject({ status: 200 });
  await expectToBeRemoved(made);
  const add = [{ node: 'c', peerUrl: `ws://127.0.0.1:${made.node('c').ports[1]}` }];
  expect(await made.adminPost('a', '/admin/members', { add })).toMatchObject({ status: 200 });
  await made.untilReady('c');
  expect(await made.get('c', 'k')).toBe('v');

  await made.kill('c');
  expect(await made.adminPost('a', '/admin/members', { remove: ['c'] })).toMatchObject({ status: 200 });
  await made.startNode('c', { bootstrap: names });
  await expectToBeRemoved(made);
});
