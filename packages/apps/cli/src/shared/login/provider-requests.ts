import { setTimeout as delay } from 'node:timers/promises';
import { usesTls } from '@skerry/base';
import { isProtectedUrl, standardResponse, type LoginIssuer } from '@skerry/protocol';
import { isProxyUrl, request, tunnelAgent, usesProxy, type RequestOptions } from '@skerry/sockets';
import * as oidc from 'openid-client';
import { CliError } from '@skerry/processes';
import type { Terminal } from '../base/terminal.ts';

/** The advice of `request` is about the nodes' CA, which the provider need not share. */
const tlsAdvice = 'tls.ca or --tls-ca';
const issuerAdvice = 'skerry access issuer set --ca-file';
/** The pauses between the attempts of a request. */
const retryDelaysMs = [200, 400, 800];
/** The last one is Google's. */
const temporaryErrors = ['temporarily_unavailable', 'server_error', 'rate_limit_exceeded'];

/** The provider did not respond, or reported an outage or an overload. The same request may succeed later. */
class ProviderUnavailable extends Error {
  /** Null if there was no response. */
  readonly response: Response | null;

  constructor(message: string, response: Response | null = null) {
    super(message);
    this.response = response;
  }
}

export interface ProviderContext {
  readonly env: Terminal['env'];
  readonly interrupted: AbortSignal | undefined;
  /** A request that fails temporarily is repeated, unless its attempts have already taken this long. */
  readonly retryForMs: number;
  /** Called with each refresh token that the provider sends, before the response is validated. */
  readonly onRefreshToken?: (refreshToken: string) => Promise<void>;
}

/** Sends the library's requests, with the issuer's CA and through the environment's proxy. */
export function providerFetch(issuer: LoginIssuer, context: ProviderContext): oidc.CustomFetch {
  return async (url, { method, headers, body, signal: timeout }) => {
    const proxy = proxyFor(requireProtected(url, issuer), context.env);
    const signal = AbortSignal.any([timeout, context.interrupted].filter((each) => each !== undefined));
    let [response, text]: [Response | null, string] = [null, ''];
    try {
      response = await request(url, {
        method: method as NonNullable<RequestOptions['method']>,
        headers,
        tls: { ca: issuer.ca },
        ...(body instanceof URLSearchParams && { body: body.toString() }),
        ...(proxy !== null && { agent: await tunnelAgent(proxy, { signal }) }),
        signal,
      });
      text = await response.text();
    } catch (error) {
      context.interrupted?.throwIfAborted();
      const through = proxy === null ? '' : ` through the proxy ${new URL(proxy).origin}`;
      throw new ProviderUnavailable(signal.aborted ? `no response in time${through}` : networkFailure(error as Error));
    }
    const { status } = response;
    if (status >= 500 || status === 408 || status === 429) throw new ProviderUnavailable(`HTTP ${status}`, response);
    const standard = standardResponse(issuer, text);
    if (standard.refreshToken !== null) await context.onRefreshToken?.(standard.refreshToken);
    // With a WWW-Authenticate header, the library would ignore the error in the body.
    const kept = [...response.headers].filter(([name]) => name === 'content-type' || name === 'retry-after');
    return new Response(standard.body || null, { status, headers: kept });
  };
}

function networkFailure({ message }: Error): string {
  return message.replace(tlsAdvice, issuerAdvice);
}

/** As in curl, the lowercase variables take precedence, and the scheme is optional. */
function proxyFor(url: string, env: Terminal['env']): string | null {
  const name = env['https_proxy'] ? 'https_proxy' : 'HTTPS_PROXY';
  const given = env[name]?.trim() ?? '';
  const bypass = (env['no_proxy'] || env['NO_PROXY'] || '').split(/[\s,]+/);
  if (given === '' || !usesProxy(url, bypass)) return null;
  const proxy = given.includes('://') ? given : `http://${given}`;
  if (isProxyUrl(proxy)) return proxy;
  // The value may contain a password.
  throw new CliError(
    `${name} must be an http:// or https:// address without a path; percent-encode a user and a password`,
  );
}

/** A provider with TLS must not direct codes and refresh tokens to a plaintext port of this machine (I17). */
export function requireProtected(url: string, issuer: LoginIssuer): string {
  if (usesTls(issuer.url) ? usesTls(url) : isProtectedUrl(url)) return url;
  throw new CliError(`the provider's address ${url.split('?')[0]} must use HTTPS`);
}

/** The library wraps the errors of {@link providerFetch}. */
export function unwrapped(error: unknown): unknown {
  const cause = error instanceof oidc.ClientError ? error.cause : null;
  return cause instanceof ProviderUnavailable || cause instanceof CliError ? cause : error;
}

/** The `error` of an OAuth error response, or null for any other failure. */
export function oauthError(error: unknown): string | null {
  return error instanceof oidc.ResponseBodyError ? error.error : null;
}

export function isTemporary(error: unknown): boolean {
  return unwrapped(error) instanceof ProviderUnavailable || temporaryErrors.includes(oauthError(error) ?? '');
}

/** The pause that the failed response requests; 0 if it names none. */
export function retryAfterMs(error: unknown): number {
  const { response } = unwrapped(error) as { readonly response?: Response | null };
  const text = response?.headers.get('retry-after') ?? '';
  return (/^\d+$/.test(text) ? Number(text) * 1_000 : Date.parse(text) - Date.now()) || 0;
}

/** Repeats a request a few times while it fails temporarily. */
export async function retrying<Result>(
  action: () => Promise<Result>,
  { retryForMs, interrupted }: ProviderContext,
  mayPass: (error: unknown) => boolean = isTemporary,
): Promise<Result> {
  const endMs = performance.now() + retryForMs;
  for (const delayMs of retryDelaysMs) {
    try {
      return await action();
    } catch (error) {
      const pauseMs = Math.max(delayMs, retryAfterMs(error));
      if (!mayPass(error) || performance.now() + pauseMs > endMs) throw error;
      await delay(pauseMs, undefined, { signal: interrupted });
    }
  }
  return action();
}
