import type { Client } from '@skerry/client';
import { describe, expect, it } from 'vitest';
import type { Machine } from '../machines/machine.ts';
import type { VirtualClusterOptions } from './options.ts';
import { startVirtualCluster, type VirtualCluster } from './virtual-cluster.ts';

const kibibyte = 1_024;
const smallDisk = { bytes: 320 * kibibyte, reserveBytes: 160 * kibibyte };
const junk = 'x'.repeat(4 * kibibyte);
const refused = { code: 'STORAGE_FULL', definite: true };

function machinesOf(cluster: VirtualCluster, name: string): Machine[] {
  const all = cluster.regions.flatMap(({ machines }) => [...machines.values()]);
  return all.filter((machine) => machine.name === name || machine.region === name);
}

/** The Raft log is scaled down with the disk. */
async function start(options: VirtualClusterOptions, small: readonly string[]): Promise<VirtualCluster> {
  const limits = { logKeepBytes: 64 * kibibyte, ...options.limits };
  const cluster = await startVirtualCluster({ history: false, ...options, limits });
  for (const name of small) for (const { disk } of machinesOf(cluster, name)) disk.setCapacity(smallDisk);
  return cluster;
}

/** Writes more than a small disk holds, and returns how many writes were refused. */
async function runAway(cluster: VirtualCluster, db: Client): Promise<number> {
  let refusedCount = 0;
  for (let at = 0; at < 100; at++) {
    await db.set(`junk/${at}`, junk).catch((error: unknown) => {
      expect(error).toMatchObject(refused);
      refusedCount++;
    });
    await cluster.advance(25);
  }
  await cluster.advance(2_000);
  return refusedCount;
}

async function keysOf(db: Client): Promise<string[]> {
  return (await db.list('', { keysOnly: true, limit: 1_000 })).entries.map(({ key }) => key);
}

describe('a region that a runaway writer in another region has filled', () => {
  it.each([
    { nodes: 1, partitions: 1, deletesIn: ['big'] },
    { nodes: 3, partitions: 2, deletesIn: ['big'] },
    { nodes: 1, partitions: 1, deletesIn: ['small', 'big'] },
    { nodes: 1, partitions: 1, deletesIn: ['big'], restarts: true },
  ])('keeps its leases, and takes writes again after the keys are deleted: %j', async (variant) => {
    const { nodes, deletesIn, restarts = false, ...options } = variant;
    const cluster = await start({ regions: { big: 1, small: nodes }, ...options }, ['small']);
    const [big, small] = [await cluster.connect('big'), await cluster.connect('small', { failover: false })];
    const lease = await small.lease(3_000, { key: 'holder' });
    await small.set('holder', 'me', { lease: lease.id });

    expect(await runAway(cluster, big)).toBe(0);
    await big.set('later', 'behind the junk');
    if (restarts) await cluster.restart('small');
    await cluster.advance(5_000);
    await expect(small.set('mine', 'v')).rejects.toMatchObject(refused);
    for (const { disk } of machinesOf(cluster, 'small')) expect([disk.isFull, disk.isStalled]).toEqual([true, false]);

    for (const region of deletesIn) {
      await cluster.finish((region === 'big' ? big : small).deletePrefix('junk/'));
      await cluster.advance(3_000);
    }
    await cluster.converged();
    expect((await small.set('mine', 'v')).valid).toBe(true);
    await cluster.converged();
    for (const db of [big, small]) expect(await keysOf(db)).toEqual(['holder', 'later', 'mine']);
    await cluster.advance(2_000);
    // The other region no longer keeps the junk in its log.
    expect(machinesOf(cluster, 'big')[0]?.storage.usedBytes).toBeLessThan(smallDisk.bytes);
  });

  it('skips the deleted writes, and returns to the log although the other region keeps writing', async () => {
    const cluster = await start({ regions: { big: 1, small: 1 } }, ['small']);
    const big = await cluster.connect('big');
    const [node] = machinesOf(cluster, 'small') as [Machine];
    await runAway(cluster, big);
    await big.deletePrefix('junk/');
    const states: string[] = [];
    for (let at = 0; at < 130; at++) {
      void big.set('busy', `${at}`);
      await cluster.advance(30);
      const { disk, catchingUp } = node.core?.status.spaceStatus() ?? {};
      const state = disk !== 'ok' ? 'full' : catchingUp?.length === 1 ? 'catching up' : 'pulling';
      if (state !== states.at(-1)) states.push(state);
    }
    expect(
      states.filter((state) => state === 'full'),
      states.join(),
    ).toHaveLength(1);
    expect(states.at(-1)).toBe('pulling');
    expect(node.core?.status.metrics()).toMatchObject({ region_exchanges_total: 1 });
    await cluster.converged();
    expect(await keysOf(await cluster.connect('small'))).toEqual(['busy']);
  });

  it('names the history that holds the deleted values, and has space once that is disabled', async () => {
    const cluster = await start({ regions: { big: 1, small: 1 }, history: true }, ['small']);
    const [big, small] = [await cluster.connect('big'), await cluster.connect('small', { failover: false })];
    // Overwrites fill only the history, so deleting frees almost nothing.
    for (let at = 0; at < 100; at++) {
      await big.set('junk', `${at}${junk}`);
      await cluster.advance(25);
    }
    await big.delete('junk');
    await cluster.advance(5_000);
    const status = machinesOf(cluster, 'small')[0]?.core?.status.spaceStatus();
    expect(status).toMatchObject({ disk: 'reserve', fullPartitions: [0], fullNodes: ['small-1'] });
    expect(status?.retained?.[0]).toMatchObject({ kind: 'history', isLowerBound: false });

    await cluster.finish(small.setHistory(false), 5_000);
    await cluster.converged();
    expect((await small.set('mine', 'v')).valid).toBe(true);
  });

  it('continues from the log when its disk is enlarged', async () => {
    const cluster = await start({ regions: { big: 1, small: 1 } }, ['small']);
    const [node] = machinesOf(cluster, 'small') as [Machine];
    await runAway(cluster, await cluster.connect('big'));
    node.disk.setCapacity(null);
    await cluster.converged();
    expect(node.core?.status.metrics()).toMatchObject({ region_exchanges_total: 0 });
  });
});

