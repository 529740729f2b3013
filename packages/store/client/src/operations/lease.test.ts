import type { Answer } from '@skerry/protocol';
import { describe, expect, it, vi } from 'vitest';
import { errorAnswer, FakeCluster, track } from '../testing/fake-cluster.ts';

const granted: Answer = { kind: 'lease', timeout: false, outcome: 'applied', ttlMs: 3_000 };
const kinds = (cluster: FakeCluster): string[] => cluster.requests.map(({ request }) => request.operation.kind);

describe('a lease', () => {
  it('is renewed within each third of its TTL, until it is revoked', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster.onRequest = () => granted;
    const taking = track(db.lease(3_000, { key: 'k', id: 'mine' }));
    await cluster.host.advance(0);
    const lease = taking.value;
    expect(lease?.held).toBe(true);
    await cluster.host.advance(3_001);
    expect(kinds(cluster)).toEqual(['leaseGrant', 'leaseKeepAlive', 'leaseKeepAlive', 'leaseKeepAlive']);
    void lease?.revoke();
    await cluster.host.advance(60_000);
    expect(kinds(cluster).slice(4)).toEqual(['leaseRevoke']);
    expect(lease?.held).toBe(false);
    expect(lease?.lost.aborted).toBe(false);
  });

  it('of 15 s is renewed every 4.5 s, on a grid of the wall clock', async () => {
    const cluster = new FakeCluster();
    const wallMs = (): number => cluster.host.nowMs() + 1_234;
    Object.assign(cluster.host, { wallMs });
    const db = await cluster.connect();
    const times: number[] = [];
    cluster.onRequest = ({ request }) => {
      if (request.operation.kind === 'leaseKeepAlive') times.push(Math.round(wallMs()));
      return granted;
    };
    void db.lease(15_000, { key: 'k' });
    await cluster.host.advance(16_000);
    const firstMs = 250 * Math.round(times[0]! / 250);
    expect(times).toEqual([firstMs, firstMs + 4_500, firstMs + 9_000]);
  });

  it('is forgotten by its client once it is stopped', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster.onRequest = () => granted;
    const taking = Promise.all([db.lease(3_000, { key: 'a' }), db.lease(3_000, { key: 'b' })]);
    await cluster.host.advance(0);
    const leases = await taking;
    leases[0].stop();
    // Closing stops every lease that the client still refers to.
    const stops = leases.map((lease) => vi.spyOn(lease, 'stop'));
    await db.close();
    expect(stops.map(({ mock }) => mock.calls.length)).toEqual([0, 1]);
  });

  it('is lost one TTL after its last successful renewal was sent', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect({ endpoints: ['ws://a'] });
    cluster.onRequest = () => granted;
    const taking = track(db.lease(3_000, { key: 'k' }));
    await cluster.host.advance(1_000);
    expect(kinds(cluster)).toEqual(['leaseGrant', 'leaseKeepAlive']);
    cluster.dead.add('a');
    cluster.cut('a');
    // It was sent in the last quarter of this second.
    await cluster.host.advance(2_749);
    expect(taking.value?.held).toBe(true);
    await cluster.host.advance(270);
    expect(taking.value?.held).toBe(false);
    expect(taking.value?.lost.reason).toMatchObject({ code: 'LEASE_NOT_FOUND' });
  });

  it('is lost immediately when a renewal returns LEASE_NOT_FOUND', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster.onRequest = ({ request }) =>
      request.operation.kind === 'leaseGrant' ? granted : errorAnswer('LEASE_NOT_FOUND');
    const taking = track(db.lease(3_000, { key: 'k' }));
    await cluster.host.advance(1_001);
    expect(taking.value?.lost.aborted).toBe(true);
  });

  it('survives a failover that is shorter than its time to live', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster.onRequest = () => granted;
    const taking = track(db.lease(3_000, { key: 'k' }));
    await cluster.host.settle();
    cluster.dead.add('a').add('b');
    cluster.cut('a');
    await cluster.host.advance(1_800);
    cluster.dead.delete('b');
    await cluster.host.advance(10_000);
    expect(taking.value?.held).toBe(true);
  });

  it('is renewed at a random time, so that leases granted together spread out', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster.onRequest = () => granted;
    for (let i = 0; i < 100; i++) void db.lease(3_000, { key: 'k' });
    await cluster.host.settle();
    const renewed: number[] = [];
    for (let i = 0; i < 10; i++) {
      await cluster.host.advance(i === 0 ? 775 : 25);
      renewed.push(kinds(cluster).filter((kind) => kind === 'leaseKeepAlive').length);
    }
    expect(Math.max(...renewed.map((count, i) => count - (renewed[i - 1] ?? 0)))).toBeLessThan(30);
    expect(renewed.at(-1)).toBe(100);
  });

  it('resolves renewed() with true after a renewal, and with false after it is revoked', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster.onRequest = () => granted;
    const taking = track(db.lease(3_000, { key: 'k' }));
    await cluster.host.settle();
    const first = track(taking.value?.renewed() ?? Promise.reject(new Error('no lease')));
    await cluster.host.advance(749);
    expect(first.value).toBeUndefined();
    await cluster.host.advance(270);
    expect(first.value).toBe(true);
    const second = track(taking.value?.renewed() ?? Promise.reject(new Error('no lease')));
    void taking.value?.revoke();
    await cluster.host.settle();
    expect(second.value).toBe(false);
  });

  it('resolves revoke() after the TTL if the region is unreachable', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect({ endpoints: ['ws://a'] });
    cluster.onRequest = () => granted;
    const taking = track(db.lease(3_000, { key: 'k' }));
    await cluster.host.settle();
    cluster.dead.add('a');
    cluster.cut('a');
    let isDone = false;
    void taking.value?.revoke().then(() => (isDone = true));
    await cluster.host.advance(2_900);
    expect(isDone).toBe(false);
    await cluster.host.advance(200);
    expect(isDone).toBe(true);
  });

  it('request rejects with LEASE_EXISTS if the ID is taken', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster.onRequest = () => errorAnswer('LEASE_EXISTS');
    const taking = track(db.lease(3_000, { key: 'k', id: 'taken' }));
    await cluster.host.advance(0);
    expect(taking.error).toMatchObject({ code: 'LEASE_EXISTS', definite: true });
  });
});
