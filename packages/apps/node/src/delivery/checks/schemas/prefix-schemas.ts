import { compareText } from '@skerry/base';
import {
  decodeSchemaRecord,
  encryptionOf,
  KeyPatterns,
  prefixSchemaName,
  type SchemaRecord,
} from '@skerry/delivery-records';
import type { EncryptionFormat } from '@skerry/protocol';
import type { Schema } from './schema.ts';

/** The schemas of one record. They match only keys under the record's prefix. */
export class PrefixSchemas {
  /** Sorted by name. */
  readonly schemas: readonly Schema[];
  readonly #prefix: string;
  /** Built at the first match. */
  #patterns: KeyPatterns<Schema> | null = null;
  /** What each schema becomes for the keys of encrypted files. The objects are kept, because callers compare schemas by identity. */
  readonly #encrypted: Record<EncryptionFormat, Map<Schema, Schema>> = { age: new Map(), sops: new Map() };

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

  /** Sorted by name. As in the manifest, a key with the name of an encrypted file must be encrypted, and has no other check. */
  matching(key: string): readonly Schema[] {
    if (this.#patterns === null) {
      this.#patterns = new KeyPatterns();
      for (const schema of this.schemas)
        for (const pattern of schema.keys) this.#patterns.add(pattern.slice(this.#prefix.length), schema, this.#prefix);
    }
    const found = this.#patterns.match(key).toSorted(byName);
    const format = found.length === 0 ? null : encryptionOf(key);
    return format === null ? found : found.map((schema) => this.#asEncrypted(schema, format));
  }

  #asEncrypted(schema: Schema, format: EncryptionFormat): Schema {
    const variant = this.#encrypted[format].get(schema) ?? { ...schema, format, schema: null };
    this.#encrypted[format].set(schema, variant);
    return variant;
  }
}

export function byName(a: Schema, b: Schema): number {
  return compareText(a.name, b.name);
}
