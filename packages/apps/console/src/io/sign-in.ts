import {
  authorizationParameters,
  loginPath,
  loginTokens,
  providerFailure,
  refusesConsentPrompt,
  sendsSecretInHeader,
  standardResponse,
  type LoginIssuer,
  type LoginOptions,
  type LoginTokens,
} from '@skerry/protocol';
import * as oidc from 'openid-client';
import { pageUrl } from './page-url.ts';

export interface SignedIn extends LoginTokens {
  readonly issuer: LoginIssuer;
}

/** The state of a sign-in, which this tab stores while the browser visits the identity provider. */
interface Attempt {
  readonly issuer: LoginIssuer;
  readonly checks: Required<Pick<oidc.AuthorizationCodeGrantChecks, 'pkceCodeVerifier' | 'expectedNonce'>> & {
    readonly expectedState: string;
  };
  /** The view to return to. */
  readonly hash: string;
}

type OnRefreshToken = (refreshToken: string) => void;

const attemptKey = 'skerry-sign-in';
const timeoutSeconds = 10;

export async function readIssuers(): Promise<readonly LoginIssuer[]> {
  const response = await fetch(pageUrl(loginPath.slice(1)));
  return response.ok ? ((await response.json()) as LoginOptions).issuers : [];
}

/** Redirects the browser to the identity provider, which starts the authorization code flow with PKCE. */
export async function beginSignIn(issuer: LoginIssuer): Promise<void> {
  if (!isSecureContext) throw new Error('a browser allows this only if the console uses HTTPS');
  const config = await discover(issuer);
  const checks = {
    pkceCodeVerifier: oidc.randomPKCECodeVerifier(),
    expectedState: oidc.randomState(),
    expectedNonce: oidc.randomNonce(),
  };
  const url = oidc.buildAuthorizationUrl(config, {
    ...authorizationParameters(issuer, config.serverMetadata()),
    redirect_uri: pageUrl('').href,
    code_challenge: await oidc.calculatePKCECodeChallenge(checks.pkceCodeVerifier),
    code_challenge_method: 'S256',
    state: checks.expectedState,
    nonce: checks.expectedNonce,
  });
  sessionStorage.setItem(attemptKey, JSON.stringify({ issuer, checks, hash: location.hash } satisfies Attempt));
  location.assign(url);
}

/**
 * Exchanges the authorization code from the provider's redirect for tokens. Returns null if the page was not opened by
 * such a redirect, or if it redirects to the provider again.
 */
export async function finishSignIn(): Promise<SignedIn | null> {
  const redirected = new URL(location.href);
  if (!redirected.searchParams.has('state')) return null;
  const attempt = JSON.parse(sessionStorage.getItem(attemptKey) ?? 'null') as Attempt | null;
  sessionStorage.removeItem(attemptKey);
  // The authorization code must not stay in the address bar or the browser's history.
  history.replaceState(null, '', pageUrl(attempt?.hash ?? ''));
  dispatchEvent(new HashChangeEvent('hashchange'));
  if (attempt === null) return null;
  const { issuer, checks } = attempt;
  const config = await discover(issuer);
  if (refusesConsentPrompt(issuer, config.serverMetadata(), redirected.searchParams)) {
    await beginSignIn({ ...issuer, promptConsent: false });
    return null;
  }
  const sent = await oidc.authorizationCodeGrant(config, redirected, checks);
  return { issuer, ...loginTokens(issuer, sent, { nowMs: Date.now() }) };
}

/** `onRefreshToken` receives a rotated refresh token, even if the rest of the response is unusable. */
export async function refresh(
  { issuer }: SignedIn,
  refreshToken: string,
  onRefreshToken: OnRefreshToken,
): Promise<SignedIn> {
  const sent = await oidc.refreshTokenGrant(await discover(issuer, onRefreshToken), refreshToken);
  return { issuer, ...loginTokens(issuer, sent, { nowMs: Date.now(), refreshToken }) };
}

export async function revoke({ issuer, refreshToken }: SignedIn): Promise<void> {
  if (refreshToken !== null) await oidc.tokenRevocation(await discover(issuer), refreshToken);
}

async function discover(issuer: LoginIssuer, onRefreshToken?: OnRefreshToken): Promise<oidc.Configuration> {
  const { url, clientId, clientSecret } = issuer;
  const send: oidc.CustomFetch = async (address, init) => {
    const response = await fetch(address, init as RequestInit);
    const { body, refreshToken } = standardResponse(issuer, await response.text());
    if (refreshToken !== null) onRefreshToken?.(refreshToken);
    return new Response(body || null, response);
  };
  const authenticate: oidc.ClientAuth = (server, ...request) => {
    if (clientSecret === undefined) return oidc.None()(server, ...request);
    return (sendsSecretInHeader(server) ? oidc.ClientSecretBasic : oidc.ClientSecretPost)(clientSecret)(
      server,
      ...request,
    );
  };
  // Plain HTTP is safe to allow here, because a node accepts an `http:` issuer only on loopback.
  const execute = url.startsWith('http:') ? [oidc.allowInsecureRequests] : [];
  try {
    const options = { [oidc.customFetch]: send, execute, timeout: timeoutSeconds };
    return await oidc.discovery(new URL(url), clientId, undefined, authenticate, options);
  } catch (error) {
    throw new Error(`the provider at ${url} is unreachable, or does not allow this page (${providerFailure(error)})`);
  }
}
