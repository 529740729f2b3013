// Decides the names, addresses and services of a cluster, and rejects a layout that cannot run. It does no I/O.
import { isIP } from 'node:net';
import { isLoopbackHost, isName } from '@skerry/base';
import { CliError } from '@skerry/processes';
import {
  defaultClientPort,
  defaultNatsPort,
  formatAddress,
  parseAddress,
  portsOf,
  type NodeAddress,
} from './address.ts';
import { isPlaintext, natsUrl, planNats, type NatsAccess, type NatsPasswords, type NatsRequest } from './nats.ts';

export interface ClusterRequest {
  readonly cluster: string;
  /** Each region as `NAME=ADDRESS,ADDRESS,…`. */
  readonly regions: readonly string[];
  readonly nats: NatsRequest;
  /** The NATS servers to set up, with each region as `NAME=ADDRESS,ADDRESS,…`. */
  readonly ownNats: { readonly regions: readonly string[]; readonly passwords: NatsPasswords } | null;
  readonly partitions: number;
  /** The wildcard address that all nodes listen on. If null, it depends on the address of each node. */
  readonly listen: string | null;
  /** Accepts NATS addresses that do not require TLS. Default false. */
  readonly allowPlaintext?: boolean;
  /** The regions of an existing cluster, which the request extends. Their servers stay as they are. */
  readonly kept?: readonly PlannedRegion[];
  /** The names of removed servers, which no new server gets. */
  readonly removedNames?: readonly string[];
}

/** A node or a NATS server. */
export interface PlannedServer {
  /** Unique in the whole cluster, because it names the server's directory and certificate. */
  readonly name: string;
  readonly region: string;
  readonly address: NodeAddress;
  readonly listenHost: string;
  /** The name of the systemd service, and of its directories in /etc and /var/lib. */
  readonly service: string;
  /** True for a node that was added to an existing region, and so must never create one. */
  readonly joins?: boolean;
}

export interface PlannedRegion {
  readonly name: string;
  readonly nodes: readonly PlannedServer[];
  /** Empty unless the command sets up NATS. */
  readonly natsServers: readonly PlannedServer[];
  /** Null if the regions are linked directly. */
  readonly nats: NatsAccess | null;
}

export interface ClusterPlan {
  readonly cluster: string;
  readonly partitions: number;
  readonly regions: readonly PlannedRegion[];
  /** Null unless the command sets up NATS. */
  readonly natsPasswords: NatsPasswords | null;
}

interface ServerKind {
  readonly flag: string;
  readonly plural: string;
  readonly example: string;
  readonly defaultPort: number;
  /** Stands between the region's name and the server's number. */
  readonly infix: string;
  /** The service of a server that is the only one of its kind on its machine. */
  readonly service: string;
}

interface RegionAddresses {
  readonly name: string;
  readonly addresses: readonly NodeAddress[];
}

const nodeKind: ServerKind = {
  flag: '--region',
  plural: 'nodes',
  example: 'north=10.0.1.1,10.0.1.2,10.0.1.3',
  defaultPort: defaultClientPort,
  infix: '-',
  service: 'skerry',
};

/** No node can have a name such as north-nats1, whatever the regions are called. */
const natsKind: ServerKind = {
  flag: '--nats-server',
  plural: 'NATS servers',
  example: 'north=10.0.1.9',
  defaultPort: defaultNatsPort,
  infix: '-nats',
  service: 'skerry-nats',
};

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

