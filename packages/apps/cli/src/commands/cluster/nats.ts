import { randomBytes } from 'node:crypto';
import { exposesNatsTraffic } from '@skerry/base';
import { CliError } from '@skerry/processes';
import { formatAddress, natsPortsOf, type NodeAddress } from './address.ts';

/** The values of `--nats` and `--nats-credentials`. A value applies to one region if it starts with `REGION=`. */
export interface NatsRequest {
  readonly servers: readonly string[];
  readonly credentials: readonly string[];
}

/** The password of each user of the NATS servers that `skerry cluster init` sets up. Nodes get only that of `skerry`. */
export interface NatsPasswords {
  readonly skerry: string;
  readonly route: string;
  readonly gateway: string;
  /** The user of the system account, which removes servers from JetStream's meta group. */
  readonly system: string;
}

export function newNatsPasswords(): NatsPasswords {
  const next = (): string => randomBytes(24).toString('hex');
  return { skerry: next(), route: next(), gateway: next(), system: next() };
}

/** The URL at which a user connects to such a server. The passwords need no percent-encoding. */
export function natsUrl(server: NodeAddress, user: keyof NatsPasswords, passwords: NatsPasswords): string {
  return `tls://${user}:${passwords[user]}@${formatAddress({ host: server.host, port: natsPortsOf(server)[user] })}`;
}

export interface NatsAccess {
  /** These URLs may contain passwords, so they are never printed. */
  readonly servers: readonly string[];
  /** The path on the operator's machine. */
  readonly credentialsFile: string | null;
}

export function isPlaintext({ servers }: NatsAccess): boolean {
  return servers.some(exposesNatsTraffic);
}

/** Returns how each region reaches NATS. The result is empty if the regions are linked directly, which `isRequired` forbids. */
export function planNats(
  request: NatsRequest,
  regions: readonly string[],
  isRequired: boolean,
): Map<string, NatsAccess> {
  if (request.servers.length === 0 && !isRequired) {
    if (request.credentials.length > 0) throw new CliError('--nats-credentials needs --nats, which names the servers');
    return new Map();
  }
  const serversOf = byRegion('--nats', request.servers, regions);
  const credentialsOf = byRegion('--nats-credentials', request.credentials, regions);
  return new Map(
    regions.map((region) => {
      const servers = (serversOf(region)?.split(',') ?? []).map((url) => url.trim());
      if (servers.length === 0)
        throw new CliError(`the region ${region} has no NATS server. All regions need one: add --nats ${region}=URL`);
      if (!servers.every(isNatsUrl))
        throw new CliError(
          `invalid --nats for the region ${region}: expected URLs such as tls://nats.example.com:4222, ` +
            'with a port up to 65535, and any password percent-encoded. To set up new servers, use --nats-server',
        );
      return [region, { servers, credentialsFile: credentialsOf(region) ?? null }];
    }),
  );
}

/** Returns a function that finds the value for a region, or else the value that names no region. */
function byRegion(
  flag: string,
  texts: readonly string[],
  regions: readonly string[],
): (region: string) => string | undefined {
  const values = new Map<string | null, string>();
  for (const text of texts) {
    const [prefix = '', region = null] = /^([\w.-]+)=/.exec(text) ?? [];
    if (region !== null && !regions.includes(region))
      throw new CliError(`${flag} names the region ${region}, but the regions are ${regions.join(', ')}`);
    if (values.has(region)) throw new CliError(`${flag} is given twice for ${region ?? 'all regions'}; give it once`);
    values.set(region, text.slice(prefix.length));
  }
  return (region) => values.get(region) ?? values.get(null);
}

function isNatsUrl(text: string): boolean {
  return /^(?:nats|tls):\/\/[^/?#\s]+\/?$/.test(text) && URL.canParse(text);
}