describe('a region on its reserve', () => {
  it('keeps the history from growing while half of the reserve is used up', async () => {
    const cluster = await start({ regions: { eu: 1 }, history: true }, []);
    const db = await cluster.connect();
    const storage = machinesOf(cluster, 'eu')[0]!.storage;
    for (let at = 0; at < 80; at++) await db.set(`junk/${at}`, junk);
    const bytesAfterDeleting = async (from: number, isReserveLow: boolean, afterMs = 3_000): Promise<number> => {
      storage.isReserveLow = isReserveLow;
      await cluster.advance(afterMs);
      for (let at = from; at < from + 20; at++) await db.delete(`junk/${at}`);
      return (await db.historyStatus()).partitions[0]?.bytes ?? 0;
    };
    const before = await bytesAfterDeleting(0, false);
    const capped = await bytesAfterDeleting(20, true);
    expect(capped).toBeLessThanOrEqual(before);
    expect(capped).toBeGreaterThan(before * 0.8);
    const lifted = await bytesAfterDeleting(40, false, 200);
    expect(lifted).toBeGreaterThan(before * 1.5);
    // The limit has only just been lifted, and must return without the usual pause between two changes.
    expect(await bytesAfterDeleting(60, true, 200)).toBeLessThanOrEqual(lifted);
    await cluster.close();
  });

  it('accepts every kind of delete, and refuses every write that needs space', async () => {
    const cluster = await start({ regions: { eu: 3 }, partitions: 2, history: true }, []);
    const db = await cluster.connect('eu');
    const keys = ['single', 'local', 'swapped', 'txn/1', 'txn/2', 'txn/3', 'prefix/1', 'prefix/2', 'expiring'];
    for (const key of keys) await db.set(key, 'v');
    const lease = await db.lease(3_000, { key: 'leased' });
    await db.set('leased', 'v', { lease: lease.id });
    // Another process has taken the space.
    for (const { disk } of machinesOf(cluster, 'eu')) disk.setCapacity({ bytes: 2 ** 20, reserveBytes: 2 ** 21 });
    await cluster.advance(10_000);

    const writes = [
      () => db.set('new', 'v'),
      () => db.set('new', 'v', { consistent: false }),
      () => db.swap('single', 'w', 'v'),
      () => db.txn({ then: [{ delete: 'single' }], else: [{ set: 'new', value: 'v' }] }),
      () => db.lease(3_000, { key: 'new' }),
    ];
    for (const write of writes) {
      await expect(write()).rejects.toMatchObject(refused);
      // The client changes nodes after a refusal, which would turn the next write into a retry.
      await cluster.advance(100);
    }
    expect(await keysOf(db)).toEqual([...keys, 'leased'].sort());

    await db.delete('single');
    expect(await db.purge('single', { blocking: false, timeoutMs: 2_000 })).toMatchObject({ valid: true });
    await db.delete('local', { consistent: false, w: 3 });
    await db.swap('swapped', null, 'v');
    await db.txn({ then: [{ delete: 'txn/1' }, { delete: 'txn/2' }, { delete: 'txn/3' }] });
    await db.deletePrefix('prefix/');
    await db.expire('expiring', 100);
    await lease.revoke();
    await cluster.advance(1_000);
    expect(await keysOf(db)).toEqual([]);
  });

  it('stores only a limited amount of retried writes, and lets the others wait for space', async () => {
    const cluster = await start({ regions: { eu: 1 } }, []);
    const db = await cluster.connect('eu');
    const [{ disk }] = machinesOf(cluster, 'eu') as [Machine];
    disk.setCapacity({ ...smallDisk, bytes: smallDisk.reserveBytes });
    const writes = Promise.all(Array.from({ length: 60 }, (_, at) => db.set(`junk/${at}`, junk)));
    // The writes have left the client, so it repeats them as retries.
    await cluster.restart('eu');
    await cluster.advance(5_000);
    expect([disk.isFull, disk.isStalled]).toEqual([true, false]);
    expect((await keysOf(await cluster.connect('eu'))).length).toBeLessThan(10);
    disk.setCapacity(null);
    await cluster.finish(writes);
    expect(await keysOf(db)).toHaveLength(60);
  });

  it('trims its own log although it does not pull, and names the region that holds the rest', async () => {
    const cluster = await start({ regions: { eu: 1, us: 1 } }, ['eu']);
    const [eu, us] = [await cluster.connect('eu', { failover: false }), await cluster.connect('us')];
    const [node] = machinesOf(cluster, 'eu') as [Machine];
    cluster.cut('eu');
    expect(await runAway(cluster, eu)).toBeGreaterThan(0);
    await us.set('unpulled', 'v');
    expect(node.core?.status.spaceStatus()).toMatchObject({ disk: 'reserve', laggingRegions: ['us'] });
    cluster.heal();
    await cluster.converged();
    expect((await eu.set('mine', 'v')).valid).toBe(true);
  });
});

