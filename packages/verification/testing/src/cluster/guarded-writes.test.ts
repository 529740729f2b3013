/* Conditional writes on real nodes: the deadline that a swap keeps, and deletes that a version guards. */
import type { Client } from '@skerry/client';
import { contentVersionOf } from '@skerry/protocol';
import { beforeAll, describe, expect, test } from 'vitest';
import { startVirtualCluster, type VirtualCluster } from './virtual-cluster.ts';

const hour = { expiresInMs: 3_600_000 };

describe.each([8, 9])('at cluster version 0.%i', (release) => {
  let cluster: VirtualCluster;
  let eu: Client;
  let us: Client;

  beforeAll(async () => {
    cluster = await startVirtualCluster({ regions: { eu: 1, us: 1 }, partitions: 2, release });
    [eu, us] = [await cluster.connect('eu', { scope: 'region' }), await cluster.connect('us')];
    return () => cluster.close();
  });

  describe.each([1, 'global'] as const)('a swap with regions: %s', (regions) => {
    const swap = (key: string, [to, from]: [string, string | null], options = {}) =>
      cluster.finish(eu.swap(key, to, from, { regions, ...options }));

    test('keeps the deadline of a live value, unless it names one or null', async () => {
      const key = `kept/${regions}`;
      await swap(key, ['a', null], hour);
      const { expiresAtMs = 0 } = await eu.expire(key, 7_200_000);
      await cluster.converged();
      expect(await swap(key, ['b', 'a'])).toMatchObject({ outcome: 'applied', expiresAtMs });
      await cluster.converged();
      expect(await us.get(key)).toMatchObject({ value: 'b', expiresAtMs });
      expect((await swap(key, ['c', 'b'], hour)).expiresAtMs).toBeLessThan(expiresAtMs);
      await swap(key, ['d', 'c'], { expiresInMs: null });
      expect((await eu.get(key)).expiresAtMs).toBeUndefined();
    });

    test('creates a permanent value over an expired one', async () => {
      const key = `created/${regions}`;
      await swap(key, ['a', null], { expiresInMs: 500 });
      await cluster.advance(2_000);
      await swap(key, ['b', null]);
      expect(await eu.get(key)).toSatisfy(({ value, expiresAtMs }) => value === 'b' && expiresAtMs === undefined);
    });
  });

  test('a swap with a lease, and the step of a transaction, replace the deadline', async () => {
    const lease = await eu.lease(60_000, { key: 'leased' });
    for (const key of ['leased', 'step']) await eu.set(key, 'a', hour);
    await eu.swap('leased', 'b', 'a', { lease: lease.id });
    await eu.txn({ if: [{ key: 'step', value: 'a' }], then: [{ set: 'step', value: 'b' }] });
    for (const key of ['leased', 'step']) expect((await eu.get(key)).expiresAtMs).toBeUndefined();
    await lease.revoke();
  });

  const writes: Record<string, (db: Client, key: string, name: string) => Promise<unknown>> = {
    map: (db, key, name) => db.map(key).update({ [name]: true }),
    counter: (db, key) => db.counter(key).add(1),
    set: (db, key, name) => db.setOf(key).add(name),
    multi: (db, key, name) => db.multi(key).set(name, { context: null }),
  };
  const entryOf = async (key: string) => (await eu.list(key, { as: 'bytes' })).entries[0]!;

  /** Returns what eu had before an older write of us arrived. */
  async function readBeforeMerge(type: string, key: string) {
    cluster.cut('us');
    await writes[type]!(us, key, 'unseen');
    await cluster.advance(50);
    await writes[type]!(eu, key, 'seen');
    const before = await entryOf(key);
    cluster.heal();
    await cluster.converged();
    expect((await entryOf(key)).version).toBe(before.version);
    return before;
  }

  test.each(Object.keys(writes))('the version of a %s cannot guard its delete, in any partitions', async (type) => {
    const key = `guarded/${type}`;
    const { version } = await readBeforeMerge(type, key);
    for (const others of [[], ['a', 'b', 'c', 'd'].map((name) => ({ set: `other/${name}`, value: '' }))])
      await expect(
        cluster.finish(eu.txn({ if: [{ key, version }], then: [...others, { delete: key }] })),
      ).rejects.toMatchObject({
        code: 'WRONG_TYPE',
        message: expect.stringContaining('without a new version'),
      });
    expect([(await entryOf(key)).version, (await eu.list('other/')).entries]).toEqual([version, []]);
  });

  test('a version cannot guard the reset of a counter, but still guards an addition', async () => {
    const key = 'reset';
    const { version } = await eu.counter(key).add(1);
    const guarded = { if: [{ key, version }] };
    await expect(eu.txn({ ...guarded, then: [{ counter: key, reset: true }] })).rejects.toThrow(
      'without a new version',
    );
    expect((await eu.txn({ ...guarded, then: [{ counter: key, add: 1 }] })).succeeded).toBe(true);
    expect((await eu.txn({ ...guarded, then: [{ delete: key }] })).succeeded).toBe(false);
  });

  test.each(Object.keys(writes))('a version with the content of a %s guards its delete', async (type) => {
    const key = `content/${type}`;
    const remove = async (entry: Awaited<ReturnType<typeof entryOf>>) =>
      (await eu.txn({ if: [{ key, version: contentVersionOf(entry) }], then: [{ delete: key }] })).succeeded;
    const before = await readBeforeMerge(type, key);
    if (release === 9) expect(await remove(before)).toBe(false);
    expect(await remove(await entryOf(key))).toBe(true);
  });

  if (release === 9)
    test('a swap keeps the deadline that the value has at its commit', async () => {
      await eu.set('raced', 'a', hour);
      const [renewed, swapped] = await Promise.all([eu.expire('raced', 7_200_000), eu.swap('raced', 'b', 'a')]);
      expect(swapped).toMatchObject({ outcome: 'applied', expiresAtMs: renewed.expiresAtMs });
    });
});
