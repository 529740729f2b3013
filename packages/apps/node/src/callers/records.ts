import { createHash, randomBytes, timingSafeEqual } from 'node:crypto';
import { jsonOrNull, utf8Length } from '@skerry/base';
import { operatorSchemasPrefix } from '@skerry/delivery-records';
import { z } from 'zod';
import { bindingSchema, issuerSchema, type BindingRecord, type IssuerRecord } from './jwt/records.ts';
import { nameSchema as name } from './name-schema.ts';
import { rateLimitSchema, type RateLimit } from './rate-limit.ts';
import { accessActions, systemPrefix, type AccessRule } from './rights.ts';

/*
 * Roles, tokens, issuers and bindings are registers under a prefix that no client call reaches. They are as durable as other keys, and
 * replicate like them.
 */

export const accessPrefix: string = `${systemPrefix}access/`;
/** Schemas are stored among the access rules, so that one watch keeps all rules of the admit stage current. */
export const schemaPrefix: string = operatorSchemasPrefix;
/** If this key exists, access control is enforced on all nodes, even while there are no tokens. */
export const accessEnabledKey: string = `${accessPrefix}on`;

/** A change of a record under `accessPrefix`. A null value deletes it. */
export interface RuleChange {
  readonly key: string;
  readonly value: Uint8Array | null;
}

export interface RoleRecord {
  readonly rules: readonly AccessRule[];
  /** The rate limit for each token with this role, on each node. */
  readonly limit?: RateLimit | undefined;
}

export interface TokenRecord {
  /** The name of the token's user, which the audit log shows. */
  readonly name: string;
  /** SHA-256 of the secret in hexadecimal. The secret is random, so nothing slower is needed. */
  readonly hash: string;
  readonly roles: readonly string[];
  /** The expiry time in milliseconds since 1970, or null if the token never expires. */
  readonly endMs: number | null;
  readonly madeMs: number;
}

const prefixBytesMax = 512;
const rule = z
  .strictObject({
    prefix: z.string().refine((text) => utf8Length(text) <= prefixBytesMax, `must be at most ${prefixBytesMax} bytes`),
    allow: z.array(z.enum(accessActions)).min(1, `must include at least one of ${accessActions.join(', ')}`),
  })
  .refine(
    ({ prefix, allow }) => prefix === '' || !allow.includes('operate'),
    '"operate" applies to the whole cluster, so its prefix must be ""',
  );
export const roleSchema: z.ZodType<RoleRecord> = z.strictObject({
  rules: z.array(rule).min(1, 'a role needs at least one rule').max(256),
  limit: rateLimitSchema.optional(),
});
export const tokenRequestSchema: z.ZodType<Pick<TokenRecord, 'name' | 'roles' | 'endMs'>> = z.strictObject({
  name,
  roles: z.array(name).min(1, 'a token needs at least one role').max(64),
  endMs: z.int().min(0).nullable(),
});
/** A token record as stored in a backup. */
export const savedTokenSchema: z.ZodType<TokenRecord> = z.strictObject({
  name,
  hash: z.string().regex(/^[0-9a-f]{64}$/, 'must be a SHA-256 hash in hexadecimal'),
  roles: z.array(name).min(1).max(64),
  endMs: z.int().min(0).nullable(),
  madeMs: z.int().min(0),
});
const tokenSchema: z.ZodType<TokenRecord> = z.object({
  name: z.string(),
  hash: z.string(),
  roles: z.array(z.string()),
  endMs: z.number().nullable(),
  madeMs: z.number(),
});

export function isSchemaKey(key: string): boolean {
  return key.startsWith(schemaPrefix);
}

export function roleKey(role: string): string {
  return `${accessPrefix}role/${role}`;
}

export function tokenKey(id: string): string {
  return `${accessPrefix}token/${id}`;
}

export function issuerKey(issuer: string): string {
  return `${accessPrefix}issuer/${issuer}`;
}

export function bindingKey(binding: string): string {
  return `${accessPrefix}binding/${binding}`;
}

/** `record` is null if it was deleted or cannot be read. */
export type AccessRecord = { readonly name: string } & (
  | { readonly kind: 'role'; readonly record: RoleRecord | null }
  | { readonly kind: 'token'; readonly record: TokenRecord | null }
  | { readonly kind: 'issuer'; readonly record: IssuerRecord | null }
  | { readonly kind: 'binding'; readonly record: BindingRecord | null }
);

const schemasByKind = { role: roleSchema, token: tokenSchema, issuer: issuerSchema, binding: bindingSchema };

/** Null for a key of any other kind, which a later version may have added. */
export function readRecord(key: string, value: Uint8Array | null): AccessRecord | null {
  const [, kind = '', id = ''] = /^(\w+)\/(.+)$/s.exec(key.slice(accessPrefix.length)) ?? [];
  if (!Object.hasOwn(schemasByKind, kind)) return null;
  const record = schemasByKind[kind as AccessRecord['kind']].safeParse(value && jsonOrNull(value)).data ?? null;
  return { kind, name: id, record } as AccessRecord;
}

const tokenPattern = /^skerry_([0-9a-f]{12})_([A-Za-z0-9_-]{43})$/;

/** Creates a token. `text` is shown to the user once, and only `id` and `hash` are stored. */
export function newToken(): { readonly id: string; readonly text: string; readonly hash: string } {
  const id = randomBytes(6).toString('hex');
  const secret = randomBytes(32).toString('base64url');
  return { id, text: `skerry_${id}_${secret}`, hash: hashOf(secret) };
}

/** Returns null if `text` does not have the format of a token. */
export function parseToken(text: string): { readonly id: string; readonly hash: string } | null {
  const [, id, secret] = tokenPattern.exec(text) ?? [];
  return id === undefined || secret === undefined ? null : { id, hash: hashOf(secret) };
}

export function hashOf(secret: string): string {
  return createHash('sha256').update(secret).digest('hex');
}

/** Compares in constant time. */
export function isSameHash(a: string, b: string): boolean {
  return a.length === b.length && timingSafeEqual(Buffer.from(a), Buffer.from(b));
}
