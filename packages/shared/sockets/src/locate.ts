import { jsonOrNull, withoutCredentials, type TlsPolicy } from '@skerry/base';
import type { CallerTls } from './dial.ts';
import { request, type AccessToken } from './request.ts';

/**
 * A node as its cluster records it. Different clusters often use the same cluster, region and node names, so the node's
 * addresses and replica ID are also needed to identify it.
 */
export interface KnownNode {
  readonly cluster: string;
  readonly region: string;
  readonly node: string;
  readonly clientUrl: string;
  readonly adminUrl: string;
  readonly peerUrl?: string;
  /** The ID of its data directory, which only its own region knows. */
  readonly replica?: number | null;
}

export interface LocateOptions {
  /** The endpoint of a node that relays requests. It is tried before the advertised addresses. */
  readonly via?: string | null;
  /** Decides which of the advertised addresses may receive the token. */
  readonly tlsPolicy: TlsPolicy;
  readonly tls?: CallerTls | undefined;
  readonly accessToken?: AccessToken | undefined;
  readonly signal: AbortSignal;
}

/** An address at which the expected node has responded. */
export interface Located {
  /** The base of its admin paths; see {@link urlUnder}. */
  readonly url: string;
  readonly socketUrl: string;
  /** The body of its `/status`. */
  readonly status: object;
}

export interface NotLocated {
  readonly problem: string;
  /** True if the TLS policy has ruled out the node's address. */
  readonly isSkipped?: boolean;
}

/** Set by a relay that cannot reach a node, so that the caller can verify the node at its advertised address. */
export const replicaHeader = 'skerry-replica';
/** The path prefix that addresses the receiving node itself, so that the request is never relayed. */
export const receivingNodePath = '/nodes/-/-';

const directTimeoutMs = 3_000;
const relayTimeoutMs = directTimeoutMs + 2_000;

/** The HTTP address of `path` below an endpoint, which a proxy may serve under a path of its own. */
export function urlUnder(endpoint: string, path: string): string {
  const url = new URL(endpoint.trim().replace(/^ws/i, 'http'));
  return `${url.origin}${url.pathname.replace(/(\/v1\/ws)?\/*$/, '')}${path}`;
}

/**
 * Finds an address at which the expected node responds. The identity is verified, because another server may be
 * listening at an advertised address.
 */
export async function locateNode(node: KnownNode, options: LocateOptions): Promise<Located | NotLocated> {
  const { via = null } = options;
  if (via === null) return locateDirectly(node, options);
  const relayed = await probeRelay(via, node, options);
  if (!('problem' in relayed)) return relayed;
  const direct = await locateDirectly({ ...node, replica: relayed.replica ?? node.replica ?? null }, options);
  if (!('problem' in direct)) return direct;
  const others = direct.isSkipped === true ? (options.tlsPolicy.endpoints ?? []) : [];
  // The first success counts, so that an endpoint which is down delays nothing.
  const attempts = others.map(async (endpoint) => {
    const found = await probeRelay(endpoint, node, options);
    if ('problem' in found) throw new Error(found.problem);
    return found;
  });
  return Promise.any(attempts).catch(() => ({ problem: relayed.detail ?? direct.problem }));
}

/** The node at `base` responds for itself, or relays the request. */
function probeRelay(
  base: string,
  { cluster, region, node }: KnownNode,
  options: LocateOptions,
): Promise<Located | Failure> {
  return probe(
    { base, path: `/nodes/${region}/${node}`, timeoutMs: relayTimeoutMs },
    { cluster, region, node },
    options,
  );
}

async function locateDirectly(node: KnownNode, options: LocateOptions): Promise<Located | Failure> {
  const { replica = null, clientUrl, adminUrl, peerUrl, ...names } = node;
  const expected = { ...names, ...(replica === null ? { clientUrl, adminUrl, peerUrl } : { replica }) };
  const probeAdvertised = async (base: string, path: string): Promise<Located | Failure> =>
    base === '' || options.tlsPolicy.allows(base)
      ? probe({ base, path, timeoutMs: directTimeoutMs }, expected, options)
      : { problem: `skipped ${withoutCredentials(base)}, which does not use TLS`, isSkipped: true };
  const atAdminPort = probeAdvertised(adminUrl, '');
  const client = await probeAdvertised(clientUrl, receivingNodePath);
  if (!('problem' in client)) return client;
  const admin = await atAdminPort;
  if (!('problem' in admin)) return admin;
  const { problem } = client.isStranger === true || admin.isSkipped === true ? client : admin;
  return { problem, ...(client.isSkipped === true && { isSkipped: true }) };
}

interface Failure extends NotLocated {
  readonly isStranger?: boolean;
  /** Why a relay could not reach the node. */
  readonly detail?: string;
  readonly replica?: number;
}

async function probe(
  { base, path, timeoutMs }: { readonly base: string; readonly path: string; readonly timeoutMs: number },
  expected: Partial<Record<keyof KnownNode, string | number | undefined>>,
  { tls, accessToken, signal }: LocateOptions,
): Promise<Located | Failure> {
  if (base === '') return { problem: 'address not announced yet' };
  const timeout = AbortSignal.timeout(timeoutMs);
  try {
    const url = urlUnder(base, path);
    const response = await request(`${url}/status`, { tls, accessToken, signal: AbortSignal.any([signal, timeout]) });
    const body = objectIn(await response.text());
    if (!response.ok) return failureOf(response, body);
    const wrong = Object.entries(expected).find(([name, value = '']) => value !== '' && body[name] !== value);
    if (wrong === undefined) return { url, socketUrl: path === '' ? `${url}/` : url, status: body };
    const [name, value] = wrong;
    const found = JSON.stringify(body[name] ?? null).slice(0, 100);
    return {
      problem: `another server responds at ${withoutCredentials(base)} (its ${name} is ${found}, not ${JSON.stringify(value)})`,
      isStranger: true,
    };
  } catch (error) {
    if (timeout.aborted) return { problem: `no response within ${timeoutMs} ms` };
    if ((signal.reason as Error | undefined)?.name === 'TimeoutError')
      return { problem: 'no response before the timeout' };
    const { cause, message } = error as Error;
    return { problem: `unreachable (${(cause as NodeJS.ErrnoException | undefined)?.code ?? message})` };
  }
}

function failureOf({ status, headers }: Response, { code, detail }: Record<string, unknown>): Failure {
  const replica = headers.get(replicaHeader);
  return {
    problem: `returned HTTP ${status}`,
    ...(code === 'NO_ENDPOINT' && typeof detail === 'string' ? { detail } : {}),
    ...(replica === null ? {} : { replica: Number(replica) }),
  };
}

function objectIn(text: string): Record<string, unknown> {
  return { ...(jsonOrNull(text) as object | null) };
}
