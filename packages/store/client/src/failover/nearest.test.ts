import type { Answer } from '@skerry/protocol';
import { describe, expect, it } from 'vitest';
import type { Client } from '../client.ts';
import type { ConnectOptions } from '../connect.ts';
import { rankRegions } from './ranking.ts';
import { applied, FakeCluster, keyAnswer, track } from '../testing/fake-cluster.ts';

const layout = { 'region-1': ['a', 'b'], 'region-2': ['d', 'e'], 'region-3': ['f'] };

/** After so long the client is elsewhere when all nodes of its region are dead. */
const goneMs = 1_300;

async function setUp(
  options: Partial<ConnectOptions> = {},
  prepare: (cluster: FakeCluster) => void = () => {},
): Promise<{ cluster: FakeCluster; db: Client }> {
  const cluster = new FakeCluster(layout);
  prepare(cluster);
  const connecting = cluster.connect({ endpoints: ['ws://a'], ...options });
  await cluster.host.advance(2_000);
  cluster.onRequest = ({ request }): Answer => (request.operation.kind === 'set' ? applied : keyAnswer({}));
  return { cluster, db: await connecting };
}

function delay(cluster: FakeCluster, region: string, ms: number): void {
  for (const node of cluster.nodesOf(region)) cluster.delaysMs.set(node, ms);
}

describe('the ranking of regions', () => {
  const ranked = (trips: readonly (number | null)[], preferred: string | null = null): string =>
    rankRegions(
      trips.map((roundTripMs, i) => ({ region: `r${i + 1}` as never, roundTripMs })),
      preferred,
    ).join(' ');

  it('is by round-trip time if the difference is significant', () => {
    expect(ranked([100, 30, 60])).toBe('r2 r3 r1');
    expect(ranked([0.9, 0.2, 0.3])).toBe('r1 r2 r3');
    expect(ranked([100, 90, 80])).toBe('r1 r2 r3');
  });

  it('keeps the given order for regions without a measurement', () => {
    expect(ranked([null, 5, null])).toBe('r1 r2 r3');
    expect(ranked([50, null, 5])).toBe('r3 r1 r2');
  });

  it('starts with the preferred region, however distant it is', () => {
    expect(ranked([1, 30, 500], 'r3')).toBe('r3 r1 r2');
    expect(ranked([1, 30, null], 'r3')).toBe('r3 r1 r2');
    expect(ranked([100, 30], 'elsewhere')).toBe('r2 r1');
  });
});

