/* What the clients of a region that has started empty see (I40). */
import { connectWith, type Client } from '@skerry/client';
import { expect, onTestFinished, test } from 'vitest';
import { startVirtualCluster, type VirtualCluster } from './virtual-cluster.ts';

async function start(): Promise<{ cluster: VirtualCluster; us: Client }> {
  const cluster = await startVirtualCluster({ regions: { eu: 3, us: 1, asia: 1 }, partitions: 2 });
  onTestFinished(() => cluster.close());
  const us = await cluster.connect('us');
  await us.set('plan', 'real');
  await us.counter('visits').add(7);
  await cluster.converged();
  return { cluster, us };
}

/** Starts eu empty. It reaches no other region, but its clients do. */
async function startEmpty(cluster: VirtualCluster): Promise<void> {
  cluster.stop('eu');
  const region = cluster.regions.find((one) => one.region === 'eu');
  for (const machine of region?.machines.values() ?? []) {
    machine.wipe();
    machine.bootstrap = [...(region?.members ?? [])];
  }
  cluster.cutReplication('eu');
  await cluster.restart('eu');
}

/** The empty region cannot announce the nodes of the others, so the client needs their endpoints. */
async function connectWithAllEndpoints(cluster: VirtualCluster): Promise<Client> {
  const endpoints = ['eu', 'us'].flatMap((region) => cluster.endpoints(region));
  const db = await cluster.finish(connectWith(cluster.host('eu'), { endpoints, region: 'eu' }));
  onTestFinished(() => cluster.finish(db.close()));
  return db;
}

test('an empty region refuses every call that would take a key for absent, and names declare-first', async () => {
  const { cluster, us } = await start();
  await startEmpty(cluster);
  const eu = await cluster.connect('eu', { failover: false });
  await cluster.finish(eu.set('plan-2', 'blind'));
  const brief = { timeoutMs: 500 };
  const regional = { ...brief, scope: 'region' } as const;
  const calls: Record<string, () => Promise<unknown>> = {
    get: () => eu.get('plan', brief),
    globalGet: () => eu.get('plan', { ...brief, regions: 'global' }),
    counter: () => eu.counter('visits').get(brief),
    partialList: () => eu.list('plan', brief),
    history: () => eu.history('plan', brief),
    swap: () => eu.swap('plan', 'default', null, brief),
    regionalSwap: () => eu.swap('plan', 'default', null, regional),
    condition: () =>
      eu.txn({ if: [{ key: 'plan', value: null }], then: [{ set: 'plan', value: 'default' }] }, regional),
    readingTxn: () => eu.txn({ then: [{ get: 'plan' }] }, brief),
    take: () => eu.boundedCounter('stock').take(1, brief),
  };
  for (const [name, call] of Object.entries(calls))
    await expect(cluster.finish(call()), name).rejects.toThrow('skerry region declare-first');

  const waiting = eu.get('plan', { timeoutMs: 30_000 });
  cluster.heal();
  expect(await cluster.finish(waiting)).toMatchObject({ value: 'real', region: 'eu' });
  await cluster.converged();
  expect((await us.get('plan')).value).toBe('real');
});

test('an empty region serves local reads, blind writes and the keys that it has, marked behind', async () => {
  const { cluster } = await start();
  await startEmpty(cluster);
  const eu = await cluster.connect('eu');
  const here = { region: 'eu', behind: true };
  expect(await eu.get('plan', { consistent: false })).toMatchObject({ ...here, value: null });
  expect(await eu.list('', { consistent: false })).toMatchObject({ ...here, entries: [] });
  expect(await eu.set('a', 'blind')).toMatchObject(here);
  expect(await eu.set('b', 'blind', { consistent: false })).toMatchObject(here);
  expect(await eu.txn({ then: [{ set: 'c', value: 'blind' }] })).toMatchObject(here);
  expect(await eu.delete('c')).toMatchObject(here);
  expect(await eu.get('a')).toMatchObject({ ...here, value: 'blind' });
});

test.for(['before', 'after'])(
  'a client that connects %s the loss repeats the refused calls in another region',
  async (when) => {
    const { cluster } = await start();
    const early = when === 'before' ? await cluster.connect('eu') : null;
    await startEmpty(cluster);
    const eu = early ?? (await connectWithAllEndpoints(cluster));
    const elsewhere = expect.not.stringMatching('eu') as unknown;
    expect(await cluster.finish(eu.get('plan'))).toMatchObject({ value: 'real', region: elsewhere });
    expect(await cluster.finish(eu.swap('plan', 'default', null))).toMatchObject({ outcome: 'refused', value: 'real' });
    expect(await cluster.finish(eu.txn({ then: [{ get: 'plan' }] }))).toMatchObject({ results: [{ value: 'real' }] });
    expect(await cluster.finish(eu.get('plan', { consistent: false }))).toMatchObject({ value: 'real' });
  },
);

test('a client that has failed over returns only once its home region is synchronized', async () => {
  const { cluster } = await start();
  const eu = await cluster.connect('eu');
  cluster.stop('eu');
  await cluster.finish(eu.get('plan'));
  await startEmpty(cluster);
  await cluster.advance(30_000);
  expect(eu.connection?.region).not.toBe('eu');
  cluster.heal();
  await cluster.advance(30_000);
  expect(eu.connection?.region).toBe('eu');
});
