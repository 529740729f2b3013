import { jwtExpiryMs, unverifiedClaims } from '@skerry/base';

/** Both ports serve {@link LoginOptions} here, without a token. */
export const loginPath = '/v1/access/login';

/** What the CLI and the console need to sign a person in. */
export interface LoginOptions {
  readonly cluster: string;
  /** The issuers that have a client ID. */
  readonly issuers: readonly LoginIssuer[];
}

export interface LoginIssuer {
  readonly name: string;
  readonly url: string;
  readonly audience: string;
  readonly clientId: string;
  readonly scopes?: readonly string[] | undefined;
  /** The CA certificates of the provider, in PEM. */
  readonly ca?: string | undefined;
}

/** A provider's response to a login or a refresh. */
export interface ProviderTokens {
  readonly access_token: string;
  readonly id_token?: string;
  readonly refresh_token?: string;
}

/** The tokens of a person who has signed in. */
export interface LoginTokens {
  /** The JWT for Skerry. */
  readonly token: string;
  readonly refreshToken: string | null;
  /** From this time on, the holder should refresh the token before it uses it. */
  readonly refreshAtMs: number;
  readonly expiresAtMs: number;
}

const usualScopes = ['profile', 'email', 'groups', 'offline_access'];
/** A refresh is due this long before the expiry at most, so that an outage of the provider delays few commands. */
const refreshAheadMsMax = 300_000;

/** Whether secrets and signing keys can travel to and from this address: it has HTTPS, or is on loopback. */
export function isProtectedUrl(url: string): boolean {
  return /^(https:\/\/[^\s/@\\]+|http:\/\/(localhost|127(\.\d{1,3}){3}|\[::1\])(:\d+)?)([/?]\S*)?$/.test(url);
}

/** The issuer's scopes, or else the usual ones that the provider lists. Some providers refuse a scope that they do not know. */
export function loginScopes({ scopes }: LoginIssuer, supported: readonly string[] = []): string[] {
  return [...new Set(['openid', ...(scopes ?? usualScopes.filter((scope) => supported.includes(scope)))])];
}

/** The parameters of an authorization request. OpenID Connect grants `offline_access` only after a prompt for consent. */
export function scopeParameters(scopes: readonly string[]): Record<string, string> {
  return { scope: scopes.join(' '), ...(scopes.includes('offline_access') && { prompt: 'consent' }) };
}

/** Chooses the token that has the issuer's audience. Throws if the provider has sent none. */
export function loginTokens(
  { audience }: LoginIssuer,
  sent: ProviderTokens,
  { nowMs, refreshToken = null }: { readonly nowMs: number; readonly refreshToken?: string | null },
): LoginTokens {
  const token = [sent.id_token ?? '', sent.access_token].find((candidate) =>
    [unverifiedClaims(candidate)?.['aud']].flat().includes(audience),
  );
  const expiresAtMs = token === undefined ? null : jwtExpiryMs(token);
  if (token === undefined || expiresAtMs === null)
    throw new Error(
      `the provider sent no JWT with an expiry and the audience ${JSON.stringify(audience)}; the issuer's audience is usually its client ID`,
    );
  const refreshAtMs = expiresAtMs - Math.min(refreshAheadMsMax, Math.max(0, expiresAtMs - nowMs) / 2);
  return { token, refreshToken: sent.refresh_token ?? refreshToken, refreshAtMs, expiresAtMs };
}

/** Describes a failure of an OpenID Connect library by its OAuth error or its causes. It never includes a response, which may hold tokens. */
export function providerFailure(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const { error: code, error_description: description } = error as { error?: unknown; error_description?: unknown };
  if (typeof code === 'string') return typeof description === 'string' ? `${description} (${code})` : code;
  const cause = error.cause instanceof Error ? providerFailure(error.cause) : '';
  return cause === '' || cause === error.message ? error.message : `${error.message}: ${cause}`;
}
