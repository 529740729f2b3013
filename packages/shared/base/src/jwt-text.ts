import { utf8Decode } from './text.ts';

/** Node and browsers both have `atob`, but platform-independent packages include the type declarations of neither. */
declare function atob(text: string): string;

/** Whether the text has the shape of a JSON Web Token: three parts, of which the first encodes a JSON object. */
export function isJwt(text: string): boolean {
  return /^e[wy][\w-]*\.[\w-]+\.[\w-]*$/.test(text);
}

/** The claims of a JWT, or null if the text has none. **Nothing is verified**, so only the token's own holder may rely on them. */
export function unverifiedClaims(text: string): Readonly<Record<string, unknown>> | null {
  if (!isJwt(text)) return null;
  try {
    const binary = atob((text.split('.')[1] ?? '').replaceAll('-', '+').replaceAll('_', '/'));
    const claims: unknown = JSON.parse(utf8Decode(Uint8Array.from(binary, (byte) => byte.charCodeAt(0))) ?? '');
    return typeof claims === 'object' && !Array.isArray(claims) ? (claims as Record<string, unknown> | null) : null;
  } catch {
    return null;
  }
}

/** Returns a JWT's unverified expiry time in Unix milliseconds, or null for any other token. */
export function jwtExpiryMs(text: string): number | null {
  const expiry = unverifiedClaims(text)?.['exp'];
  return typeof expiry === 'number' && Number.isFinite(expiry) ? expiry * 1_000 : null;
}
