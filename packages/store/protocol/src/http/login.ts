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
  /** Google requires a secret even from a public client. This value is readable without authentication. */
  readonly clientSecret?: string | undefined;
  /** Whether a login sends `prompt=consent`. The default depends on the provider. */
  readonly promptConsent?: boolean | undefined;
  readonly scopes?: readonly string[] | undefined;
  /** The CA certificates of the provider, in PEM. */
  readonly ca?: string | undefined;
}

/** A provider's response to a login or a refresh. */
export interface ProviderTokens {
  readonly access_token: string;
  readonly id_token?: string;
  /** The original, if `standardResponse` has changed `id_token`. */
  readonly signed_id_token?: string;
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

/**
 * The maximum time before expiry at which a token is refreshed. Refreshing early means that an outage of the provider
 * delays few commands.
 */
const refreshAheadMsMax = 300_000;

/** Whether secrets and signing keys can travel to and from this address: it has HTTPS, or is on loopback. */
export function isProtectedUrl(url: string): boolean {
  return /^(https:\/\/[^\s/@\\]+|http:\/\/(localhost|127(\.\d{1,3}){3}|\[::1\])(:\d+)?)([/?]\S*)?$/.test(url);
}

/** Chooses the token that has the issuer's audience. Throws if the provider has sent none. */
export function loginTokens(
  { audience }: LoginIssuer,
  sent: ProviderTokens,
  { nowMs, refreshToken = null }: { readonly nowMs: number; readonly refreshToken?: string | null },
): LoginTokens {
  const token = [sent.signed_id_token ?? sent.id_token ?? '', sent.access_token].find((candidate) =>
    [unverifiedClaims(candidate)?.['aud']].flat().includes(audience),
  );
  const expiresAtMs = token === undefined ? null : jwtExpiryMs(token);
  if (token === undefined && sent.id_token === undefined)
    throw new Error(`the provider sent no ID token, and no other JWT with the audience ${JSON.stringify(audience)}`);
  if (token === undefined || expiresAtMs === null)
    throw new Error(
      `the provider sent no JWT with an expiry and the audience ${JSON.stringify(audience)}; the issuer's audience is usually its client ID`,
    );
  const refreshAtMs = expiresAtMs - Math.min(refreshAheadMsMax, Math.max(0, expiresAtMs - nowMs) / 2);
  return { token, refreshToken: sent.refresh_token ?? refreshToken, refreshAtMs, expiresAtMs };
}

/** The provider's errors that have a known remedy. */
const advice: readonly (readonly [RegExp, string])[] = [
  [
    /client.secret|invalid_client/i,
    '; register a public client, or, if the provider requires a secret even then, see skerry access issuer set --client-secret',
  ],
  [/access_denied/, '; the request was declined, or your account is not assigned to this application at the provider'],
  [/invalid_scope/, "; name the client's scopes with skerry access issuer set --scope"],
];

/** Describes a failure of an OpenID Connect library by its OAuth error or its causes. It never includes a response, which may hold tokens. */
export function providerFailure(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const { error: code, error_description: description } = error as { error?: unknown; error_description?: unknown };
  if (typeof code === 'string') {
    const text = typeof description === 'string' ? `${description} (${code})` : code;
    return text + (advice.find(([pattern]) => pattern.test(text))?.[1] ?? '');
  }
  const cause = error.cause instanceof Error ? providerFailure(error.cause) : '';
  return cause === '' || cause === error.message ? error.message : `${error.message}: ${cause}`;
}