describe('a client that has failed over', () => {
  it('returns to its home region only after that has been healthy for 10 seconds', async () => {
    const { cluster, db } = await setUp();
    cluster.kill('region-1');
    await cluster.host.advance(goneMs);
    expect(db.connection?.region).toBe('region-2');
    await cluster.host.advance(30_000);
    cluster.revive('region-1');
    await cluster.host.advance(9_900);
    expect(db.connection?.region).toBe('region-2');
    await cluster.host.advance(8_000);
    expect(db.connection?.region).toBe('region-1');
    // Nor the next time.
    cluster.kill('region-1');
    await cluster.host.advance(goneMs);
    cluster.revive('region-1');
    await cluster.host.advance(9_900);
    expect(db.connection?.region).toBe('region-2');
  });

  it('does not return while its home region has no leaders or keeps failing', async () => {
    const { cluster, db } = await setUp();
    cluster.kill('region-1');
    await cluster.host.advance(goneMs);
    cluster.revive('region-1');
    cluster.leaderless.add('a').add('b');
    await cluster.host.advance(60_000);
    expect(db.connection?.region).toBe('region-2');
    cluster.leaderless.clear();
    for (let i = 0; i < 10; i++) {
      await cluster.host.advance(6_000);
      cluster.kill('region-1');
      await cluster.host.advance(4_000);
      cluster.revive('region-1');
    }
    expect(db.connection?.region).toBe('region-2');
    await cluster.host.advance(18_000);
    expect(db.connection?.region).toBe('region-1');
  });

  it('does not call onMove for reaching its home region through a node of another region', async () => {
    const moves: string[] = [];
    const { db } = await setUp({ region: 'region-2', onMove: (region) => void moves.push(region) });
    expect([db.connection?.region, moves]).toEqual(['region-2', []]);
  });

  it('finishes calls in flight in the failover region, and sends new calls home after it returns', async () => {
    const moves: string[] = [];
    const { cluster, db } = await setUp({
      timing: { stallMs: 600_000 },
      onMove: (region) => {
        moves.push(region);
      },
    });
    cluster.kill('region-1');
    await cluster.host.advance(goneMs);
    cluster.onRequest = () => undefined;
    const slow = track(db.set('k', 'slow'));
    await cluster.host.settle();
    const first = cluster.last;
    cluster.revive('region-1');
    await cluster.host.advance(18_000);
    expect(moves).toEqual(['region-2', 'region-1']);
    const next = track(db.set('k', 'next'));
    await cluster.host.settle();
    expect(cluster.requests.map(({ node }) => cluster.regionOf(node))).toEqual(['region-2', 'region-1']);
    first.answer(applied);
    await cluster.host.settle();
    expect(slow.value).toMatchObject({ outcome: 'applied' });
    expect(next.done).toBe(false);
  });

  it('gives a write an unknown outcome and retries a read, if their failover region fails after the client has returned home', async () => {
    const { cluster, db } = await setUp();
    cluster.kill('region-1');
    await cluster.host.advance(goneMs);
    cluster.onRequest = ({ node }) => (cluster.regionOf(node) === 'region-1' ? keyAnswer({}) : undefined);
    const [write, read] = [track(db.set('k', 'slow')), track(db.get('j'))];
    await cluster.host.settle();
    cluster.revive('region-1');
    await cluster.host.advance(18_000);
    expect(db.connection?.region).toBe('region-1');
    expect([write.done, read.done]).toEqual([false, false]);
    cluster.kill('region-2');
    await cluster.host.advance(goneMs);
    expect(write.error).toMatchObject({ outcome: 'undecided', ticket: expect.stringMatching(/^region-2:/) });
    expect(read.value).toMatchObject({ valid: true });
  });

  it('keeps a separate write session for each region, and reuses it after returning', async () => {
    const { cluster, db } = await setUp();
    const idOf = async (): Promise<unknown> => {
      void db.set('k', 'v');
      await cluster.host.settle();
      return cluster.last.request.id;
    };
    const first = (await idOf()) as { client: string };
    cluster.kill('region-1');
    await cluster.host.advance(goneMs);
    const second = (await idOf()) as { client: string };
    expect(second).toMatchObject({ sequence: 1 });
    expect(second.client).not.toBe(first.client);
    cluster.revive('region-1');
    await cluster.host.advance(18_000);
    expect(await idOf()).toMatchObject({ client: first.client, sequence: 2, answeredBelow: 2 });
  });

  it('tries to return again later if the home region has no leaders on the first attempt', async () => {
    const { cluster, db } = await setUp();
    cluster.kill('region-1');
    await cluster.host.advance(goneMs);
    cluster.revive('region-1');
    // The first connection after ten seconds of healthy probes is the one that is to stay. Its node knows no leaders.
    let healthySinceMs: number | undefined;
    const refused: number[] = [];
    cluster.welcome = (node) => {
      const nowMs = cluster.host.nowMs();
      const isHome = cluster.regionOf(node) === 'region-1';
      const stays = isHome && refused.length === 0 && nowMs >= (healthySinceMs ??= nowMs) + 10_000;
      if (stays) refused.push(nowMs);
      return cluster.welcomeOf(node, stays ? { leaders: [null, null, null, null] } : {});
    };
    await cluster.host.advance(22_000);
    expect(db.connection?.region).toBe('region-2');
    expect(refused.length).toBe(1);
    cluster.welcome = (node) => cluster.welcomeOf(node);
    await cluster.host.advance(30_000);
    expect(db.connection?.region).toBe('region-1');
  });

  it('moves a watch back to the home region, and cancels it in the failover region', async () => {
    const { cluster, db } = await setUp();
    cluster.onRequest = () => undefined;
    cluster.kill('region-1');
    await cluster.host.advance(goneMs);
    void track(db.watch('k').next());
    await cluster.host.settle();
    const { node, request } = cluster.last;
    expect(cluster.regionOf(node)).toBe('region-2');
    cluster.revive('region-1');
    await cluster.host.advance(18_000);
    expect(cluster.regionOf(cluster.last.node)).toBe('region-1');
    expect(cluster.cancelled).toEqual([request.requestId]);
  });
});

