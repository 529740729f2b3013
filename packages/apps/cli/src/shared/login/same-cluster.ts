import { withoutCredentials } from '@skerry/base';
import { SkerryError } from '@skerry/client';
import { loginPath, type LoginOptions } from '@skerry/protocol';
import { request, urlUnder, type CallerTls } from '@skerry/sockets';
import { CliError } from '@skerry/processes';
import type { StoredLogin } from './login-store.ts';

const timeoutMs = 5_000;
/** After the first response, the other endpoints have this long, so that a node that is down delays a command only briefly. */
const graceMs = 100;

/**
 * Throws unless the endpoints still belong to the login's cluster. An address can lead to another cluster later, as a forwarded port
 * does. The requests have no token.
 */
export async function requireSameCluster(
  login: StoredLogin,
  endpoints: readonly string[],
  tls: CallerTls | undefined,
): Promise<void> {
  const late = new AbortController();
  const signal = AbortSignal.any([late.signal, AbortSignal.timeout(timeoutMs)]);
  const ask = async (endpoint: string): Promise<Partial<LoginOptions>> => {
    const response = await request(urlUnder(endpoint, loginPath), { tls, signal }).catch((error: unknown) => {
      const { cause, message } = error as Error;
      throw new Error(
        `${withoutCredentials(endpoint)}: ${(cause as NodeJS.ErrnoException | undefined)?.code ?? message}`,
      );
    });
    if (response.status >= 500) throw new Error(`${withoutCredentials(endpoint)}: HTTP ${response.status}`);
    const options = { ...((await response.json().catch(() => ({}))) as object) };
    setTimeout(() => late.abort(), graceMs).unref();
    return options;
  };
  const results = await Promise.allSettled(endpoints.map(ask));
  const failures = results.flatMap((result) => (result.status === 'rejected' ? (result.reason as Error).message : []));
  if (failures.length === results.length) throw new SkerryError({ code: 'NO_ENDPOINT', detail: failures.join('; ') });
  for (const result of results) if (result.status === 'fulfilled') requireMatch(login, result.value);
}

function requireMatch(login: StoredLogin, { cluster, issuers = [] }: Partial<LoginOptions>): void {
  const { name, url, audience } = login.issuer;
  if (cluster === login.cluster && issuers.some((issuer) => issuer.url === url && issuer.audience === audience)) return;
  const found =
    cluster === login.cluster
      ? `the cluster does not have its issuer, ${name}`
      : `it is for cluster ${login.cluster}, but the endpoint belongs to ${cluster ?? 'another server'}`;
  throw new CliError(`your login was not sent: ${found}. Run skerry login or skerry logout`);
}
