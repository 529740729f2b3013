import { compareText, equalBytes, jsonOrNull } from '@skerry/base';
import { KeyPatterns, prefixesAbove, schemaPrefixOf } from '@skerry/delivery-records';
import { valueFormats } from '@skerry/protocol';
import { z } from 'zod';
import { schemaPrefix, type RuleChange } from '../../../callers/records.ts';
import { byName, PrefixSchemas } from './prefix-schemas.ts';
import type { Schema } from './schema.ts';

export type SchemaRecord = Omit<Schema, 'name' | 'prefix'>;

const recordSchema: z.ZodType<SchemaRecord> = z.object({
  keys: z.array(z.string()),
  format: z.enum(valueFormats).nullable(),
  schema: z.string().nullable(),
  secret: z.boolean(),
});

/** Null if the change deletes the schema, or its record cannot be read. */
export function readSchema({ key, value }: RuleChange): Schema | null {
  const record = value === null ? undefined : recordSchema.safeParse(jsonOrNull(value)).data;
  return record === undefined ? null : { name: key.slice(schemaPrefix.length), ...record };
}

/**
 * How long a request waits for its schema change to take effect on this node. A node that hosts no replica of the
 * record learns of it through a watch.
 */
export const inForceMsMax = 1_000;

/** Records that take the place of those in force, by prefix. Null stands for no record. */
export type Replacements = ReadonlyMap<string, PrefixSchemas | null>;

/** The schemas that a node knows: those of operators, and those in the records of prefixes. */
export class SchemaTable {
  /** Increases with every change. */
  version = 0;
  /** The operators' schemas, by name. */
  readonly #schemas = new Map<string, Schema>();
  /** Built at the first match after a change of the operators' schemas. */
  #patterns: KeyPatterns<Schema> | null = null;
  /** The records in force, by prefix. */
  readonly #records = new Map<string, { readonly value: Uint8Array; readonly schemas: PrefixSchemas }>();

  constructor(schemas: readonly Schema[] = []) {
    for (const schema of schemas) this.#schemas.set(schema.name, schema);
  }

  get isEmpty(): boolean {
    return this.#schemas.size === 0 && this.#records.size === 0;
  }

  /** The number of the operators' schemas. */
  get size(): number {
    return this.#schemas.size;
  }

  /** Finds an operator's schema. */
  get(name: string): Schema | undefined {
    return this.#schemas.get(name);
  }

  /** The operators' schemas, sorted by name. */
  all(): Schema[] {
    return [...this.#schemas.values()].sort(byName);
  }

  /** The schemas of the prefixes, sorted by prefix and name. */
  ofPrefixes(): Schema[] {
    return [...this.#records].sort(([a], [b]) => compareText(a, b)).flatMap(([, { schemas }]) => schemas.schemas);
  }

  /** True if this change of a schema record has reached the table. Only the record in force ever does, so others need no wait. */
  reflects({ key, value }: RuleChange): boolean {
    const prefix = schemaPrefixOf(key);
    if (prefix === null) return true;
    const known = this.#records.get(prefix)?.value;
    return value === null ? known === undefined : known !== undefined && equalBytes(known, value);
  }

  /** Applies changes of the records under `schemaPrefix`, and of the records in force of prefixes. */
  apply(changes: readonly RuleChange[]): void {
    for (const change of changes) {
      const prefix = schemaPrefixOf(change.key);
      if (prefix === null) this.#applySchema(change);
      else this.#applyRecord(prefix, change.value);
      this.version++;
    }
  }

  #applySchema(change: RuleChange): void {
    const schema = readSchema(change);
    if (schema === null) this.#schemas.delete(change.key.slice(schemaPrefix.length));
    else this.#schemas.set(schema.name, schema);
    this.#patterns = null;
  }

  #applyRecord(prefix: string, value: Uint8Array | null): void {
    const schemas = PrefixSchemas.read(prefix, value);
    if (value === null || schemas === null) this.#records.delete(prefix);
    else this.#records.set(prefix, { value, schemas });
  }

  /**
   * The schemas that apply to a key. The operators' come first, because a syntax error is reported only for the first
   * schema, and a value's findings are limited. A plan ignores the violations of the record that it replaces.
   */
  matching(key: string, replacements?: Replacements): readonly Schema[] {
    const found = this.#ofOperators(key);
    if (this.#records.size === 0 && replacements === undefined) return found;
    // The added character makes a key that ends with "/" its own prefix.
    const ofPrefixes = prefixesAbove(`${key}.`).flatMap((prefix) => {
      const record = replacements?.has(prefix) === true ? replacements.get(prefix) : this.#records.get(prefix)?.schemas;
      return record?.matching(key) ?? [];
    });
    return [...found, ...ofPrefixes];
  }

  #ofOperators(key: string): readonly Schema[] {
    if (this.#patterns === null) {
      this.#patterns = new KeyPatterns();
      for (const schema of this.#schemas.values())
        for (const pattern of schema.keys) this.#patterns.add(pattern, schema);
    }
    const found = this.#patterns.match(key);
    return found.length < 2 ? found : found.toSorted(byName);
  }
}
