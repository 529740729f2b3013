// Nodes of this version meet data whose cluster version is below the floor.
import { cpSync } from 'node:fs';
import { expect } from 'vitest';
import { binOf, previousRelease } from '../../support/harness/builds.ts';
import { cleanedUp, temporaryDirectory } from '../../support/harness/cleanup.ts';
import { skerryBin } from '../../support/harness/cli.ts';
import { Cluster, type LinkKind } from '../../support/harness/cluster.ts';
import type { RegionNode } from '../../support/harness/node.ts';
import { until } from '../../support/harness/until.ts';
import { freePorts } from '../../support/ports.ts';
import { expectClusterVersion, filesOf, floor } from './regions.ts';
import { storedPartition, type StoredPartition } from './stored-partition.ts';

const eventually = { timeout: 30_000 };

/** Starts this version on the directory of a stopped node. It must exit, change nothing, and name both ways out. */
export async function expectRefusedStart(node: RegionNode): Promise<void> {
  const [files, logged] = [filesOf(node), node.log.length];
  node.start({ bin: skerryBin });
  await until(`${node.name} to exit`, () => !node.isRunning);
  const log = node.log.slice(logged);
  expect(await node.ended, log).toBe(78);
  for (const remedy of ['skerry upgrade finalize', 'stop all nodes']) expect(log).toContain(remedy);
  expect(filesOf(node)).toEqual(files);
}

/**
 * Two regions of the previous release are below the floor. The first cannot be upgraded while the second runs. Once both have
 * stopped, each migrates and takes writes while the other is down, and they merge all of that afterwards.
 */
export async function stopAllAndMigrate(link: LinkKind): Promise<void> {
  const bin = await binOf(previousRelease);
  // Regions that are linked over NATS need not reach each other's peer ports.
  const closed = `ws://127.0.0.1:${(await freePorts(1))[0]}`;
  const onlyBroker = (name: string) => ({
    settings: {
      advertisePeerUrl: closed,
      regions: [{ region: name === 'region-1' ? 'region-2' : 'region-1', urls: [closed] }],
    },
  });
  const options = { sizes: [1, 1], link, bin, settings: { partitions: 2 } };
  const cluster = cleanedUp(await Cluster.plan(link === 'nats' ? { ...options, ofRegion: onlyBroker } : options));
  const [first, second] = cluster.nodes as [RegionNode, RegionNode];
  const clientOf = (node: RegionNode) =>
    cluster.region(cluster.nodes.indexOf(node)).client([node], { failover: false, discover: false });
  const write = async (node: RegionNode, key: string): Promise<void> => {
    const db = await clientOf(node);
    await db.set(key, 'v');
    await db.counter('writes').add(1);
    await db.close();
  };
  for (const node of cluster.nodes) node.start({ env: { SKERRY_CLUSTER_VERSION: '0.6' } });
  await cluster.joined();
  await write(first, 'before');
  await cluster.level();

  await first.stop();
  await expectRefusedStart(first);
  first.start();
  await cluster.joined();
  await first.stop();
  await write(second, 'unreplicated');
  await second.stop();

  for (const [at, node] of cluster.nodes.entries()) {
    node.start({ bin: skerryBin });
    await cluster.region(at).ready();
    await expectClusterVersion([node], floor);
    expect(node.log).toContain(`the data has cluster version 0.6, and is migrated to ${floor}`);
    await write(node, `migrated-${at + 1}`);
    const db = await clientOf(node);
    await db.map('cart').update({ [node.name]: at }, { expiresInMs: 3_600_000 });
    await db.close();
    if (node === first) await node.stop();
  }
  first.start({ bin: skerryBin });
  await cluster.joined();
  for (const node of cluster.nodes) {
    const db = await clientOf(node);
    const keys = async (): Promise<string[]> => (await db.list('')).entries.map(({ key }) => key);
    await expect
      .poll(keys, eventually)
      .toEqual(['before', 'cart', 'migrated-1', 'migrated-2', 'unreplicated', 'writes']);
    await expect.poll(async () => (await db.counter('writes').get()).value, eventually).toBe(4n);
    await expect
      .poll(async () => (await db.map('cart').get()).value, eventually)
      .toEqual({ [first.name]: 0, [second.name]: 1 });
  }
  await expectClusterVersion(cluster.nodes, floor);
  for (const region of cluster.regions) region.requireNoCrash();
}

/** Starts a node with the environment of `dyingAtSyncs`. Resolves to false if it has migrated before that step; it then keeps running. */
export async function isKilledBy(env: Readonly<Record<string, string>>, node: RegionNode): Promise<boolean> {
  node.start({ env });
  const hasMigrated = async (): Promise<boolean> =>
    (await node.isReady()) && `0.${await node.metric('skerry_cluster_version').catch(() => 0)}` === floor;
  await until(`${node.name} to die or migrate`, async () => !node.isRunning || (await hasMigrated()), 60_000);
  if (node.isRunning) return false;
  expect(await node.ended, node.log).toBeNull();
  return true;
}

/** Reads partition 0 from a copy of the data directory, because opening it would repair what a kill has left. */
export function inspect({ dataFolder }: RegionNode): Promise<StoredPartition> {
  const copy = temporaryDirectory();
  cpSync(dataFolder, copy, { recursive: true });
  return storedPartition(copy, 0);
}
