import type { Validation, Violation } from '@skerry/protocol';
import type { SchemaTable } from './schema-table.ts';
import type { Candidate, Schema, Unavailable, ValidationOptions, Validator } from './schema.ts';

/**
 * A value to validate. `otherType` stands for a value that is not a register. With null, only the key's schemas are
 * looked up.
 */
export interface KeyedValue {
  readonly key: string;
  readonly value: Uint8Array | 'otherType' | null;
}

export interface CheckOptions extends ValidationOptions {
  /** Applies these schemas instead of those that the node knows. */
  readonly only?: SchemaTable | undefined;
}

/** Validates values with the schemas that apply to their keys. */
export class Schemas {
  readonly table: SchemaTable;
  readonly validator: Validator;

  constructor(table: SchemaTable, validator: Validator) {
    this.table = table;
    this.validator = validator;
  }

  /** One result for each value, in order. */
  async check(values: readonly KeyedValue[], options: CheckOptions): Promise<Validation[] | Unavailable> {
    const matched = values.map(({ key, value }) => {
      const known = this.table.matching(key);
      const schemas = options.only?.matching(key) ?? known;
      return { key, value, schemas, secret: [...known, ...schemas].some(({ secret }) => secret) };
    });
    const candidates = matched.filter(
      (one): one is Candidate => one.value instanceof Uint8Array && one.schemas.length > 0,
    );
    const outcome = candidates.length === 0 ? null : await this.validator.validate(candidates, options);
    if (outcome?.kind === 'error') return outcome;
    const found = new Map<object, readonly Violation[]>(
      candidates.map((one, at) => [one, outcome?.violations[at] ?? []]),
    );
    return matched.map((one) => ({
      schemas: one.schemas.map(({ name }) => name),
      secret: one.secret,
      violations: one.value === 'otherType' ? one.schemas.map(notARegister) : (found.get(one) ?? []),
    }));
  }
}

function notARegister({ name }: Schema): Violation {
  return { schema: name, path: '', line: null, rule: 'register', message: 'a key with a schema must be a register' };
}
