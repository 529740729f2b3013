import { partitionOf, queueOf } from '@skerry/protocol';
import { describe, expect, it } from 'vitest';
import type { Client } from '../client.ts';
import { applied, errorAnswer, FakeCluster, track } from '../testing/fake-cluster.ts';

const queue = queueOf({ kind: 'get', key: 'k', consistent: true }, partitionOf('k', 4)) as number;

describe('a client of an overloaded node', () => {
  it('sends no more calls than the node has granted credit for', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster.send('a', { kind: 'credit', queue, requests: 20 });
    await cluster.host.settle();
    for (let count = 0; count < 100; count++) track(db.set('k', 'v'));
    await cluster.host.settle();
    expect(cluster.requests).toHaveLength(20);
  });

  it('reports a write that the node rejected as notApplied', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const write = track(db.set('k', 'v', { blocking: false }));
    await cluster.host.settle();
    cluster.send('a', { kind: 'rejected', requestId: cluster.last.request.requestId });
    await cluster.host.settle();
    expect(write.value).toMatchObject({ valid: false, timeout: true, outcome: 'notApplied' });
  });

  it('rejects excess calls early and reports their number, while it keeps the node busy and stays connected', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster.send('a', { kind: 'credit', queue, requests: 20 });
    const { host } = cluster;
    const ends: { readonly outcome: string | undefined; readonly tookMs: number }[] = [];
    const set = async (): Promise<void> => {
      const startMs = host.nowMs();
      const { outcome } = await db.set('k', 'v', { blocking: false });
      ends.push({ outcome, tookMs: host.nowMs() - startMs });
    };
    // Every 10 ms the node serves 5 calls, and the client makes 20.
    for (let step = 0; step < 300; step++) {
      for (let count = 0; count < 20; count++) void set();
      await host.advance(10);
      for (const { answer } of cluster.requests.splice(0, 5)) answer(applied);
    }
    const rejected = ends.filter(({ outcome }) => outcome === 'notApplied').length;
    const reported = cluster.frames.flat().reduce((sum, each) => sum + (each.kind === 'dropped' ? each.count : 0), 0);
    expect(ends.filter(({ outcome }) => outcome === 'applied').length).toBeGreaterThan(1_450);
    expect(rejected).toBeGreaterThan(4_300);
    expect(reported).toBeGreaterThan(rejected - 50);
    expect(Math.max(...ends.map(({ tookMs }) => tookMs))).toBeLessThan(500);
    expect(cluster.dials).toEqual(['a']);
  });

  it('waits longer for a silent node that had a backlog, but eventually dials another', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster.send('a', { kind: 'credit', queue, requests: 20 });
    await cluster.host.settle();
    for (let count = 0; count < 100; count++) track(db.set('k', 'v'));
    await cluster.host.settle();
    cluster.last.answer(applied);
    cluster.mute.add('a');
    await cluster.host.advance(600);
    expect(cluster.dials).toEqual(['a']);
    await cluster.host.advance(200);
    expect(cluster.dials).toEqual(['a', 'b']);
  });

  it('retries blocking calls within a budget, and completes them when the overload ends', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster.onRequest = () => errorAnswer('OVERLOADED');
    const writes = Array.from({ length: 500 }, () => track(db.set('k', 'v')));
    await cluster.host.advance(3_000);
    expect(cluster.requests.length - writes.length).toBeLessThanOrEqual(400);
    cluster.onRequest = () => applied;
    await cluster.host.advance(2_000);
    expect(writes.filter(({ value }) => value?.outcome === 'applied')).toHaveLength(500);
  });
});