export function planCluster({ cluster, partitions, listen, ownNats, ...request }: ClusterRequest): ClusterPlan {
  if (!isName(cluster))
    throw new CliError(`invalid cluster name ${JSON.stringify(cluster)}: ${nameRule}, with at most 64 characters`);
  if (partitions < 1 || partitions > partitionsMax)
    throw new CliError(`--partitions must be from 1 to ${partitionsMax}, not ${partitions}`);
  const { kept = [], removedNames = [] } = request;
  if (request.regions.length + kept.length === 0)
    throw new CliError(`specify at least one region, such as --region ${nodeKind.example}`);
  if (ownNats !== null && request.nats.servers.length + request.nats.credentials.length > 0)
    throw new CliError(
      '--nats-server sets up new servers, so it excludes --nats and --nats-credentials, which use existing ones',
    );
  const common = { listen, removedNames };
  const nodesIn = planServers(request.regions, nodeKind, { ...common, kept: kept.flatMap(({ nodes }) => nodes) });
  const natsServersIn = planServers(ownNats?.regions ?? [], natsKind, {
    ...common,
    kept: kept.flatMap(({ natsServers }) => natsServers),
  });
  if (ownNats !== null) requireNatsInEachRegion([...natsServersIn.keys()], [...nodesIn.keys()]);
  if (ownNats !== null && nodesIn.size === 1 && kept.length === 0)
    throw new CliError('NATS only links regions, and this cluster has one. Add a region, or omit --nats-server');
  const keptNats = new Map(kept.map(({ name, nats }) => [name, nats]));
  const newRegions = [...nodesIn.keys()].filter((name) => !keptNats.has(name));
  const existingNats = planNats(request.nats, newRegions, ownNats === null && kept.some(({ nats }) => nats !== null));
  if (request.allowPlaintext !== true && [...existingNats.values()].some(isPlaintext))
    throw new CliError(
      'a nats:// address does not require TLS, so its password and all writes may travel in clear text: ' +
        'use tls://, or pass --allow-plaintext to accept that',
    );
  const regions = Array.from(nodesIn, ([name, nodes]): PlannedRegion => {
    const natsServers = natsServersIn.get(name) ?? [];
    if (ownNats === null)
      return { name, nodes, natsServers, nats: keptNats.get(name) ?? existingNats.get(name) ?? null };
    const servers = natsServers.map(({ address }) => natsUrl(address, 'skerry', ownNats.passwords));
    return { name, nodes, natsServers, nats: { servers, credentialsFile: null } };
  });
  const plan = { cluster, partitions, regions, natsPasswords: ownNats?.passwords ?? null };
  requireDistinctPorts(serversOf(plan));
  return plan;
}

export function nodesOf({ regions }: ClusterPlan): PlannedServer[] {
  return regions.flatMap(({ nodes }) => nodes);
}

export function natsServersOf({ regions }: ClusterPlan): PlannedServer[] {
  return regions.flatMap(({ natsServers }) => natsServers);
}

/** The NATS servers come first, because that is the order in which they should start. */
export function serversOf(plan: ClusterPlan): PlannedServer[] {
  return [...natsServersOf(plan), ...nodesOf(plan)];
}

/** Returns the same text for addresses that are certain to be on one machine. */
export function machineOf({ host }: NodeAddress): string {
  return isLoopbackHost(host) ? 'localhost' : host;
}

/** Returns the kept servers and the new ones, by region. An address that its region already has adds no server. */
function planServers(
  texts: readonly string[],
  kind: ServerKind,
  {
    listen,
    kept,
    removedNames,
  }: { listen: string | null; kept: readonly PlannedServer[]; removedNames: readonly string[] },
): Map<string, PlannedServer[]> {
  const serversIn = new Map<string, PlannedServer[]>();
  for (const server of kept) serversIn.set(server.region, [...(serversIn.get(server.region) ?? []), server]);
  const given = parseRegions(texts, kind, [...serversIn.keys()]).map(({ name, addresses }) => {
    const known = serversIn.get(name)?.map(({ address }) => formatAddress(address)) ?? [];
    return { name, addresses: addresses.filter((address) => !known.includes(formatAddress(address))) };
  });
  const machines = [...kept.map(({ address }) => address), ...given.flatMap(({ addresses }) => addresses)].map(
    machineOf,
  );
  const usedNames = [...kept.map(({ name }) => name), ...removedNames];
  for (const { name: region, addresses } of given) {
    const earlier = serversIn.get(region) ?? [];
    const stem = `${region}${kind.infix}`;
    const numbers = usedNames.flatMap((name) =>
      name.startsWith(stem) ? (/^\d+$/.exec(name.slice(stem.length)) ?? []) : [],
    );
    const lastNumber = Math.max(0, ...numbers.map(Number));
    const added = addresses.map((address, i): PlannedServer => {
      const name = `${stem}${lastNumber + i + 1}`;
      const isShared = machines.filter((machine) => machine === machineOf(address)).length > 1;
      const service = isShared ? `skerry-${name}` : kind.service;
      return { name, region, address, listenHost: listen ?? listenHostOf(address), service, joins: earlier.length > 0 };
    });
    const count = earlier.length + added.length;
    if (count > regionNodesMax)
      throw new CliError(`the region ${region} has ${count} ${kind.plural}. Give it at most ${regionNodesMax}`);
    serversIn.set(region, [...earlier, ...added]);
  }
  return serversIn;
}

