import { partitionOf, type Answer } from '@skerry/protocol';
import { describe, expect, it } from 'vitest';
import type { Client } from '../client.ts';
import type { FakeCluster } from '../testing/fake-cluster.ts';
import { applied, errorAnswer, keyAnswer, track } from '../testing/fake-cluster.ts';
import { got, missing, moved, moveTo, partition, seen, setUp } from '../testing/moved-client.ts';

/** The nodes of these tests run 0.2. */
const old = { hasFeatures: false };

/** A key of another partition than `k`. */
const far = ['k0', 'k1', 'k2', 'k3', 'k4'].find((key) => partitionOf(key, 4) !== partition) as string;

describe('a read on a 0.2 node requests no catch-up', () => {
  it('if the node has everything that the session has seen', async () => {
    const { cluster, db } = await moved([10, 5], old);
    const read = track(db.get('k'));
    await cluster.host.settle();
    expect(cluster.last.request).not.toHaveProperty('after');
    expect(cluster.last.request.timeoutMs).toBeNull();
    expect(read.value).not.toHaveProperty('behind');
  });

  it('for log positions that an earlier node announced, but on which no response to the client depended', async () => {
    const { cluster, db } = await setUp(old);
    seen(cluster, 'a', [10, 5]);
    await cluster.host.settle();
    await moveTo(cluster, 'd', [7, 9]);
    void db.get('k');
    await cluster.host.settle();
    expect(cluster.last).toMatchObject({ node: 'd' });
    expect(cluster.last.request).not.toHaveProperty('after');
  });

  it('if the node lags only in another partition', async () => {
    const { cluster, db } = await moved([7, 9], old);
    void db.get(far);
    await cluster.host.settle();
    expect(cluster.last.request).not.toHaveProperty('after');
  });
});

describe('a read on a 0.2 node that lags behind the session', () => {
  it('asks the node to wait for the missing positions, and trusts its response', async () => {
    const { cluster, db } = await moved([7, 9], old);
    const reads = [db.get('k'), db.get('k', { consistent: false }), db.counter('k').get()].map((call) =>
      track(call as Promise<object>),
    );
    cluster.onRequest = ({ request }) =>
      request.operation.kind === 'read' ? keyAnswer({ view: { type: 'counter', total: '1' } }) : got;
    await cluster.host.settle();
    for (const { request } of cluster.requests.slice(-3))
      expect(request).toMatchObject({ after: { positions: missing, dots: [] }, timeoutMs: 1_000 });
    for (const { value } of reads) {
      expect(value).toMatchObject({ valid: true });
      expect(value).not.toHaveProperty('behind');
    }
  });

  it('waits for the positions that a transaction saw in any of its partitions', async () => {
    const { cluster, db } = await setUp(old);
    seen(cluster, 'a', [10, 5]);
    await cluster.host.settle();
    cluster.onRequest = () => ({ kind: 'txn', timeout: false, outcome: 'applied', succeeded: true, results: [] });
    void db.txn({ then: [{ get: far }, { get: 'k' }] });
    await cluster.host.settle();
    cluster.onRequest = () => got;
    await moveTo(cluster, 'd', [7, 9]);
    void db.get('k');
    await cluster.host.settle();
    expect(cluster.last.request).toMatchObject({ after: { positions: missing } });
  });

  it('returns behind, and later reads return behind without waiting until the node has caught up', async () => {
    const { cluster, db } = await moved([7, 9], old);
    cluster.onRequest = () => ({ ...got, behind: true });
    const first = track(db.get('k'));
    await cluster.host.settle();
    expect(first.value).toMatchObject({ valid: true, value: 'v', behind: true });
    cluster.onRequest = () => got;
    const second = track(db.get('k'));
    await cluster.host.settle();
    expect(cluster.last.request).not.toHaveProperty('after');
    expect(second.value).toMatchObject({ valid: true, behind: true });
    seen(cluster, 'd', [10, 9]);
    const third = track(db.get('k'));
    await cluster.host.settle();
    expect(third.value).not.toHaveProperty('behind');
    void db.get('k');
    await cluster.host.settle();
    expect(cluster.last.request).not.toHaveProperty('after');
  });

  it('is sent again without the wait after catchUpMs if it is blocking, and returns behind', async () => {
    const { cluster, db } = await moved([7, 9], old);
    cluster.onRequest = ({ request }) =>
      request.after === undefined ? undefined : keyAnswer({ valid: false, timeout: true });
    const read = track(db.get('k'));
    await cluster.host.settle();
    expect(cluster.last.request).toMatchObject({ timeoutMs: null });
    expect(cluster.last.request).not.toHaveProperty('after');
    expect(read.done).toBe(false);
    cluster.last.answer(got);
    await cluster.host.settle();
    expect(read.value).toMatchObject({ valid: true, behind: true });
    const asked = cluster.requests.length;
    void db.get('k');
    await cluster.host.settle();
    expect(cluster.requests.slice(asked).map(({ request }) => 'after' in request)).toEqual([false]);
  });

  it('waits up to catchUpMs for the node to catch up, and is then sent again to wait only for the quorum', async () => {
    const { cluster, db } = await moved([7, 9], old);
    cluster.onRequest = ({ request }) =>
      request.after === undefined ? undefined : keyAnswer({ valid: false, timeout: true });
    const asked = cluster.requests.length;
    void track(db.get('k', { catchUpMs: 200 }));
    await cluster.host.settle();
    expect(cluster.requests.slice(asked).map(({ request }) => request.timeoutMs)).toEqual([200, null]);
  });

  it('is sent again with the remaining time if it is non-blocking', async () => {
    const { cluster, db } = await moved([7, 9], old);
    cluster.onRequest = () => undefined;
    const read = track(db.get('k', { blocking: false, timeoutMs: 1_500 }));
    await cluster.host.advance(1_000);
    expect(cluster.last.request.timeoutMs).toBe(1_000);
    cluster.last.answer(keyAnswer({ valid: false, timeout: true }));
    await cluster.host.settle();
    expect(cluster.last.request.timeoutMs).toBe(500);
    cluster.last.answer(keyAnswer({ valid: false, timeout: true }));
    await cluster.host.settle();
    expect(read.value).toMatchObject({ valid: false, timeout: true });
    expect(read.value).not.toHaveProperty('behind');
  });

  it('is not sent again if its deadline is shorter than the catch-up time', async () => {
    const { cluster, db } = await moved([7, 9], old);
    cluster.onRequest = () => keyAnswer({ valid: false, timeout: true });
    const asked = cluster.requests.length;
    const read = track(db.get('k', { blocking: false, timeoutMs: 600 }));
    await cluster.host.settle();
    expect(cluster.last.request).toMatchObject({ timeoutMs: 600, after: { positions: missing } });
    expect(read.value).toMatchObject({ timeout: true });
    expect(cluster.requests.length - asked).toBe(1);
  });

  it('always uses an explicit catchUpMs, and does not wait if it is 0', async () => {
    const { cluster, db } = await moved([7, 9], old);
    cluster.onRequest = () => ({ ...got, behind: true });
    // A remaining time that a caller computes from `performance.now()` is not an integer.
    for (const [catchUpMs, timeoutMs] of [
      [5_000, 5_000],
      [3_999.5, 4_000],
      [Infinity, null],
    ] as const) {
      void db.get('k', { catchUpMs });
      await cluster.host.settle();
      expect(cluster.last.request).toMatchObject({ timeoutMs, after: { positions: missing } });
    }
    cluster.onRequest = () => got;
    const hasty = track(db.get('k', { catchUpMs: 0 }));
    await cluster.host.settle();
    expect(cluster.last.request).not.toHaveProperty('after');
    expect(hasty.value).toMatchObject({ behind: true });
  });

  it('is the only call that requests a catch-up: set and swap do not', async () => {
    const { cluster, db } = await moved([7, 9], old);
    cluster.onRequest = () => applied;
    void db.set('k', 'v');
    void db.swap('k', 'v', null);
    await cluster.host.settle();
    for (const { request } of cluster.requests.slice(-2)) expect(request).not.toHaveProperty('after');
  });
});

