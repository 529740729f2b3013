import { jsonOrNull, utf8Encode } from '@skerry/base';
import { valueFormats, type ValueFormat } from '@skerry/api';
import { recordKey } from './delivery-keys.ts';

/*
 * The schemas that a repository defines for one applied prefix. They are stored as one record, in the same transaction
 * as the files. Writing any key of the kind `schema` needs the action `schema` on the prefix.
 */

export interface SchemaKeys {
  /** The {@link SchemaRecord} that is in force. Nodes enforce only this key. It does not exist if the prefix has no schemas. */
  readonly current: string;
  /**
   * The record that the promotion of a rollout will put in force. It is written in one transaction with that rollout's start, and a node
   * validates the candidate against it.
   */
  readonly candidate: string;
  /** The record that the promotion of a rollout has replaced, which an undo restores. */
  readonly replaced: string;
}

/** All three have the kind `schema`, so that a token with only `write` cannot prepare a record that a controller would put in force. */
export function schemaKeys(prefix: string): SchemaKeys {
  return {
    current: recordKey('schema', prefix),
    candidate: recordKey('schema', prefix, 'candidate'),
    replaced: recordKey('schema', prefix, 'replaced'),
  };
}

/** One schema of a prefix. */
export interface PrefixSchema {
  /**
   * The pattern is matched against the part of a key after the prefix. The prefix is literal text, even if it contains
   * `*`.
   */
  readonly pattern: string;
  /**
   * If null, the key's extension determines the format. A key that is named like an encrypted file has the encrypted
   * format, and no JSON Schema.
   */
  readonly format: ValueFormat | null;
  /** The JSON Schema as it was written, in JSON or YAML. Null checks only the syntax. */
  readonly schema: string | null;
  readonly secret: boolean;
}

export interface SchemaRecord {
  /** Sorted by pattern. No two have the same pattern. */
  readonly schemas: readonly PrefixSchema[];
  /** The ID of the rollout, in the keys `candidate` and `replaced`. */
  readonly rollout?: string;
}

export const schemaRecordLimits = { schemasMax: 100, bytesMax: 512_000 } as const;

/** The name in violations and listings, such as `prod/shop/**app.yaml`. It contains a slash, which the name of an operator's schema cannot. */
export function prefixSchemaName(prefix: string, { pattern }: Pick<PrefixSchema, 'pattern'>): string {
  return prefix + pattern;
}

const formatVersion = 1;

/** The encoding is canonical: equal records produce equal bytes. */
export function encodeSchemaRecord({ schemas, rollout }: SchemaRecord): Uint8Array {
  const listed = schemas.map(({ pattern, format, schema, secret }) => ({ pattern, format, schema, secret }));
  return utf8Encode(JSON.stringify({ version: formatVersion, schemas: listed, rollout }));
}

/** Returns null if the value is not a record that this release can read. */
export function decodeSchemaRecord(value: Uint8Array): SchemaRecord | null {
  const parsed = jsonOrNull(value);
  const { version, schemas, rollout } = (parsed ?? {}) as Readonly<Record<string, unknown>>;
  if (version !== formatVersion || !Array.isArray(schemas) || !schemas.every(isPrefixSchema)) return null;
  return { schemas, ...(typeof rollout === 'string' && { rollout }) };
}

function isPrefixSchema(value: unknown): value is PrefixSchema {
  const { pattern, format, schema, secret } = (value ?? {}) as Readonly<Record<string, unknown>>;
  return (
    typeof pattern === 'string' &&
    (format === null || valueFormats.some((one) => one === format)) &&
    (schema === null || typeof schema === 'string') &&
    typeof secret === 'boolean'
  );
}
