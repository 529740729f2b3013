import type { Answer } from '@skerry/protocol';
import { describe, expect, it } from 'vitest';
import type { Client } from '../client.ts';
import type { ConnectOptions } from '../connect.ts';
import { applied, errorAnswer, FakeCluster, keyAnswer, track } from '../testing/fake-cluster.ts';

const layout = { 'region-1': ['a', 'b', 'c'], 'region-2': ['d', 'e'], 'region-3': ['f'] };

function answer(operation: { readonly kind: string }): Answer {
  return operation.kind === 'get' ? keyAnswer({}) : applied;
}

async function setUp(options: Partial<ConnectOptions> = {}): Promise<{ cluster: FakeCluster; db: Client }> {
  const cluster = new FakeCluster(layout);
  const db = await cluster.connect({ endpoints: ['ws://a'], ...options });
  cluster.onRequest = ({ request }) => answer(request.operation);
  return { cluster, db };
}

/** The home region is gone, and the client knows. */
async function lose(cluster: FakeCluster): Promise<void> {
  cluster.kill('region-1');
  await cluster.host.advance(5_000);
}

describe('a response', () => {
  it('names the region that served it, also after a failover', async () => {
    const { cluster, db } = await setUp();
    const first = track(db.get('k'));
    await cluster.host.settle();
    await lose(cluster);
    const second = track(db.set('k', 'v'));
    await cluster.host.settle();
    expect([first.value?.region, second.value?.region]).toEqual(['region-1', 'region-2']);
    expect(db.home).toBe('region-1');
  });

  it('has a null region if the call timed out in the client', async () => {
    const { cluster, db } = await setUp();
    cluster.onRequest = () => undefined;
    const late = track(db.get('k', { blocking: false, timeoutMs: 100 }));
    await cluster.host.advance(500);
    expect(late.value).toMatchObject({ timeout: true, region: null });
  });
});

describe('the region option', () => {
  it('is ignored if it is an empty string, as from an unset environment variable', async () => {
    const { cluster, db } = await setUp({ region: '' });
    expect(db.home).toBe('region-1');
    cluster.onRequest = () => ({ kind: 'lease', timeout: false, outcome: 'applied', ttlMs: 1_000 });
    const lease = track(db.lease(1_000, { key: 'k' }));
    await cluster.host.settle();
    expect(lease.value).toMatchObject({ held: true });
  });
});

describe('without failover', () => {
  it.each(['of the client', 'of the call'])('consistent calls wait for the home region (option %s)', async (whose) => {
    const { cluster, db } = await setUp(whose === 'of the client' ? { failover: false } : {});
    const options = whose === 'of the client' ? {} : { failover: false };
    await lose(cluster);
    const calls = [
      track(db.set('k', 'v', options)),
      track(db.get('k', options)),
      track(db.swap('k', 'w', 'v', options)),
      track(db.txn({ then: [{ get: 'k' }] }, options)),
      track(db.counter('n').add(1, options)),
    ];
    await cluster.host.advance(20_000);
    expect(calls.map(({ done }) => done)).toEqual(calls.map(() => false));
    expect(cluster.requests).toEqual([]);
    cluster.revive('region-1');
    await cluster.host.advance(1_500);
    expect(new Set(cluster.requests.map(({ node }) => cluster.regionOf(node)))).toEqual(new Set(['region-1']));
    expect(calls[0]?.value).toMatchObject({ outcome: 'applied', region: 'region-1' });
  });

  it('a write that times out is undecided if it was sent, and notApplied if it was not', async () => {
    const { cluster, db } = await setUp({ failover: false });
    cluster.onRequest = () => undefined;
    const sent = track(db.set('k', 'v', { blocking: false, timeoutMs: 8_000 }));
    await lose(cluster);
    const unsent = track(db.set('k', 'v', { blocking: false, timeoutMs: 1_000 }));
    await cluster.host.advance(5_000);
    expect(sent.value).toMatchObject({ outcome: 'undecided', ticket: expect.stringMatching(/^region-1:/) });
    expect(unsent.value).toMatchObject({ outcome: 'notApplied', region: null });
  });

  it('local reads and quorum-less writes still continue in another region', async () => {
    const { cluster, db } = await setUp({ failover: false });
    await lose(cluster);
    const read = track(db.get('k', { consistent: false }));
    const written = track(db.set('k', 'v', { consistent: false }));
    await cluster.host.settle();
    expect([read.value?.region, written.value?.region]).toEqual(['region-2', 'region-2']);
  });

  it('a local read that finds an older value returns behind instead of waiting for the home region', async () => {
    const { cluster, db } = await setUp({ failover: false });
    cluster.onRequest = ({ node }) => keyAnswer({ version: cluster.regionOf(node) === 'region-1' ? '5' : '3' });
    void db.get('k');
    await cluster.host.settle();
    await lose(cluster);
    const read = track(db.get('k', { consistent: false }));
    await cluster.host.settle();
    expect(read.value).toMatchObject({ version: '3', behind: true, region: 'region-2' });
  });
});

describe('region-specific calls and errors', () => {
  it('calls on leases, leadership and members wait for the home region after a failover', async () => {
    const { cluster, db } = await setUp();
    await lose(cluster);
    const calls = [
      track(db.lease(10_000, { key: 'k' })),
      track(db.set('k', 'v', { lease: 'l' })),
      track(db.swap('k', 'v', null, { lease: 'l' })),
      track(db.txn({ then: [{ set: 'k', value: 'v', lease: 'l' }] })),
      track(db.transferLeadership({ to: 'a' })),
      track(db.changeMembers({ remove: ['a'] })),
    ];
    await cluster.host.advance(5_000);
    expect(cluster.requests).toEqual([]);
    expect(calls.map(({ done }) => done)).toEqual(calls.map(() => false));
  });

  it('MEMBER_UNKNOWN names the region that returned it', async () => {
    const { cluster, db } = await setUp();
    cluster.onRequest = () => errorAnswer('MEMBER_UNKNOWN');
    await expect(during(cluster, db.transferLeadership({ to: 'd' }))).rejects.toMatchObject({
      code: 'MEMBER_UNKNOWN',
      region: 'region-1',
      message: expect.stringContaining('in region-1'),
    });
  });

  it('an error from a failover region names that region and the unreachable home region', async () => {
    const { cluster, db } = await setUp();
    await lose(cluster);
    cluster.onRequest = () => errorAnswer('WRONG_TYPE');
    await expect(during(cluster, db.get('k'))).rejects.toMatchObject({
      region: 'region-2',
      message: expect.stringContaining('in region-2, the failover region while region-1 is unreachable'),
    });
  });

  it('a watch without failover pauses while its region is down, and then resumes from its cursor', async () => {
    const { cluster, db } = await setUp();
    cluster.onRequest = () => undefined;
    const batches: string[] = [];
    void (async () => {
      for await (const { cursor, region } of db.watch('k', { failover: false })) batches.push(`${region} ${cursor}`);
    })();
    await cluster.host.settle();
    cluster.last.answer({ kind: 'watch', events: [], cursor: 'region-1:7' });
    await cluster.host.settle();
    await lose(cluster);
    cluster.revive('region-1');
    await cluster.host.advance(1_500);
    expect(cluster.requests.map(({ node }) => cluster.regionOf(node))).toEqual(['region-1', 'region-1']);
    expect(cluster.last.request.operation).toMatchObject({ cursor: 'region-1:7' });
    expect(batches).toEqual(['region-1 region-1:7']);
  });
});

async function during<T>(cluster: FakeCluster, made: Promise<T>): Promise<T> {
  made.catch(() => {});
  await cluster.host.settle();
  return made;
}
