import { isIPv4, isIPv6 } from 'node:net';
import { CliError } from '@skerry/processes';

/** The address at which other programs reach a node or a NATS server. */
export interface NodeAddress {
  /** A lowercase host name, or an IP address in its canonical form, without brackets. */
  readonly host: string;
  /** The client port. The program also uses the next two ports. */
  readonly port: number;
}

export interface NodePorts {
  readonly clientPort: number;
  readonly peerPort: number;
  readonly adminPort: number;
}

export const defaultClientPort = 7_110;
export const defaultNatsPort = 4_222;
/** The service does not run as root, so it cannot listen on a lower port. */
const clientPortMin = 1_024;
const clientPortMax = 65_533;
const hostNameLengthMax = 253;
const label = /^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/i;
/** URL parsers read a name that ends in such a label as an IPv4 address, so that 010.0.0.1 becomes 8.0.0.1. */
const numericLabel = /^(?:\d+|0x[0-9a-f]*)$/i;
/** A name such as 10.0.1.l or 10.0.1.1-3 is valid in DNS, but is a typing error or a range. 163.com and 10.0.1.1.nip.io are names. */
const mistypedIp = /^(?:\d+\.){3}[^.]*$|^\d+\.(?:.*\.)?(?![a-z]{2})[^.]*$/i;

/** Parses `HOST`, `HOST:PORT` or `[IPV6]:PORT`. */
export function parseAddress(text: string, defaultPort: number = defaultClientPort): NodeAddress {
  const invalid = (remedy: string): CliError => new CliError(`invalid address ${JSON.stringify(text)}: ${remedy}`);
  if (text.includes('://')) throw invalid(`give only the host and an optional port, such as 10.0.0.1:${defaultPort}`);
  const [, bracketed, plain, portText] = /^(?:\[(.*:.*)\]|([^:]*))(?::([^:]*))?$/.exec(text) ?? [];
  const host = canonicalHost(bracketed ?? plain ?? text);
  if (host === null)
    throw invalid('expected a host name or an IP address, such as a.example.com, 10.0.0.1:7110 or [fd00::1]:7110');
  if (!isIPv4(host) && mistypedIp.test(host))
    throw invalid('it looks like a mistyped IP address or a range. List each address, with commas between them');
  if (host === '0.0.0.0' || host === '::') throw invalid('give an address that other machines can connect to');
  const port = portText === undefined ? defaultPort : Number(/^\d+$/.exec(portText)?.[0]);
  if (!(port >= clientPortMin && port <= clientPortMax))
    throw invalid(`the port must be from ${clientPortMin} to ${clientPortMax}; the next two ports are used too`);
  return { host, port };
}

function canonicalHost(text: string): string | null {
  if (isIPv4(text)) return text;
  // A zone, as in fe80::1%eth0, is valid on only one machine, and a URL cannot contain it.
  if (isIPv6(text)) return text.includes('%') ? null : new URL(`wss://[${text}]`).hostname.slice(1, -1);
  const labels = text.split('.');
  const isHostName =
    text.length <= hostNameLengthMax &&
    labels.every((part) => label.test(part)) &&
    !numericLabel.test(labels.at(-1) ?? '') &&
    URL.canParse(`wss://${text}`);
  return isHostName ? text.toLowerCase() : null;
}

export function formatAddress({ host, port }: NodeAddress): string {
  return `${isIPv6(host) ? `[${host}]` : host}:${port}`;
}

export function portsOf({ port }: NodeAddress): NodePorts {
  return { clientPort: port, peerPort: port + 1, adminPort: port + 2 };
}

/** The ports of a NATS server, by the user that connects to each. */
export function natsPortsOf({ port }: NodeAddress): Record<'skerry' | 'system' | 'route' | 'gateway', number> {
  return { skerry: port, system: port, route: port + 1, gateway: port + 2 };
}

export function urlsOf(address: NodeAddress): { clientUrl: string; peerUrl: string; adminUrl: string } {
  const { clientPort, peerPort, adminPort } = portsOf(address);
  const at = (port: number): string => formatAddress({ host: address.host, port });
  return {
    clientUrl: `wss://${at(clientPort)}`,
    peerUrl: `wss://${at(peerPort)}`,
    adminUrl: `https://${at(adminPort)}`,
  };
}
