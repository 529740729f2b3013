import {
  globalTicketText,
  lifeField,
  nodeFeatures,
  notAGlobalCall,
  parseGlobalTicket,
  regionRemovedFeature,
} from '@skerry/protocol';
import { describe, expect, it } from 'vitest';
import type { Client } from '../client.ts';
import type { ConnectOptions } from '../connect.ts';
import { applied, errorAnswer, FakeCluster, track } from '../testing/fake-cluster.ts';

const layout = { 'region-1': ['a', 'b'], 'region-2': ['d'], 'region-3': ['f'] };
const global = { regions: 'global' } as const;
const ticket = globalTicketText({ key: 'k', client: '1'.repeat(32) as never, sequence: 1 });
const stampMs = 0x0123_4567_89ab;

/** The nodes of the home region never respond, and all others do. */
async function setUp(
  options: Partial<ConnectOptions> = {},
  featuresOf: (node: string) => readonly string[] = () => nodeFeatures.features,
): Promise<{ cluster: FakeCluster; db: Client }> {
  const cluster = new FakeCluster(layout);
  Object.assign(cluster.host, { stampMs: () => stampMs });
  cluster.afterWelcome = (node) => [{ kind: 'features', features: featuresOf(node) }];
  cluster.onRequest = ({ node }) => (cluster.regionOf(node) === 'region-1' ? undefined : applied);
  return { cluster, db: await cluster.connect({ endpoints: ['ws://a'], ...options }) };
}

describe('a global write', () => {
  it('has a client ID of its own, which begins with the wall-clock time', async () => {
    const { cluster, db } = await setUp();
    for (const call of [db.set('k', 'v', global), db.delete('k', global), db.swap('k', 'v', null, global)])
      track<unknown>(call);
    track(db.set('k', 'v'));
    await cluster.host.settle();
    const requests = cluster.requests.map(({ request }) => request);
    const id = { client: expect.stringMatching(/^0123456789ab/), sequence: 1, answeredBelow: 1, retry: false };
    expect(requests.slice(0, 3)).toMatchObject([0, 1, 2].map(() => ({ id, regions: 'global' })));
    expect(new Set(requests.map((request) => request.id?.client)).size).toBe(4);
    expect(requests[3]?.id?.sequence).toBe(1);
  });

  it.each(['kill', 'blackHole'] as const)(
    'is retried under its ID in another region, even with failover: false: %s',
    async (how) => {
      const lifeOf = (node: string): string => lifeField(node === 'd' || node === 'f' ? 8 : 7);
      const { cluster, db } = await setUp({ failover: false }, (node) => [...nodeFeatures.features, lifeOf(node)]);
      const swapped = track(db.swap('k', 'v', null, { ...global, failover: false }));
      await cluster.host.settle();
      const { id } = cluster.last.request;
      cluster[how]('region-1');
      await cluster.host.advance(5_000);
      expect(swapped.value).toMatchObject({ outcome: 'applied', region: 'region-2' });
      expect(swapped.value).not.toHaveProperty('ticket');
      expect(cluster.last.request).toMatchObject({ regions: 'global', id: { ...id, retry: true } });
    },
  );

  it('replaces an unscoped swap that its region refuses because a second region has joined', async () => {
    const { cluster, db } = await setUp();
    cluster.onRequest = ({ request }) => (request.regions === 'global' ? applied : errorAnswer('SCOPE_REQUIRED'));
    const swapped = track(db.swap('k', 'v', null));
    await cluster.host.advance(100);
    expect([swapped.value?.outcome, db.scope]).toEqual(['applied', 'global']);
    expect(cluster.requests.map(({ request }) => [request.regions, request.id?.retry])).toEqual([
      [undefined, false],
      ['global', false],
    ]);
  });

  it('leaves a region that was rebuilt empty and knows no voters yet', async () => {
    const { cluster, db } = await setUp();
    cluster.onRequest = ({ node }) => (cluster.regionOf(node) === 'region-1' ? errorAnswer('UPGRADE_FIRST') : applied);
    const written = track(db.set('k', 'v', global));
    await cluster.host.advance(1_000);
    expect(written.value).toMatchObject({ outcome: 'applied', region: 'region-2' });
  });

  it('is not retried if the outcomes have filled their budget', async () => {
    const { cluster, db } = await setUp();
    cluster.onRequest = () => errorAnswer('OUTCOMES_FULL');
    const written = track(db.set('k', 'v', global));
    await cluster.host.advance(5_000);
    expect([written.error, cluster.requests.length]).toMatchObject([{ code: 'OUTCOMES_FULL' }, 1]);
  });

  it('follows a new home region', async () => {
    const { cluster, db } = await setUp();
    const written = track(db.set('k', 'v', global));
    await cluster.host.settle();
    db.setHome('region-3');
    await cluster.host.advance(100);
    expect(written.value).toMatchObject({ outcome: 'applied', region: 'region-3' });
  });

  it('stays in the region of inRegion', async () => {
    const { cluster, db } = await setUp();
    const written = track(db.inRegion('region-1').set('k', 'v', global));
    await cluster.host.advance(100);
    cluster.kill('region-1');
    await cluster.host.advance(5_000);
    expect([written.done, cluster.requests.length]).toEqual([false, 1]);
  });

  it('has a global ticket if it times out, is aborted, or is too old', async () => {
    const { cluster, db } = await setUp({ timeoutMs: 100 });
    const abort = new AbortController();
    const returned = track(db.set('returned', 'v', { ...global, blocking: false, timeoutMs: 100 }));
    const thrown = track(db.delete('thrown', global));
    const aborted = track(db.swap('aborted', 'v', null, { ...global, signal: abort.signal }));
    const old = track(db.set('old', 'v', global));
    await cluster.host.settle();
    const tickets = new Map(
      cluster.requests.map(({ request: { operation, id } }) => {
        const { key } = operation as { readonly key: string };
        return [key, globalTicketText({ key, client: id?.client as never, sequence: 1 })];
      }),
    );
    cluster.requests
      .find(({ request }) => 'key' in request.operation && request.operation.key === 'old')
      ?.answer(errorAnswer('OUTCOME_UNKNOWN'));
    abort.abort();
    await cluster.host.advance(5_000);
    expect(parseGlobalTicket(returned.value?.ticket ?? '')?.key).toBe('returned');
    expect(returned.value).toMatchObject({ outcome: 'undecided', ticket: tickets.get('returned') });
    expect([thrown.error, aborted.error, old.error]).toMatchObject([
      { code: 'TIMEOUT', outcome: 'undecided', definite: false, ticket: tickets.get('thrown') },
      { code: 'ABORTED', definite: false, ticket: tickets.get('aborted') },
      { code: 'OUTCOME_UNKNOWN', definite: false, ticket: tickets.get('old') },
    ]);
  });
});

