import { lifeField, nodeFeatures, partitionOf, type Answer } from '@skerry/protocol';
import { describe, expect, it } from 'vitest';
import type { SkerryError } from '../errors.ts';
import type { Client } from '../client.ts';
import type { ConnectOptions } from '../connect.ts';
import { applied, errorAnswer, FakeCluster, keyAnswer, track } from '../testing/fake-cluster.ts';

const layout = { 'region-1': ['a', 'b', 'c'], 'region-2': ['d', 'e'], 'region-3': ['f'] };
const value = new TextEncoder().encode('v');
const got: Answer = keyAnswer({ value, version: '1' });
const answer = (operation: { kind: string }): Answer | undefined =>
  operation.kind === 'get' ? got : operation.kind === 'set' ? applied : undefined;

/** After so long the client is elsewhere when all nodes of its region are dead. */
const goneMs = 1_300;

async function setUp(options: Partial<ConnectOptions> = {}): Promise<{ cluster: FakeCluster; db: Client }> {
  const cluster = new FakeCluster(layout);
  const db = await cluster.connect({ endpoints: ['ws://a'], ...options });
  cluster.onRequest = ({ request }) => answer(request.operation);
  return { cluster, db };
}

describe('a write whose connection was lost', () => {
  /** The first attempt goes to life 7. Resolves to the outcome and the number of attempts. */
  async function continueIn(life: number, regions: FakeCluster['layout'] = layout): Promise<unknown[]> {
    const cluster = new FakeCluster(regions);
    cluster.afterWelcome = (node) => [
      { kind: 'features', features: [...nodeFeatures.features, lifeField(node === 'a' ? 7 : life)] },
    ];
    const db = await cluster.connect({ endpoints: ['ws://a'] });
    cluster.onRequest = ({ node }) => (node === 'a' ? undefined : applied);
    const sent = track(db.set('k', 'v'));
    await cluster.host.settle();
    cluster.dead.add('a');
    cluster.cut('a');
    await cluster.host.advance(500);
    return [(sent.value ?? (sent.error as SkerryError | undefined))?.outcome, cluster.requests.length];
  }

  it('is retried in the same life of its region', async () => {
    expect(await continueIn(7)).toEqual(['applied', 2]);
  });

  it('is undecided in another region of that name', async () => {
    expect(await continueIn(8)).toEqual(['undecided', 1]);
  });

  it('is retried in a later life of the only region', async () => {
    expect(await continueIn(8, { 'region-1': ['a', 'b'] })).toEqual(['applied', 2]);
  });

  it('waits while the next node knows no life', async () => {
    expect(await continueIn(0)).toEqual([undefined, 1]);
  });
});

