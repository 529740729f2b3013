// The contents of the files of a new cluster, apart from its certificates. It does no I/O.
import type { ServerConfig } from '@skerry/server';
import { filesOf } from '../certs/files.ts';
import { portsOf, urlsOf } from './address.ts';
import { newClusterVersion } from '../../shared/base/cluster-version.ts';
import { isPlaintext } from './nats.ts';
import { nodesOf, serversOf, type ClusterPlan, type PlannedServer } from './plan.ts';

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
    bootstrap: members.map(({ name }) => name),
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

/** The list that `deploy.sh` reads. */
export function hostList(plan: ClusterPlan): string {
  const lines = serversOf(plan).map(({ name, address }) => `${name} ${address.host}\n`);
  return `# Each node or NATS server, and the SSH destination at which deploy.sh installs it.\n${lines.join('')}`;
}
