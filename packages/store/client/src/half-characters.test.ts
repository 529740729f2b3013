import { describe, expect, it } from 'vitest';
import type { Client } from './client.ts';
import { applied, FakeCluster, track } from './testing/fake-cluster.ts';

const half = 'a\ud83d';

const calls: Readonly<Record<string, (db: Client) => unknown>> = {
  'a key read': (db) => db.get(half),
  'a key written': (db) => db.set(half, 'v'),
  'a key deleted': (db) => db.delete(half),
  'a prefix deleted': (db) => db.deletePrefix(half),
  'a prefix listed': (db) => db.list(half),
  'the after option of a listing': (db) => db.list('', { after: half }),
  'a key watched': (db) => db.watch(half).next(),
  'a prefix of conflicts': (db) => db.conflicts(half),
  'a value': (db) => db.set('k', half),
  'a new value': (db) => db.swap('k', half, null),
  'an old value': (db) => db.swap('k', 'v', half),
  'a value compared': (db) => db.txn({ if: [{ key: 'k', value: half }] }),
  'a key of a transaction': (db) => db.txn({ then: [{ get: half }] }),
  'a value of a transaction': (db) => db.txn({ then: [{ set: 'k', value: half }] }),
  'an element': (db) => db.setOf('k').add(half),
  'an element passed to has()': (db) => db.setOf('k').has(half),
  'a value of a multi-value register': (db) => db.multi('k').set(half),
  'the key of a counter': (db) => db.counter(half).add(),
  'the key of a document': (db) => db.document(half).get(),
};

describe('a lone surrogate is rejected instead of being sent as U+FFFD:', () => {
  it.each(Object.keys(calls))('%s', async (name) => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const sent: string[] = [];
    cluster.onRequest = ({ request }) => {
      sent.push(JSON.stringify(request));
      return applied;
    };
    const call = track(Promise.resolve().then(() => calls[name]?.(db)));
    await cluster.host.settle();
    expect(call.error).toMatchObject({ message: expect.stringContaining('surrogate') });
    expect(sent).toEqual([]);
  });
});