describe('when its region is down, a client', () => {
  it.each([
    ['kill', goneMs],
    ['blackHole', 3_600],
  ] as const)('gets responses from another region in time: %s', async (how, withinMs) => {
    const { cluster, db } = await setUp();
    cluster[how]('region-1');
    const read = track(db.get('k'));
    await cluster.host.advance(withinMs);
    expect(read.value).toMatchObject({ valid: true, value: 'v' });
    expect(db.connection).toMatchObject({ region: 'region-2' });
    const written = track(db.set('k', 'w'));
    await cluster.host.settle();
    expect(written.value).toMatchObject({ outcome: 'applied' });
  });

  it('reports a write that was already sent as undecided, and does not retry it elsewhere', async () => {
    const { cluster, db } = await setUp();
    cluster.onRequest = () => undefined;
    const sent = track(db.set('k', 'v'));
    await cluster.host.settle();
    const { id } = cluster.last.request;
    cluster.kill('region-1');
    await cluster.host.advance(goneMs);
    expect(sent.error).toMatchObject({
      code: 'TIMEOUT',
      outcome: 'undecided',
      ticket: `region-1:${partitionOf('k', 4)}:${id?.client}:1`,
    });
    expect(cluster.requests.length).toBe(1);
    cluster.onRequest = ({ request }) => answer(request.operation);
    void db.set('k', 'v');
    await cluster.host.settle();
    expect(cluster.last).toMatchObject({ node: 'd', request: { id: { sequence: 1, retry: false } } });
    expect(cluster.last.request.id?.client).not.toBe(id?.client);
  });

  it('sends unsent writes and unfinished reads to the failover region', async () => {
    const { cluster, db } = await setUp();
    cluster.onRequest = ({ node }) => (cluster.regionOf(node) === 'region-1' ? undefined : got);
    const read = track(db.get('k'));
    await cluster.host.settle();
    cluster.kill('region-1');
    await cluster.host.settle();
    const unsent = track(db.set('k', 'v'));
    await cluster.host.advance(goneMs);
    expect(read.value).toMatchObject({ value: 'v' });
    expect(unsent.done).toBe(true);
    expect(cluster.requests.map(({ node }) => node)).toEqual(['a', 'd', 'd']);
  });

  it('sends a write to the failover region if its own region definitely refused it', async () => {
    const { cluster, db } = await setUp();
    cluster.onRequest = ({ node }) => (cluster.regionOf(node) === 'region-1' ? errorAnswer('NO_LEADER') : applied);
    const set = track(db.set('k', 'v'));
    await cluster.host.settle();
    cluster.kill('region-1');
    await cluster.host.advance(1_300);
    expect(set.value).toMatchObject({ outcome: 'applied' });
    expect(cluster.last).toMatchObject({ node: 'd', request: { id: { retry: false } } });
  });

  it('does not retry an administrative call in another region', async () => {
    const { cluster, db } = await setUp();
    const moved = track(db.transferLeadership());
    await cluster.host.settle();
    cluster.blackHole('region-1');
    void db.get('k');
    await cluster.host.advance(4_000);
    expect(db.connection?.region).toBe('region-2');
    expect(moved.error).toMatchObject({ code: 'CONNECTION_LOST', definite: false });
  });

  it('fails over to the third region if the second is down too', async () => {
    const { cluster, db } = await setUp();
    cluster.kill('region-1');
    cluster.blackHole('region-2');
    const read = track(db.get('k'));
    await cluster.host.advance(goneMs);
    expect(read.value).toMatchObject({ valid: true });
    expect(cluster.last.node).toBe('f');
  });

  it('waits if all regions are down, and uses the first that recovers', async () => {
    const { cluster, db } = await setUp();
    for (const region of Object.keys(layout)) cluster.kill(region);
    const read = track(db.get('k'));
    await cluster.host.advance(20_000);
    expect(read.done).toBe(false);
    cluster.revive('region-3');
    await cluster.host.advance(2_000);
    expect(read.value).toMatchObject({ valid: true });
    expect(db.connection?.region).toBe('region-3');
  });

  it('fails over to a region without leaders only after waiting for a region that has leaders', async () => {
    const { cluster, db } = await setUp();
    cluster.leaderless.add('d').add('e');
    cluster.blackHole('region-3');
    cluster.kill('region-1');
    const read = track(db.get('k'));
    await cluster.host.advance(3_900);
    expect(read.done).toBe(false);
    await cluster.host.advance(300);
    expect(db.connection?.region).toBe('region-2');
    expect(read.done).toBe(true);
  });

  it('calls onMove with the new region', async () => {
    const moves: string[] = [];
    const { cluster } = await setUp({
      onMove: (region) => {
        moves.push(region);
      },
    });
    cluster.kill('region-1');
    await cluster.host.advance(goneMs);
    expect(moves).toEqual(['region-2']);
  });

  it('restarts a watch with the current state of the new region', async () => {
    const { cluster, db } = await setUp();
    const batches: unknown[] = [];
    void (async () => {
      for await (const { cursor, resetBegins } of db.watch('k')) batches.push([cursor, resetBegins]);
    })();
    await cluster.host.settle();
    cluster.last.answer({ kind: 'watch', events: [], cursor: 'region-1:7' });
    await cluster.host.settle();
    cluster.kill('region-1');
    await cluster.host.advance(goneMs);
    expect(cluster.last).toMatchObject({ node: 'd', request: { operation: { kind: 'watch', cursor: '' } } });
    cluster.last.answer({ kind: 'watch', events: [], cursor: 'region-2:3', reset: 'last' });
    await cluster.host.settle();
    cluster.cut('d');
    await cluster.host.advance(10);
    expect(cluster.last).toMatchObject({ node: 'e', request: { operation: { cursor: 'region-2:3' } } });
    expect(batches).toEqual([
      ['region-1:7', undefined],
      ['region-2:3', true],
    ]);
  });
});

