// The configuration of the NATS servers of a new cluster: one NATS cluster for each region, joined by gateways.
import { filesOf } from '../certs/files.ts';
import { formatAddress, natsPortsOf } from './address.ts';
import { natsUrl, type NatsPasswords } from './nats.ts';
import type { ClusterPlan, PlannedServer } from './plan.ts';

/** `install.sh` and the unit know these names too. */
export const natsConfigName = 'nats.conf';
export const natsPermissionsName = 'permissions.conf';

/** The defaults of nats-server are too short for a TLS handshake over a satellite link. */
const handshakeSecondsMax = 10;

/**
 * Every port requires a certificate and a password. A node's certificate is valid on all three, so only the passwords
 * keep a node from joining as a server, which no permissions restrict.
 *
 * Names and addresses contain no quotes or backslashes, so double quotes keep each of them a string.
 */
export function natsConfig(plan: ClusterPlan, server: PlannedServer, passwords: NatsPasswords): string {
  const { ca, cert, key } = filesOf('.', server.name);
  const tls = `tls { cert_file: "${cert}", key_file: "${key}", ca_file: "${ca}", verify: true, timeout: ${handshakeSecondsMax} }`;
  const at = (host: string, role: keyof NatsPasswords): string =>
    `"${formatAddress({ host, port: natsPortsOf(server.address)[role] })}"`;
  const listener = (role: 'route' | 'gateway'): string => `name: "${server.region}"
  listen: ${at(server.listenHost, role)}
  advertise: ${at(server.address.host, role)}
  ${tls}
  authorization { user: ${role}, password: "${passwords[role]}", timeout: ${handshakeSecondsMax} }`;
  const urls = (servers: readonly PlannedServer[], role: 'route' | 'gateway'): string =>
    `[${servers.map(({ address }) => `"${natsUrl(address, role, passwords)}"`).join(', ')}]`;
  const neighbors = plan.regions.find(({ name }) => name === server.region)?.natsServers ?? [];
  const gateways = plan.regions.map(
    ({ name, natsServers }) => `{ name: "${name}", urls: ${urls(natsServers, 'gateway')} }`,
  );
  return `# Run nats-server in this directory, with its data directory in the variable NATS_STORE. This file contains passwords.
# install.sh identifies the server by the next two lines.
server_name: "${server.name}"
server_tags: ["skerry-cluster:${plan.cluster}"]

listen: ${at(server.listenHost, 'skerry')}
${tls}
authorization {
  users: [{ user: skerry, password: "${passwords.skerry}", permissions: { include ${natsPermissionsName} } }]
  timeout: ${handshakeSecondsMax}
}

# Do not set a domain. Across gateways, it would keep the regions from reading each other's streams.
jetstream { store_dir: $NATS_STORE }

cluster {
  ${listener('route')}
  # JetStream requires at least one route, even if it points to this server.
  routes: ${urls(neighbors, 'route')}
}

gateway {
  ${listener('gateway')}
  gateways: [
    ${gateways.join('\n    ')}
  ]
}
`;
}
