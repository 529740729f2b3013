import { rmSync } from 'node:fs';
import type { Client, HistoryPage } from '@skerry/client';
import { describe, expect, onTestFinished, test } from 'vitest';
import { binOf, whyNoBuilds } from '../../faults/lib/builds.ts';
import { Cluster } from '../../faults/lib/cluster.ts';
import { missing, type Kept } from '../../faults/lib/kept.ts';
import { Region, type RegionOptions } from '../../faults/lib/region.ts';
import type { RegionNode } from '../../faults/lib/region-node.ts';
import { until } from '../../faults/lib/until.ts';
import { fixturePath, pack, settings, unpack } from './folders.ts';
import { readJson } from './releases.ts';

async function start(options: RegionOptions): Promise<Region> {
  const region = await Region.start(options);
  onTestFinished(async () => {
    await region.stop();
    region.remove();
  });
  return region;
}

async function valuesOf(db: Client, key: string): Promise<(string | null)[]> {
  const values: (string | null)[] = [];
  for (let before: { before?: string } | null = {}; before !== null;) {
    const { entries, next }: HistoryPage = await db.history(key, before);
    values.push(...entries.map(({ value }) => value));
    before = next === null ? null : { before: next };
  }
  return values;
}

describe('history', { timeout: 120_000 }, () => {
  test.each(['0.1', '0.2'])('can be enabled under load on the data of version %s', async (release) => {
    const fixture = `release-${release}`;
    const region = await start({ folder: unpack(fixture), settings });
    const db = await region.client();
    expect((await db.historyStatus()).enabled).toBe(false);
    const written: string[] = [];
    let left = Number.POSITIVE_INFINITY;
    const write = async (): Promise<void> => {
      const value = `${written.length}`;
      await db.set('load', value);
      written.unshift(value);
    };
    await write();
    const load = (async () => {
      while (left-- > 0) await write();
    })();
    expect((await db.setHistory(true)).enabled).toBe(true);
    left = 20;
    await load;
    const listed = await valuesOf(db, 'load');
    expect(listed.length).toBeGreaterThan(20);
    expect(listed).toEqual(written.slice(0, listed.length));

    await db.set('kept/register-4', 'mistake');
    expect((await db.rollback('kept/register-4')).changes).toMatchObject([{ to: 'swapped' }]);
    expect(await missing(region, readJson<Kept>(fixture, 'kept.json'))).toEqual([]);
    region.requireNoCrash();
  });

  const recorded = { nodes: 1, settings: { partitions: 1, journalFileBytes: 65_536 } };
  const counted = Array.from({ length: 200 }, (_, i) => `${i}`);

  // Skipped unless asked for, because the fixture is committed.
  test.runIf(process.env['SKERRY_RECORD_HISTORY'] !== undefined)('records its fixture', async () => {
    const region = await start(recorded);
    const db = await region.client();
    for (const value of counted) await db.set('counted', value, { message: `step ${value}` });
    for (const value of ['secret', 'public'])
      await db.set('purged', value, { consistent: false, message: value.toUpperCase() });
    await db.purge('purged');
    await db.delete('purged');
    await region.stop();
    rmSync(fixturePath('format-9-history'), { recursive: true, force: true });
    pack(region, 'format-9-history');
  });

  test('in its first stored format prevents a downgrade, and stays readable', async () => {
    const folder = unpack('format-9-history');
    const [node] = (await Region.plan({ ...recorded, folder })).nodes;
    expect(await node?.downgrade()).toBe(1);
    expect(node?.log).toContain('revisions: the region has recorded history');
    const db = await (await start({ ...recorded, folder })).client();
    expect(await valuesOf(db, 'counted')).toEqual(counted.toReversed());
    expect((await db.get('counted', { revision: 5 })).value).toBe('3');
    expect((await db.history('purged')).entries).toMatchObject([
      { deleted: true },
      { value: 'public', message: 'PUBLIC' },
      { purged: true },
    ]);
  });

  // Skipped where the release cannot be built, as in a shallow clone.
  test.skipIf(whyNoBuilds('0.2') !== null)('makes a region reject a node of 0.2, and both logs say why', async () => {
    const region = await start({ settings: { partitions: 1 } });
    const db = await region.client();
    await until('history', async () => (await db.historyStatus()).enabled);
    await region.settled();
    const [old, ...others] = region.nodes as [RegionNode, ...RegionNode[]];
    await old.stop();
    rmSync(old.dataFolder, { recursive: true });
    old.start({ bin: await binOf('0.2') });
    const reason = 'the region uses the feature revisions, which the node lacks: upgrade the node to 0.3';
    await until('the rejection', () => old.log.includes(reason) && others.some(({ log }) => log.includes(reason)));
    expect((await db.set('k', 'v')).valid).toBe(true);
    region.requireNoCrash();
  });

  // Skipped where the release cannot be built, as in a shallow clone.
  test.skipIf(whyNoBuilds('0.2') !== null)(
    'replicates with a region of 0.2, which relays messages and purges',
    async () => {
      const bin = await binOf('0.2');
      const cluster = await Cluster.start({
        sizes: [1, 1, 1],
        ofRegion: (name) => (name === 'region-2' ? { bin } : {}),
      });
      onTestFinished(async () => {
        await cluster.stop();
        cluster.remove();
      });
      const [near, old, far] = (await Promise.all(cluster.regions.map((region) => region.client()))) as [
        Client,
        Client,
        Client,
      ];
      const arrived = async (db: Client, value: string): Promise<void> => {
        for await (const { events } of db.watch('k', { cursor: '' }))
          if (events.some((event) => event.value === value)) return;
      };
      await old.set('k', 'from 0.2', { message: 'dropped' });
      await Promise.all([arrived(near, 'from 0.2'), arrived(far, 'from 0.2')]);
      await cluster.cut(cluster.region(0), cluster.region(2));
      await near.set('k', 'second', { message: 'through 0.2' });
      await near.purge('k');
      // The old region could not decode flags, and would stop at that log entry.
      const flagged = near.txn({ then: [{ set: 'k', value: 'flagged', flags: '1' }] });
      await expect(flagged).rejects.toMatchObject({ code: 'UPGRADE_FIRST' });
      await near.set('k', 'third');
      await Promise.all([arrived(old, 'third'), arrived(far, 'third')]);
      expect((await far.history('k')).entries).toMatchObject([
        { value: 'third' },
        { value: 'second', region: 'region-1', message: 'through 0.2' },
        { purged: true, region: 'region-2', message: null },
      ]);
      await expect(old.history('k')).rejects.toMatchObject({ code: 'UPGRADE_FIRST' });
      expect((await old.conflicts('')).entries).toEqual([]);
      for (const region of cluster.regions) region.requireNoCrash();
    },
  );
});
