import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect, type Client } from '@skerry/client';
import { expect, onTestFinished, test } from 'vitest';
import { loadConnect, previousRelease } from '../../support/harness/builds.ts';
import { Cluster, type LinkKind } from '../../support/harness/cluster.ts';
import { skerry } from '../../support/harness/in-process.ts';
import { hasNatsServer } from '../../support/harness/nats-broker.ts';
import type { RegionNode } from '../../support/harness/node.ts';
import { Region } from '../../support/harness/region.ts';
import { removeTestDirectory } from '../../support/directories.mjs';

const eventually = { timeout: 30_000, interval: 100 };
const timing = { globalLockTtlMsMax: 1_000 };

const listedAt = async (node: RegionNode): Promise<string[] | undefined> =>
  (await node.status())?.regions.map(({ region }) => region).sort();
const metricsOf = async ({ adminUrl }: RegionNode): Promise<string> => (await fetch(`${adminUrl}/metrics`)).text();
const warningsAt = async ({ clientUrl }: RegionNode): Promise<string> => (await skerry(clientUrl, ['status'])).err;
const valueAt = async ({ clientUrl }: RegionNode, key: string): Promise<string> =>
  (await skerry(clientUrl, ['kv', 'get', key, '--local'])).out.trim();

/** The story of `region-3`, which is removed, is started by mistake, and loses its name to a new region. */
class Removal {
  readonly #cluster: Cluster;
  readonly #first: RegionNode;
  readonly #second: RegionNode;
  readonly #third: RegionNode;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    [this.#first, this.#second, this.#third] = cluster.nodes as [RegionNode, RegionNode, RegionNode];
  }

  async replicatesAroundABrokenLink(): Promise<void> {
    const cluster = this.#cluster;
    await cluster.cut(cluster.region(0), cluster.region(2));
    const db = await cluster.region(2).client();
    const written = await db.set('from-third', 'kept', { regions: 'all' });
    expect(written.replicatedTo).toEqual(['region-1', 'region-2', 'region-3']);
    await cluster.heal();
    await cluster.isolate(cluster.region(2));
    await db.set('from-third', 'overwritten after the last contact');
    await db.close();
  }

  async leavesAllLists(): Promise<void> {
    const early = await this.#region('remove', 'region-3');
    expect([early.code === 0, early.err]).toEqual([false, expect.stringContaining('skerry region evict region-3')]);
    await this.#third.stop();
    const upSeries = /^skerry_region_up\{.*remote_region="region-3"/m;
    expect(await metricsOf(this.#first)).toMatch(upSeries);
    expect(await this.#region('evict', 'region-3', '--yes')).toMatchObject({ code: 0 });
    expect(await metricsOf(this.#first)).not.toMatch(upSeries);
    await expect.poll(() => this.#region('rm', 'region-3'), eventually).toMatchObject({ code: 0, out: 'done\n' });
    await expect.poll(() => listedAt(this.#second), eventually).toEqual(['region-1', 'region-2']);
    await this.#cluster.heal();
  }

  async stopsWhenItIsStartedAgain(): Promise<void> {
    const third = this.#third;
    third.start();
    await expect.poll(() => warningsAt(third), eventually).toContain('was removed from the cluster, so it refuses');
    expect(await third.metric('skerry_region_removed')).toBe(1);
    expect(await third.isReady('local')).toBe(false);
    const write = await fetch(`${third.clientUrl.replace('ws', 'http')}/v1/kv/late`, { method: 'PUT', body: 'v' });
    expect([write.status, await write.text()]).toEqual([503, expect.stringContaining('removed')]);
    const { etcd, consul } = third.frontEndPorts;
    expect((await fetch(`http://127.0.0.1:${etcd}/health`)).status).toBe(503);
    expect(await (await fetch(`http://127.0.0.1:${consul}/v1/status/leader`)).json()).toBe('');
    expect(await skerry(third.clientUrl, ['kv', 'get', 'from-third'])).toMatchObject({
      out: 'overwritten after the last contact\n',
      err: expect.stringContaining('is behind'),
    });
    const backup = join(this.#cluster.folder, 'removed.jsonl');
    expect(await skerry(third.clientUrl, ['backup', 'save', backup])).toMatchObject({ code: 0 });
    expect(readFileSync(backup, 'utf8')).toContain('from-third');
    for (const node of [this.#first, this.#second]) {
      expect(await listedAt(node)).toEqual(['region-1', 'region-2']);
      expect(await metricsOf(node)).not.toContain('remote_region="region-3"');
    }
  }

  async losesItsClients(): Promise<void> {
    const endpoints = [this.#third.clientUrl, this.#first.clientUrl];
    const writeWith = async (open: typeof connect, key: string): Promise<void> => {
      const db: Client = await open({ endpoints, region: 'region-3' });
      onTestFinished(() => db.close());
      await db.set(key, 'moved');
      expect(await valueAt(this.#first, key)).toBe('moved');
    };
    const connectPrevious = await loadConnect(previousRelease);
    await Promise.all([writeWith(connect, 'current'), writeWith(connectPrevious, 'earlier')]);
  }

  /** The removed region restarts meanwhile, so only its own disk can tell it of the removal. */
  async givesNothingToARebuiltRegion(): Promise<void> {
    const [first, second, third] = [this.#first, this.#second, this.#third];
    await first.cutRegions(['region-2', 'region-3']);
    await Promise.all([second.stop(), third.stop()]);
    removeTestDirectory(second.dataFolder);
    for (const node of [second, third]) node.start();
    await expect.poll(() => second.log, eventually).toContain('REGION_STOPPED');
    await first.healRegions(['region-2', 'region-3']);
    await expect.poll(() => valueAt(second, 'from-third'), eventually).toBe('kept');
    await expect.poll(() => listedAt(second), eventually).toEqual(['region-1', 'region-2']);
    await third.stop();
  }

  async cannotStandInForItsSuccessor(link: LinkKind): Promise<void> {
    const [first, second, third] = [this.#first, this.#second, this.#third];
    const region = await Region.plan({
      name: 'region-3',
      nodes: 1,
      folder: join(this.#cluster.folder, 'successor'),
      settings: {
        timing,
        regions: [first, second].map(({ peerUrl }, at) => ({ region: `region-${at + 1}`, urls: [peerUrl] })),
        ...(link === 'nats' && { link, natsServers: [this.#cluster.broker?.url] }),
      },
    });
    const successor = region.node('region-3-1');
    onTestFinished(() => (successor.resume(), region.stop()));
    region.found();
    expect(await this.#region('add', 'region-3', '--peer', successor.peerUrl)).toMatchObject({ code: 0 });
    await expect.poll(() => valueAt(successor, 'from-third'), eventually).toBe('kept');
    const db = await this.#cluster.region(0).client();
    await expect.poll(async () => (await db.voters()).voters.filter(({ counts }) => counts).length, eventually).toBe(3);

    successor.pause();
    third.start();
    await expect.poll(() => warningsAt(first), eventually).toContain(`region-3 at ${third.peerUrl} is refused`);
    const all = await db.set('for-all', 'v', { regions: 'all', blocking: false, timeoutMs: 1_000 });
    expect(all.replicatedTo).toEqual(['region-1', 'region-2']);
    successor.resume();
    const own = await (await region.client()).set('from-successor', 'v', { regions: 'all' });
    expect(own.replicatedTo).toEqual(['region-1', 'region-2', 'region-3']);
    await expect.poll(() => valueAt(successor, 'for-all'), eventually).toBe('v');
    expect(await valueAt(first, 'from-third')).toBe('kept');
    expect(await warningsAt(successor)).not.toContain('This region was removed');
    expect(await third.isReady('local')).toBe(false);
  }

  #region(...words: string[]): ReturnType<typeof skerry> {
    return skerry(this.#first.clientUrl, ['region', ...words]);
  }
}

/** Declares the test of a region's removal for one kind of link. */
export function testRegionRemoval(link: LinkKind): void {
  // NATS needs a real nats-server.
  test.skipIf(link === 'nats' && !hasNatsServer)(
    `I28: over the link ${link}, a removed region stops, gives its data to nobody, and cannot stand in for a new region of its name (skipped without nats-server)`,
    async () => {
      const cluster = await Cluster.start({
        link,
        sizes: [1, 1, 1],
        settings: { timing },
        frontEnds: ['etcd', 'consul'],
      });
      onTestFinished(async () => {
        await cluster.stop();
        cluster.remove();
      });
      const removal = new Removal(cluster);
      await removal.replicatesAroundABrokenLink();
      await removal.leavesAllLists();
      await removal.stopsWhenItIsStartedAgain();
      await removal.losesItsClients();
      await removal.givesNothingToARebuiltRegion();
      await removal.cannotStandInForItsSuccessor(link);
    },
    180_000,
  );
}
