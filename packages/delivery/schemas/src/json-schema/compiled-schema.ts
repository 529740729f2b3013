import type { Ajv, ErrorObject, KeywordDefinition, ValidateFunction } from 'ajv';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { childOf } from '../parsing/document.ts';
import { quoted } from '../wording.ts';
import { commonOptions, metaSchemasOf, metaSchemaUris, type Draft } from './drafts.ts';
import { compilePattern } from './patterns.ts';
import type { MetaSchemaReference } from './references.ts';
import { SchemaError } from './schema-error.ts';
import { rejectedMembers, type Evaluator } from './unevaluated.ts';
import type { Keywords, Rules, Unit } from './units.ts';
import { canonical, forMetaSchema, valueKeywords } from './values.ts';

/** A verdict that took more calls than this is cached. Otherwise, nested alternatives could take exponential time. */
const cheapCallsMax = 32;

/** One schema, compiled by Ajv as separate units (subschemas, see {@link Unit}). */
export class CompiledSchema implements Evaluator {
  readonly #units: readonly Unit[];
  readonly #validators: ValidateFunction[] = [];
  readonly #patterns = new Map<string, RegExp>();
  readonly #metaSchemas = new Map<Draft, Pick<Ajv, 'getSchema'>>();
  /** Cached verdicts, by unit and by part of the current value. */
  readonly #verdicts = new Map<ValidateFunction, Map<unknown, boolean>>();
  #calls = 0;

  constructor(units: readonly Unit[]) {
    this.#units = units;
    const ajv = this.#createAjv();
    const byText = new Map<string, ValidateFunction>();
    for (const index of units.keys()) {
      const { rules, path } = this.#target(index);
      const text = canonical(rules);
      try {
        if (!byText.has(text)) byText.set(text, ajv.compile(rules));
      } catch (error) {
        throw new SchemaError(path, `cannot be compiled: ${quoted((error as Error).message)}`);
      }
      this.#validators.push(byText.get(text) as ValidateFunction);
    }
  }

  rulesOf(unit: number): Rules {
    return (this.#units[unit] as Unit).rules;
  }

  matches(unit: number, value: unknown): boolean {
    const validate = this.#validators[unit] as ValidateFunction;
    const callsBefore = this.#calls++;
    const known = this.#verdicts.get(validate)?.get(value);
    if (known !== undefined) return known;
    const isValid = validate(value);
    validate.errors = null;
    if (this.#calls - callsBefore > cheapCallsMax)
      this.#verdicts.set(validate, (this.#verdicts.get(validate) ?? new Map<unknown, boolean>()).set(value, isValid));
    return isValid;
  }

  /** The errors of the unit's own keywords. A unit that it calls adds one error. */
  errorsOf(unit: number, value: unknown): readonly ErrorObject[] {
    const validate = this.#validators[unit] as ValidateFunction;
    validate(value);
    const errors = validate.errors ?? [];
    validate.errors = null;
    return errors;
  }

  /** Clears the cached verdicts, which releases the current value. */
  clearCache(): void {
    this.#verdicts.clear();
  }

  matchesPattern(pattern: string, text: string): boolean {
    return this.#pattern(pattern).test(text);
  }

  propertiesOf(reference: MetaSchemaReference): readonly string[] {
    const { schema, evaluated } = this.#metaSchema(reference);
    // Since 2019-09, a meta-schema combines several schemas, and Ajv collects their properties.
    return Object.keys(evaluated?.props ?? childOf(schema, 'properties') ?? {});
  }

  #metaSchema({ draft, fragment }: MetaSchemaReference): ValidateFunction {
    const ajv = this.#metaSchemas.get(draft) ?? metaSchemasOf(draft);
    this.#metaSchemas.set(draft, ajv);
    const validate = ajv.getSchema(`${metaSchemaUris[draft]}#${fragment}`);
    if (validate === undefined) throw new Error(`the meta-schema has no #${fragment}`);
    return validate as ValidateFunction;
  }

  /** A unit that only calls another one needs no code of its own. */
  #target(index: number): Unit {
    const unit = this.#units[index] as Unit;
    const { rules } = unit;
    const isAlias = typeof rules === 'object' && Object.keys(rules).length === 1;
    return isAlias && rules.unit !== undefined ? this.#target(rules.unit) : unit;
  }

  #pattern(pattern: string): RegExp {
    // `rewrite` has checked the pattern.
    const compiled = this.#patterns.get(pattern) ?? (compilePattern(pattern) as RegExp);
    this.#patterns.set(pattern, compiled);
    return compiled;
  }

  #createAjv(): Ajv2020 {
    const regExp = Object.assign((pattern: string) => this.#pattern(pattern), { code: 'compilePattern' });
    const ajv = new Ajv2020({
      ...commonOptions,
      code: { ...commonOptions.code, regExp },
      allErrors: true,
      meta: false,
      messages: false,
      addUsedSchema: false,
    });
    // Ajv's constructor always enables the tracking of evaluated members, which `rejectedMembers` replaces.
    ajv.opts.unevaluated = false;
    for (const definition of [...valueKeywords, ...this.#unitKeywords()])
      ajv.removeKeyword(definition.keyword as string).addKeyword(definition);
    return ajv;
  }

  #unitKeywords(): KeywordDefinition[] {
    const matches = (unit: number, value: unknown): boolean => this.matches(unit, value);
    const anyOf = (units: number[], value: unknown): boolean => units.some((unit) => matches(unit, value));
    const oneOf = (units: number[], value: unknown): boolean =>
      units.filter((unit) => matches(unit, value)).length === 1;
    const unevaluated = (_: number, value: object, rules?: Keywords): boolean =>
      rejectedMembers(this, rules ?? {}, value).length === 0;
    const metaSchema = (reference: MetaSchemaReference): ((value: unknown) => boolean) => {
      const validate = this.#metaSchema(reference);
      return (value) => validate(forMetaSchema(value));
    };
    return [
      { keyword: 'unit', errors: false, validate: matches },
      { keyword: 'probe', errors: false, validate: matches },
      { keyword: 'anyOf', errors: false, validate: anyOf },
      { keyword: 'oneOf', errors: false, validate: oneOf },
      { keyword: 'unevaluatedProperties', type: 'object', errors: false, validate: unevaluated },
      { keyword: 'unevaluatedItems', type: 'array', errors: false, validate: unevaluated },
      { keyword: 'metaSchema', errors: false, compile: metaSchema },
    ];
  }
}
