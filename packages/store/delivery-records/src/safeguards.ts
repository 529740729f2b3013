import { hashText, isTextList, jsonOrNull } from '@skerry/base';
import { systemPrefix, valueFormats, type ValueFormat } from '@skerry/api';
import { decodeChangeRule, isChangeRuleKey, parseChangeRuleKey, type ChangeRule } from './change-rules.ts';
import { parseRecordKey } from './delivery-keys.ts';
import { someKeyMatches } from './pattern-sets.ts';
import { decodeSchemaRecord, prefixSchemaName, schemaKeys } from './schema-records.ts';

/* A safeguard is a protection, a freeze or a schema. This module gives their three kinds of record one form. */

/** The operators' schemas are stored under this prefix, by name. */
export const operatorSchemasPrefix: string = `${systemPrefix}access/schema/`;

export interface SchemaSafeguard {
  readonly kind: 'schema';
  readonly name: string;
  /** Set if a manifest defined the schema for this prefix. */
  readonly prefix?: string;
  readonly keys: readonly string[];
  readonly format: ValueFormat | null;
  readonly secret: boolean;
  /** A hash of the JSON Schema's text, or null if only the syntax is checked. */
  readonly digest: number | null;
}

export type Safeguard = ChangeRule | SchemaSafeguard;

/** A safeguard before and after a write. Null means that it does not exist, which holds for at most one side. */
export interface SafeguardChange {
  readonly before: Safeguard | null;
  readonly after: Safeguard | null;
}

export function schemaSafeguard(
  schema: Omit<SchemaSafeguard, 'kind' | 'digest'> & { readonly schema: string | null },
): SchemaSafeguard {
  const { name, prefix, keys, format, secret, schema: text } = schema;
  const digest = text === null ? null : hashText(text);
  return { kind: 'schema', name, ...(prefix !== undefined && { prefix }), keys, format, secret, digest };
}

/** The prefix whose schemas in force the key holds, or null. */
export function schemaPrefixOf(key: string): string | null {
  const prefix = parseRecordKey(key)?.prefix;
  return prefix !== undefined && key === schemaKeys(prefix).current ? prefix : null;
}

/** Names the safeguards that a system key holds, as in `freeze:holidays` or `schemas:prod/shop/`. It is null for any other key. */
export function safeguardLabel(key: string): string | null {
  if (key.charCodeAt(0) !== 0) return null;
  if (key.startsWith(operatorSchemasPrefix)) return `schema:${key.slice(operatorSchemasPrefix.length)}`;
  const [rule, prefix] = [parseChangeRuleKey(key), schemaPrefixOf(key)];
  if (rule !== null) return `${rule.kind}:${rule.name}`;
  return prefix === null ? null : `schemas:${prefix}`;
}

/** The safeguards that a system key holds with this value. A value that cannot be read holds none. */
export function safeguardsIn(key: string, value: Uint8Array | null): Safeguard[] {
  if (value === null) return [];
  if (isChangeRuleKey(key)) {
    const rule = decodeChangeRule(key, value);
    return typeof rule === 'string' ? [] : [rule];
  }
  if (key.startsWith(operatorSchemasPrefix)) {
    const record = objectIn(value);
    if (!hasSchemaFields(record) || (record.schema !== null && typeof record.schema !== 'string')) return [];
    const { keys, format, secret, schema } = record;
    return [schemaSafeguard({ name: key.slice(operatorSchemasPrefix.length), keys, format, secret, schema })];
  }
  const prefix = schemaPrefixOf(key);
  if (prefix === null) return [];
  return (decodeSchemaRecord(value)?.schemas ?? []).map((schema) => {
    const name = prefixSchemaName(prefix, schema);
    return schemaSafeguard({ ...schema, name, prefix, keys: [name] });
  });
}

/** Pairs the safeguards of one key by name, and leaves out those that are equal. */
export function safeguardChanges(before: readonly Safeguard[], after: readonly Safeguard[]): SafeguardChange[] {
  const named = (all: readonly Safeguard[], name: string): Safeguard | null =>
    all.find((one) => one.name === name) ?? null;
  return [...new Set([...before, ...after].map(({ name }) => name))]
    .map((name) => ({ before: named(before, name), after: named(after, name) }))
    .filter((change) => JSON.stringify(change.before) !== JSON.stringify(change.after));
}

export function exceptionsOf(safeguard: Safeguard): readonly string[] {
  return safeguard.kind === 'schema' ? [] : safeguard.except;
}

/** True if the safeguard could cover a key with this prefix, whether or not that key exists. */
export function coversSomeUnder(safeguard: Safeguard | null, prefix: string): boolean {
  if (safeguard === null) return false;
  const [start = ''] = prefix.split('*', 1);
  // Most safeguards concern other prefixes, which needs no search.
  const near = safeguard.keys.filter((pattern) => {
    const [literal = ''] = pattern.split('*', 1);
    return literal.startsWith(start) || start.startsWith(literal);
  });
  return someKeyMatches({ inside: [near, [`${prefix}**`]], outside: exceptionsOf(safeguard) });
}

type Fields = Readonly<Record<string, unknown>>;

/** The JSON object in a value. It is empty if the value is anything else. */
export function objectIn(value: Uint8Array): Fields {
  return { ...(jsonOrNull(value) as object | null) };
}

export function hasSchemaFields(
  fields: Fields,
): fields is Fields & Pick<SchemaSafeguard, 'keys' | 'format' | 'secret'> {
  const { keys, format, secret } = fields;
  return (
    isTextList(keys) && (format === null || valueFormats.some((one) => one === format)) && typeof secret === 'boolean'
  );
}
