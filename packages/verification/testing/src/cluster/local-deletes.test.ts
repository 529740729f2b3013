/* Local reads of a deleted key that the client had used with `consistent: false` (I13). */
import type { Client } from '@skerry/client';
import { beforeAll, describe, expect, test } from 'vitest';
import { startVirtualCluster, type VirtualCluster } from './virtual-cluster.ts';

const local = { consistent: false } as const;
let cluster: VirtualCluster;
let db: Client;
let other: Client;

beforeAll(async () => {
  cluster = await startVirtualCluster({ regions: { eu: 3 }, history: false });
  [db, other] = [await cluster.connect(), await cluster.connect()];
  return () => cluster.close();
});

async function expectGone(read: () => Promise<object>): Promise<void> {
  for (let round = 0; round < 2; round++) {
    const response = await cluster.finish(read(), 100);
    expect(response).toMatchObject({ valid: true, version: null });
    expect(response).not.toHaveProperty('behind');
  }
}

const uses = {
  write: (key: string) => db.set(key, 'v', local),
  read: async (key: string) => {
    await other.set(key, 'v');
    await cluster.advance(10);
    expect((await db.get(key, local)).value).toBe('v');
  },
};
const deletes = {
  'its own delete': (key: string) => db.delete(key),
  'its own quorum-less delete': (key: string) => db.delete(key, local),
  'its own swap': (key: string) => db.swap(key, null, 'v'),
  'its own transaction': (key: string) => db.txn({ then: [{ delete: key }] }),
  'the delete of another client': (key: string) => other.delete(key),
};

describe.for(Object.entries(uses))('after a local %s', ([useName, use]) => {
  test.for(Object.entries(deletes))('%s leaves no read behind', async ([name, remove]) => {
    const key = `${useName}/${name}`;
    await use(key);
    await cluster.advance(10);
    await remove(key);
    await cluster.advance(10);
    await expectGone(() => db.get(key, local));
  });
});

test('without a quorum, a pending delete leaves no read of any type behind or waiting', async () => {
  await db.set('committed', 'v');
  for (const node of ['eu-2', 'eu-3']) cluster.stop(node);
  await db.set('pending', 'v', local);
  await db.counter('count').add(1, local);
  await db.delete('committed', local);
  for (const key of ['pending', 'count']) await other.delete(key, local);
  for (const key of ['committed', 'pending']) await expectGone(() => db.get(key, local));
  await expectGone(() => db.counter('count').get(local));
});
