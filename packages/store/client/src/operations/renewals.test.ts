import { describe, expect, it } from 'vitest';
import type { Answer } from '@skerry/protocol';
import type { Lease } from './lease.ts';
import { FakeCluster, track, type Arrived } from '../testing/fake-cluster.ts';

const ttlMs = 3_000;
const granted: Answer = { kind: 'lease', timeout: false, outcome: 'applied', ttlMs };

/**
 * Creates a client with `count` leases in one partition. `onRenewals` responds to their renewals after a short delay.
 */
async function withLeases(
  count: number,
  onRenewals: (arrived: Arrived) => Answer,
): Promise<{ cluster: FakeCluster; leases: readonly Lease[] }> {
  const cluster = new FakeCluster();
  const db = await cluster.connect();
  cluster.onRequest = (arrived) => {
    if (arrived.request.operation.kind === 'leaseGrant') return granted;
    cluster.host.setTimer(20, () => arrived.answer(onRenewals(arrived)));
    return undefined;
  };
  const taken = Array.from({ length: count }, (_, index) => track(db.lease(ttlMs, { key: 'k', id: `lease-${index}` })));
  await cluster.host.advance(100);
  cluster.requests.length = 0;
  return { cluster, leases: taken.map(({ value }) => value as Lease) };
}

describe('many leases', () => {
  it('are renewed in batches', async () => {
    const { cluster, leases } = await withLeases(1_000, ({ request: { operation } }) =>
      operation.kind === 'renewLeases' ? { kind: 'renewed', ended: [], timeout: false } : granted,
    );
    await cluster.host.advance(10_000);
    expect(leases.every(({ held }) => held)).toBe(true);
    // Two at a time, of 20 ms each.
    expect(cluster.requests.length).toBeLessThan(1_010);
  });

  it('count their TTL from when the grant was sent, not from when it was queued', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    // One after the other, so that the last one waits for longer than it lives.
    let freeMs = 0;
    cluster.onRequest = ({ request: { operation }, answer }) => {
      if (operation.kind === 'renewLeases') return { kind: 'renewed', ended: [], timeout: false };
      if (operation.kind !== 'leaseGrant') return granted;
      freeMs = Math.max(freeMs, cluster.host.nowMs()) + 2;
      cluster.host.setTimer(freeMs - cluster.host.nowMs(), () => answer(granted));
      return undefined;
    };
    const taken = Array.from({ length: 300 }, (_, id) => track(db.lease(400, { key: 'k', id: `${id}` })));
    await cluster.host.advance(1_000);
    expect(taken.filter(({ value }) => value?.held !== true)).toEqual([]);
  });

  it('are lost individually if a batched renewal reports one as expired', async () => {
    const { cluster, leases } = await withLeases(100, ({ request: { operation } }) => {
      if (operation.kind !== 'renewLeases') return granted;
      return { kind: 'renewed', ended: operation.leases.filter((lease) => lease === 'lease-7'), timeout: false };
    });
    await cluster.host.advance(3_000);
    expect(leases.filter(({ held }) => !held).map(({ id }) => id)).toEqual(['lease-7']);
    expect(leases[7]?.lost.reason).toMatchObject({ code: 'LEASE_NOT_FOUND' });
  });

  it('are each lost at their own TTL, even while renewals of longer leases are pending', async () => {
    const cluster = new FakeCluster();
    const db = await cluster.connect();
    cluster.onRequest = ({ request }) => (request.operation.kind === 'leaseGrant' ? granted : undefined);
    const long = ['a', 'b'].map((id) => track(db.lease(60_000, { key: 'k', id })));
    // Both leases are now due for renewal, and no node responds.
    await cluster.host.advance(21_000);
    const short = track(db.lease(2_000, { key: 'k' }));
    await cluster.host.advance(2_100);
    expect(short.value?.lost.aborted).toBe(true);
    expect(long.map(({ value }) => value?.held)).toEqual([true, true]);
  });

  it('are renewed again if a batched renewal times out', async () => {
    let failures = 3;
    const { cluster, leases } = await withLeases(100, ({ request: { operation } }) =>
      operation.kind === 'renewLeases' ? { kind: 'renewed', ended: [], timeout: failures-- > 0 } : granted,
    );
    await cluster.host.advance(10_000);
    expect(leases.every(({ held }) => held)).toBe(true);
  });
});
