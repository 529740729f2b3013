import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connectWith, type Client } from '@skerry/client';
import { withCluster, type Cluster, type LinkKind } from '../../support/harness/cluster.ts';
import { NatsBroker } from '../../support/harness/nats-broker.ts';
import type { Region } from '../../support/harness/region.ts';
import { until } from '../../support/harness/until.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { freePorts } from '../../support/ports.ts';
import type { Report } from './scenario.ts';
import { WideArea } from './wide-area.ts';

export interface DatacenterOptions {
  /** The number of nodes in each region. */
  readonly sizes: readonly number[];
  readonly link: LinkKind;
  readonly roundTripMs: number;
  readonly settings?: Readonly<Record<string, unknown>>;
}

/** One region per datacenter, with its applications and, over NATS, its own nats-server. */
export class Datacenters {
  readonly cluster: Cluster;
  readonly network: WideArea;
  readonly #brokers: ReadonlyMap<string, NatsBroker>;
  readonly #clients: Client[] = [];

  constructor(cluster: Cluster, network: WideArea, brokers: ReadonlyMap<string, NatsBroker>) {
    this.cluster = cluster;
    this.network = network;
    this.#brokers = brokers;
  }

  /** A client with default options that runs in the region's datacenter. */
  async client({ name, nodes }: Region): Promise<Client> {
    const endpoints = nodes.map(({ clientUrl }) => clientUrl);
    const db = await connectWith(this.network.hostOf(name), { endpoints, region: name });
    this.#clients.push(db);
    return db;
  }

  isolate(region: Region): void {
    for (const other of this.cluster.others(region)) this.network.cut(region.name, other.name);
  }

  /** Kills the region's nodes and its nats-server, and deletes their data. */
  async destroy({ name, nodes }: Region): Promise<void> {
    const broker = this.#brokers.get(name);
    await Promise.all([broker?.stop(), ...nodes.map((node) => node.kill())]);
    broker?.wipe();
    for (const { dataFolder } of nodes) removeTestDirectory(dataFolder);
  }

  /** Waits until every region counts all regions as voters. */
  async voting(): Promise<void> {
    for (const region of this.cluster.regions) {
      const db = await this.client(region);
      await until(`the voters of ${region.name}`, async () => {
        const { voters, mayVote } = await db.voters();
        return mayVote && voters.filter(({ counts }) => counts).length === this.cluster.regions.length;
      });
      await db.close();
    }
  }

  async closeClients(): Promise<void> {
    await Promise.all(this.#clients.splice(0).map((db) => db.close()));
  }
}

export async function withDatacenters<T extends Pick<Report, 'violations'>>(
  { sizes, link, roundTripMs, settings = {} }: DatacenterOptions,
  use: (datacenters: Datacenters) => Promise<T>,
): Promise<T> {
  const ports = await Promise.all(sizes.map((size) => freePorts(3 * size)));
  const gateways = new Map((await freePorts(sizes.length)).map((port, index) => [`region-${index + 1}`, port]));
  const reachable = [...gateways].map(([name, port], index) => [name, [port, ...(ports[index] ?? [])]] as const);
  const network = await WideArea.between(new Map(reachable), roundTripMs);
  const directory = createTestDirectory('brokers');
  const brokers = new Map<string, NatsBroker>();
  const ofRegion = (name: string): { env: () => Record<string, string>; settings: Record<string, unknown> } => ({
    env: () => network.envOf(name),
    settings: link === 'nats' ? { link, natsServers: [brokers.get(name)?.url] } : {},
  });
  try {
    for (const name of link === 'nats' ? gateways.keys() : [])
      brokers.set(name, await startGateway(join(directory, name), name, { gateways, network }));
    return await withCluster({ sizes, ports, settings, ofRegion }, async (cluster) => {
      const datacenters = new Datacenters(cluster, network, brokers);
      try {
        await datacenters.voting();
        return await use(datacenters);
      } finally {
        await datacenters.closeClients();
      }
    });
  } finally {
    await Promise.all([network.close(), ...[...brokers.values()].map((broker) => broker.stop())]);
    removeTestDirectory(directory);
  }
}

/** The topology of `skerry cluster init --nats-server`, which has no server that all regions depend on. */
async function startGateway(
  directory: string,
  name: string,
  { gateways, network }: { readonly gateways: ReadonlyMap<string, number>; readonly network: WideArea },
): Promise<NatsBroker> {
  const [routePort, unusedPort] = await freePorts(2);
  const others = [...gateways].map(
    ([one, port]) => `{ name: ${one}, url: "nats://127.0.0.1:${network.portFrom(name, port)}" }`,
  );
  const config = join(directory, 'nats.conf');
  mkdirSync(directory);
  // Servers also dial each other's advertised address, which must not lead around the simulated links.
  writeFileSync(
    config,
    `server_name: ${name}
     host: 127.0.0.1
     port: $NATS_PORT
     jetstream { store_dir: $NATS_STORE }
     cluster { name: ${name}, listen: "127.0.0.1:${routePort}", routes: ["nats-route://127.0.0.1:${routePort}"] }
     gateway {
       name: ${name}, listen: "127.0.0.1:${gateways.get(name)}", advertise: "127.0.0.1:${unusedPort}"
       gateways: [${others.join(', ')}]
     }`,
  );
  return NatsBroker.start(directory, config);
}
