import { encodeSchemaRecord, schemaKeys } from '@skerry/delivery-records';
import { expect, test } from 'vitest';
import { proxyOf } from './proxy.ts';
import { startVirtualCluster } from './virtual-cluster.ts';

const local = { consistent: false } as const;

async function twoRegions() {
  const cluster = await startVirtualCluster({ regions: { eu: 3, us: 1 }, partitions: 2 });
  return { cluster, eu: await cluster.connect('eu'), us: await cluster.connect('us') };
}

test('a new cluster serves calls that wait for all regions, without any time passing', async () => {
  const { cluster, eu, us } = await twoRegions();
  const { nowMs } = cluster;
  expect(await eu.set('k', 'v', { regions: 'all' })).toMatchObject({ valid: true, replicatedTo: ['eu', 'us'] });
  expect((await us.get('k')).value).toBe('v');
  expect(cluster.nowMs).toBe(nowMs);
});

test('regions stay apart during a cut, and merge their writes after it', async () => {
  const { cluster, eu, us } = await twoRegions();
  const visits = () => Promise.all([eu, us].map(async (db) => (await db.counter('visits').get()).value));
  cluster.cut('eu', 'us');
  await eu.counter('visits').add(2);
  await us.counter('visits').add(3);
  await expect(cluster.converged()).rejects.toThrow(/hold different data; eu is cut off from us/);
  expect(await visits()).toEqual([2n, 3n]);
  cluster.heal();
  await cluster.converged();
  expect(await visits()).toEqual([5n, 5n]);
});

test('a cut also keeps the clients of a region from the other region', async () => {
  const { cluster, eu } = await twoRegions();
  cluster.cut('eu');
  let hasResponse = false;
  const read = eu
    .inRegion('us')
    .get('k')
    .then(() => (hasResponse = true));
  await cluster.advance(3_000);
  expect(hasResponse).toBe(false);
  cluster.heal('eu');
  await cluster.finish(read);
});

test('a cut of the replication keeps writes in their region, and lets clients reach every region', async () => {
  const { cluster, eu, us } = await twoRegions();
  cluster.cutReplication('eu');
  await eu.set('k', 'v');
  await expect(cluster.converged()).rejects.toThrow('eu is cut off from us');
  expect((await us.get('k')).value).toBeNull();
  expect(await cluster.finish(us.inRegion('eu').get('k'))).toMatchObject({ region: 'eu', value: 'v' });
  expect(await cluster.finish(eu.inRegion('us').set('other', 'v'))).toMatchObject({ region: 'us', valid: true });
  cluster.heal('eu');
  await cluster.converged();
  expect((await us.get('k')).value).toBe('v');
});

test.each([
  ['cut', 'cutReplication'],
  ['cutReplication', 'cut'],
] as const)('clients are cut off after %s and %s', async (first, second) => {
  const { cluster, eu } = await twoRegions();
  cluster[first]('eu');
  cluster[second]('eu');
  const read = eu.inRegion('us').get('k');
  await expect(cluster.finish(read, 3_000)).rejects.toThrow('still open');
  cluster.heal();
  await cluster.finish(read);
});

test('writes travel around one cut through a third region, but do not leave an isolated region', async () => {
  const cluster = await startVirtualCluster({ regions: { eu: 1, us: 1, ap: 1 } });
  const [eu, us] = [await cluster.connect('eu'), await cluster.connect('us')];
  cluster.cut('eu');
  await eu.set('k', 'v');
  await cluster.advance(10_000);
  expect((await us.get('k')).value).toBeNull();
  cluster.heal('eu', 'ap');
  await cluster.converged();
  expect((await us.get('k')).value).toBe('v');
});

test('a cluster has not converged until a quorum-less write is committed and replicated', async () => {
  const { cluster, eu, us } = await twoRegions();
  for (const node of ['eu-1', 'eu-2']) cluster.stop(node);
  await cluster.finish(eu.set('k', 'offline', local));
  await expect(cluster.converged()).rejects.toThrow(/eu-3 has writes that are not committed; eu has no quorum/);
  await cluster.restart('eu-1');
  await cluster.converged();
  expect((await us.get('k')).value).toBe('offline');
});

