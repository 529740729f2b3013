import { createPublicKey, X509Certificate } from 'node:crypto';
import { isProtectedUrl } from '@skerry/protocol';
import { z } from 'zod';
import { nameSchema } from '../name-schema.ts';

/** The public part of a JSON Web Key. */
export interface SigningKey {
  readonly kty: 'RSA' | 'EC' | 'OKP';
  readonly kid?: string;
  readonly alg?: string;
  readonly crv?: string;
  readonly n?: string;
  readonly e?: string;
  readonly x?: string;
  readonly y?: string;
}

/** An identity provider whose JWTs the cluster accepts. */
export interface IssuerRecord {
  /** The exact value of the `iss` claim, and the base of the discovery document. */
  readonly url: string;
  readonly audience: string;
  /** The public client with which people sign in. Without it, the issuer is for jobs only. */
  readonly clientId?: string | undefined;
  /** For a provider that requires one even from a public client. Anybody can read it. */
  readonly clientSecret?: string | undefined;
  /** Whether a login sends `prompt=consent`. The default depends on the provider. */
  readonly promptConsent?: boolean | undefined;
  readonly scopes?: readonly string[] | undefined;
  /** The claim that the history and the audit log show. The default is `sub`. */
  readonly nameClaim?: string | undefined;
  /** The CA certificates of the provider, in PEM. */
  readonly ca?: string | undefined;
  /** With fixed keys, nodes fetch nothing. */
  readonly jwks?: { readonly keys: readonly SigningKey[] } | undefined;
  /** How long a node uses the keys that it fetched last. */
  readonly keepKeysMs?: number | undefined;
}

export interface ClaimCondition {
  readonly name: string;
  readonly value: string;
}

/** Grants roles to the tokens of an issuer that have all of these claims. */
export interface BindingRecord {
  readonly issuer: string;
  readonly claims: readonly ClaimCondition[];
  readonly roles: readonly string[];
}

const keysMax = 100;
const keepKeysMsMin = 3_600_000;
const keepKeysMsMax = 365 * 86_400_000;

const part = z.string().max(4_096).exactOptional();
/** It drops all other members, such as certificate chains. */
const keySchema = z.object({
  kty: z.enum(['RSA', 'EC', 'OKP']),
  kid: part,
  alg: part,
  crv: part,
  n: part,
  e: part,
  x: part,
  y: part,
});

/** The usable keys of a JSON Web Key Set. Providers also publish keys for encryption and of newer types, which are skipped. */
export const keySetSchema: z.ZodType<{ readonly keys: readonly SigningKey[] }> = z
  .object(
    {
      keys: z
        .array(
          z
            .record(z.string(), z.unknown())
            .refine((key) => !('d' in key || 'k' in key), 'must be a public key, not a private or symmetric one'),
          "must be a list of keys, as in the document at the provider's jwks_uri",
        )
        .max(keysMax, `must have at most ${keysMax} keys`),
    },
    'must be a JSON Web Key Set, {"keys": [...]}, as in the document at the provider\'s jwks_uri; PEM is not supported',
  )
  .transform(({ keys }) => ({ keys: keys.flatMap(usableKey) }))
  .refine(({ keys }) => keys.length > 0, 'must have an RSA, EC or Ed25519 key for signatures');

function usableKey(given: Readonly<Record<string, unknown>>): SigningKey[] {
  const key = keySchema.safeParse(given).data;
  if (key === undefined || (given['use'] ?? 'sig') !== 'sig') return [];
  return succeeds(() => createPublicKey({ key, format: 'jwk' })) ? [key] : [];
}

function succeeds(parse: () => unknown): boolean {
  try {
    parse();
    return true;
  } catch {
    return false;
  }
}

const text = z.string().min(1, 'must not be empty').max(1_024);

export const issuerSchema: z.ZodType<IssuerRecord> = z.strictObject({
  url: text.refine(
    (url) => isProtectedUrl(url) && URL.canParse(url) && !/[?#]/.test(url),
    'must be an https:// URL without a user or a query; http:// is allowed only on loopback',
  ),
  audience: text,
  clientId: text.optional(),
  clientSecret: text.optional(),
  promptConsent: z.boolean().optional(),
  scopes: z
    .array(text.regex(/^[!#-[\]-~]+$/, 'must be one scope, without spaces'))
    .max(32)
    .optional(),
  nameClaim: text.optional(),
  ca: z
    .string()
    .max(65_536)
    .refine((pem) => !pem.includes('PRIVATE KEY'), 'must not contain a private key')
    .refine((pem) => succeeds(() => new X509Certificate(pem)), 'must be a certificate in PEM')
    .optional(),
  jwks: keySetSchema.optional(),
  keepKeysMs: z
    .int()
    .min(keepKeysMsMin, 'must be at least an hour (1h)')
    .max(keepKeysMsMax, 'must be at most a year')
    .optional(),
});

export const bindingSchema: z.ZodType<BindingRecord> = z.strictObject({
  issuer: nameSchema,
  claims: z
    .array(z.strictObject({ name: text, value: text }))
    .min(1, 'a binding needs at least one claim, because a public issuer signs tokens for anybody')
    .max(32),
  roles: z.array(nameSchema).min(1, 'a binding needs at least one role').max(64),
});
