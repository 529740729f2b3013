import { claimAt, quote, type Claims } from './claims.ts';

/*
 * A provider signs other JWTs than credentials with the same keys, issuer and audience (RFC 8725, section 3.11). Providers disagree on
 * the type of a credential, so only types that are known to be something else are refused.
 */

/** Values of the header `typ`, which is a media type, in lower case and without `application/`. */
const foreignMediaTypes: ReadonlySet<string> = new Set([
  // Notifications and responses that a provider sends.
  'logout+jwt',
  'secevent+jwt',
  'token-introspection+jwt',
  'userinfo+jwt',
  // Grants, which only the provider should accept.
  'refresh+jwt',
  'rt+jwt',
  'oauth-id-jag+jwt',
  // Requests and proofs that a client sends to a provider.
  'dpop+jwt',
  'oauth-authz-req+jwt',
  'oauth.authz.req+jwt',
  'client-authentication+jwt',
  'oauth-client-attestation+jwt',
  'oauth-client-attestation-pop+jwt',
  'openid4vci-proof+jwt',
  'kb+jwt',
  // Published metadata.
  'entity-statement+jwt',
  'jwk-set+jwt',
  'resolve-response+jwt',
  'trust-mark+jwt',
  'statuslist+jwt',
  // Verifiable credentials and presentations.
  'vc+jwt',
  'vp+jwt',
  'vc+sd-jwt',
  'dc+sd-jwt',
]);

/** Values of the claim `typ`, in lower case. Keycloak puts the type there, and `JWT` in the header. */
const foreignClaimTypes: ReadonlySet<string> = new Set([
  'refresh',
  'offline',
  'logout',
  'serialized-id',
  'initialaccesstoken',
  'registrationaccesstoken',
]);

/** Every logout token has this claim, whereas its type is optional (OpenID Connect Back-Channel Logout, section 2.4). */
const logoutEvent = 'events.http://schemas.openid.net/event/backchannel-logout';

/** What shows that a JWT is not a credential; null if nothing does. */
export function foreignTypeOf(headerType: unknown, claims: Claims): string | null {
  const mediaType = lowerCase(headerType).replace(/^application\//, '');
  if (foreignMediaTypes.has(mediaType.split(';', 1)[0]?.trim() ?? '')) return `its typ is ${quote(headerType)}`;
  if (foreignClaimTypes.has(lowerCase(claims['typ']))) return `its claim typ is ${quote(claims['typ'])}`;
  return claimAt(claims, logoutEvent) === undefined ? null : 'it has a logout event';
}

function lowerCase(type: unknown): string {
  return typeof type === 'string' ? type.trim().toLowerCase() : '';
}
