import { partitionOf } from '@skerry/protocol';
import { describe, expect, it } from 'vitest';
import { applied, FakeCluster, track } from '../testing/fake-cluster.ts';

const many = 600;
/** A key of another partition than `k`. */
const elsewhere = ['a', 'b', 'c', 'd'].find((key) => partitionOf(key, 4) !== partitionOf('k', 4)) as string;

/** Keys that were asked for, in order. */
function keysOf(cluster: FakeCluster): unknown[] {
  return cluster.requests.map(({ request: { operation } }) => ('key' in operation ? operation.key : operation.kind));
}

describe('a burst of calls', () => {
  it('is sent in order, as responses free up credit', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const sets = Array.from({ length: many }, (_, index) => track(db.set('k', String(index))));
    await cluster.host.settle();
    const { length } = cluster.requests;
    expect(length).toBeLessThan(many / 2);
    for (let index = 0; index < many; index++) {
      cluster.requests[index]?.answer(applied);
      await cluster.host.settle();
    }
    expect(sets.every(({ value }) => value?.outcome === 'applied')).toBe(true);
    const values = cluster.requests.map(({ request: { operation } }) => 'value' in operation && operation.value);
    expect(values.map((value) => Number(new TextDecoder().decode(value as Uint8Array)))).toEqual(
      Array.from({ length: many }, (_, index) => index),
    );
  });

  it('that has no responses yet does not block local reads or calls for other partitions', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    for (let index = 0; index < 300; index++) void track(db.set('k', String(index)));
    await cluster.host.settle();
    cluster.requests.length = 0;
    void track(db.get('k', { consistent: false }));
    void track(db.get(elsewhere));
    void track(db.swap('k', 'new', 'old'));
    await cluster.host.settle();
    expect(keysOf(cluster)).toEqual(['k', elsewhere]);
    cluster.send('a', { kind: 'credit', queue: 2 + partitionOf('k', 4), requests: 400 });
    await cluster.host.settle();
    expect(cluster.last.request.operation.kind).toBe('swap');
  });

  it('ends a call as notApplied if it is still queued at its deadline', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    for (let index = 0; index < many; index++) void track(db.set('k', String(index)));
    const late = track(db.set('k', 'late', { blocking: false, timeoutMs: 100 }));
    await cluster.host.advance(150);
    expect(late.value).toMatchObject({ timeout: true, outcome: 'notApplied' });
  });

  it('continues on another connection after a disconnect', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const sets = Array.from({ length: many }, (_, index) => track(db.set('k', String(index))));
    await cluster.host.settle();
    cluster.onRequest = () => applied;
    cluster.cut('a');
    await cluster.host.advance(2_000);
    expect(sets.filter(({ value }) => value?.outcome === 'applied')).toHaveLength(many);
  });

  it('is sent in batches if the calls are watches', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster.onRequest = () => ({ kind: 'watch', events: [], cursor: 'c', reset: 'last' });
    const states = Array.from({ length: 1_000 }, (_, index) => track(db.watch(`k${index}`).next()));
    cluster.frames.length = 0;
    await cluster.host.settle();
    expect(Math.max(...cluster.frames.map((frame) => frame.length))).toBeLessThan(200);
    expect(states.every(({ done }) => done)).toBe(true);
  });
});
