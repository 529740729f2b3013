import { partitionOf } from '@skerry/protocol';
import { describe, expect, test } from 'vitest';
import { cleanedUp, temporaryDirectory } from '../../support/harness/cleanup.ts';
import { skerryBin } from '../../support/harness/cli.ts';
import { hasNatsServer } from '../../support/harness/nats-broker.ts';
import { plantedBin } from '../../support/harness/planted-build.ts';
import { Region } from '../../support/harness/region.ts';
import { pause, until } from '../../support/harness/until.ts';
import { Drill, leaseMs, type Bug } from './drill.ts';

const bugs: readonly (readonly [string, Bug])[] = [
  ['an exception for remote writes', { kind: 'throw', onlyRemote: true }],
  ['an exception everywhere', { kind: 'throw' }],
  ['an endless loop', { kind: 'loop', onlyRemote: true }],
];

describe('three regions of one node', () => {
  test.for(bugs)('resume after %s with every write and lease on a corrected build', async ([, bug]) => {
    const drill = await Drill.start(bug);
    await drill.halt();
    // The halt must outlast the lease.
    await Promise.all([drill.expectServiceDuringHalt(), pause(leaseMs)]);
    await drill.resumeWithCorrectedBuild();
    await drill.expectRecovered();
  });

  // `drill.system.test.ts` has the first bug.
  test.for(bugs.slice(1))('recover from %s by the manual', async ([, bug]) => {
    const drill = await Drill.start(bug);
    await drill.halt();
    await drill.expectServiceDuringHalt();
    await drill.recoverByManual();
    await drill.expectRecovered();
  });

  // The streams need a real server.
  test.skipIf(!hasNatsServer)(
    'recover by the manual over NATS, whose streams still have the bad write (skipped without nats-server)',
    async () => {
      const drill = await Drill.start({ kind: 'throw', onlyRemote: true }, 'nats');
      await drill.halt();
      await drill.recoverByManual();
      await drill.expectRecovered();
    },
  );
});

describe('a region of three nodes', () => {
  const bug = { kind: 'throw', value: 'poison' } as const;

  async function rolesOf(region: Region, partition: number): Promise<(string | undefined)[]> {
    return Promise.all(region.nodes.map(async (node) => (await node.status())?.partitions[partition]?.role));
  }

  test('stays available through every node when only its leader halts', async () => {
    const region = cleanedUp(await Region.plan());
    const faulty = region.node('n1');
    faulty.start({ bin: plantedBin(temporaryDirectory(), bug), args: ['--new-region'] });
    for (const node of region.others(faulty)) node.start({ args: ['--new-region'] });
    await region.ready();
    await faulty.order('/admin/transfer', { to: 'n1' });
    await region.leader([faulty]);
    const db = await region.client([faulty], { discover: false });
    expect(await db.set('key', 'poison')).toMatchObject({ valid: true });
    await region.leader(region.others(faulty));
    expect((await rolesOf(region, 0))[0]).toBe('halted');
    await db.counter('orders').add(1);
    expect([(await db.get('key')).value, (await db.counter('orders').get()).value]).toEqual(['poison', 1n]);

    await faulty.stop();
    faulty.start({ bin: skerryBin });
    await region.ready();
    await region.settled();
    expect((await db.counter('orders').get({ consistent: false })).value).toBe(1n);
    expect(await rolesOf(region, 0)).not.toContain('halted');
  });

  test.for([
    ['coordinator', 0],
    ['other participant', 1],
  ] as const)('applies a transaction once and whole after its %s has halted inside it', async ([, halting]) => {
    const keyIn = (partition: number, name: string): string =>
      Array.from({ length: 64 }, (_, at) => `${name}${at}`).find((key) => partitionOf(key, 2) === partition) ?? '';
    const [keys, otherKey] = [[keyIn(0, 'txn'), keyIn(1, 'txn')], keyIn(1 - halting, 'other')];
    const values = keys.map((_, partition) => (partition === halting ? 'poison' : 'fine'));
    const region = cleanedUp(
      await Region.plan({ bin: plantedBin(temporaryDirectory(), bug), settings: { partitions: 2 } }),
    );
    for (const node of region.nodes) node.start({ args: ['--new-region'] });
    await region.ready();
    await region.finalized();
    const db = await region.client();
    let isAnswered = false;
    const then = keys.map((key, at) => ({ set: key, value: values[at] ?? '' }));
    const transaction = db.txn({ then }).finally(() => (isAnswered = true));
    await until('all replicas to halt', async () =>
      (await rolesOf(region, halting)).every((role) => role === 'halted'),
    );
    expect(await db.set(otherKey, 'available')).toMatchObject({ valid: true });
    expect(isAnswered).toBe(false);
    for (const node of region.nodes)
      await until(`${node.name} to log the key`, () => node.log.includes(keys[halting] ?? ''));

    for (const node of region.nodes) {
      await node.stop();
      node.start({ bin: skerryBin });
      await until(
        `${node.name} to let the update continue`,
        async () => (await node.readiness('rolling')).status === 200,
      );
    }
    expect(await transaction).toMatchObject({ valid: true });
    await region.settled();
    expect(await Promise.all(keys.map(async (key) => (await db.get(key)).value))).toEqual(values);
    // The transaction has released its locks.
    for (const key of keys) expect(await db.delete(key)).toMatchObject({ valid: true });
  });
});
