// The configuration of the NATS servers of a cluster: one NATS cluster for each region, joined by gateways.
import { assertPresent } from '@skerry/base';
import { CliError } from '@skerry/processes';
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
  const { routes, gateways } = serverLists(plan, server, passwords);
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
${routes}
}

gateway {
  ${listener('gateway')}
${gateways}
}
${systemAccount(passwords)}`;
}

/** Gives an existing configuration the servers of `plan`, and keeps the operator's other changes. */
export function withServersOf(plan: ClusterPlan, server: PlannedServer, config: string): string {
  const passwords = assertPresent(plan.natsPasswords, 'the passwords of NATS');
  const { routes, gateways } = serverLists(plan, server, passwords);
  const [oldRoutes, oldGateways] = [/^ {2}routes: \[.*\]$/m, /^ {2}gateways: \[\n(?: {4}.*\n)* {2}\]$/m];
  if (!oldRoutes.test(config) || !oldGateways.test(config))
    throw new CliError(
      `the routes or gateways in the ${natsConfigName} of ${server.name} were reformatted, so nothing was written. ` +
        'Put the routes on one line, and each gateway on its own line',
    );
  const updated = config.replace(oldRoutes, () => routes).replace(oldGateways, () => gateways);
  // Skerry 0.8 created no system user.
  return /^accounts\b/m.test(config) ? updated : updated + systemAccount(passwords);
}

function serverLists(
  plan: ClusterPlan,
  server: PlannedServer,
  passwords: NatsPasswords,
): Record<'routes' | 'gateways', string> {
  const urls = (servers: readonly PlannedServer[], role: 'route' | 'gateway'): string =>
    `[${servers.map(({ address }) => `"${natsUrl(address, role, passwords)}"`).join(', ')}]`;
  const neighbors = plan.regions.find(({ name }) => name === server.region)?.natsServers ?? [];
  const gateways = plan.regions.map(
    ({ name, natsServers }) => `    { name: "${name}", urls: ${urls(natsServers, 'gateway')} }\n`,
  );
  return { routes: `  routes: ${urls(neighbors, 'route')}`, gateways: `  gateways: [\n${gateways.join('')}  ]` };
}

function systemAccount({ system }: NatsPasswords): string {
  return `
# skerry cluster prune-nats logs in as system.
accounts {
  $SYS {
    users: [
      { user: system, password: "${system}", permissions: { publish: "$JS.API.SERVER.REMOVE", subscribe: "_INBOX.>" } }
      { user: nobody, allowed_connection_types: [MQTT], permissions: { publish: { deny: ">" }, subscribe: { deny: ">" } } }
    ]
  }
}
# Keep this line. Without it, versions before 2.9.23 and 2.10.2 admit clients without a password (CVE-2023-47090).
# The user nobody cannot connect, because MQTT is off.
no_auth_user: nobody
`;
}