function requireNatsInEachRegion(withNats: readonly string[], regions: readonly string[]): void {
  const unknown = withNats.find((name) => !regions.includes(name));
  if (unknown !== undefined)
    throw new CliError(`--nats-server names the region ${unknown}, but the regions are ${regions.join(', ')}`);
  const without = regions.find((name) => !withNats.includes(name));
  if (without !== undefined)
    throw new CliError(
      `the region ${without} has no NATS server. All regions need one: add --nats-server ${without}=ADDRESS`,
    );
}

function parseRegions(texts: readonly string[], kind: ServerKind, existing: readonly string[]): RegionAddresses[] {
  const regions = texts.map((text) => parseRegion(text, kind));
  // Some file systems ignore case, and would give the nodes of North and north the same directories.
  const given = regions.map(({ name }) => name);
  const names = [...existing.filter((name) => !given.includes(name)), ...given];
  const repeated = names.find(
    (name, i) => names.findIndex((other) => other.toLowerCase() === name.toLowerCase()) !== i,
  );
  if (repeated !== undefined)
    throw new CliError(
      `the region ${repeated} is given twice, ignoring case. List all its ${kind.plural} in one ${kind.flag}, with commas`,
    );
  return regions;
}

function parseRegion(text: string, { flag, example, defaultPort }: ServerKind): RegionAddresses {
  // A URL may contain a password, which the other messages would print.
  if (text.includes('://'))
    throw new CliError(
      `${flag} takes addresses such as ${example}, not URLs. For existing NATS servers, use --nats URL`,
    );
  const [, name, list] = /^([^=]*)=(.+)$/s.exec(text) ?? [];
  if (name === undefined || list === undefined)
    throw new CliError(`invalid ${flag} ${text}: expected NAME=ADDRESSES, such as ${example}`);
  if (!isName(name) || name.length > stemLengthMax)
    throw new CliError(
      `invalid region name ${JSON.stringify(name)}: ${nameRule}, with at most ${stemLengthMax} characters`,
    );
  const addresses = list.split(',').map((address) => parseAddress(address.trim(), defaultPort));
  return { name, addresses };
}

/** Many systems resolve their own host name to loopback, so a node cannot listen on its name. */
export function listenHostOf({ host }: NodeAddress): string {
  if (host === 'localhost') return '127.0.0.1';
  return isIP(host) === 0 ? '0.0.0.0' : host;
}

function requireDistinctPorts(servers: readonly PlannedServer[]): void {
  for (const [i, server] of servers.entries()) {
    const other = servers.slice(0, i).find((earlier) => sharePort(earlier, server));
    if (other === undefined) continue;
    throw new CliError(
      `${other.name} (${formatAddress(other.address)}) and ${server.name} (${formatAddress(server.address)}) would use the same port. ` +
        'Each uses its port and the next two, so correct the address, or give the servers of one host ports that differ by at least 3',
    );
  }
}

function sharePort(a: PlannedServer, b: PlannedServer): boolean {
  if (machineOf(a.address) !== machineOf(b.address) || a.listenHost !== b.listenHost) return false;
  const taken = Object.values(portsOf(a.address));
  return Object.values(portsOf(b.address)).some((port) => taken.includes(port));
}
