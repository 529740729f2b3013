import { request, urlUnder } from '@skerry/sockets';
import type { CliContext, Invocation } from '../../../shared/invocation/command.ts';

const timeoutMs = 2_000;

/** The name that the history shows for the command's token. It is null without a token, or if a proxy passes only WebSockets. */
export async function tokenName({ db, terminal }: Invocation, { credentials }: CliContext): Promise<string | null> {
  const endpoint = db.connection?.url ?? null;
  if (endpoint === null || credentials?.accessToken === undefined) return null;
  try {
    const signal = AbortSignal.any([terminal.interrupted, AbortSignal.timeout(timeoutMs)]);
    const response = await request(urlUnder(endpoint, '/v1/access/self'), { ...credentials, signal });
    const { author } = (await response.json()) as { readonly author?: unknown };
    return response.ok && typeof author === 'string' ? author : null;
  } catch {
    return null;
  }
}