test('a restarted region has its own data, and catches up with the others', async () => {
  const { cluster, eu, us } = await twoRegions();
  cluster.cut('eu');
  await eu.set('own', '1');
  cluster.stop('eu');
  cluster.heal();
  await us.set('missed', '2');
  await cluster.converged();
  await cluster.restart('eu');
  await cluster.converged();
  const { entries } = await (await cluster.connect('eu')).list('');
  expect(entries.map(({ key }) => key)).toEqual(['missed', 'own']);
});

test('a destroyed region loses what it has not replicated, and its clients fail over', async () => {
  const { cluster, eu, us } = await twoRegions();
  await eu.set('kept', '1', { regions: 'all' });
  cluster.cut('eu');
  await eu.set('lost', '2');
  cluster.destroy('eu');
  await cluster.converged();
  expect((await us.list('')).entries.map(({ key }) => key)).toEqual(['kept']);
  expect(await cluster.finish(eu.get('kept'))).toMatchObject({ region: 'us', value: '1' });
  await expect(cluster.restart('eu-1')).rejects.toThrow('was destroyed');
  await expect(cluster.connect('eu')).rejects.toThrow('was destroyed');
});

test.each(['running', 'destroyed'])(
  'a %s region is rebuilt empty and without its cuts, and votes again',
  async (state) => {
    const { cluster, eu, us } = await twoRegions();
    await eu.set('kept', '1', { regions: 'all' });
    cluster.cut('eu');
    await eu.set('lost', '2');
    if (state === 'destroyed') {
      cluster.destroy('eu');
      cluster.cut('eu');
    }
    await cluster.rebuild('eu');
    const rebuilt = await cluster.connect('eu');
    const keys = async () => (await cluster.finish(rebuilt.list(''))).entries.map(({ key }) => key);
    await cluster.converged();
    expect(await keys()).toEqual(['kept']);
    // Two voters need both.
    expect((await cluster.finish(us.swap('kept', '3', '1'))).outcome).toBe('applied');
  },
);

test('global calls survive the rebuild of every region, one after the other', async () => {
  const cluster = await startVirtualCluster({ regions: { eu: 1, us: 1, ap: 1 }, latencyMs: 20 });
  await cluster.finish((await cluster.connect('eu')).swap('k', 'a', null));
  for (const region of ['us', 'ap', 'eu']) await cluster.rebuild(region);
  const db = await cluster.connect('eu');
  expect((await cluster.finish(db.swap('k', 'b', 'a'))).outcome).toBe('applied');
});

test.each(['stop', 'destroy', 'cut'] as const)(
  'a rebuild does not wait for a vote that the other voters cannot grant after %s',
  async (fault) => {
    const cluster = await startVirtualCluster({ regions: { eu: 1, us: 1, ap: 1 } });
    cluster[fault]('ap');
    await expect(cluster.finish(cluster.rebuild('us'), 5_000)).resolves.toBeUndefined();
  },
);

test('a cut of the replication between two regions leaves their links to a third', async () => {
  const cluster = await startVirtualCluster({ regions: { eu: 1, us: 1, ap: 1 } });
  const eu = await cluster.connect('eu');
  cluster.cutReplication('eu', 'us');
  await eu.set('relayed', 'v');
  await cluster.converged({ timeoutMs: 30_000 });
  cluster.cutReplication('ap', 'us');
  await eu.set('k', 'v');
  await cluster.advance(10_000);
  expect(await cluster.finish(eu.inRegion('us').get('k'))).toMatchObject({ region: 'us', value: null });
  expect(() => cluster.cutReplication('eu', 'eu')).toThrow('two different regions');
});

test('a new client whose home region is stopped fails over within seconds', async () => {
  const { cluster } = await twoRegions();
  cluster.stop('eu');
  const startMs = cluster.nowMs;
  const db = await cluster.connect('us', { region: 'eu' });
  expect((await cluster.finish(db.get('k'))).region).toBe('us');
  expect(cluster.nowMs - startMs).toBeLessThan(5_000);
});