describe('the home region given to connect()', () => {
  it('is connected before connect() resolves', async () => {
    const { cluster, db } = await setUp({ region: 'region-3' });
    expect(db.connection?.region).toBe('region-3');
    void db.get('k');
    await cluster.host.settle();
    expect(cluster.requests.map(({ node }) => node)).toEqual(['f']);
  });

  it('is used once it becomes reachable, if it was unreachable at first', async () => {
    const cluster = new FakeCluster(layout);
    cluster.blackHole('region-3');
    const connecting = track(cluster.connect({ endpoints: ['ws://a'], region: 'region-3' }));
    await cluster.host.advance(4_000);
    const db = connecting.value as Client;
    expect(db.connection?.region).toBe('region-1');
    cluster.revive('region-3');
    await cluster.host.advance(18_000);
    expect(db.connection?.region).toBe('region-3');
  });

  it('may be unknown to the cluster, and the client then stays in the connected region', async () => {
    const { db } = await setUp({ region: 'elsewhere' });
    expect(db.connection?.region).toBe('region-1');
  });

  it('stays in use even if another region is nearer', async () => {
    const { cluster, db } = await setUp({ region: 'region-1' }, (its) => {
      delay(its, 'region-1', 80);
    });
    await cluster.host.advance(100_000);
    expect(db.connection?.region).toBe('region-1');
  });
});

describe('probing of regions', () => {
  it('opens one short connection to each other region about twice a minute', async () => {
    const { cluster } = await setUp();
    expect(cluster.openAt('region-2') + cluster.openAt('region-3')).toBe(0);
    cluster.dials.length = 0;
    await cluster.host.advance(600_000);
    expect(cluster.dials.length).toBeGreaterThan(30);
    expect(cluster.dials.length).toBeLessThan(60);
    expect(new Set(cluster.dials)).toEqual(new Set(['d', 'e', 'f']));
    expect(cluster.openAt('region-2') + cluster.openAt('region-3')).toBe(0);
  });

  it('does not happen if there is only one region', async () => {
    const cluster = new FakeCluster({ 'region-1': ['a', 'b'] });
    await cluster.connect();
    await cluster.host.advance(600_000);
    expect(cluster.dials).toEqual(['a']);
    // Those of an idle connection.
    expect(cluster.frames.flat().filter(({ kind }) => kind === 'ping').length).toBeLessThanOrEqual(60);
  });

  it('does not attribute the round trip of an endpoint to the wrong region', async () => {
    const cluster = new FakeCluster({ 'region-1': ['a'], 'region-2': ['d'], 'region-3': ['x'] });
    // Nobody tells of the third.
    cluster.welcome = (node) => cluster.welcomeOf(node, { regions: cluster.regionClients.slice(0, 2) });
    delay(cluster, 'region-3', 40);
    const connecting = track(cluster.connect({ endpoints: ['ws://a', 'ws://x'] }));
    await cluster.host.advance(2_000);
    const db = connecting.value as Client;
    expect(db.knownRegions).toContainEqual({ region: 'region-2', roundTripMs: 0, current: false });
    await cluster.host.advance(2_000);
    expect(db.knownRegions).toContainEqual({ region: 'region-3', roundTripMs: 40, current: false });
  });

  it('does not happen at the same time in all clients', async () => {
    const cluster = new FakeCluster(layout);
    const times = new Set<number>();
    for (let i = 0; i < 8; i++) await cluster.connect({ endpoints: ['ws://a'] });
    let dialled = cluster.dials.length;
    for (let i = 0; i < 150; i++) {
      await cluster.host.advance(10);
      if (cluster.dials.length > dialled) times.add(i);
      dialled = cluster.dials.length;
    }
    expect(dialled).toBe(8 + 16);
    expect(times.size).toBeGreaterThan(5);
  });

  it('tries another node if one is down, and finds the region healthy', async () => {
    const { cluster, db } = await setUp();
    cluster.kill('region-1');
    await cluster.host.advance(goneMs);
    cluster.revive('region-1');
    cluster.dead.add('a');
    await cluster.host.advance(18_000);
    expect(db.connection).toMatchObject({ region: 'region-1', node: 'b' });
  });

  it('stops when the client closes', async () => {
    const { cluster, db } = await setUp();
    await db.close();
    cluster.dials.length = 0;
    await cluster.host.advance(200_000);
    expect(cluster.dials).toEqual([]);
    expect(cluster.openAt('region-1')).toBe(0);
  });
});
