import type { Answer } from '@skerry/protocol';
import { describe, expect, it } from 'vitest';
import type { Client } from '../client.ts';
import type { ConnectOptions } from '../connect.ts';
import { applied, FakeCluster, keyAnswer, track } from '../testing/fake-cluster.ts';

const layout = { 'region-1': ['a', 'b', 'c'], 'region-2': ['d', 'e'], 'region-3': ['f'] };

async function setUp(options: Partial<ConnectOptions> = {}): Promise<{ cluster: FakeCluster; db: Client }> {
  const cluster = new FakeCluster(layout);
  const db = await cluster.connect({ endpoints: ['ws://a'], ...options });
  cluster.onRequest = ({ request }): Answer => (request.operation.kind === 'get' ? keyAnswer({}) : applied);
  return { cluster, db };
}

function delay(cluster: FakeCluster, region: string, ms: number): void {
  for (const node of cluster.nodesOf(region)) cluster.delaysMs.set(node, ms);
}

/** Makes one call every 20 ms while `during` runs, and returns the regions that responded. */
async function askedDuring(
  cluster: FakeCluster,
  db: Client,
  during: () => Promise<void>,
): Promise<Set<string | null | undefined>> {
  const regions = new Set<string | null | undefined>();
  let ended = false;
  const next = (): void => {
    if (ended) return;
    void db.set('k', 'v', { blocking: true }).then(({ region }) => regions.add(region));
    cluster.host.setTimer(20, next);
  };
  next();
  await during();
  ended = true;
  return regions;
}

describe('a client stays in its home region', () => {
  it('when load makes that region seem distant', async () => {
    const { cluster, db } = await setUp();
    const asked = await askedDuring(cluster, db, async () => {
      delay(cluster, 'region-1', 54);
      await cluster.host.advance(200_000);
    });
    expect(asked).toEqual(new Set(['region-1']));
  });

  it('when one node is killed while the client process is mostly paused', async () => {
    const { cluster, db } = await setUp();
    const asked = await askedDuring(cluster, db, async () => {
      await cluster.host.advance(100);
      cluster.dead.add('a');
      cluster.cut('a');
      for (let turn = 0; turn < 20; turn++) await cluster.host.pause(450);
      await cluster.host.advance(1_000);
    });
    expect(asked).toEqual(new Set(['region-1']));
    expect(db.connection?.region).toBe('region-1');
  });

  it('when one node is killed while the other nodes are slow', async () => {
    const { cluster, db } = await setUp();
    const asked = await askedDuring(cluster, db, async () => {
      await cluster.host.advance(100);
      delay(cluster, 'region-1', 320);
      cluster.dead.add('a');
      cluster.cut('a');
      await cluster.host.advance(3_000);
      delay(cluster, 'region-1', 0);
      await cluster.host.advance(2_000);
    });
    expect(asked).toEqual(new Set(['region-1']));
  });

  it('when the region has restarted since the last refused dial', async () => {
    for (const downMs of [500, 600, 700, 800, 900, 950]) {
      const { cluster, db } = await setUp();
      const asked = await askedDuring(cluster, db, async () => {
        cluster.kill('region-1');
        await cluster.host.advance(downMs);
        cluster.revive('region-1');
        await cluster.host.advance(1_500);
      });
      expect(asked, `down for ${downMs} ms`).toEqual(new Set(['region-1']));
    }
  });

  it('when the client process was paused while the region restarted', async () => {
    const { cluster, db } = await setUp();
    const asked = await askedDuring(cluster, db, async () => {
      cluster.kill('region-1');
      await cluster.host.advance(900);
      cluster.revive('region-1');
      await cluster.host.pause(30_000);
      await cluster.host.advance(1_500);
    });
    expect(asked).toEqual(new Set(['region-1']));
  });

  it('when all of its nodes are paused for two seconds', async () => {
    const { cluster, db } = await setUp();
    const asked = await askedDuring(cluster, db, async () => {
      cluster.blackHole('region-1');
      await cluster.host.advance(2_000);
      cluster.revive('region-1');
      await cluster.host.advance(2_000);
    });
    expect(asked).toEqual(new Set(['region-1']));
  });

  it('when two of its nodes are killed and the third is paused', async () => {
    const { cluster, db } = await setUp();
    const asked = await askedDuring(cluster, db, async () => {
      for (const node of ['a', 'b']) {
        cluster.dead.add(node);
        cluster.cut(node);
      }
      cluster.unreachable.add('c');
      await cluster.host.advance(2_000);
      cluster.revive('region-1');
      await cluster.host.advance(2_000);
    });
    expect(asked).toEqual(new Set(['region-1']));
  });

  it('when its own network was down, and another region becomes reachable first', async () => {
    const { cluster, db } = await setUp();
    const asked = await askedDuring(cluster, db, async () => {
      for (const region of Object.keys(layout)) cluster.blackHole(region);
      await cluster.host.advance(20_000);
      cluster.revive('region-2');
      await cluster.host.advance(400);
      cluster.revive('region-1');
      await cluster.host.advance(5_000);
    });
    expect(asked).toEqual(new Set(['region-1']));
  });

  it('when all nodes of the region are slow', async () => {
    const { cluster, db } = await setUp();
    const asked = await askedDuring(cluster, db, async () => {
      delay(cluster, 'region-1', 800);
      await cluster.host.advance(20_000);
      delay(cluster, 'region-1', 0);
      await cluster.host.advance(2_000);
    });
    expect(asked).toEqual(new Set(['region-1']));
  });
});

