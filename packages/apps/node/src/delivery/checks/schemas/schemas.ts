import { createHash } from 'node:crypto';
import { isEncryptionFormat, type Validation, type Violation } from '@skerry/protocol';
import type { Replacements, SchemaTable } from './schema-table.ts';
import type { Candidate, Schema, Unavailable, ValidationOptions, Validator } from './schema.ts';

/**
 * A value to validate. `otherType` stands for a value that is not a register. With null, only the key's schemas are
 * looked up.
 */
export interface KeyedValue {
  readonly key: string;
  readonly value: Uint8Array | 'otherType' | null;
  /** The schema records that will be in force together with the value. */
  readonly replacements?: Replacements | undefined;
}

export interface CheckOptions extends ValidationOptions {
  /** Selects the schemas of a key, in place of those that the node knows. */
  readonly only?: ((key: string) => readonly Schema[]) | undefined;
}

type Compilation = Awaited<ReturnType<Validator['compile']>>;

/** How many schema texts the node remembers as usable. */
const compilationsMax = 4_096;

/** Validates values with the schemas that apply to their keys. */
export class Schemas {
  readonly table: SchemaTable;
  readonly validator: Validator;
  /** The running and the successful compilations, by the hash of their text, oldest first. */
  readonly #compilations = new Map<string, Promise<Compilation>>();

  constructor(table: SchemaTable, validator: Validator) {
    this.table = table;
    this.validator = validator;
  }

  /** One result for each value, in order. */
  async check(values: readonly KeyedValue[], options: CheckOptions): Promise<Validation[] | Unavailable> {
    const matched = values.map(({ key, value, replacements }) => {
      const known = this.table.matching(key);
      const schemas = options.only?.(key) ?? (replacements ? this.table.matching(key, replacements) : known);
      return { key, value, schemas, secret: [...known, ...schemas].some(hidesValues) };
    });
    const candidates = matched.filter(
      (one): one is Candidate => one.value instanceof Uint8Array && one.schemas.length > 0,
    );
    const found = await this.#violationsOf(candidates, options);
    if (!(found instanceof Map)) return found;
    return matched.map((one) => ({
      schemas: one.schemas.map(({ name }) => name),
      secret: one.secret,
      violations: one.value === 'otherType' ? one.schemas.map(notARegister) : (found.get(one) ?? []),
    }));
  }

  /** Checks that a text can be used as a JSON Schema. Many prefixes share a text, so a usable one is compiled once. */
  async compile(text: string, options: ValidationOptions): Promise<Compilation> {
    const id = createHash('sha256').update(text, 'utf16le').digest('base64');
    const earlier = this.#compilations.get(id);
    // A failure is not shared, because it can be due to load, or to the cancellation of the other request.
    if (earlier !== undefined && isUsable(await earlier)) return earlier;
    const [oldest = ''] = this.#compilations.keys();
    if (this.#compilations.size >= compilationsMax) this.#compilations.delete(oldest);
    const compilation = this.validator.compile(text, options);
    this.#compilations.set(id, compilation);
    if (!isUsable(await compilation)) this.#compilations.delete(id);
    return compilation;
  }

  async #violationsOf(
    candidates: readonly Candidate[],
    options: ValidationOptions,
  ): Promise<Map<object, readonly Violation[]> | Unavailable> {
    if (candidates.length === 0) return new Map();
    const outcome = await this.validator.validate(candidates, options);
    if (outcome.kind === 'error') return outcome;
    const found = new Map<object, readonly Violation[]>();
    for (const [at, candidate] of candidates.entries()) {
      const violations = outcome.violations[at] ?? [];
      found.set(candidate, violations);
      // An exceeded limit replaces all other findings, so the slow schema of a prefix would hide those of operators.
      const schemas = candidate.schemas.filter(({ prefix }) => prefix === undefined);
      const [first] = violations;
      if (first?.rule !== 'limit' || schemas.length === 0 || schemas.some(({ name }) => name === first.schema))
        continue;
      const again = await this.validator.validate([{ ...candidate, schemas }], options);
      if (again.kind === 'error') return again;
      found.set(candidate, [...again.violations.flat(), ...violations]);
    }
    return found;
  }
}

/** A value that should be encrypted but is not must not be quoted by the violations of another schema either. */
function hidesValues({ secret, format }: Schema): boolean {
  return secret || isEncryptionFormat(format);
}

function isUsable(compilation: Compilation): boolean {
  return compilation.kind === 'done' && compilation.problem === null;
}

function notARegister({ name }: Schema): Violation {
  return { schema: name, path: '', line: null, rule: 'register', message: 'a key with a schema must be a register' };
}
