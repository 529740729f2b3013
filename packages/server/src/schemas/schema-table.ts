import { compareText } from '@skerry/base';
import { valueFormats } from '@skerry/protocol';
import { KeyPatterns } from '@skerry/schemas';
import { z } from 'zod';
import { parseJson, schemaPrefix, type RuleChange } from '../access/records.ts';
import type { Schema } from './schema.ts';

export type SchemaRecord = Omit<Schema, 'name'>;

const recordSchema: z.ZodType<SchemaRecord> = z.object({
  keys: z.array(z.string()),
  format: z.enum(valueFormats).nullable(),
  schema: z.string().nullable(),
  secret: z.boolean(),
});

/** Null if the change deletes the schema, or its record cannot be read. */
export function readSchema({ key, value }: RuleChange): Schema | null {
  const record = value === null ? undefined : recordSchema.safeParse(parseJson(value)).data;
  return record === undefined ? null : { name: key.slice(schemaPrefix.length), ...record };
}

/** The schemas that a node knows. */
export class SchemaTable {
  /** Increases with every change. */
  version = 0;
  readonly #schemas = new Map<string, Schema>();
  /** Built at the first match after a change. */
  #patterns: KeyPatterns<Schema> | null = null;

  constructor(schemas: readonly Schema[] = []) {
    for (const schema of schemas) this.#schemas.set(schema.name, schema);
  }

  get size(): number {
    return this.#schemas.size;
  }

  get(name: string): Schema | undefined {
    return this.#schemas.get(name);
  }

  /** Sorted by name. */
  all(): Schema[] {
    return [...this.#schemas.values()].sort(byName);
  }

  /** Applies changes of the records under `schemaPrefix`. */
  apply(changes: readonly RuleChange[]): void {
    for (const change of changes) {
      const schema = readSchema(change);
      if (schema === null) this.#schemas.delete(change.key.slice(schemaPrefix.length));
      else this.#schemas.set(schema.name, schema);
      this.#patterns = null;
      this.version++;
    }
  }

  /** The schemas that apply to a key, sorted by name. */
  matching(key: string): readonly Schema[] {
    if (this.#patterns === null) {
      this.#patterns = new KeyPatterns();
      for (const schema of this.#schemas.values())
        for (const pattern of schema.keys) this.#patterns.add(pattern, schema);
    }
    const found = this.#patterns.match(key);
    return found.length < 2 ? found : found.toSorted(byName);
  }
}

function byName(a: Schema, b: Schema): number {
  return compareText(a.name, b.name);
}