describe('a client leaves its home region', () => {
  it('within one and a half seconds when all of its processes are dead', async () => {
    const { cluster, db } = await setUp();
    cluster.kill('region-1');
    await cluster.host.settle();
    const set = track(db.set('k', 'v'));
    await cluster.host.advance(950);
    expect(set.done).toBe(false);
    await cluster.host.advance(550);
    expect(set.value).toMatchObject({ outcome: 'applied', region: 'region-2' });
  });

  it('within four seconds when the region stops responding', async () => {
    const { cluster, db } = await setUp();
    cluster.blackHole('region-1');
    const get = track(db.get('k'));
    await cluster.host.advance(3_000);
    expect(get.done).toBe(false);
    await cluster.host.advance(1_000);
    expect(get.value).toMatchObject({ valid: true, region: 'region-2' });
  });

  it('even if the timers of the client process always fire late', async () => {
    const { cluster, db } = await setUp();
    cluster.kill('region-1');
    await cluster.host.settle();
    const set = track(db.set('k', 'v'));
    for (let turn = 0; turn < 60; turn++) await cluster.host.pause(150);
    expect(set.value).toMatchObject({ region: 'region-2' });
  });

  it('and returns when that region is healthy again', async () => {
    const { cluster, db } = await setUp();
    cluster.kill('region-1');
    await cluster.host.advance(1_500);
    expect([db.home, db.connection?.region]).toEqual(['region-1', 'region-2']);
    // However near the other one is.
    delay(cluster, 'region-1', 80);
    cluster.revive('region-1');
    await cluster.host.advance(20_000);
    expect(db.connection?.region).toBe('region-1');
  });

  it('at startup if the region given to connect() is down', async () => {
    const cluster = new FakeCluster(layout);
    cluster.kill('region-3');
    const connecting = track(cluster.connect({ endpoints: ['ws://a'], region: 'region-3' }));
    await cluster.host.advance(1_500);
    expect([connecting.value?.home, connecting.value?.connection?.region]).toEqual(['region-3', 'region-1']);
  });
});

describe('the home region', () => {
  it('is the nearest of the regions in the endpoint list', async () => {
    const cluster = new FakeCluster(layout);
    delay(cluster, 'region-1', 80);
    delay(cluster, 'region-3', 30);
    const connecting = track(cluster.connect({ endpoints: ['ws://a', 'ws://f'] }));
    await cluster.host.advance(1_000);
    expect(connecting.value?.home).toBe('region-3');
  });

  it('is that of the first endpoint if the pings of all regions are occasionally slow', async () => {
    const cluster = new FakeCluster(layout);
    delay(cluster, 'region-1', 12);
    delay(cluster, 'region-2', 1);
    const connecting = track(cluster.connect({ endpoints: ['ws://a', 'ws://d'] }));
    // The second region's turn to be slow comes later.
    cluster.host.setTimer(3, () => {
      delay(cluster, 'region-2', 30);
    });
    await cluster.host.advance(1_000);
    expect(connecting.value?.home).toBe('region-1');
  });

  it('is that of the first endpoint if another region merely connected faster', async () => {
    const cluster = new FakeCluster(layout);
    delay(cluster, 'region-1', 180);
    const connecting = track(cluster.connect({ endpoints: ['ws://a', 'ws://d'] }));
    cluster.host.setTimer(150, () => {
      delay(cluster, 'region-1', 1);
    });
    await cluster.host.advance(1_500);
    expect(cluster.dials.slice(0, 2)).toEqual(['a', 'd']);
    expect(connecting.value?.home).toBe('region-1');
  });

  it('is that of the first endpoint if the others are at a similar distance or do not respond', async () => {
    const cluster = new FakeCluster(layout);
    cluster.blackHole('region-3');
    const connecting = track(cluster.connect({ endpoints: ['ws://a', 'ws://d', 'ws://f'] }));
    await cluster.host.advance(60);
    expect(connecting.value?.home).toBe('region-1');
  });

  it('must have a known node, or a call with failover: false rejects with REGION_UNKNOWN', async () => {
    const { db } = await setUp({ region: 'elsewhere' });
    expect([db.home, db.connection?.region]).toEqual(['elsewhere', 'region-1']);
    await expect(db.set('k', 'v', { failover: false })).rejects.toMatchObject({
      code: 'REGION_UNKNOWN',
      definite: true,
      detail: expect.stringMatching(/elsewhere.*region-1, region-2, region-3/),
    });
  });
});
