import { partitionOf, type Answer } from '@skerry/protocol';
import { describe, expect, it } from 'vitest';
import type { Client } from '../client.ts';
import type { FakeCluster } from '../testing/fake-cluster.ts';
import { errorAnswer, keyAnswer, track } from '../testing/fake-cluster.ts';
import { got, missing, moved, moveTo, partition, seen, setUp } from '../testing/moved-client.ts';

/** A key of another partition than `k`. */
const far = ['k0', 'k1', 'k2', 'k3', 'k4'].find((key) => partitionOf(key, 4) !== partition) as string;

describe('a read after a move requests no catch-up', () => {
  it('if the node has everything that the session has seen', async () => {
    const { cluster, db } = await moved([10, 5]);
    const read = track(db.get('k'));
    await cluster.host.settle();
    expect(cluster.last.request).not.toHaveProperty('after');
    expect(read.value).not.toHaveProperty('behind');
  });

  it('for log positions that an earlier node announced, but on which no response to the client depended', async () => {
    const { cluster, db } = await setUp();
    seen(cluster, 'a', [10, 5]);
    await cluster.host.settle();
    await moveTo(cluster, 'd', [7, 9]);
    void db.get('k');
    await cluster.host.settle();
    expect(cluster.last).toMatchObject({ node: 'd' });
    expect(cluster.last.request).not.toHaveProperty('after');
  });

  it('if the node lags only in another partition', async () => {
    const { cluster, db } = await moved([7, 9]);
    void db.get(far);
    await cluster.host.settle();
    expect(cluster.last.request).not.toHaveProperty('after');
  });
});

describe('a read on a node that lags behind the session', () => {
  it('waits for the positions that a transaction saw in any of its partitions', async () => {
    const { cluster, db } = await setUp();
    seen(cluster, 'a', [10, 5]);
    await cluster.host.settle();
    cluster.onRequest = () => ({ kind: 'txn', timeout: false, outcome: 'applied', succeeded: true, results: [] });
    void db.txn({ then: [{ get: far }, { get: 'k' }] });
    await cluster.host.settle();
    cluster.onRequest = () => got;
    await moveTo(cluster, 'd', [7, 9]);
    void db.get('k');
    await cluster.host.settle();
    expect(cluster.last.request).toMatchObject({ after: { partitions: [{ positions: missing }] } });
  });

  it('marks each entry from entries() as behind if the node says so', async () => {
    const { cluster, db } = await moved([7, 9]);
    const entries = [{ key: 'k', value: null, version: '1' }];
    cluster.onRequest = () => ({ kind: 'list', entries, next: null, timeout: false, behind: true });
    const entry = track(db.entries('').next());
    await cluster.host.settle();
    expect(entry.value?.value).toMatchObject({ key: 'k', behind: true });
  });
});

describe('a quorum-less write of the session', () => {
  const accepted = (sequence: number): Answer =>
    keyAnswer({ version: '1', receipt: `region-1:${partition}:00000000000a-${sequence}` });

  const written = async (): Promise<{ cluster: FakeCluster; db: Client }> => {
    const { cluster, db } = await setUp();
    seen(cluster, 'a', [10, 5]);
    cluster.onRequest = () => accepted(1);
    void db.set('k', 'v', { consistent: false });
    await cluster.host.settle();
    cluster.onRequest = () => got;
    return { cluster, db };
  };

  it('is replaced in the session token by its log position once it is committed', async () => {
    const { cluster, db } = await written();
    seen(cluster, 'a', [11, 5], 1);
    await cluster.host.settle();
    await moveTo(cluster, 'd', [10, 5]);
    void db.get('k');
    await cluster.host.settle();
    expect(cluster.last.request).toMatchObject({
      after: { partitions: [{ positions: [{ origin: 1, sequence: 11 }], dots: [] }] },
    });
  });

  it('is no longer awaited once its receipt reports a final state', async () => {
    const { cluster, db } = await written();
    await moveTo(cluster, 'b', [12, 5]);
    for (const state of ['accepted', 'superseded'] as const) {
      cluster.onRequest = () => ({ kind: 'receipt', state, version: '1', timeout: false });
      void db.receipt(`region-1:${partition}:00000000000a-1`).state();
      await cluster.host.settle();
      cluster.onRequest = () => got;
      void db.get('k', { catchUpMs: 10 });
      await cluster.host.settle();
      expect('after' in cluster.last.request).toBe(state === 'accepted');
      cluster.cut('b');
      await cluster.host.advance(50);
      seen(cluster, 'b', [12, 5]);
      await cluster.host.settle();
    }
  });
});