describe('a client does not fail over', () => {
  it('while one node of its region responds, even if that node is dialed last', async () => {
    const cluster = new FakeCluster({ 'region-1': ['a', 'b', 'c', 'w', 'x', 'y'], 'region-2': ['d'] });
    const db = await cluster.connect({ endpoints: ['ws://a'] });
    cluster.onRequest = () => got;
    cluster.dead.add('a');
    for (const node of ['b', 'c', 'w', 'x']) cluster.silent.add(node);
    cluster.cut('a');
    const read = track(db.get('k'));
    await cluster.host.advance(290);
    expect(read.done).toBe(false);
    await cluster.host.advance(4_000);
    expect(read.value).toMatchObject({ valid: true });
    expect(db.connection).toMatchObject({ region: 'region-1', node: 'y' });
  });

  it('during a brief outage, and later closes its standby connection', async () => {
    const { cluster, db } = await setUp();
    cluster.onRequest = () => undefined;
    const set = track(db.set('k', 'v'));
    await cluster.host.settle();
    cluster.kill('region-1');
    await cluster.host.advance(120);
    cluster.onRequest = () => applied;
    cluster.revive('region-1');
    await cluster.host.advance(500);
    expect(set.value).toMatchObject({ outcome: 'applied' });
    expect(cluster.requests.map(({ node }) => cluster.regionOf(node))).toEqual(['region-1', 'region-1']);
    expect(cluster.openAt('region-2')).toBe(1);
    await cluster.host.advance(10_100);
    expect(cluster.openAt('region-2')).toBe(0);
  });

  it('when its region has no quorum: blocking calls wait, and local reads succeed', async () => {
    const { cluster, db } = await setUp();
    cluster.onRequest = ({ request }) =>
      (request.operation as { consistent: boolean }).consistent ? errorAnswer('NO_LEADER') : got;
    const strong = track(db.set('k', 'v'));
    await cluster.host.advance(20_000);
    const local = track(db.get('k', { consistent: false }));
    await cluster.host.settle();
    expect(strong.done).toBe(false);
    expect(local.value).toMatchObject({ valid: true });
    expect(db.connection?.region).toBe('region-1');
    expect(new Set(cluster.requests.map(({ node }) => cluster.regionOf(node)))).toEqual(new Set(['region-1']));
  });

  it('because of a pause of its own process', async () => {
    const { cluster, db } = await setUp();
    cluster.kill('region-1');
    await cluster.host.advance(150);
    expect(cluster.openAt('region-2')).toBe(1);
    cluster.revive('region-1');
    await cluster.host.pause(3_000);
    await cluster.host.advance(200);
    expect(db.connection?.region).toBe('region-1');
  });

  it('if there is no other region, and its write waits for the region to recover', async () => {
    const cluster = new FakeCluster({ 'region-1': ['a'] });
    const db = await cluster.connect({ endpoints: ['ws://a'] });
    cluster.kill('region-1');
    const set = track(db.set('k', 'v'));
    await cluster.host.advance(10_000);
    cluster.revive('region-1');
    cluster.onRequest = () => applied;
    await cluster.host.advance(1_100);
    expect(set.value).toMatchObject({ outcome: 'applied' });
  });
});

