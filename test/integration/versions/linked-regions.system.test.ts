import { join } from 'node:path';
import { lock } from '@skerry/recipes';
import { describe, expect, test } from 'vitest';
import { askOnce } from '../../scenarios/lib/kept-extras.ts';
import { cleanedUp } from '../../support/harness/cleanup.ts';
import { Cluster } from '../../support/harness/cluster.ts';
import { outputIn } from '../../support/harness/in-process.ts';
import { inThisProcess } from '../../support/harness/in-this-process.ts';
import { fixturePath, readJson, unpack } from './folders.ts';
import { bootstrapToken, leases, linkedRegions, listingsOf, type Recorded } from './linked-regions.ts';
import { expectClusterVersion, floor, startRegion } from './regions.ts';
import { storedPartition } from './stored-partition.ts';

const asOperator = { accessToken: bootstrapToken };
const everywhere = { regions: 'all' } as const;
const eventually = { timeout: 30_000 };

const fixtures = [
  { fixture: 'release-0.3-regions', hasRoles: false },
  { fixture: 'format-9-finalized', hasRoles: false },
  { fixture: 'release-0.4-regions', hasRoles: false },
  { fixture: 'format-9-directory', hasRoles: false },
  { fixture: 'release-0.5-regions', hasRoles: true },
  { fixture: 'format-9-lives', hasRoles: true },
  { fixture: 'release-0.6-regions', hasRoles: true },
  { fixture: 'release-0.7-regions', hasRoles: true },
  { fixture: 'release-0.8-regions', hasRoles: true },
];

/** Before 0.9, a purged entry of the history had the value null, which now means a delete. */
function withoutPurgedValues(listing: object): object {
  const { history } = listing as { history: { purged: boolean; value?: unknown }[] };
  return { ...listing, history: history.map(({ value, ...entry }) => (entry.purged ? entry : { ...entry, value })) };
}

describe.each(fixtures)('the regions of $fixture', ({ fixture, hasRoles }) => {
  const { tokens, fencingToken, listings } = readJson<Recorded>(fixture, 'recorded.json');
  const options = linkedRegions(hasRoles);

  test('keep their history, authors, voters, leases, lock regions and access rules, which continue to work', async () => {
    // The settings still name the removed region, so the listings show whether its removal is remembered.
    // After finalization, a global lock waits for as long as one of 0.8 may still be held.
    const settings = { ...options.settings, timing: { globalLockTtlMsMax: 200 } };
    const cluster = cleanedUp(
      await Cluster.plan({ ...options, settings, folder: unpack(fixture), launcher: inThisProcess }),
    );
    const regions = cluster.regions.slice(0, listings.length);
    // Each region migrates before the next one starts.
    for (const [index, region] of regions.entries()) {
      region.nodes[0]!.start();
      await region.ready();
      await expectClusterVersion(region.nodes, floor);
      expect(await listingsOf((args) => outputIn(region, args))).toMatchObject(withoutPurgedValues(listings[index]!));
    }
    const [first, second, third] = [cluster.region(0), cluster.region(1), cluster.region(2)];
    // All regions have other ports than when they were recorded.
    for (const region of regions) {
      const db = await region.client(region.nodes, asOperator);
      for (const { name, nodes } of regions) if (name !== region.name) await db.addRegion(name, [nodes[0]!.peerUrl]);
    }

    const alice = await third.client(third.nodes, { accessToken: tokens.alice });
    await expect(alice.get('bank/mode')).rejects.toMatchObject({ code: 'FORBIDDEN' });
    expect(await alice.set('shop/mode', 'upgraded', everywhere)).toMatchObject({
      replicatedTo: { length: regions.length },
    });
    const operator = await first.client(first.nodes, asOperator);
    expect((await operator.history('shop/mode')).entries).toMatchObject([
      { value: 'upgraded', author: 'alice', region: 'region-3' },
      { value: 'slow', author: 'alice', region: 'region-2', message: 'incident 4711, Zürich' },
      { value: 'fast', author: 'deploy', region: 'region-1', message: 'first release' },
    ]);
    expect((await operator.history('shop/password')).entries).toMatchObject([{ value: 'rotated' }, { purged: true }]);

    // Finalizing needs a recent announcement from every region.
    const status = () => outputIn(third, ['upgrade', 'status', '--access-token', bootstrapToken]);
    await expect.poll(status, eventually).toContain('all nodes run');
    await outputIn(third, ['upgrade', 'finalize', '--access-token', bootstrapToken]);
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
  });

  test('have a backup that restores values, flags, roles and tokens', async () => {
    const region = await startRegion({ nodes: 1, settings: options.settings ?? {}, launcher: inThisProcess });
    const backup = join(fixturePath(fixture), 'backup.jsonl');
    await outputIn(region, [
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

test('the regions of release-0.6-regions have a record of the life that the removal ended', async () => {
  const { header } = await storedPartition(join(unpack('release-0.6-regions'), 'region-1', 'region-1-1'), 0);
  expect([...(header.removedLives ?? [])]).toMatchObject([['region-5', { generation: 1, lives: { length: 1 } }]]);
});