const calls: Readonly<Record<string, (db: Client) => Promise<unknown>>> = {
  get: (db) => db.get('k', global),
  swap: (db) => db.swap('k', 'v', null, global),
  resolve: (db) => db.resolve(ticket),
};

describe.each(Object.entries(calls))('a global %s', (_, call) => {
  it('fails over, even with failover: false', async () => {
    const { cluster, db } = await setUp({ failover: false });
    const called = track(call(db));
    await cluster.host.settle();
    cluster.blackHole('region-1');
    await cluster.host.advance(5_000);
    expect(called.value).toMatchObject({ valid: true, region: 'region-2' });
  });

  it('leaves a region that was removed', async () => {
    const { cluster, db } = await setUp({}, (node) => [
      ...nodeFeatures.features,
      ...(node === 'a' || node === 'b' ? [regionRemovedFeature] : []),
    ]);
    const called = track(call(db));
    await cluster.host.advance(3_000);
    expect(called.value).toMatchObject({ valid: true, region: 'region-2' });
  });
});

describe("regions: 'global' is refused before anything is sent", () => {
  // Each directive proves that the types refuse the call too. They cannot tell which transactions can be global.
  const others: Readonly<Record<string, (db: Client) => unknown>> = {
    txn: (db) => db.txn({ then: [{ set: 'k', value: 'v' }] }, global),
    // @ts-expect-error -- see above
    list: (db) => db.list('', global),
    // @ts-expect-error -- see above
    deletePrefix: (db) => db.deletePrefix('p/', global),
    // @ts-expect-error -- see above
    expire: (db) => db.expire('k', 1, global),
    // @ts-expect-error -- see above
    counter: (db) => db.counter('k').add(1, global),
    // @ts-expect-error -- see above
    map: (db) => db.map('k').get(global),
    // @ts-expect-error -- see above
    document: (db) => db.document('k').get(global),
    // @ts-expect-error -- see above
    receipt: (db) => db.receipt('region-1:0:5f0c9a7be214-1').wait(global),
    // @ts-expect-error -- see above
    replicated: (db) => db.replicated(global),
    // @ts-expect-error -- see above
    rollback: (db) => db.rollback('k', global),
    // @ts-expect-error -- see above
    deleteChangeRule: (db) => db.deleteChangeRule({ kind: 'freeze', name: 'f' }, global),
    'a past value': (db) => db.get('k', { ...global, revision: 1 }),
  };

  async function refusalOf(call: (db: Client) => unknown): Promise<unknown> {
    const { cluster, db } = await setUp({ onWarning: () => {} });
    const called = track((async () => call(db))());
    await cluster.host.settle();
    expect(cluster.requests).toEqual([]);
    return called.error;
  }

  it.each(Object.entries(others))('by %s', async (_, call) => {
    expect(await refusalOf(call)).toMatchObject({ code: 'BAD_REQUEST', detail: notAGlobalCall });
  });

  it.each([{ consistent: false }, { lease: 'l' }])('together with %o', async (options) => {
    const detail = expect.stringContaining("regions: 'global' cannot be combined with");
    expect(await refusalOf((db) => db.set('k', 'v', { ...global, ...options }))).toMatchObject({ detail });
  });

  it('by connect', async () => {
    // @ts-expect-error -- a default would also apply to the calls that cannot be global
    await expect(setUp(global)).rejects.toMatchObject({ code: 'BAD_REQUEST', detail: notAGlobalCall });
  });
});