describe('a client of a region that other clients overload', () => {
  /** Makes a write every four seconds, as a lease does. */
  async function writeRarely(cluster: FakeCluster, db: Client, count: number) {
    const writes = [];
    for (let at = 0; at < count; at++) {
      writes.push(track(db.set('k', 'v')));
      await cluster.host.advance(4_000);
    }
    return writes;
  }

  async function slowRegion(delayMs: number) {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster.onRequest = () => applied;
    for (const node of ['a', 'b']) cluster.delaysMs.set(node, delayMs);
    return { cluster, db };
  }

  it.each([300, 600, 900])(
    'stops dialing other nodes once it has seen that all nodes respond after %i ms',
    async (delayMs) => {
      const { cluster, db } = await slowRegion(delayMs);
      await writeRarely(cluster, db, 1);
      const dials = cluster.dials.length;
      // A quick response must not end the patience, because the delays of an overloaded node vary.
      for (let round = 0; round < 5; round++) {
        for (const nextMs of [0, delayMs]) {
          for (const node of ['a', 'b']) cluster.delaysMs.set(node, nextMs);
          expect(await writeRarely(cluster, db, 1)).toMatchObject([{ value: { outcome: 'applied' } }]);
        }
      }
      expect(cluster.dials).toHaveLength(dials);
    },
  );

  it('still switches away from a silent node, and does so quickly again after the overload', async () => {
    const { cluster, db } = await slowRegion(300);
    await writeRarely(cluster, db, 1);
    cluster.delaysMs.clear();
    cluster.silent.add('a');
    track(db.set('k', 'v'));
    await cluster.host.advance(900);
    expect(cluster.last.node).toBe('b');
    await cluster.host.advance(15_000);
    cluster.silent.delete('a');
    cluster.silent.add('b');
    track(db.set('k', 'v'));
    await cluster.host.advance(220);
    expect(cluster.last.node).toBe('a');
  });

  it.each(['idle', 'busy'])('fails over from a silent region at most 2 s later than usual, if %s', async (state) => {
    const failoverMs = async (delayMs: number) => {
      const cluster = new FakeCluster({ north: ['a', 'b', 'c', 'd', 'e', 'f', 'g'], south: ['z'] });
      const db = await cluster.connect();
      cluster.onRequest = () => applied;
      // The client measures the region's distance before the overload begins.
      await cluster.host.advance(60_000);
      for (const node of cluster.nodesOf('north')) cluster.delaysMs.set(node, delayMs);
      await writeRarely(cluster, db, 2);
      if (state === 'busy') {
        cluster.delaysMs.clear();
        track(db.set('k', 'v'));
        await cluster.host.settle();
      }
      cluster.blackHole('north');
      const startMs = cluster.host.nowMs();
      track(db.get('k'));
      while (cluster.last.node !== 'z' && cluster.host.nowMs() < startMs + 30_000) await cluster.host.advance(100);
      return cluster.host.nowMs() - startMs;
    };
    const [usualMs, lateMs] = [await failoverMs(0), await failoverMs(900)];
    expect(usualMs).toBeLessThan(4_000);
    expect(lateMs - usualMs).toBeLessThanOrEqual(2_000);
  });

  it('stays with a node whose calls become slower step by step', async () => {
    const { cluster, db } = await slowRegion(0);
    for (const tookMs of [1_500, 2_500, 3_500]) {
      cluster.onRequest = ({ answer }) => void cluster.host.setTimer(tookMs, () => answer(applied));
      expect(await writeRarely(cluster, db, 1)).toMatchObject([{ value: { outcome: 'applied' } }]);
    }
    expect(cluster.dials).toEqual(['a']);
  });

  it('gives a call more time on a node that has responded late, but switches nodes if it gets no response', async () => {
    const { cluster, db } = await slowRegion(400);
    await writeRarely(cluster, db, 1);
    const dials = cluster.dials.length;
    cluster.onRequest = () => undefined;
    track(db.set('k', 'v'));
    await cluster.host.advance(3_500);
    expect(cluster.dials).toHaveLength(dials);
    await cluster.host.advance(200);
    expect(cluster.dials).toHaveLength(dials + 1);
  });

  it('keeps its node after one pause of the client process, but switches if the call still has no response', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    track(db.set('k', 'v'));
    await cluster.host.settle();
    await cluster.host.pause(3_000);
    expect(cluster.dials).toEqual(['a']);
    await cluster.host.pause(3_000);
    expect(cluster.dials).toEqual(['a', 'b']);
  });
});

describe('a client whose calls wait for an unreachable region', () => {
  it('lets calls for other keys overtake the waiting calls, and keeps the order of the calls for each key', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    const [key = '', other = ''] = Array.from({ length: 32 }, (_, at) => `k${at}`).filter(
      (one) => partitionOf(one, 4) === partitionOf('k', 4),
    );
    const sent = (): string[] =>
      cluster.requests.map(({ request }) => `${(request.operation as { key: string }).key} ${request.regions ?? 1}`);
    cluster.send('a', { kind: 'credit', queue, requests: 2_000 });
    await cluster.host.settle();
    for (let count = 0; count < 1_000; count++) track(db.set(key, 'v', { regions: 2 }));
    track(db.set(key, 'last'));
    track(db.set(other, 'v'));
    await cluster.host.settle();
    expect(sent()).toEqual([...Array<string>(512).fill(`${key} 2`), `${other} 1`]);
    for (const { answer } of cluster.requests.splice(0)) answer(applied);
    await cluster.host.settle();
    expect(sent()).toEqual([...Array<string>(488).fill(`${key} 2`), `${key} 1`]);
  });
});
