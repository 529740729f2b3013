import type { Agent } from 'node:http';
import { BlockList, isIP, type LookupFunction } from 'node:net';
import { unescape } from 'node:querystring';
import { dialFailure } from './failure.ts';

/** An outbound HTTP proxy for HTTPS requests. */
export interface ProxySettings {
  /** It may contain credentials, so it must not appear in a message. */
  readonly url: string;
  /** The hosts to reach directly, in the syntax of `NO_PROXY`. */
  readonly bypass: readonly string[];
}

export interface TunnelOptions {
  /** Closes the connection to the proxy. A request cannot do that while it waits for the tunnel. */
  readonly signal: AbortSignal;
  readonly lookup?: LookupFunction;
}

const loopback = ['localhost', '127.0.0.0/8', '::1'];

/** Whether the text is an `http://` or `https://` address without a path. An unencoded `/`, `?` or `#` in a password fails this. */
export function isProxyUrl(text: string): boolean {
  return /^https?:\/\/[^\s/?#\\]+\/?$/i.test(text) && URL.canParse(text);
}

/** Whether a request for this URL goes through the proxy. Plain HTTP and loopback never do. */
export function usesProxy(url: string, bypass: readonly string[]): boolean {
  const { protocol, hostname, port } = new URL(url);
  const host = hostname.replaceAll(/^\[|]$|\.$/g, '');
  return protocol === 'https:' && ![...loopback, ...bypass].some((entry) => covers(entry, host, port || '443'));
}

/** An entry is `*`, a domain with its subdomains, an IP address or a CIDR block. A domain or an address can have a port. */
function covers(entry: string, host: string, port: string): boolean {
  const [, name = entry, onlyPort = port] = /^(\[.*]|[^:]*):(\d+)$/.exec(entry) ?? [];
  if (onlyPort !== port) return false;
  if (name === '*') return true;
  const [address = '', bits] = name.replaceAll(/^\[|]$/g, '').split('/');
  if (isIP(host) === 0) return `.${host}`.endsWith(`.${name.toLowerCase().replaceAll(/^\*?\.|\.$/g, '')}`);
  if (isIP(address) === 0) return false;
  const bitsMax = isIP(address) === 4 ? 32 : 128;
  if (bits !== undefined && (!/^\d+$/.test(bits) || Number(bits) > bitsMax)) return false;
  const block = new BlockList();
  block.addSubnet(address, Number(bits ?? bitsMax), familyOf(address));
  return block.check(host, familyOf(host));
}

function familyOf(address: string): 'ipv4' | 'ipv6' {
  return isIP(address) === 4 ? 'ipv4' : 'ipv6';
}

/**
 * An agent for one request, which opens a tunnel with `CONNECT`. TLS ends at the target, so the proxy sees only its host and port.
 * The agent's errors name the proxy, without its credentials.
 */
export async function tunnelAgent(proxyUrl: string, options: TunnelOptions): Promise<Agent> {
  const { HttpsProxyAgent } = await import('https-proxy-agent');
  const { origin, username, password } = new URL(proxyUrl);
  // The library prints its URL if DEBUG is set, so it gets the credentials separately.
  const credentials = Buffer.from(`${unescape(username)}:${unescape(password)}`).toString('base64');
  const headers = username === '' && password === '' ? {} : { 'Proxy-Authorization': `Basic ${credentials}` };
  const agent = new HttpsProxyAgent(origin, { ...options, headers });
  const connect = agent.connect.bind(agent);
  agent.connect = async (request, target) => {
    let status = 0;
    request.once('proxyConnect', ({ statusCode }: { readonly statusCode: number }) => (status = statusCode));
    const socket = await connect(request, target).catch((error: unknown) => {
      const reason = error instanceof AggregateError ? dialFailure(error, origin) : (error as Error).message;
      throw new Error(`the connection to the proxy ${origin} failed: ${reason}`);
    });
    if (status === 200) return socket;
    // The library would present the proxy's response as that of the target.
    socket.destroy();
    const advice = status === 407 ? '; check the user and the password in its URL' : '';
    throw new Error(`the proxy ${origin} refused the connection with HTTP ${status}${advice}`);
  };
  return agent;
}
