import { withoutCredentials } from '@skerry/base';
import { loginPath, type ErrorDetails, type HttpViolation, type LoginOptions } from '@skerry/protocol';
import { currentToken, request, urlUnder } from '@skerry/sockets';
import { CliError, exitCode } from '@skerry/processes';
import { mayHaveArrived } from '../cluster/admin.ts';
import { visible } from '../output/format.ts';
import type { CliContext } from './command.ts';
import type { Settings } from './settings.ts';

export type Api = Pick<Settings, 'endpoints' | 'credentials'>;

export interface ApiRequest {
  readonly method?: 'GET' | 'PUT' | 'POST' | 'DELETE';
  readonly path: string;
  readonly body?: object;
  readonly timeoutMs?: number;
  /** True for a request that changes nothing, even if it is a POST. */
  readonly isQuery?: boolean;
  /** Leaves the response's warnings to the caller, instead of printing them. */
  readonly isQuiet?: boolean;
}

/** The fields that any response may have. A proxy's response has none. */
interface CommonResponseFields {
  readonly code?: string;
  readonly detail?: string;
  readonly details?: ErrorDetails;
  readonly warnings?: readonly string[];
  readonly violations?: readonly HttpViolation[];
}

const timeoutMsDefault = 15_000;
const refusalCodes: readonly unknown[] = ['SCHEMA_VIOLATION', 'UPGRADE_FIRST'];

/** A node was reached, and responded with an error. */
export class ApiError extends CliError {
  readonly status: number;
  readonly problem: CommonResponseFields;

  /** `mayHaveChanged`: an earlier attempt got no response, so a refusal is not definite (I8). */
  constructor(status: number, problem: CommonResponseFields, mayHaveChanged = false) {
    const isRefusal = !mayHaveChanged && ([403, 404].includes(status) || refusalCodes.includes(problem.code));
    const earlier = mayHaveChanged ? '. An earlier attempt got no response, and may have been applied' : '';
    super(
      `${problem.code ?? status}: ${problem.detail ?? 'the node rejected the request'}${earlier}`,
      isRefusal ? exitCode.refused : status === 504 ? exitCode.timeout : exitCode.failure,
    );
    this.status = status;
    this.problem = problem;
  }
}

/** Sends the request to the first endpoint that responds. */
export async function callApi<Body>(
  { endpoints, credentials }: Api,
  { terminal }: Pick<CliContext, 'terminal'>,
  { method = 'GET', path, body, timeoutMs = timeoutMsDefault, isQuery = method === 'GET', isQuiet = false }: ApiRequest,
): Promise<Body> {
  const accessToken = await currentToken(credentials.accessToken);
  const problems: string[] = [];
  let mayHaveChanged = false;
  for (const endpoint of endpoints) {
    const signal = AbortSignal.any([terminal.interrupted, AbortSignal.timeout(timeoutMs)]);
    const doubt = await whyNotInCluster(endpoint, credentials, signal);
    if (doubt !== null) {
      problems.push(`${withoutCredentials(endpoint)}: ${doubt}`);
      continue;
    }
    let response: Response;
    try {
      response = await request(urlUnder(endpoint, path), {
        ...credentials,
        accessToken,
        method,
        signal,
        ...(body === undefined ? {} : { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) }),
      });
    } catch (error) {
      const why = reasonOf(error);
      problems.push(`${withoutCredentials(endpoint)}: ${why}`);
      mayHaveChanged ||= !isQuery && mayHaveArrived(why, signal);
      continue;
    }
    if (!response.ok)
      throw new ApiError(
        response.status,
        (await response.json().catch(() => ({}))) as CommonResponseFields,
        mayHaveChanged,
      );
    const answer = (await response.json()) as Body & CommonResponseFields;
    if (!isQuiet) for (const warning of answer.warnings ?? []) terminal.err(`Warning: ${visible(warning)}\n`);
    return answer;
  }
  const effect = mayHaveChanged ? 'the change may have been applied' : 'nothing was changed';
  const nodes = credentials.cluster === undefined ? 'node' : `node of cluster ${credentials.cluster}`;
  throw new CliError(`no ${nodes} responded; ${effect}. ${problems.join('; ')}`);
}

/**
 * Returns null if the endpoint belongs to the named cluster, or if none is named. HTTP has no handshake, so this reads
 * the name from a public route, and sends no token.
 */
async function whyNotInCluster(
  endpoint: string,
  { cluster, tls }: Api['credentials'],
  signal: AbortSignal,
): Promise<string | null> {
  if (cluster === undefined) return null;
  try {
    const response = await request(urlUnder(endpoint, loginPath), { tls, signal });
    const found = ((await response.json().catch(() => null)) as Partial<LoginOptions> | null)?.cluster;
    if (found === cluster) return null;
    return typeof found === 'string'
      ? `WRONG_CLUSTER: the node is in cluster ${found}; correct --endpoint or --cluster`
      : `the node's cluster is unknown, because ${loginPath} returned HTTP ${response.status}`;
  } catch (error) {
    return reasonOf(error);
  }
}

function reasonOf(error: unknown): string {
  const { cause, message } = error as Error;
  return (cause as NodeJS.ErrnoException | undefined)?.code ?? message;
}
