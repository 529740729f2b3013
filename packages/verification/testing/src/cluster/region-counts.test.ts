/* Calls with `regions` have the same outcome in every form, and report only what enough regions have (I19). */
import type { Client } from '@skerry/client';
import { describe, expect, test } from 'vitest';
import type { VirtualClusterOptions } from './options.ts';
import { startVirtualCluster, type VirtualCluster } from './virtual-cluster.ts';

const latencyMs = 50;
const placed = { regions: { eu: 2, us: 1, ap: 1 }, partitions: 3, replication: 1 };

async function start(options: VirtualClusterOptions = {}): Promise<[VirtualCluster, Client, Client]> {
  const regions = { eu: 1, us: 1, ap: 1 };
  const cluster = await startVirtualCluster({ regions, history: false, latencyMs, ...options });
  return [cluster, await cluster.connect('eu'), await cluster.connect('us')];
}

describe("with `regions: 'all'`", () => {
  const all = { regions: 'all', blocking: false, timeoutMs: 1_000 } as const;

  test('a transaction without a condition is applied and then times out, like a write, if a region is down', async () => {
    const [cluster, eu] = await start({ partitions: 2 });
    await eu.set('c', 'v');
    cluster.stop('ap');
    const steps = [{ set: 'b', value: 'v' }, { delete: 'c' }, { counter: 'd', add: 1 }];
    const calls: Promise<unknown>[] = [eu.set('a', 'v', all), ...steps.map((step) => eu.txn({ then: [step] }, all))];
    calls.push(eu.txn({ then: ['e', 'f', 'g'].map((key) => ({ set: key, value: 'v' })) }, all));
    for (const response of await cluster.finish(Promise.all(calls)))
      expect(response).toMatchObject({ outcome: 'applied', timeout: true, replicatedTo: ['eu', 'us'] });
    expect((await eu.list('')).entries.map(({ key }) => key).join('')).toBe('abdefg');
  });

  test('such a transaction still removes what is on its way, and keeps a value that was renewed elsewhere', async () => {
    const [cluster, eu, us] = await start({ partitions: 2 });
    await us.counter('renewed').add(5, { expiresInMs: 1_000 });
    await cluster.advance(500);
    cluster.cut('eu');
    await us.expire('renewed', null);
    await cluster.advance(1_000);
    await us.setOf('late').add('x');
    const steps = [{ delete: 'late' }, { counter: 'renewed', add: 1 }];
    const unread = await cluster.finish(eu.txn({ then: steps }, all));
    expect(unread).toMatchObject({ outcome: 'notApplied', timeout: true });
    const calls = steps.map((step) => eu.txn({ then: [step] }, { regions: 'all' }));
    cluster.heal();
    await cluster.finish(Promise.all(calls));
    expect((await us.list('')).entries.map(({ key }) => key)).toEqual(['renewed']);
    expect((await us.counter('renewed').get()).value).toBe(6n);
  });
});

describe("with `regions: 'majority'`", () => {
  const majority = { regions: 'majority' } as const;
  const regional = { ...majority, scope: 'region' } as const;
  const reads: Readonly<Record<string, (db: Client) => Promise<unknown>>> = {
    get: async (db) => (await db.get('k', majority)).value,
    list: async (db) => (await db.list('k', majority)).entries[0]?.value,
    swap: async (db) => (await db.swap('k', 'other', null, regional)).value,
    'failed condition': async (db) =>
      (await db.txn({ if: [{ key: 'k', version: null }], else: [{ get: 'k' }] }, regional)).results[0]?.value,
    set: async (db) => (await db.setOf('set').values(majority)).value?.join(),
  };

  test.each([
    ['one partition', {}],
    ['placed partitions', placed],
  ])('a read or failed condition reports a write only once another region has it, with %s', async (_, options) => {
    const [cluster, eu, us] = await start(options);
    await eu.setOf('set').add('first');
    for (const [name, read] of Object.entries(reads)) {
      await cluster.advance(500);
      const reading = read(eu);
      // The write commits just before the other regions' positions arrive.
      await cluster.advance(2 * latencyMs - 10);
      await (name === 'set' ? eu.setOf('set').remove('first') : eu.set('k', name));
      const seen = await cluster.finish(reading);
      expect(seen, name).toBe(name === 'set' ? '' : name);
      const there = name === 'set' ? (await us.setOf('set').values()).value?.join() : (await us.get('k')).value;
      expect(there, name).toBe(seen);
    }
  });

  test('a read of a key that a majority has takes one round trip, also while other keys are written', async () => {
    const [cluster, eu] = await start();
    await Promise.all([eu.set('k', 'v'), eu.setOf('set').add('x')]);
    for (const [name, read] of Object.entries(reads)) {
      await cluster.advance(500);
      const [startMs, reading] = [cluster.nowMs, read(eu)];
      await cluster.advance(2 * latencyMs - 10);
      if (name !== 'list') await eu.set('other', name);
      await cluster.finish(reading);
      expect(cluster.nowMs - startMs, name).toBeLessThan(3 * latencyMs);
    }
  });

  test('a read times out if it cannot pass the write on', async () => {
    const [cluster, eu] = await start();
    const reading = eu.get('k', { ...majority, blocking: false, timeoutMs: 1_000 });
    await cluster.advance(2 * latencyMs - 10);
    await eu.set('k', 'v');
    await cluster.advance(20);
    cluster.cut('eu');
    expect(await cluster.finish(reading)).toMatchObject({ timeout: true, value: null });
  });
});