describe('a listing on a 0.2 node', () => {
  const page: Answer = { kind: 'list', entries: [], next: null, timeout: false };

  it('is marked behind until the node reports that it has caught up with the session', async () => {
    const { cluster, db } = await moved([7, 9], old);
    cluster.onRequest = () => page;
    const listed = track(db.list(''));
    await cluster.host.settle();
    expect(listed.value).toMatchObject({ timeout: false, behind: true });
    cluster.onRequest = () => {
      seen(cluster, 'd', [10, 9]);
      return page;
    };
    const again = track(db.list('', { catchUpMs: 500 }));
    await cluster.host.settle();
    expect(again.value).not.toHaveProperty('behind');
  });

  it('marks each entry from entries() as behind if the node lags', async () => {
    const { cluster, db } = await moved([7, 9], old);
    cluster.onRequest = () => ({ ...page, entries: [{ key: 'k', value: null, version: '1' }] }) as Answer;
    const entry = track(db.entries('').next());
    await cluster.host.settle();
    expect(entry.value?.value).toMatchObject({ key: 'k', behind: true });
  });
});

describe('on 0.2 nodes, a quorum-less write of the session', () => {
  const accepted = (sequence: number): Answer =>
    keyAnswer({ version: '1', receipt: `region-1:${partition}:00000000000a-${sequence}` });

  const written = async (): Promise<{ cluster: FakeCluster; db: Client }> => {
    const { cluster, db } = await setUp(old);
    seen(cluster, 'a', [10, 5]);
    cluster.onRequest = () => accepted(1);
    void db.set('k', 'v', { consistent: false });
    await cluster.host.settle();
    cluster.onRequest = () => got;
    return { cluster, db };
  };

  it('is awaited by reads on another node until that node has confirmed it', async () => {
    const { cluster, db } = await written();
    void db.get('k');
    await cluster.host.settle();
    expect(cluster.last.request).not.toHaveProperty('after');
    await moveTo(cluster, 'b', [10, 5]);
    void db.get('k');
    await cluster.host.settle();
    expect(cluster.last).toMatchObject({
      node: 'b',
      request: { after: { positions: [], dots: [{ replica: 0xa, sequence: 1 }] } },
    });
    void db.get('k');
    await cluster.host.settle();
    expect(cluster.last.request).not.toHaveProperty('after');
  });

  it('is replaced in the session token by its log position once it is committed', async () => {
    const { cluster, db } = await written();
    seen(cluster, 'a', [11, 5], 1);
    await cluster.host.settle();
    await moveTo(cluster, 'd', [10, 5]);
    void db.get('k');
    await cluster.host.settle();
    expect(cluster.last.request).toMatchObject({ after: { positions: [{ origin: 1, sequence: 11 }], dots: [] } });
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

describe('a watch on a 0.2 node', () => {
  it('adds the positions of its node to the session token', async () => {
    const { cluster, db } = await setUp(old);
    cluster.onRequest = () => undefined;
    void track(db.watch('k').next());
    seen(cluster, 'a', [10, 5]);
    await cluster.host.settle();
    cluster.last.answer({ kind: 'watch', events: [], cursor: 'region-1:1' });
    await cluster.host.settle();
    await moveTo(cluster, 'd', [7, 9]);
    void track(db.get('k'));
    await cluster.host.settle();
    expect(cluster.last.request).toMatchObject({ after: { positions: missing } });
  });
});

describe('an exported session token', () => {
  it('makes another client wait for the writes that the session has seen', async () => {
    const { cluster, db } = await setUp(old);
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
      request: { after: { positions: missing, dots: [{ replica: 0xa, sequence: 3 }] } },
    });
    expect(other.token().length).toBeGreaterThanOrEqual(token.length);
  });

  it('is rejected if it is malformed or belongs to another cluster', async () => {
    const { cluster, db } = await setUp(old);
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

it('a failed read on a 0.2 node does not mark the node as caught up', async () => {
  const { cluster, db } = await moved([7, 9], old);
  cluster.onRequest = () => errorAnswer('VALUE_TOO_LARGE');
  await cluster.host.settle();
  void track(db.get('k'));
  await cluster.host.settle();
  cluster.onRequest = () => got;
  void db.get('k');
  await cluster.host.settle();
  expect(cluster.last.request).toMatchObject({ after: { positions: missing } });
});

describe('on a 0.2 node, a write whose response can include stored values', () => {
  const refused = keyAnswer({ valid: false, outcome: 'refused', value: new TextEncoder().encode('old'), version: '1' });
  const total = keyAnswer({ outcome: 'applied', version: '1', view: { type: 'counter', total: '1' } });
  const txn = { kind: 'txn', timeout: false, outcome: 'applied', succeeded: false, results: [] } as const;
  const calls = {
    'a refused swap': [refused, (db: Client) => db.swap('k', 'new', 'seen before')],
    'a total after an addition': [total, (db: Client) => db.counter('k').add()],
    'a compare of a transaction': [txn, (db: Client) => db.txn({ if: [{ key: 'k', value: 'v' }], else: [] })],
    'a get in a transaction': [txn, (db: Client) => db.txn({ else: [{ get: 'k' }] })],
    'a get outside the first partition of a transaction': [
      txn,
      (db: Client) => db.txn({ else: [{ get: far }, { get: 'k' }] }),
    ],
  } as const;

  it.each(Object.entries(calls))(
    'is marked behind in a region that lacks writes that the session has seen: %s',
    async (_, [answer, call]) => {
      const { cluster, db } = await moved([9, 5], old);
      cluster.onRequest = () => answer;
      const made = track<{ readonly behind?: true }>(call(db));
      await cluster.host.settle();
      expect(made.value).toMatchObject({ behind: true, region: 'region-2' });
      seen(cluster, 'd', [10, 5]);
      const later = track<{ readonly behind?: true }>(call(db));
      await cluster.host.settle();
      expect(later.value).not.toHaveProperty('behind');
    },
  );

  it('is not marked behind on a lagging node of the same region', async () => {
    const { cluster, db } = await setUp(old);
    seen(cluster, 'a', [10, 5]);
    await cluster.host.settle();
    void db.get('k');
    await cluster.host.settle();
    cluster.dead.add('a');
    cluster.cut('a');
    await cluster.host.advance(100);
    seen(cluster, 'b', [8, 5]);
    cluster.onRequest = () => refused;
    const swapped = track(db.swap('k', 'new', 'seen before'));
    await cluster.host.settle();
    expect(cluster.last.node).toBe('b');
    expect(swapped.value).toMatchObject({ outcome: 'refused', value: 'old' });
    expect(swapped.value).not.toHaveProperty('behind');
  });

  it('is not marked behind if its response includes no value', async () => {
    const { cluster, db } = await moved([9, 5], old);
    cluster.onRequest = () => applied;
    const set = track(db.set('k', 'v'));
    await cluster.host.settle();
    expect(set.value).not.toHaveProperty('behind');
  });
});
