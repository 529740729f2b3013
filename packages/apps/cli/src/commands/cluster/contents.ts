// The contents of the files of a cluster, apart from its certificates. It does no I/O.
import { isDeepStrictEqual } from 'node:util';
import type { ServerConfig } from '@skerry/server';
import { filesOf } from '../certs/files.ts';
import { portsOf, urlsOf } from './address.ts';
import { newClusterVersion } from '../../shared/base/cluster-version.ts';
import { isPlaintext } from './nats.ts';
import { nodesOf, type ClusterPlan, type PlannedServer } from './plan.ts';

/** `install.sh` knows this name too. */
export const natsCredentialsName = 'nats.creds';

/** Its paths of certificates and credentials are relative, so a node's directory works wherever it is copied to. */
export function nodeSettings(plan: ClusterPlan, node: PlannedServer, token: string): Partial<ServerConfig> {
  const members = nodesOf(plan).filter(({ region }) => region === node.region);
  const nats = plan.regions.find(({ name }) => name === node.region)?.nats ?? null;
  const { clientUrl, peerUrl, adminUrl } = urlsOf(node.address);
  const { ca, cert, key } = filesOf('.', node.name);
  return {
    cluster: plan.cluster,
    region: node.region,
    node: node.name,
    dataFolder: `/var/lib/${node.service}`,
    host: node.listenHost,
    ...portsOf(node.address),
    ...(node.listenHost !== node.address.host && {
      advertiseClientUrl: clientUrl,
      advertisePeerUrl: peerUrl,
      advertiseAdminUrl: adminUrl,
    }),
    partitions: plan.partitions,
    clusterVersion: newClusterVersion,
    // The setting join needs a peer, so the last node of a region creates it.
    ...(node.joins === true && members.length > 1 ? { join: true } : { bootstrap: members.map(({ name }) => name) }),
    peers: members
      .filter(({ name }) => name !== node.name)
      .map(({ name, address }) => ({ node: name, peerUrl: urlsOf(address).peerUrl })),
    regions: plan.regions
      .filter(({ name }) => name !== node.region)
      .map(({ name, nodes }) => ({
        region: name,
        urls: nats === null ? nodes.map(({ address }) => urlsOf(address).peerUrl) : [],
      })),
    ...(nats !== null && { link: 'nats', natsServers: nats.servers }),
    ...(nats !== null && nats.credentialsFile !== null && { natsCredentialsFile: natsCredentialsName }),
    ...(nats !== null && isPlaintext(nats) && { allowPlaintext: true }),
    tlsCa: ca,
    tlsCert: cert,
    tlsKey: key,
    // The token is not the last field, so the file stays valid JSON when the operator deletes its line.
    bootstrapToken: token,
    secure: true,
  };
}

/** Gives a unit of `infra/systemd` the directories of the server's service. */
export function serviceUnit(template: string, { service }: PlannedServer): string {
  return template.replaceAll(/(?<=\/etc\/|\/var\/lib\/|Directory=)skerry(?:-nats)?\b/g, service);
}

/** The settings of the `skerry` command, for its `--config`. `caFile` is relative to the profile's directory. */
export function operatorProfile(plan: ClusterPlan, caFile: string, token: string): Record<string, unknown> {
  return {
    cluster: plan.cluster,
    regions: plan.regions.map(({ name, nodes }) => ({
      region: name,
      endpoints: nodes.map(({ address }) => urlsOf(address).clientUrl),
    })),
    tlsCa: caFile,
    accessToken: token,
  };
}

const hostsHeading = '# Each node or NATS server, and the SSH destination at which deploy.sh installs it.';

/** Appends servers to the list that `deploy.sh` reads. */
export function hostList(servers: readonly PlannedServer[], earlier: string = hostsHeading): string {
  return `${earlier.trimEnd()}\n${servers.map(({ name, address }) => `${name} ${address.host}\n`).join('')}`;
}

/**
 * Applies the difference between two generated values to `current`, and so keeps what the operator has changed in it.
 * The items of lists are matched by their node or region.
 */
export function withChange(current: unknown, before: unknown, after: unknown): unknown {
  if (isDeepStrictEqual(before, after)) return current;
  if (Array.isArray(current) && Array.isArray(before) && Array.isArray(after)) {
    const find = (list: readonly unknown[], item: unknown): unknown => list.find((other) => idOf(other) === idOf(item));
    return [
      ...current.flatMap((item) => withChange(item, find(before, item), find(after, item)) ?? []),
      ...after.filter((item) => find(before, item) === undefined && find(current, item) === undefined),
    ];
  }
  if (!isRecord(current) || !isRecord(before) || !isRecord(after)) return after;
  const fields = Object.keys({ ...current, ...after });
  return Object.fromEntries(fields.map((field) => [field, withChange(current[field], before[field], after[field])]));
}

function idOf(item: unknown): unknown {
  return isRecord(item) ? (item['node'] ?? item['region']) : item;
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null;
}

/** A new node has the settings of an existing one, such as its limits and its token, unless they describe that node's place. */
export function inheritedSettings(plan: ClusterPlan, node: PlannedServer, model: Record<string, unknown>): object {
  const isOwn = (field: string): boolean =>
    /^(?:advertise.*|zone|weight|bootstrap|join)$/.test(field) ||
    (model['region'] !== node.region && /^(?:voting|natsCredentialsFile)$/.test(field));
  return {
    ...Object.fromEntries(Object.entries(model).filter(([field]) => !isOwn(field))),
    ...nodeSettings(plan, node, ''),
    bootstrapToken: model['bootstrapToken'],
    clusterVersion: model['clusterVersion'],
  };
}
