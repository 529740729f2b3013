import type { ChildProcess } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Cluster } from '../../support/harness/cluster.ts';
import { natsProgram } from '../../support/harness/nats-broker.ts';
import type { RegionNode } from '../../support/harness/node.ts';
import type { Settings } from '../../support/harness/settings.ts';
import { killChild, spawnChild } from '../../support/harness/spawn.ts';
import { until } from '../../support/harness/until.ts';
import { createTestDirectory } from '../../support/directories.mjs';
import { lineEnds, PacketLine, type PacketLineQuality } from './packet-line.ts';

/**
 * The connections that cross the line: direct links, the connection of the far region's NATS leaf node to its hub, or
 * the far node's connection to a NATS server in the near region.
 */
export type Topology = 'direct' | 'leaf nodes' | 'shared server';

export interface DistantRegionsOptions {
  readonly quality: PacketLineQuality;
  readonly topology: Topology;
  readonly settings?: Settings;
}

/** Every host has its own namespace, so all can use the default ports. */
const ports = [7_110, 7_111, 7_112];
const startMsMax = 120_000;

/** Two regions of one node each, with default timeouts, at the ends of a {@link PacketLine}. */
export class DistantRegions {
  readonly line: PacketLine;
  readonly cluster: Cluster;
  readonly near: RegionNode;
  readonly far: RegionNode;
  readonly #brokers: readonly ChildProcess[];

  private constructor(line: PacketLine, cluster: Cluster, brokers: readonly ChildProcess[]) {
    this.line = line;
    this.cluster = cluster;
    this.near = cluster.region(0).node(lineEnds[0]);
    this.far = cluster.region(1).node(lineEnds[1]);
    this.#brokers = brokers;
  }

  /** Creates the line and starts the NATS servers, but no node. */
  static async plan({ quality, topology, settings = {} }: DistantRegionsOptions): Promise<DistantRegions> {
    const line = await PacketLine.create(quality);
    const { networks } = line;
    const folder = createTestDirectory('faults');
    const [near, far] = [networks.address(lineEnds[0]), networks.address(lineEnds[1])];
    const brokers = natsConfigs(topology, near, far).map((config, index) => {
      const path = join(folder, `nats-${index + 1}`);
      const domain = topology === 'leaf nodes' ? `, domain: region${index + 1}` : '';
      writeFileSync(`${path}.conf`, `${config}\njetstream { store_dir: "${path}"${domain} }\n`);
      const inNamespace = ['ip', 'netns', 'exec', networks.namespace(lineEnds[index] ?? '')];
      const command = [natsProgram ?? 'nats-server', '-c', `${path}.conf`, '-l', `${path}.log`];
      return spawnChild([...inNamespace, ...command], { stdio: 'ignore' });
    });
    const cluster = await Cluster.plan({
      folder,
      settings,
      sizes: [1, 1],
      ports: [ports, ports],
      ofRegion: (name) => {
        const [own, other, region] = name === 'region-1' ? [near, far, 'region-2'] : [far, near, 'region-1'];
        const natsServers = [`nats://${topology === 'leaf nodes' ? own : near}:4222`];
        const link = topology === 'direct' ? {} : { link: 'nats', natsServers };
        const regions = [{ region, urls: [`ws://${other}:${ports[1]}`] }];
        return { ...networks.regionOptions, settings: { regions, ...link } };
      },
    });
    return new DistantRegions(line, cluster, brokers);
  }

  /** Starts both nodes, and resolves when they serve calls. */
  async start(): Promise<void> {
    for (const region of this.cluster.regions) region.found();
    await Promise.all(this.cluster.regions.map((region) => region.ready(startMsMax)));
  }

  /** Resolves when the regions have found each other, and have raised their cluster version. */
  async joined(): Promise<void> {
    await this.cluster.joined(startMsMax);
    for (const node of [this.near, this.far]) {
      const isFinalized = async (): Promise<boolean> => (await node.status())?.upgrade?.state === 'finalized';
      await until(`${node.name} to raise its cluster version`, isFinalized, startMsMax);
    }
    await this.cluster.level(startMsMax);
  }

  /** A count that rises whenever a connection on the line is lost. NATS servers have no such metric, but they reconnect. */
  async connectionsLost(): Promise<number> {
    if (this.#brokers.length > 0) return (await this.line.counters()).handshakes;
    const name = 'skerry_link_connections_lost_total';
    return (await this.near.metric(name)) + (await this.far.metric(name));
  }

  async stop({ keepsLogs }: { readonly keepsLogs: boolean }): Promise<void> {
    for (const broker of this.#brokers) killChild(broker);
    await this.cluster.stop();
    this.line.close();
    if (!keepsLogs) this.cluster.remove();
  }
}

/** Whether `node` shows the other region as down. */
export async function showsDown(node: RegionNode): Promise<boolean> {
  return (await node.status())?.regions.some(({ state }) => state === 'down') === true;
}

function natsConfigs(topology: Topology, near: string, far: string): string[] {
  if (topology === 'direct') return [];
  if (topology === 'shared server') return [`listen: "${near}:4222"`];
  // By default, NATS takes minutes to replace a connection that an outage has left in TCP's longest backoff.
  // Its default timeout for a leaf's handshake, 1 s, is too short for a round trip of 700 ms.
  const pings = 'ping_interval: "5s"';
  return [
    `listen: "${near}:4222"\n${pings}\nleafnodes { listen: "${near}:7422" }`,
    `listen: "${far}:4222"\n${pings}\nleafnodes { reconnect: 1, remotes: [{ url: "nats://${near}:7422", first_info_timeout: "10s" }] }`,
  ];
}
