import type { Answer } from '@skerry/protocol';
import { describe, expect, it } from 'vitest';
import type { Client } from '../client.ts';
import { applied, keyAnswer, track } from '../testing/fake-cluster.ts';
import { got, missing, moved, moveTo, partition, seen, setUp } from '../testing/moved-client.ts';
import { inCurrentRegion } from '../operations/scopes.ts';

const partitions = [{ partition, positions: missing, dots: [] }];
const txn = { kind: 'txn', timeout: false, outcome: 'applied', succeeded: true, results: [] } as const;

describe('a call to a node that lacks writes that the session has seen', () => {
  const calls: Record<string, [Answer, (db: Client) => Promise<{ readonly behind?: true }>]> = {
    get: [got, (db) => db.get('k')],
    list: [{ kind: 'list', entries: [], next: null, timeout: false }, (db) => db.list('')],
    conflicts: [{ kind: 'conflicts', entries: [], next: null }, (db) => db.conflicts('')],
    swap: [keyAnswer({ valid: false, outcome: 'refused' }), (db) => db.swap('k', 'v', null, inCurrentRegion)],
    transaction: [txn, (db) => db.txn({ then: [{ get: 'k0' }, { get: 'k1' }, { get: 'k' }] })],
    'quorum-less write': [keyAnswer({}), (db) => db.set('k', 'v', { consistent: false })],
  };

  it.each(Object.entries(calls))(
    'lists the missing writes in its request, and is flagged as "behind" only if the node says so: %s',
    async (_, [answer, call]) => {
      const { cluster, db } = await moved([7, 9]);
      for (const flag of [{}, { behind: true }] as const) {
        cluster.requests.length = 0;
        cluster.onRequest = () => ({ ...answer, ...flag });
        const made = track(call(db));
        await cluster.host.settle();
        expect(cluster.requests).toMatchObject([{ request: { after: { partitions, waitMs: 1_000 } } }]);
        expect(made.value?.behind).toBe(flag.behind);
      }
    },
  );

  it('does not wait again after a wait has timed out, unless it sets catchUpMs, until the node has caught up', async () => {
    const { cluster, db } = await moved([7, 9]);
    cluster.onRequest = () => ({ ...got, behind: true });
    for (const [options, waitMs] of [
      [{}, 1_000],
      [{}, 0],
      [{ catchUpMs: 99.5 }, 100],
      [{ catchUpMs: Infinity }, null],
    ] as const) {
      void db.get('k', options);
      await cluster.host.settle();
      expect(cluster.last.request.after).toEqual({ partitions, waitMs });
    }
    seen(cluster, 'd', [10, 9]);
    await cluster.host.settle();
    void db.get('k');
    await cluster.host.settle();
    expect(cluster.last.request).not.toHaveProperty('after');
  });

  it('does not wait for the missing writes if the call is a consistent set()', async () => {
    const { cluster, db } = await moved([7, 9]);
    cluster.onRequest = () => applied;
    void db.set('k', 'v');
    await cluster.host.settle();
    expect(cluster.last.request).not.toHaveProperty('after');
  });
});

it('reads on another node wait for a quorum-less write of the session until that node has confirmed it', async () => {
  const { cluster, db } = await setUp();
  seen(cluster, 'a', [10, 5]);
  cluster.onRequest = () => keyAnswer({ version: '1', receipt: `region-1:${partition}:00000000000a-1` });
  void db.set('k', 'v', { consistent: false });
  await cluster.host.settle();
  cluster.onRequest = () => got;
  await moveTo(cluster, 'b', [10, 5]);
  for (const after of [
    { waitMs: 1_000, partitions: [{ partition, positions: [], dots: [{ replica: 0xa, sequence: 1 }] }] },
    undefined,
  ]) {
    void db.get('k');
    await cluster.host.settle();
    expect(cluster.last.request.after).toEqual(after);
  }
});

it('a watch whose initial snapshot was flagged as "behind" requests a new snapshot when it reconnects', async () => {
  const { cluster, db } = await moved([7, 9]);
  cluster.onRequest = () => ({ kind: 'watch', events: [], cursor: 'region-2:1', reset: 'last', behind: true });
  const first = track(db.watch('k', { cursor: '' }).next());
  await cluster.host.settle();
  expect(cluster.last.request.after).toEqual({ partitions, waitMs: 1_000 });
  expect(first.value?.value).toMatchObject({ behind: true });
  cluster.requests.length = 0;
  cluster.cut('d');
  await cluster.host.advance(1_000);
  expect(cluster.last.request.operation).toMatchObject({ kind: 'watch', cursor: '' });
});

it.each([{}, { behind: true }] as const)(
  'a watch that began at the current position marks its reset as `behind` only if the node reports that it lags: %o',
  async (flag) => {
    const { cluster, db } = await moved([10, 5]);
    // The node has retired the first log, and no longer reports its position in it.
    const positions = [{ origin: 2 as never, sequence: 5 }];
    const promoted = { replica: 0xd as never, sequence: 0 };
    cluster.send('d', { kind: 'seen', partitions: [{ partition, positions, promoted }] });
    await cluster.host.settle();
    const state = { kind: 'watch', events: [], cursor: 'region-2:9', reset: 'last' } as const;
    cluster.onRequest = ({ request }) => (request.after === undefined ? undefined : { ...state, ...flag });
    const batches = db.watch('k', { fromNow: true })[Symbol.asyncIterator]();
    void batches.next();
    await cluster.host.settle();
    const fromNow = cluster.last;
    fromNow.answer({ kind: 'watch', events: [], cursor: 'region-2:1' });
    await cluster.host.settle();
    const reset = track(batches.next());
    fromNow.answer(state);
    await cluster.host.settle();
    expect(reset.value?.value).toEqual({
      events: [],
      cursor: state.cursor,
      region: 'region-2',
      reset: 'last',
      resetBegins: true,
      ...flag,
    });
    expect(cluster.last.request).toMatchObject({
      operation: { kind: 'watch', cursor: 'region-2:1' },
      after: { partitions: [{ positions: missing }] },
    });
  },
);
