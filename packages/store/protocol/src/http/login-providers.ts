import { isRecord, jsonOrNull, toBase64, unverifiedClaims, urlSafe, utf8Encode } from '@skerry/base';
import type { LoginIssuer } from './login.ts';

/* The ways in which identity providers deviate from OpenID Connect, for the CLI and the console. */

/** The members of a discovery document that decide what a login requests. */
export interface ProviderMetadata {
  readonly issuer: string;
  readonly authorization_endpoint?: string;
  readonly scopes_supported?: readonly string[];
  readonly claims_supported?: readonly string[];
  readonly token_endpoint_auth_methods_supported?: readonly string[];
}

const usualScopes = ['profile', 'email', 'groups', 'offline_access'];
const googleUrl = 'https://accounts.google.com';
const entraMembers = ['cloud_instance_name', 'tenant_region_scope', 'msgraph_host'];
const entraHosts =
  /^https:\/\/([^/]+\.)?(microsoftonline\.(com|us|cn)|chinacloudapi\.cn|windows\.net|b2clogin\.(com|cn)|ciamlogin\.com)[:/]/;

/**
 * Detects Entra ID. National clouds, B2C and External ID use other hosts, and tenants can have custom domains, so this
 * also inspects the discovery document.
 */
function isEntra(metadata: ProviderMetadata): boolean {
  const { issuer, authorization_endpoint: endpoint = '', claims_supported: claims = [] } = metadata;
  return (
    entraMembers.some((name) => name in metadata) ||
    claims.includes('tid') ||
    entraHosts.test(endpoint) ||
    /\/oauth2\/v2\.0\/authorize(\?|$)/.test(endpoint) ||
    /\/v2\.0\/?$/.test(issuer)
  );
}

/**
 * Detects Google. Under another URL, it is recognized by its endpoint, or because it needs a client secret and lacks
 * `offline_access`.
 */
function isGoogle({ url, clientSecret }: LoginIssuer, metadata: ProviderMetadata): boolean {
  const lacksOfflineAccess = metadata.scopes_supported?.includes('offline_access') === false;
  return (
    url === googleUrl ||
    metadata.authorization_endpoint?.includes('/o/oauth2/') === true ||
    (clientSecret !== undefined && lacksOfflineAccess && !isEntra(metadata))
  );
}

/** Whether an `iss` claim names the issuer with this URL. Google documents that its tokens may omit the scheme. */
export function namesIssuer(claim: unknown, url: string): boolean {
  return claim === url || (url === googleUrl && claim === 'accounts.google.com');
}

/** The issuer's scopes, or else the usual ones that the provider lists. Some providers refuse a scope that they do not know. */
export function loginScopes(issuer: LoginIssuer, metadata: ProviderMetadata): string[] {
  // B2C has `offline_access` without listing it.
  const supported = [...(metadata.scopes_supported ?? []), ...(isEntra(metadata) ? ['offline_access'] : [])];
  const scopes = [...new Set(['openid', ...(issuer.scopes ?? usualScopes.filter((each) => supported.includes(each)))])];
  return isGoogle(issuer, metadata) ? scopes.filter((scope) => scope !== 'offline_access') : scopes;
}

/**
 * The parameters that request the scopes and a refresh token. OpenID Connect grants `offline_access` only after a prompt for consent,
 * and Google does the same with `access_type`. Entra ID needs no prompt, and refuses it in tenants that restrict consent.
 */
export function authorizationParameters(issuer: LoginIssuer, metadata: ProviderMetadata): Record<string, string> {
  const scopes = loginScopes(issuer, metadata);
  const usesAccessType = isGoogle(issuer, metadata);
  const needsConsent = usesAccessType || (scopes.includes('offline_access') && !isEntra(metadata));
  return {
    scope: scopes.join(' '),
    ...(usesAccessType && { access_type: 'offline' }),
    ...((issuer.promptConsent ?? needsConsent) && { prompt: 'consent' }),
  };
}

/**
 * Whether the provider has refused an authorization request for its `prompt=consent`, so that one without it may succeed.
 * This covers Entra ID behind a broker, whose discovery document does not reveal it. `response` is the query of the redirect.
 */
export function refusesConsentPrompt(
  issuer: LoginIssuer,
  metadata: ProviderMetadata,
  response: { get(name: string): string | null },
): boolean {
  const error = response.get('error');
  if (error === null || issuer.promptConsent !== undefined) return false;
  if (!('prompt' in authorizationParameters(issuer, metadata))) return false;
  return error === 'consent_required' || /AADSTS(65001|9009[345])\b/.test(response.get('error_description') ?? '');
}

/** How the client sends its secret. The request's body is preferred, because providers disagree on the encoding of the header. */
export function sendsSecretInHeader({
  token_endpoint_auth_methods_supported: methods = [],
}: ProviderMetadata): boolean {
  return methods.includes('client_secret_basic') && !methods.includes('client_secret_post');
}

export interface StandardResponse {
  /** The body in the form that the standards require. */
  readonly body: string;
  /**
   * The new refresh token. The provider may have revoked the previous one, so the caller must keep this one even if the
   * rest of the response is unusable.
   */
  readonly refreshToken: string | null;
}

/** Rewrites the body of a provider's response, so that an OpenID Connect library accepts it. */
export function standardResponse(issuer: LoginIssuer, text: string): StandardResponse {
  const given = parseObject(text);
  if (given === null) return { body: text, refreshToken: null };
  const body = Object.fromEntries(Object.entries(given).filter(([, value]) => value !== null && value !== ''));
  // Google uses nonstandard names for these two fields.
  body['verification_uri'] ??= body['verification_url'];
  body['error'] ??= body['error_code'];
  // The first version of Entra ID sends numbers as text.
  if ('interval' in body) body['interval'] = Number(body['interval']) || 1;
  const { id_token: idToken, refresh_token: refreshToken } = body;
  if (typeof idToken === 'string') {
    // B2C sends no access token unless a scope names an API.
    body['access_token'] ??= 'none';
    const claims = unverifiedClaims(idToken);
    // The library compares `iss` exactly and checks no signature, so it gets a copy. The node verifies the original.
    if (claims !== null && claims['iss'] !== issuer.url && namesIssuer(claims['iss'], issuer.url))
      Object.assign(body, { id_token: withClaims(idToken, { ...claims, iss: issuer.url }), signed_id_token: idToken });
  }
  return { body: JSON.stringify(body), refreshToken: typeof refreshToken === 'string' ? refreshToken : null };
}

function parseObject(text: string): object | null {
  const json = jsonOrNull(text);
  return isRecord(json) ? json : null;
}

function withClaims(jwt: string, claims: object): string {
  const payload = urlSafe(toBase64(utf8Encode(JSON.stringify(claims))));
  return jwt.split('.').with(1, payload).join('.');
}