test.each([
  ['eu', 'first'],
  [undefined, 'second'],
])('after the clock of %s moves ahead, the %s of two concurrent writes wins', async (region, winner) => {
  const { cluster, eu, us } = await twoRegions();
  cluster.cut('eu', 'us');
  cluster.moveClock(3_600_000, region);
  await eu.set('k', 'first');
  await cluster.advance(100);
  await us.set('k', 'second');
  cluster.heal();
  await cluster.converged();
  expect((await us.get('k')).value).toBe(winner);
});

test('the timestamps of a region of several nodes follow its clock from the start, and right after each move', async () => {
  const { cluster, eu } = await twoRegions();
  for (const byMs of [0, 3_600_000, 3_600_000]) {
    cluster.moveClock(byMs);
    expect((await eu.set('k', 'v')).stamp?.wallMs).toBe(cluster.wallMs);
    await cluster.advance(1_100);
  }
});

test('nodes enforce schemas with the real validator, also after a restart', async () => {
  const cluster = await startVirtualCluster();
  const db = await cluster.connect();
  const schema = { pattern: '*.json', format: null, schema: '{"type":"integer"}', secret: false };
  await cluster.finish(db.set(schemaKeys('app/').current, encodeSchemaRecord({ schemas: [schema] })));
  await cluster.restart('local');
  await expect(cluster.finish(db.set('app/port.json', '"x"'))).rejects.toMatchObject({ code: 'SCHEMA_VIOLATION' });
  expect((await db.set('app/port.json', '80')).outcome).toBe('applied');
});

test('nodes with a bootstrap token refuse a client without it', async () => {
  const bootstrapToken = 'a-token-of-the-tests';
  const cluster = await startVirtualCluster({ bootstrapToken });
  await expect(cluster.connect()).rejects.toMatchObject({ code: 'UNAUTHENTICATED' });
  const db = await cluster.connect('local', { accessToken: bootstrapToken });
  expect((await db.set('k', 'v')).outcome).toBe('applied');
});

test('an exception in a node fails the wait of the test', async () => {
  const cluster = await startVirtualCluster();
  for (const machine of cluster.regions[0]!.machines.values())
    machine.core!.tick = () => {
      throw new Error('a bug');
    };
  await expect(cluster.advance(5_000)).rejects.toThrow('a bug');
});

test('closing a cluster ends its calls and waits', async () => {
  const { cluster, eu } = await twoRegions();
  cluster.cut('eu');
  const open = Promise.allSettled([eu.get('k', { regions: 'all' }), cluster.advance(60_000)]);
  await cluster.close();
  expect(await open).toMatchObject([{ reason: { code: 'CLOSED' } }, { reason: { message: 'the cluster is closed' } }]);
  expect(() => cluster.heal()).toThrow('the cluster is closed');
  await cluster.close();
});

test('a wrong name or number is refused with the right ones', async () => {
  const { cluster } = await twoRegions();
  expect(() => cluster.cut('eu', 'asia')).toThrow('no region "asia"; its regions are eu, us');
  expect(() => cluster.cut('eu', 'eu')).toThrow('two different regions');
  expect(() => cluster.stop('eu-4')).toThrow('it has eu (eu-1, eu-2, eu-3), us (us-1)');
  expect(() => cluster.destroy('eu-1')).toThrow('no region "eu-1"');
  expect(() => cluster.cutReplication('eu-1')).toThrow('no region "eu-1"');
  await expect(cluster.rebuild('eu-1')).rejects.toThrow('no region "eu-1"');
  expect(() => cluster.moveClock(Number.NaN)).toThrow('number of milliseconds');
  expect(() => cluster.moveClock(-1e15)).toThrow('between the years');
});

test('a proxy replaces only the members that it overrides', async () => {
  const db = await (await startVirtualCluster()).connect();
  const proxy = proxyOf(db, { delete: () => Promise.reject(new Error('scripted')) });
  await proxy.set('k', 'v');
  await expect(proxy.delete('k')).rejects.toThrow('scripted');
  expect([proxy.home, (await db.get('k')).value]).toEqual(['local', 'v']);
});
