import { tokenSizeProblem } from '@skerry/base';
import { decodeJwt, decodeProtectedHeader } from 'jose';
import { quote, type Claims } from './claims.ts';
import { foreignTypeOf } from './token-types.ts';

/** A parsed token. Nothing in it is verified. */
export interface Jwt {
  readonly text: string;
  readonly algorithm: string;
  readonly keyId: string | undefined;
  readonly claims: Claims;
}

/** The reasons that the caller sees. They reveal nothing about the cluster's settings. */
const summaries = {
  malformed: 'it is malformed',
  size: 'it exceeds the size limit',
  algorithm: 'its algorithm is not an asymmetric one',
  type: 'it is another kind of token',
  issuer: 'its issuer is unknown',
  audience: 'it has the wrong audience',
  expired: 'it has expired',
  early: 'it is not valid yet',
  claim: 'a required claim is missing',
  keys: 'the node has no current signing keys of its issuer',
  signature: 'no signing key of its issuer verifies it',
  binding: 'no binding matches its claims',
} as const;

type RefusalReason = keyof typeof summaries;

export interface Refusal {
  readonly reason: RefusalReason;
  /** For the operator. */
  readonly detail: string;
  /** Causes and remedies for the caller. They may depend only on the token. */
  readonly hints?: readonly string[];
}

/** True if an issuer or a binding that has not arrived yet could make the node accept the token. */
export function dependsOnRules({ reason }: Refusal): boolean {
  return ['issuer', 'audience', 'keys', 'signature', 'binding'].includes(reason);
}

export function problemOf({ reason, hints = [] }: Refusal): string {
  return [`the JWT was refused: ${summaries[reason]}`, ...hints].join('; ');
}

/** Only asymmetric algorithms are accepted, because a symmetric one would let a public key act as the secret. */
export const algorithms: string[] = [
  ...['RS', 'PS', 'ES'].flatMap((family) => ['256', '384', '512'].map((bits) => family + bits)),
  'EdDSA',
  'Ed25519',
];

/** For `nbf` and `iat`. An expiry has no tolerance. */
const clockSkewMsMax = 60_000;

export function parseJwt(text: string): Jwt | Refusal {
  const sizeProblem = tokenSizeProblem(text);
  if (sizeProblem !== null) return { reason: 'size', detail: sizeProblem, hints: [sizeProblem] };
  try {
    const { alg = '', kid, typ } = decodeProtectedHeader(text);
    const claims = decodeJwt(text);
    const foreignType = foreignTypeOf(typ, claims);
    if (foreignType !== null) {
      const hint = `${foreignType}: send an ID token or an access token`;
      return { reason: 'type', detail: `the token is not a credential, because ${hint}`, hints: [hint] };
    }
    if (algorithms.includes(alg)) return { text, algorithm: alg, keyId: kid, claims };
    return { reason: 'algorithm', detail: `the algorithm is ${quote(alg)}, but only asymmetric ones are accepted` };
  } catch {
    return { reason: 'malformed', detail: 'the token is not a JWT: it needs a header, claims and a signature' };
  }
}

/** Checks `exp`, `nbf` and `iat`. */
export function timeRefusal(claims: Claims, nowMs: number): Refusal | null {
  for (const name of ['exp', 'nbf', 'iat']) {
    const seconds = claims[name];
    if (seconds === undefined && name !== 'exp') continue;
    if (typeof seconds !== 'number' || Number.isNaN(new Date(seconds * 1_000).getTime()))
      return { reason: 'claim', detail: `the claim ${name} must be a time in seconds, but it is ${quote(seconds)}` };
    const time = (): string => new Date(seconds * 1_000).toISOString();
    if (name === 'exp' && seconds * 1_000 <= nowMs)
      return { reason: 'expired', detail: `the token expired at ${time()}` };
    if (name !== 'exp' && seconds * 1_000 > nowMs + clockSkewMsMax)
      return {
        reason: 'early',
        detail: `the claim ${name} is ${time()}, more than a minute ahead of the node's clock`,
      };
  }
  return null;
}
