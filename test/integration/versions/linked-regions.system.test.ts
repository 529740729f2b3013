import { join } from 'node:path';
import { lock } from '@skerry/recipes';
import { describe, expect, test } from 'vitest';
import { Cluster } from '../../faults/lib/cluster.ts';
import { askOnce } from '../../faults/lib/kept-extras.ts';
import { skerryBin } from '../../faults/lib/region-node.ts';
import { casesInCi } from '../../lib/short-run.ts';
import { fixturePath, readJson, runCli, unpack } from './folders.ts';
import { bootstrapToken, leases, linkedRegions, listingsOf, type Recorded } from './linked-regions.ts';
import { cleanedUp, startRegion } from './regions.ts';

const asOperator = { accessToken: bootstrapToken };
const everywhere = { regions: 'all' } as const;
const eventually = { timeout: 30_000 };

const fixtures = ['release-0.3-regions', 'format-9-finalized', 'release-0.4-regions', 'format-9-directory'];

for (const fixture of casesInCi([0, 2], fixtures))
  describe(`the three regions of ${fixture}`, () => {
    const { tokens, fencingToken, listings } = readJson<Recorded>(fixture, 'recorded.json');

    async function open(): Promise<Cluster> {
      const cluster = cleanedUp(await Cluster.plan({ ...linkedRegions, folder: unpack(fixture) }));
      for (const node of cluster.nodes) node.start();
      for (const [index, region] of cluster.regions.entries()) {
        await region.ready();
        expect(await listingsOf(skerryBin, region)).toMatchObject(listings[index]!);
      }
      return cluster;
    }

    test('open with their recorded content', async () => {
      for (const region of (await open()).regions) region.requireNoCrash();
    });

    test(
      'keep their history, authors, voters, leases, lock regions and access rules, which continue to work',
      { tags: 'slow' },
      async () => {
        const cluster = await open();
        const [first, second, third] = [cluster.region(0), cluster.region(1), cluster.region(2)];
        // All regions have other ports than when they were recorded.
        for (const region of cluster.regions)
          for (const { name, nodes } of cluster.others(region))
            await runCli(skerryBin, region, [
              'region',
              'add',
              name,
              '--peer',
              nodes[0]!.peerUrl,
              '--access-token',
              bootstrapToken,
            ]);
        await cluster.joined();

        const alice = await third.client(third.nodes, { accessToken: tokens.alice });
        await expect(alice.get('bank/mode')).rejects.toMatchObject({ code: 'FORBIDDEN' });
        expect(await alice.set('shop/mode', 'upgraded', everywhere)).toMatchObject({ replicatedTo: { length: 3 } });
        const operator = await first.client(first.nodes, asOperator);
        expect((await operator.history('shop/mode')).entries).toMatchObject([
          { value: 'upgraded', author: 'alice', region: 'region-3' },
          { value: 'slow', author: 'alice', region: 'region-2', message: 'incident 4711, Zürich' },
          { value: 'fast', author: 'deploy', region: 'region-1', message: 'first release' },
        ]);
        expect((await operator.history('shop/password')).entries).toMatchObject([
          { value: 'rotated' },
          { purged: true },
        ]);

        await runCli(skerryBin, third, ['upgrade', 'finalize', '--access-token', bootstrapToken]);
        expect((await operator.history('shop/mode')).entries).toHaveLength(3);
        const hold = await lock(await third.client(third.nodes, asOperator), 'shop/job', { scope: 'global' });
        expect(hold.token > fencingToken).toBe(true);
        await hold.release();

        // One key goes with its lease, and the other with the eviction of the region that granted the lease.
        const leased = () => Promise.all(leases.map(async ({ key }) => (await alice.get(key)).value));
        expect(await leased()).toEqual(['on a lease', 'on a lease']);
        await askOnce(first, { kind: 'leaseRevoke', ...leases[0]! }, bootstrapToken);
        await expect.poll(leased, eventually).toEqual([null, 'on a lease']);
        await second.stop();
        await first.nodes[0]?.order('/admin/regions', { evict: second.name });
        await expect.poll(leased, eventually).toEqual([null, null]);
        for (const region of cluster.regions) region.requireNoCrash();
      },
    );

    test('have a backup that restores values, flags, roles and tokens', async () => {
      const region = await startRegion({ nodes: 1, settings: linkedRegions.settings ?? {} });
      const backup = join(fixturePath(fixture), 'backup.jsonl');
      await runCli(skerryBin, region, [
        'backup',
        'restore',
        backup,
        '--as',
        'new',
        '--with-access',
        '--access-token',
        bootstrapToken,
      ]);
      const deploy = await region.client(region.nodes, { accessToken: tokens.deploy });
      const { entries } = await deploy.list('shop/');
      expect(entries.filter(({ key }) => !key.startsWith('shop/leased-'))).toMatchObject([
        { key: 'shop/flagged', value: 'with flags', flags: '42' },
        { key: 'shop/mode', value: 'slow' },
        { key: 'shop/password', value: 'rotated' },
      ]);
      await expect(deploy.get('bank/mode')).rejects.toMatchObject({ code: 'FORBIDDEN' });
    });
  });