describe('more writes than the disks can take', () => {
  type Write = (db: Client, key: string) => Promise<unknown>;
  const writes = {
    consistent: (db, key) => db.set(key, junk),
    'quorum-less': (db, key) => db.set(key, junk, { consistent: false }),
    global: (db, key) => db.set(key, junk, { regions: 'global' }),
    transaction: (db, key) =>
      db.txn(
        {
          if: [...'abcdef'].map((other) => ({ key: `${key}/${other}`, version: null })),
          then: [{ set: key, value: junk }],
        },
        { scope: 'region' },
      ),
  } satisfies Record<string, Write>;

  /** Returns how many writes were stored. Each has its own client, so that no client's window limits the burst. */
  async function burst(cluster: VirtualCluster, write: Write): Promise<number> {
    const clients: Client[] = [];
    while (clients.length < 100) clients.push(await cluster.connect('eu', { failover: false }));
    const results = await cluster.finish(Promise.allSettled(clients.map((db, at) => write(db, `junk/${at}`))), 10_000);
    for (const result of results) if (result.status === 'rejected') expect(result.reason).toMatchObject(refused);
    return results.filter(({ status }) => status === 'fulfilled').length;
  }

  /** Writes through the only running node until it refuses, and returns how many writes it has taken. */
  async function collect(cluster: VirtualCluster, node: string): Promise<number> {
    const db = await cluster.connect('eu', { failover: false });
    let storedCount = 0;
    const runAwayLocally = async (): Promise<void> => {
      for (; storedCount < 100; storedCount++) await writes['quorum-less'](db, `junk/${node}/${storedCount}`);
    };
    await expect(runAwayLocally()).rejects.toMatchObject(refused);
    return storedCount;
  }

  async function expectWayOut(cluster: VirtualCluster, storedCount: number): Promise<void> {
    await cluster.advance(3_000);
    expect(machinesOf(cluster, 'eu').flatMap(({ name, disk }) => (disk.isStalled ? [name] : []))).toEqual([]);
    const db = await cluster.connect('eu');
    expect(storedCount).toBeGreaterThan(3);
    expect(await keysOf(db)).toHaveLength(storedCount);
    await db.deletePrefix('junk/');
    await cluster.converged();
    await cluster.advance(3_000);
    expect((await db.set('mine', 'v')).valid).toBe(true);
  }

  const majority = ['eu-2', 'eu-3'];

  it.each([
    { write: 'consistent', nodes: 1, partitions: 1, small: ['eu'] },
    { write: 'consistent', nodes: 3, partitions: 2, small: ['eu'] },
    { write: 'consistent', nodes: 3, partitions: 1, small: majority },
    { write: 'quorum-less', nodes: 1, partitions: 1, small: ['eu'] },
    { write: 'quorum-less', nodes: 1, partitions: 4, small: ['eu'] },
    { write: 'quorum-less', nodes: 3, partitions: 1, small: majority },
    { write: 'global', nodes: 1, partitions: 1, small: ['eu'] },
    { write: 'global', nodes: 3, partitions: 2, small: majority },
    { write: 'transaction', nodes: 1, partitions: 2, small: ['eu'] },
    { write: 'transaction', nodes: 3, partitions: 2, small: majority },
  ] as const)(
    'leave the reserve for deletes if they arrive at once: %j',
    async ({ write, nodes, partitions, small }) => {
      const cluster = await start({ regions: { eu: nodes, us: 1 }, partitions }, small);
      await cluster.advance(1_000);
      await expectWayOut(cluster, await burst(cluster, writes[write]));
    },
  );

  it.each(['eu-1', 'eu-2'])(
    'leave the reserve of %s, whichever node is the home of their transactions',
    async (node) => {
      const cluster = await start({ regions: { eu: 2 }, partitions: 2, replication: 1 }, []);
      await cluster.advance(20_000);
      const [{ disk }] = machinesOf(cluster, node) as [Machine];
      disk.setCapacity(smallDisk);
      await cluster.advance(1_000);
      // The first key decides the home.
      const write: Write = (db, key) =>
        db.txn({
          if: [{ key: 'home', version: null }],
          then: [
            { set: key, value: junk },
            { set: `${key}/more`, value: junk },
          ],
        });
      expect(await burst(cluster, write)).toBeLessThan(100);
      await cluster.advance(3_000);
      expect(disk.isStalled).toBe(false);
    },
  );

  it('leave the reserve of small followers if a leader with a large disk pulls them from another region', async () => {
    const cluster = await start({ regions: { eu: 3, us: 1 } }, []);
    for (const { core, disk } of machinesOf(cluster, 'eu'))
      if (core?.status.node().partitions[0]?.role !== 'leader') disk.setCapacity(smallDisk);
    const us = await cluster.connect('us');
    cluster.cut('us');
    await runAway(cluster, us);
    cluster.heal();
    await cluster.advance(5_000);
    expect(machinesOf(cluster, 'eu').filter(({ disk }) => disk.isFull && !disk.isStalled)).toHaveLength(2);
    await us.deletePrefix('junk/');
    await cluster.converged();
  });

  it.each([['eu'], majority])(
    'leave room for their promotion if they collect without a quorum, and %s is small',
    async (...small) => {
      const cluster = await start({ regions: { eu: 3, us: 1 } }, small);
      await cluster.advance(1_000);
      cluster.cut('us');
      for (const node of majority) cluster.stop(node);
      const storedCount = await collect(cluster, 'eu-1');
      for (const node of majority) await cluster.restart(node);
      await cluster.advance(5_000);
      cluster.heal();
      await expectWayOut(cluster, storedCount);
    },
  );

  it('leave room for their promotion if every node collects its own', async () => {
    const cluster = await start({ regions: { eu: 3, us: 1 } }, []);
    const [region] = cluster.regions;
    const machines = machinesOf(cluster, 'eu');
    for (const { disk } of machines) disk.setCapacity({ bytes: 600 * kibibyte, reserveBytes: 120 * kibibyte });
    cluster.cut('us');
    let storedCount = 0;
    for (const machine of machines) {
      cluster.stop('eu');
      region?.start(machine);
      await cluster.advance(5_000);
      storedCount += await collect(cluster, machine.name);
    }
    await cluster.restart('eu');
    await cluster.advance(5_000);
    cluster.heal();
    await expectWayOut(cluster, storedCount);
  });

  it('are stored in their order while they wait for the earlier ones', async () => {
    const cluster = await start({ regions: { eu: 1 } }, ['eu']);
    const db = await cluster.connect('eu');
    const values = [junk.repeat(4), junk.repeat(4), 'last'];
    await Promise.all(values.map((value) => db.set('key', value)));
    expect((await db.get('key')).value).toBe('last');
  });
});

describe('a region of three nodes', () => {
  it.each(['leader', 'follower'])('keeps accepting writes if only the disk of its %s is small', async (role) => {
    const cluster = await start({ regions: { eu: 3 } }, []);
    const node = machinesOf(cluster, 'eu').find(({ core }) => core?.status.node().partitions[0]?.role === role);
    node?.disk.setCapacity(smallDisk);
    const db = await cluster.connect('eu');
    await runAway(cluster, db);
    expect(node?.core?.status.node()).toMatchObject({ storageFull: true, partitions: [{ role: 'follower' }] });
    expect((await keysOf(db)).length).toBeGreaterThan(95);

    node?.disk.setCapacity(null);
    await cluster.converged();
  });

  it('keeps the reserve of two small disks, although the third node has space', async () => {
    const cluster = await start({ regions: { eu: 3 } }, ['eu-2', 'eu-3']);
    const db = await cluster.connect('eu');
    expect(await runAway(cluster, db)).toBeGreaterThan(50);
    expect(machinesOf(cluster, 'eu').filter(({ disk }) => disk.isStalled)).toEqual([]);
    await db.deletePrefix('junk/');
    await cluster.advance(3_000);
    expect((await db.set('mine', 'v')).valid).toBe(true);
  });
});
