import { startCli } from '../../support/harness/cli.ts';
import { Cluster } from '../../support/harness/cluster.ts';
import type { RegionNode } from '../../support/harness/node.ts';
import { outputOf } from '../../support/harness/program.ts';
import type { Region } from '../../support/harness/region.ts';
import type { Protocol } from './servers.ts';

export interface SkerryOptions {
  /** The number of nodes in each region. The default is one region of three. */
  readonly sizes?: readonly number[];
  /** The front ends to open. The default is both. */
  readonly protocols?: readonly Protocol[];
  readonly settings?: Readonly<Record<string, unknown>>;
}

/** Regions named `region-1`, `region-2` and so on, whose nodes have front ends. `cluster` injects faults. */
export class Skerry {
  readonly cluster: Cluster;

  private constructor(cluster: Cluster) {
    this.cluster = cluster;
  }

  static async start({
    sizes = [3],
    protocols = ['etcd', 'consul'],
    settings = {},
  }: SkerryOptions = {}): Promise<Skerry> {
    return new Skerry(await Cluster.start({ sizes, settings, frontEnds: protocols }));
  }

  /** The region with this index, counted from 0. */
  region(index = 0): Region {
    return this.cluster.region(index);
  }

  /** `host:port` of a node's front end. */
  endpointOf(protocol: Protocol, node: RegionNode): string {
    const port = node.frontEndPorts[protocol];
    if (port === undefined) throw new Error(`${node.name} has no ${protocol} front end`);
    return `127.0.0.1:${port}`;
  }

  /** `host:port` of the front end of each node in a region. */
  endpoints(protocol: Protocol, region = 0): string[] {
    return this.region(region).nodes.map((node) => this.endpointOf(protocol, node));
  }

  /** Runs the `skerry` command against a region and resolves to its output. */
  command(args: readonly string[], region = 0): Promise<string> {
    const endpoints = this.region(region).running.map(({ clientUrl }) => clientUrl);
    const env = { SKERRY_ENDPOINTS: endpoints.join(',') };
    return outputOf(startCli(args, { cwd: this.cluster.folder, env }));
  }

  /** Kills the nodes and deletes their data. Fails, and keeps the logs, if a node has crashed. */
  async stop(): Promise<void> {
    await this.cluster.stop();
    for (const region of this.cluster.regions) region.requireNoCrash();
    this.cluster.remove();
  }
}
