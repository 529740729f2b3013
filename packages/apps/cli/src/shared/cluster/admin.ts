import { tlsPolicyOf } from '@skerry/base';
import type { Client } from '@skerry/client';
import { locateNode, request, type KnownNode, type Located, type NotLocated } from '@skerry/sockets';
import { CliError, exitCode } from '@skerry/processes';
import type { Credentials } from './credentials.ts';

/** A command's connection, through which it reaches the other nodes of the same cluster. */
export interface AdminConnection {
  readonly db: Pick<Client, 'connection'>;
  readonly signal: AbortSignal;
  readonly credentials: Credentials | undefined;
}

export type NodeAddresses = Omit<KnownNode, 'cluster'>;

/**
 * Finds an address at which this specific node responds: through the command's endpoint, or else at an address that the
 * node advertises.
 */
export async function locate(
  { region, node, clientUrl, adminUrl, peerUrl = '' }: NodeAddresses,
  { db, signal, credentials }: AdminConnection,
): Promise<Located | NotLocated> {
  const { connection } = db;
  if (connection === null) return { problem: 'the connection to the cluster was lost' };
  const known = { cluster: connection.cluster, region, node, clientUrl, adminUrl, peerUrl };
  const tlsPolicy = credentials?.tlsPolicy ?? tlsPolicyOf([connection.url], { warn: () => {} });
  return locateNode(known, { ...credentials, tlsPolicy, via: connection.url, signal });
}

/** The body of an error response. A response from a proxy has neither field. */
interface Problem {
  readonly code?: string;
  readonly detail?: string;
}

/** A node was reached, and refused the request. */
export class AdminRefusal extends CliError {
  readonly status: number;
  readonly problem: Problem;

  constructor(node: string, status: number, problem: Problem) {
    super(
      `${node} returned HTTP ${status}${problem.detail === undefined ? '' : `: ${problem.detail}`}`,
      status === 504 ? exitCode.timeout : exitCode.failure,
    );
    this.status = status;
    this.problem = problem;
  }
}

/** True if the node may have received an HTTP request that failed for the reason `why`. */
export function mayHaveArrived(why: string, signal: AbortSignal): boolean {
  return signal.aborted || /ECONNRESET|EPIPE|UND_ERR_SOCKET/.test(why);
}

/** Sends a GET, or a POST of `body`. Rejects with {@link AdminRefusal}, or with {@link CliError} if the node is unreachable. */
export async function requestAdmin(
  { node, url, body }: { readonly node: string; readonly url: string; readonly body?: object },
  { signal, credentials }: Omit<AdminConnection, 'db'>,
): Promise<Response> {
  const post = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) } as const;
  const response = await request(url, { ...credentials, signal, ...(body && post) }).catch((error: unknown) => {
    const { cause, message } = error as Error;
    const why = (cause as NodeJS.ErrnoException | undefined)?.code ?? message;
    const effect = body !== undefined && mayHaveArrived(why, signal) ? '; the request may still take effect' : '';
    throw new CliError(`${node} is unreachable at ${new URL(url).origin} (${why})${effect}`);
  });
  if (response.ok) return response;
  throw new AdminRefusal(node, response.status, (await response.json().catch(() => ({}))) as Problem);
}