describe('tickets, receipts and leases stay with their region:', () => {
  const lost = async (): Promise<{ cluster: FakeCluster; db: Client; ticket: string }> => {
    const { cluster, db } = await setUp();
    cluster.onRequest = () => undefined;
    const sent = track(db.set('k', 'v'));
    await cluster.host.settle();
    cluster.kill('region-1');
    await cluster.host.advance(goneMs);
    cluster.onRequest = ({ request }) => answer(request.operation);
    return { cluster, db, ticket: (sent.error as SkerryError).ticket ?? '' };
  };

  it('resolve() waits for the region that received the write, while other calls use the failover region', async () => {
    const { cluster, db, ticket } = await lost();
    const resolved = track(db.resolve(ticket));
    await cluster.host.advance(5_000);
    expect(resolved.done).toBe(false);
    cluster.onRequest = ({ request }) => (request.operation.kind === 'resolve' ? applied : answer(request.operation));
    cluster.revive('region-1');
    await cluster.host.advance(1_100);
    expect(resolved.value).toMatchObject({ outcome: 'applied' });
    expect(cluster.regionOf(cluster.last.node)).toBe('region-1');
    void db.get('k');
    await cluster.host.settle();
    expect(cluster.last.node).toBe('d');
  });

  it('a resolve() that is in flight during an outage is retried in the same region', async () => {
    const { cluster, db } = await setUp();
    const resolved = track(db.resolve(`region-1:0:${'0'.repeat(32)}:1`));
    await cluster.host.settle();
    cluster.kill('region-1');
    await cluster.host.advance(goneMs);
    expect(db.connection?.region).toBe('region-2');
    cluster.revive('region-1');
    await cluster.host.advance(1_100);
    expect(cluster.requests.map(({ node }) => cluster.regionOf(node))).toEqual(['region-1', 'region-1']);
    cluster.last.answer(applied);
    await cluster.host.settle();
    expect(resolved.value).toMatchObject({ outcome: 'applied' });
  });

  it('a receipt is queried in the region that issued it', async () => {
    const { cluster, db } = await lost();
    cluster.revive('region-1');
    cluster.onRequest = () => ({ kind: 'receipt', state: 'promoted', version: '1', timeout: false });
    const state = track(db.receipt('region-1:0:00000000000a-1').state());
    await cluster.host.advance(50);
    expect(state.value).toMatchObject({ state: 'promoted' });
    expect(cluster.regionOf(cluster.last.node)).toBe('region-1');
  });

  it('a lease is renewed only in its region, and is lost when its TTL passes', async () => {
    const { cluster, db } = await setUp();
    cluster.onRequest = ({ request }) =>
      request.operation.kind.startsWith('lease')
        ? { kind: 'lease', timeout: false, outcome: 'applied', ttlMs: 3_000 }
        : answer(request.operation);
    const granted = track(db.lease(3_000, { key: 'k' }));
    await cluster.host.settle();
    cluster.kill('region-1');
    await cluster.host.advance(2_900);
    expect(granted.value?.held).toBe(true);
    await cluster.host.advance(200);
    expect(granted.value?.lost.aborted).toBe(true);
    const asked = cluster.requests.filter(({ request }) => request.operation.kind.startsWith('lease'));
    expect(new Set(asked.map(({ node }) => cluster.regionOf(node)))).toEqual(new Set(['region-1']));
  });

  it('resolve() sends a ticket from an unknown region to the current region, which returns TICKET_UNKNOWN', async () => {
    const { cluster, db } = await setUp();
    cluster.onRequest = () => errorAnswer('TICKET_UNKNOWN');
    const resolved = track(db.resolve(`elsewhere:0:${'0'.repeat(32)}:1`));
    await cluster.host.settle();
    expect(resolved.error).toMatchObject({ code: 'TICKET_UNKNOWN' });
    expect(cluster.last.node).toBe('a');
  });

  it('a connection that resolve() opened to the region of a write closes after 10 idle seconds', async () => {
    const { cluster, db, ticket } = await lost();
    cluster.revive('region-1');
    cluster.onRequest = () => applied;
    cluster.leaderless.add('a').add('b').add('c');
    void db.resolve(ticket);
    await cluster.host.advance(100);
    expect(cluster.openAt('region-1')).toBe(1);
    await cluster.host.advance(9_000);
    expect(cluster.openAt('region-1')).toBe(1);
    await cluster.host.advance(1_500);
    expect(cluster.openAt('region-1')).toBe(0);
  });
});

describe('endpoints of several regions', () => {
  it('are assigned to regions by their handshakes, even with discover: false', async () => {
    const { cluster, db } = await setUp({ endpoints: ['ws://a', 'ws://d'], discover: false });
    expect(db.connection?.region).toBe('region-1');
    cluster.onRequest = ({ request }) => (request.operation.kind === 'get' ? got : undefined);
    const write = track(db.set('k', 'v'));
    await cluster.host.settle();
    cluster.kill('region-1');
    const read = track(db.get('k'));
    await cluster.host.advance(goneMs);
    expect([write.error, read.value]).toMatchObject([
      { outcome: 'undecided', ticket: expect.stringMatching(/^region-1:/) },
      { valid: true },
    ]);
    expect(cluster.requests.filter(({ request }) => request.operation.kind === 'set').map(({ node }) => node)).toEqual([
      'a',
    ]);
    expect(db.connection).toMatchObject({ region: 'region-2', node: 'd' });
    expect(new Set(cluster.dials)).toEqual(new Set(['a', 'd']));
  });

  it('are tried in their order if the first region is down at the start', async () => {
    const cluster = new FakeCluster(layout);
    cluster.kill('region-1');
    const db = await cluster.connect({ endpoints: ['ws://a', 'ws://b', 'ws://f', 'ws://d'] });
    expect(db.connection?.region).toBe('region-3');
  });

  it('allow a failover even if the nodes announce no regions', async () => {
    const cluster = new FakeCluster({ 'region-1': ['a'], 'region-2': ['d'] });
    cluster.welcome = (node) => cluster.welcomeOf(node, { regions: [] });
    const db = await cluster.connect({ endpoints: ['ws://a', 'ws://d'] });
    const write = track(db.set('k', 'v'));
    await cluster.host.settle();
    cluster.kill('region-1');
    await cluster.host.advance(goneMs);
    expect(db.connection?.region).toBe('region-2');
    expect(write.error).toMatchObject({ outcome: 'undecided' });
    expect(cluster.requests.length).toBe(1);
  });
});