describe('a watch', () => {
  it('adds the positions of its node to the session token', async () => {
    const { cluster, db } = await setUp();
    cluster.onRequest = () => undefined;
    void track(db.watch('k').next());
    seen(cluster, 'a', [10, 5]);
    await cluster.host.settle();
    cluster.last.answer({ kind: 'watch', events: [], cursor: 'region-1:1' });
    await cluster.host.settle();
    await moveTo(cluster, 'd', [7, 9]);
    void track(db.get('k'));
    await cluster.host.settle();
    expect(cluster.last.request).toMatchObject({ after: { partitions: [{ positions: missing }] } });
  });
});

describe('an exported session token', () => {
  it('makes another client wait for the writes that the session has seen', async () => {
    const { cluster, db } = await setUp();
    seen(cluster, 'a', [10, 5]);
    cluster.onRequest = () => keyAnswer({ version: '1', receipt: `region-1:${partition}:00000000000a-3` });
    void db.set('k', 'v', { consistent: false });
    await cluster.host.settle();
    const token = db.token();
    expect(token).toMatch(/^[\w-]{20,80}$/);
    const other = await cluster.connect({ endpoints: ['ws://d'], token });
    seen(cluster, 'd', [7, 9]);
    await cluster.host.settle();
    void other.get('k');
    await cluster.host.settle();
    expect(cluster.last).toMatchObject({
      node: 'd',
      request: { after: { partitions: [{ positions: missing, dots: [{ replica: 0xa, sequence: 3 }] }] } },
    });
    expect(other.token().length).toBeGreaterThanOrEqual(token.length);
  });

  it('is rejected if it is malformed or belongs to another cluster', async () => {
    const { cluster, db } = await setUp();
    const token = db.token();
    const cut = token.slice(0, -2);
    const changed = `${token.slice(0, 9)}${token[9] === 'A' ? 'B' : 'A'}${token.slice(10)}`;
    for (const bad of ['', 'x', '?', cut, changed]) {
      const connecting = track(cluster.connect({ token: bad }));
      await cluster.host.settle();
      await cluster.host.settle();
      expect(connecting.error).toMatchObject({ code: 'BAD_REQUEST', definite: true });
    }
    cluster.welcome = (node) => cluster.welcomeOf(node, { cluster: 'other' });
    const connecting = track(cluster.connect({ token }));
    await cluster.host.advance(500);
    await cluster.host.settle();
    expect(connecting.error).toMatchObject({ code: 'WRONG_CLUSTER' });
  });
});

it('a failed read does not mark the node as caught up', async () => {
  const { cluster, db } = await moved([7, 9]);
  cluster.onRequest = () => errorAnswer('VALUE_TOO_LARGE');
  await cluster.host.settle();
  void track(db.get('k'));
  await cluster.host.settle();
  cluster.onRequest = () => got;
  void db.get('k');
  await cluster.host.settle();
  expect(cluster.last.request).toMatchObject({ after: { partitions: [{ positions: missing }] } });
});

it('a swap on a lagging node of the same region requests no catch-up, because the leader decides it', async () => {
  const { cluster, db } = await setUp();
  seen(cluster, 'a', [10, 5]);
  await cluster.host.settle();
  void db.get('k');
  await cluster.host.settle();
  await moveTo(cluster, 'b', [8, 5]);
  cluster.onRequest = () => keyAnswer({ valid: false, outcome: 'refused' });
  void db.swap('k', 'new', 'seen before');
  await cluster.host.settle();
  expect(cluster.last.node).toBe('b');
  expect(cluster.last.request).not.toHaveProperty('after');
});
