import { join } from 'node:path';
import { createTestDirectory, removeTestDirectory } from '../directories.mjs';
import { NatsBroker } from './nats-broker.ts';
import { freePorts } from '../ports.ts';
import { Region, useAndStop, type RegionOptions } from './region.ts';
import type { RegionNode, Status } from './node.ts';
import { portsPerNode } from './settings.ts';
import { until } from './until.ts';

export type LinkKind = 'direct' | 'nats';

export interface ClusterOptions extends Pick<
  RegionOptions,
  'bin' | 'connect' | 'folder' | 'settings' | 'frontEnds' | 'env' | 'nodeArgs' | 'onMessage' | 'launcher'
> {
  /** Nodes of each region; default three regions of three. */
  readonly sizes?: readonly number[];
  readonly link?: LinkKind;
  /** Each region's {@link RegionOptions.ports}. Default: free ones. */
  readonly ports?: readonly (readonly number[])[];
  /** Options that differ between regions. Its settings are added to the common ones. */
  readonly ofRegion?: (name: string) => Pick<RegionOptions, 'bin' | 'settings' | 'env' | 'host' | 'runner'>;
}

/** Several regions of real nodes, linked, with fault injection allowed. */
export class Cluster {
  readonly folder: string;
  readonly regions: readonly Region[];
  readonly #broker: NatsBroker | null;

  private constructor(folder: string, regions: readonly Region[], broker: NatsBroker | null) {
    this.folder = folder;
    this.regions = regions;
    this.#broker = broker;
  }

  /** Starts all nodes, and waits until each region serves calls and is in contact with all others. */
  static async start(options: ClusterOptions = {}): Promise<Cluster> {
    const cluster = await Cluster.plan(options);
    for (const region of cluster.regions) region.found();
    try {
      await cluster.joined();
      return cluster;
    } catch (error) {
      await cluster.stop();
      throw error;
    }
  }

  /** Plans the nodes and writes their settings; none is started. */
  static async plan(options: ClusterOptions): Promise<Cluster> {
    const { sizes = [3, 3, 3], link = 'direct', settings = {}, ofRegion, ...rest } = options;
    const folder = options.folder ?? createTestDirectory('faults');
    const broker = link === 'nats' ? await NatsBroker.start(folder) : null;
    const names = sizes.map((_, index) => `region-${index + 1}`);
    const ports = options.ports ?? (await Promise.all(sizes.map((size) => freePorts(portsPerNode * size))));
    const contacts = names.map((region, index) => ({
      region,
      urls: (ports[index] ?? []).filter((_, at) => at % portsPerNode === 1).map((port) => `ws://127.0.0.1:${port}`),
    }));
    const regions = await Promise.all(
      names.map((name, index) =>
        Region.plan({
          ...rest,
          ...ofRegion?.(name),
          name,
          folder: join(folder, name),
          nodes: sizes[index] ?? 3,
          ports: ports[index] ?? [],
          settings: {
            regions: contacts.filter(({ region }) => region !== name),
            ...(broker === null ? {} : { link, natsServers: [broker.url] }),
            ...settings,
            ...ofRegion?.(name).settings,
          },
        }),
      ),
    );
    return new Cluster(folder, regions, broker);
  }

  /** null: the links are direct. */
  get broker(): NatsBroker | null {
    return this.#broker;
  }

  get nodes(): readonly RegionNode[] {
    return this.regions.flatMap(({ nodes }) => nodes);
  }

  region(index: number): Region {
    const found = this.regions[index];
    if (found === undefined) throw new Error(`there is no region ${index}`);
    return found;
  }

  others(region: Region): Region[] {
    return this.regions.filter((other) => other !== region);
  }

  /** Waits until all running nodes serve consistent calls and are in contact with every other region. */
  async joined(timeoutMs = 60_000): Promise<void> {
    await Promise.all(this.regions.map((region) => region.ready(timeoutMs)));
    await until(
      'the regions to hear of each other',
      async () => (await this.#statuses()).every((status) => status !== null && hearsAll(status, this.regions.length)),
      timeoutMs,
    );
  }

  /** Nothing passes between two regions until {@link heal}. Nodes that start later know nothing of it. */
  async cut(a: Region, b: Region): Promise<void> {
    await Promise.all([
      ...a.running.map((node) => node.cutRegions([b.name])),
      ...b.running.map((node) => node.cutRegions([a.name])),
    ]);
  }

  async isolate(region: Region): Promise<void> {
    for (const other of this.others(region)) await this.cut(region, other);
  }

  /** All cuts between regions, at all nodes that run. */
  async heal(): Promise<void> {
    const names = this.regions.map(({ name }) => name);
    await Promise.all(
      this.regions.flatMap(({ name, running }) =>
        running.map((node) => node.healRegions(names.filter((other) => other !== name))),
      ),
    );
  }

  /** Every running node has applied all that any region has committed, and holds nothing that is not promoted. */
  async isLevel(): Promise<boolean> {
    const statuses = await this.#statuses();
    const known = statuses.filter((status) => status !== null);
    return known.length === statuses.length && areLevel(known);
  }

  async level(timeoutMs = 60_000): Promise<void> {
    await until('all nodes to have applied the same', () => this.isLevel(), timeoutMs);
  }

  async describe(): Promise<string> {
    return (await Promise.all(this.regions.map((region) => region.describe()))).join('\n');
  }

  async stop(): Promise<void> {
    await Promise.all(this.regions.map((region) => region.stop()));
    await this.#broker?.stop();
  }

  remove(): void {
    for (const region of this.regions) region.remove();
    removeTestDirectory(this.folder);
  }

  #statuses(): Promise<(Status | null)[]> {
    return Promise.all(this.regions.flatMap(({ running }) => running.map((node) => node.status())));
  }
}

function hearsAll({ regions }: Status, count: number): boolean {
  return regions.length === count && regions.every(({ state }) => state === 'self' || state === 'up');
}

/** By what each region says of its own log, and every node of what it has applied of it. */
function areLevel(statuses: readonly Status[]): boolean {
  const heads = new Map<string, number>();
  for (const { regions } of statuses) {
    for (const { region, partitions } of regions) {
      for (const [index, { applied }] of partitions.entries()) {
        const log = `${region} ${index}`;
        heads.set(log, Math.max(heads.get(log) ?? 0, applied));
      }
    }
  }
  return statuses.every(
    ({ regions, partitions }) =>
      partitions.every(
        ({ applied, commit, pending, leader }) => leader !== null && applied === commit && pending === 0,
      ) &&
      regions.every((region) =>
        region.partitions.every(({ applied }, index) => applied === heads.get(`${region.region} ${index}`)),
      ),
  );
}

/**
 * Runs `use` with a cluster, and then stops it. If `use` fails or returns violations, the directory with the logs is
 * kept.
 */
export async function withCluster<T extends { readonly violations: readonly string[] }>(
  options: ClusterOptions,
  use: (cluster: Cluster) => Promise<T>,
): Promise<T> {
  return useAndStop(await Cluster.start(options), use);
}
