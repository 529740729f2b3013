// Decides the names, addresses and services of a new cluster, and rejects a layout that cannot run. It does no I/O.
import { isIP } from 'node:net';
import { isLoopbackHost, isName } from '@skerry/base';
import { CliError } from '@skerry/processes';
import { formatAddress, parseAddress, portsOf, type NodeAddress } from './address.ts';
import { planNats, type NatsAccess, type NatsRequest } from './nats.ts';

export interface ClusterRequest {
  readonly cluster: string;
  /** Each region as `NAME=ADDRESS,ADDRESS,…`. */
  readonly regions: readonly string[];
  readonly nats: NatsRequest;
  readonly partitions: number;
  /** The wildcard address that all nodes listen on. If null, it depends on the address of each node. */
  readonly listen: string | null;
}

export interface PlannedNode {
  /** Unique in the whole cluster, because it names the node's directory and certificate. */
  readonly name: string;
  readonly region: string;
  readonly address: NodeAddress;
  readonly listenHost: string;
  /** The name of the systemd service, and of its directories in /etc and /var/lib. */
  readonly service: string;
}

export interface PlannedRegion {
  readonly name: string;
  readonly nodes: readonly PlannedNode[];
  /** Null if the regions are linked directly. */
  readonly nats: NatsAccess | null;
}

export interface ClusterPlan {
  readonly cluster: string;
  readonly partitions: number;
  readonly regions: readonly PlannedRegion[];
}

interface RegionAddresses {
  readonly name: string;
  readonly addresses: readonly NodeAddress[];
}

const nameRule = 'use letters, digits and . _ -, and begin and end with a letter or a digit';
/** Leaves room for a suffix within the 64 characters of a name. */
const stemLengthMax = 55;
/** The limits of the settings `regions` and `partitions`. */
const regionNodesMax = 64;
const partitionsMax = 1_024;

/** Returns a valid cluster name that starts like the directory's name, and ends in `suffix` of up to 8 characters. */
export function uniqueClusterName(directoryName: string, suffix: string): string {
  const words = directoryName.match(/[A-Za-z0-9]+/g) ?? ['skerry'];
  return `${words.join('-').slice(0, stemLengthMax)}-${suffix}`;
}

export function planCluster({ cluster, partitions, listen, ...request }: ClusterRequest): ClusterPlan {
  if (!isName(cluster))
    throw new CliError(`invalid cluster name ${JSON.stringify(cluster)}: ${nameRule}, with at most 64 characters`);
  if (partitions < 1 || partitions > partitionsMax)
    throw new CliError(`--partitions must be from 1 to ${partitionsMax}, not ${partitions}`);
  const given = parseRegions(request.regions);
  const names = given.map(({ name }) => name);
  const nats = planNats(request.nats, names);
  const machines = given.flatMap(({ addresses }) => addresses.map(machineOf));
  const regions = given.map(({ name: region, addresses }): PlannedRegion => {
    const nodes = addresses.map((address, i): PlannedNode => {
      const name = `${region}-${i + 1}`;
      const isShared = machines.filter((machine) => machine === machineOf(address)).length > 1;
      const listenHost = listen ?? listenHostOf(address);
      return { name, region, address, listenHost, service: isShared ? `skerry-${name}` : 'skerry' };
    });
    return { name: region, nodes, nats: nats.get(region) ?? null };
  });
  const plan = { cluster, partitions, regions };
  requireDistinctPorts(nodesOf(plan));
  return plan;
}

export function nodesOf({ regions }: ClusterPlan): PlannedNode[] {
  return regions.flatMap(({ nodes }) => nodes);
}

/** Returns the same text for addresses that are certain to be on one machine. */
export function machineOf({ host }: NodeAddress): string {
  return isLoopbackHost(host) ? 'localhost' : host;
}

function parseRegions(texts: readonly string[]): RegionAddresses[] {
  if (texts.length === 0)
    throw new CliError('specify at least one region, such as --region north=10.0.1.1,10.0.1.2,10.0.1.3');
  const regions = texts.map(parseRegion);
  // Some file systems ignore case, and would give the nodes of North and north the same directories.
  const names = regions.map(({ name }) => name.toLowerCase());
  const repeated = regions.find(({ name }, i) => names.indexOf(name.toLowerCase()) !== i);
  if (repeated !== undefined)
    throw new CliError(
      `the region ${repeated.name} is given twice, ignoring case. List all its nodes in one --region, with commas`,
    );
  return regions;
}

function parseRegion(text: string): RegionAddresses {
  const [, name, list] = /^([^=]*)=(.+)$/s.exec(text) ?? [];
  if (name === undefined || list === undefined)
    throw new CliError(`invalid --region ${text}: expected NAME=ADDRESSES, such as north=10.0.1.1,10.0.1.2,10.0.1.3`);
  if (!isName(name) || name.length > stemLengthMax)
    throw new CliError(
      `invalid region name ${JSON.stringify(name)}: ${nameRule}, with at most ${stemLengthMax} characters`,
    );
  const addresses = list.split(',').map((address) => parseAddress(address.trim()));
  if (addresses.length > regionNodesMax)
    throw new CliError(
      `the region ${name} has ${addresses.length} nodes. Start with at most ${regionNodesMax}, and use skerry member add`,
    );
  return { name, addresses };
}

/** Many systems resolve their own host name to loopback, so a node cannot listen on its name. */
function listenHostOf({ host }: NodeAddress): string {
  if (host === 'localhost') return '127.0.0.1';
  return isIP(host) === 0 ? '0.0.0.0' : host;
}

function requireDistinctPorts(nodes: readonly PlannedNode[]): void {
  for (const [i, node] of nodes.entries()) {
    const other = nodes.slice(0, i).find((earlier) => sharePort(earlier, node));
    if (other === undefined) continue;
    throw new CliError(
      `${other.name} (${formatAddress(other.address)}) and ${node.name} (${formatAddress(node.address)}) would use the same port. ` +
        'A node uses its port and the next two, so give the nodes of one host ports such as 7110 and 7120',
    );
  }
}

function sharePort(a: PlannedNode, b: PlannedNode): boolean {
  if (machineOf(a.address) !== machineOf(b.address) || a.listenHost !== b.listenHost) return false;
  const taken = Object.values(portsOf(a.address));
  return Object.values(portsOf(b.address)).some((port) => taken.includes(port));
}
