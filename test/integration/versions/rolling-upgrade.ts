import { expect } from 'vitest';
import { binOf, previousRelease, thisVersion } from '../../support/harness/builds.ts';
import { missing, type Kept } from '../../scenarios/lib/kept.ts';
import { restartOn } from '../../scenarios/lib/rolling-upgrade.ts';
import { cleanedUp } from '../../support/harness/cleanup.ts';
import { skerryBin } from '../../support/harness/cli.ts';
import { Cluster, type LinkKind } from '../../support/harness/cluster.ts';
import type { RegionNode } from '../../support/harness/node.ts';
import type { Region } from '../../support/harness/region.ts';
import { until } from '../../support/harness/until.ts';
import { Callers } from './callers.ts';
import { expectExpiryFollowed } from './expiry-beside-release.ts';
import { readJson, runCli, settings, unpack } from './folders.ts';
import { expectClusterVersion, startRegion } from './regions.ts';

const eventually = { timeout: 30_000 };

export const upgrade = (region: Region, line: string): Promise<string> =>
  runCli(skerryBin, region, ['upgrade', ...line.split(' ')]);

/** Replicas compare the hashes of what they write (I36), so this fails if the two releases apply an entry differently. */
async function expectOneState({ nodes }: Region): Promise<void> {
  for (const node of nodes) expect(await node.metric('skerry_hash_mismatches_total'), node.name).toBe(0);
}

/** Upgrades and finalizes three nodes of the previous release under load, and takes one back and forward on the way. */
export async function upgradeUnderLoad(): Promise<void> {
  const [previous, fixture] = [await binOf(previousRelease), `release-${previousRelease}`];
  const region = await startRegion({ bin: previous, folder: unpack(fixture), settings });
  const callers = await Callers.start(region);
  const restart = async (bin: string, node: RegionNode): Promise<void> => {
    await expectOneState(region);
    await restartOn(bin, node);
    await callers.progress();
  };

  const leader = await region.leader();
  for (const node of [...region.others(leader), leader]) await restart(skerryBin, node);
  const returning = await region.leader();
  await restart(previous, returning);
  await expect(upgrade(region, 'finalize')).rejects.toThrow(
    new RegExp(`exited with 2\\n[^]*UPGRADE_FIRST.*${returning.name}.* runs ${previousRelease}`),
  );
  await restart(skerryBin, returning);
  await expectClusterVersion(region.nodes, previousRelease);

  expect(await upgrade(region, 'finalize')).toBe(`The cluster version is ${thisVersion}: the upgrade is finalized.\n`);
  await expectClusterVersion(region.nodes, thisVersion);
  await callers.progress();

  await callers.finish();
  expect(await missing(region, readJson<Kept>(fixture, 'kept.json'))).toEqual([]);
  await expectOneState(region);
  region.requireNoCrash();
}

/** A region of the previous release relays for two new ones, is rejected once they have finalized, and is then upgraded. */
export async function upgradeLastRegion(link: LinkKind): Promise<void> {
  const bin = await binOf(previousRelease);
  const ofRegion = (name: string) => (name === 'region-2' ? { bin } : {});
  const cluster = cleanedUp(await Cluster.start({ sizes: [1, 1, 1], link, settings: { partitions: 1 }, ofRegion }));
  const [first, old, third] = [cluster.region(0), cluster.region(1), cluster.region(2)];
  const clientIn = (region: Region) => region.client(region.nodes, { failover: false });
  const [near, far] = [await clientIn(first), await clientIn(third)];
  await near.set('k', 'secret', { regions: 'all' });
  await cluster.cut(first, third);
  await near.set('k', 'second', { message: 'relayed' });
  await near.purge('k');
  await expect
    .poll(async () => (await far.history('k')).entries, eventually)
    .toMatchObject([{ value: 'second', region: 'region-1', message: 'relayed' }, { purged: true }]);
  expect(JSON.parse(await upgrade(first, 'status -o json'))).toMatchObject({
    state: 'waiting',
    clusterVersion: previousRelease,
  });
  await cluster.heal();
  await cluster.joined();

  const [node, late] = cluster.nodes as [RegionNode, RegionNode];
  await late.stop();
  // Finalizing waits for a region until every other region has evicted it.
  for (const db of [near, far])
    await expect
      .poll(() => db.regions(), eventually)
      .toContainEqual(expect.objectContaining({ region: old.name, state: 'down' }));
  for (const db of [near, far]) await db.evictRegion(old.name);
  await upgrade(first, 'finalize');
  await near.set('new', 'v', { message: 'finalized' });
  await expectClusterVersion(third.nodes, thisVersion);
  late.start();
  await old.ready();
  const inOld = await clientIn(old);
  await inOld.set('old', 'v');
  const told = link === 'direct' ? [node, late] : [node];
  await until('the rejection', () =>
    told.every(({ log }) => log.includes(`upgrade all of its nodes to ${thisVersion}`)),
  );
  expect((await near.get('old')).value).toBeNull();
  // Over NATS, the old region reads the other's stream from the broker by itself.
  if (link === 'direct') expect((await inOld.get('new')).value).toBeNull();

  await restartOn(skerryBin, late);
  await expect.poll(async () => (await near.get('old')).value, eventually).toBe('v');
  await expect
    .poll(async () => (await inOld.history('new')).entries, eventually)
    .toMatchObject([{ message: 'finalized' }]);
  await expectExpiryFollowed(cluster, previousRelease);
  for (const region of cluster.regions) region.requireNoCrash();
}
