import { resolve } from 'node:path';
import type { CertificateFiles } from '@skerry/sockets';
import { CliError } from '@skerry/processes';
import { filesOf } from '../certs/files.ts';

export type LinkKind = 'direct' | 'nats';

/** The options of `skerry dev`. */
export interface DevOptions {
  /** The number of nodes in each region: [5, 3, 1] means three regions. */
  readonly sizes: readonly number[];
  /** How many regions vote, counted from the first. Default: all. */
  readonly voters?: number;
  readonly link: LinkKind;
  readonly partitions: number;
  /** The replication factor. If absent, every node hosts every partition. */
  readonly replication?: number;
  readonly dataDir: string;
  readonly basePort: number;
  /** Encrypts all connections, with generated certificates. Default false. */
  readonly tls?: boolean;
  /** Every node also serves the etcd API, or the Consul API. Default false. */
  readonly etcd?: boolean;
  readonly consul?: boolean;
}

/** Where one node of the dev cluster listens and keeps its data. Every address is on the loopback interface. */
export interface DevNode {
  readonly name: string;
  readonly region: string;
  readonly clientPort: number;
  readonly peerPort: number;
  readonly adminPort: number;
  readonly etcdPort?: number;
  readonly consulPort?: number;
  readonly dataDir: string;
  readonly logFile: string;
  /** Absent if the node does not use TLS. */
  readonly tls?: CertificateFiles;
  /** Set if the node joined an existing region, and absent if it was an initial member. */
  readonly isAdded?: true;
}

export interface DevRegion {
  readonly name: string;
  readonly nodes: readonly DevNode[];
}

export const devCluster = 'skerry-dev';
const host = '127.0.0.1';

/** Each region has a range of 100 ports and each node a range of 10, so nine nodes fit in a region. */
const nodesMax = 9;

/**
 * Assigns names, ports and paths to all nodes. Node n of region r (both from 1) listens at base + 100·r + 10·n for
 * clients, +1 for peers, +2 for administration, +3 for etcd and +4 for Consul. `added` names the nodes that were added
 * at run time.
 */
export function planDevCluster(options: DevOptions, added: readonly string[] = []): DevRegion[] {
  requireInteger('--regions', options.sizes.length, 1, 99);
  for (const size of options.sizes) requireInteger('--nodes', size, 1, nodesMax);
  if (options.voters !== undefined) requireInteger('--voters', options.voters, 1, options.sizes.length);
  requireInteger('--partitions', options.partitions, 1, 1_024);
  if (options.replication !== undefined) requireInteger('--replication', options.replication, 1, nodesMax);
  requireInteger('--base-port', options.basePort, 1, 65_535);
  if ((options.etcd === true || options.consul === true) && options.partitions > 1)
    throw new CliError(
      `--etcd and --consul require one partition, not ${options.partitions}: use --partitions 1 and a new --data directory`,
    );
  const portMax = Math.max(...options.sizes.flatMap((n, i) => portsOf(planNode(options, { r: i + 1, n }))));
  if (portMax > 65_535)
    throw new CliError(`the last node would listen on port ${portMax}, above 65535: choose a lower --base-port`);

  return options.sizes.map((size, i) => {
    const all = range(nodesMax).map((n) => planNode(options, { r: i + 1, n }));
    const nodes = all.flatMap((node, at) => {
      if (added.includes(node.name)) return [{ ...node, isAdded: true as const }];
      return at < size ? [node] : [];
    });
    return { name: `region-${i + 1}`, nodes };
  });
}

/** The nodes that can still be added to a region. */
export function addableNodes({ name, nodes }: DevRegion, options: DevOptions): DevNode[] {
  const r = Number(name.replace('region-', ''));
  return range(nodesMax)
    .map((n) => planNode(options, { r, n }))
    .filter((node) => Math.max(...portsOf(node)) <= 65_535 && nodes.every((other) => other.name !== node.name))
    .map((node) => ({ ...node, isAdded: true }));
}

function planNode(options: DevOptions, { r, n }: { readonly r: number; readonly n: number }): DevNode {
  const data = resolve(options.dataDir);
  const name = `region-${r}-${n}`;
  const clientPort = options.basePort + 100 * r + 10 * n;
  return {
    name,
    region: `region-${r}`,
    clientPort,
    peerPort: clientPort + 1,
    adminPort: clientPort + 2,
    ...(options.etcd === true ? { etcdPort: clientPort + 3 } : {}),
    ...(options.consul === true ? { consulPort: clientPort + 4 } : {}),
    dataDir: resolve(data, name),
    logFile: resolve(data, `${name}.log`),
    ...(options.tls === true ? { tls: filesOf(certificateFolder(data), name) } : {}),
  };
}

export function portsOf({ clientPort, peerPort, adminPort, etcdPort, consulPort }: DevNode): number[] {
  return [clientPort, peerPort, adminPort, etcdPort, consulPort].filter((port) => port !== undefined);
}

export function certificateFolder(dataDir: string): string {
  return resolve(dataDir, 'certs');
}

/** The URL scheme's suffix: `s` with TLS. */
function tlsSuffix({ tls }: DevNode): string {
  return tls === undefined ? '' : 's';
}

export function clientUrl(node: DevNode): string {
  return `ws${tlsSuffix(node)}://${host}:${node.clientPort}`;
}

export function peerUrl(node: DevNode): string {
  return `ws${tlsSuffix(node)}://${host}:${node.peerPort}`;
}

/** The port of the NATS server with `--link nats`. It is below the ports of all regions. */
export function natsPort(options: Pick<DevOptions, 'basePort'>): number {
  return options.basePort + 3;
}

export function adminUrl(node: DevNode): string {
  return `http${tlsSuffix(node)}://${host}:${node.adminPort}`;
}

/** The addresses of the front ends that the node serves. */
export function frontEndUrls(node: DevNode): { readonly etcd?: string; readonly consul?: string } {
  const { etcdPort, consulPort } = node;
  return {
    ...(etcdPort === undefined ? {} : { etcd: `http${tlsSuffix(node)}://${host}:${etcdPort}` }),
    ...(consulPort === undefined ? {} : { consul: `http${tlsSuffix(node)}://${host}:${consulPort}` }),
  };
}

/** The object that `skerry dev -o json` prints on one line when the cluster can be used. */
export function readyReport(regions: readonly DevRegion[]): object {
  return {
    ready: true,
    regions: regions.map((region) => ({
      name: region.name,
      nodes: region.nodes.map((node) => ({
        name: node.name,
        client: clientUrl(node),
        admin: adminUrl(node),
        ...frontEndUrls(node),
      })),
    })),
  };
}

function range(count: number): number[] {
  return Array.from({ length: count }, (_, i) => i + 1);
}

function requireInteger(flag: string, value: number, min: number, max: number): void {
  if (!Number.isInteger(value) || value < min || value > max) {
    throw new CliError(`${flag} must be an integer from ${min} to ${max}`);
  }
}
