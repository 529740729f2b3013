import { base64Bytes } from './base64.ts';
import { isRecord, jsonOrNull } from './json-values.ts';

/** Whether the text has the shape of a JSON Web Token: three parts, of which the first encodes a JSON object. */
export function isJwt(text: string): boolean {
  return /^e[wy][\w-]*\.[\w-]+\.[\w-]*$/.test(text);
}

/** The claims of a JWT, or null if the text has none. **Nothing is verified**, so only the token's own holder may rely on them. */
export function unverifiedClaims(text: string): Readonly<Record<string, unknown>> | null {
  if (!isJwt(text)) return null;
  try {
    const claims = jsonOrNull(base64Bytes(text.split('.')[1] ?? ''));
    return isRecord(claims) ? claims : null;
  } catch {
    return null;
  }
}

/** Returns a JWT's unverified expiry time in Unix milliseconds, or null for any other token. */
export function jwtExpiryMs(text: string): number | null {
  const expiry = unverifiedClaims(text)?.['exp'];
  return typeof expiry === 'number' && Number.isFinite(expiry) ? expiry * 1_000 : null;
}
