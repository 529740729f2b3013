import { compareText } from '@skerry/base';
import {
  decodeSchemaRecord,
  parseRecordKey,
  prefixSchemaName,
  recordsUnder,
  type SchemaRecord,
} from '@skerry/protocol';
import { KeyPatterns } from '@skerry/schemas';
import type { Schema } from './schema.ts';

/** The start of the keys of all schema records. */
export const schemaRecordsPrefix: string = recordsUnder('schema', '');

/** The prefix whose record in force has this key, or null for any other key. */
export function prefixOfCurrent(key: string): string | null {
  const record = key.startsWith(schemaRecordsPrefix) ? parseRecordKey(key) : null;
  return record?.name === '' ? record.prefix : null;
}

/** The schemas of one record. They match only keys under the record's prefix. */
export class PrefixSchemas {
  /** Sorted by name. */
  readonly schemas: readonly Schema[];
  readonly #prefix: string;
  /** Built at the first match. */
  #patterns: KeyPatterns<Schema> | null = null;

  constructor(prefix: string, { schemas }: SchemaRecord) {
    this.#prefix = prefix;
    this.schemas = schemas
      .map(({ pattern, format, schema, secret }) => {
        const name = prefixSchemaName(prefix, { pattern });
        return { name, prefix, keys: [prefix + pattern], format, schema, secret };
      })
      .sort(byName);
  }

  /** Null if the record is deleted, or cannot be read. */
  static read(prefix: string, value: Uint8Array | null): PrefixSchemas | null {
    const record = value === null ? null : decodeSchemaRecord(value);
    return record === null ? null : new PrefixSchemas(prefix, record);
  }

  /** Sorted by name. */
  matching(key: string): readonly Schema[] {
    if (this.#patterns === null) {
      this.#patterns = new KeyPatterns();
      for (const schema of this.schemas)
        for (const pattern of schema.keys) this.#patterns.add(pattern.slice(this.#prefix.length), schema, this.#prefix);
    }
    return this.#patterns.match(key).toSorted(byName);
  }
}

export function byName(a: Schema, b: Schema): number {
  return compareText(a.name, b.name);
}
