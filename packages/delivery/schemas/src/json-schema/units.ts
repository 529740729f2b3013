import { isRecord } from '@skerry/base';
import { quoted, type Path } from '../wording.ts';
import { compilePattern } from './patterns.ts';
import type { MetaSchemaReference, Subschema, References } from './references.ts';
import { SchemaError } from './schema-error.ts';

/*
 * Rewrites a schema of any draft as a list of *units* in the keywords of 2020-12. A unit is a subschema that is compiled separately and
 * called by its index: the root, the target of a `$ref`, an alternative, or the schema of an array's items, for example.
 *
 * Only the draft's own keywords are copied, so Ajv never sees an identifier or one of its extensions (`nullable`, `$async`, `$data`).
 */

export type Rules = boolean | Keywords;

export interface Keywords {
  /** The value must match this unit, whose violations are reported. */
  unit?: number;
  /** The value must match this unit, whose violations are not reported. */
  probe?: number;
  metaSchema?: MetaSchemaReference;
  allOf?: Rules[];
  anyOf?: number[];
  oneOf?: number[];
  not?: { probe: number };
  if?: { probe: number };
  then?: Rules;
  else?: Rules;
  properties?: Record<string, Rules>;
  patternProperties?: Record<string, Rules>;
  additionalProperties?: Rules;
  unevaluatedProperties?: number;
  propertyNames?: { probe: number };
  dependentSchemas?: Record<string, Rules>;
  dependentRequired?: unknown;
  prefixItems?: Rules[];
  items?: Rules;
  unevaluatedItems?: number;
  contains?: { probe: number };
  /** Since 2020-12, the items that match `contains` count as evaluated. */
  containsEvaluates?: boolean;
  /** The keywords that contain no schema. */
  [assertion: string]: unknown;
}

export interface Unit {
  readonly rules: Rules;
  readonly path: Path;
}

const assertions = [
  ...['type', 'enum', 'const', 'required', 'minProperties', 'maxProperties', 'minItems', 'maxItems', 'uniqueItems'],
  ...['minLength', 'maxLength', 'pattern', 'multipleOf', 'minimum', 'maximum', 'exclusiveMinimum', 'exclusiveMaximum'],
];
const assertionsSince2019 = [...assertions, 'minContains', 'maxContains', 'dependentRequired'];
const bounds = [
  ['minimum', 'exclusiveMinimum'],
  ['maximum', 'exclusiveMaximum'],
] as const;

type ObjectSubschema = Subschema & { readonly schema: Record<string, unknown> };

export interface Rewritten {
  /** The first unit is the root. */
  readonly units: readonly Unit[];
  /** All names under `properties`. */
  readonly propertyNames: ReadonlySet<string>;
}

/** `check` is called for each target of a `$ref`, which may be under a keyword that the meta-schema does not know. */
export function rewrite(references: References, check: (subschema: Subschema) => void): Rewritten {
  const rewriter = new Rewriter(references, check);
  rewriter.unit(references.root);
  const units: Unit[] = [];
  // Rewriting a unit appends the units that it calls.
  for (const subschema of rewriter.subschemas) units.push({ rules: rewriter.rules(subschema), path: subschema.path });
  return { units, propertyNames: rewriter.propertyNames };
}

class Rewriter {
  readonly subschemas: Subschema[] = [];
  readonly propertyNames = new Set<string>();
  readonly #indices = new Map<unknown, number>();
  readonly #references: References;
  readonly #check: (subschema: Subschema) => void;

  constructor(references: References, check: (subschema: Subschema) => void) {
    this.#references = references;
    this.#check = check;
  }

  unit(subschema: Subschema): number {
    const index = this.#indices.get(subschema.schema) ?? this.subschemas.push(subschema) - 1;
    this.#indices.set(subschema.schema, index);
    return index;
  }

  rules(subschema: Subschema): Rules {
    const { schema, path, draft } = subschema;
    if (typeof schema === 'boolean') return schema;
    if (!isRecord(schema)) throw new SchemaError(path, 'must be an object or a boolean');
    const reference = schema['$ref'] === undefined ? null : this.#reference(subschema, schema['$ref']);
    if (reference !== null && draft <= 7) return reference;
    for (const keyword of ['$dynamicRef', '$recursiveRef'])
      if (keyword in schema) throw new SchemaError([...path, keyword], 'is not supported; use $ref');
    const written = { ...subschema, schema };
    const rules = { ...reference, ...assertionsOf(written) };
    this.#addCombinations(written, rules);
    this.#addProperties(written, rules);
    this.#addDependencies(written, rules);
    this.#addItems(written, rules);
    return rules;
  }

  #reference(from: Subschema, reference: unknown): Keywords {
    const target = this.#references.resolve(from, reference);
    if ('fragment' in target) return { metaSchema: target };
    if (!this.#indices.has(target.schema)) this.#check(target);
    return { unit: this.unit(target) };
  }

  #addCombinations(subschema: ObjectSubschema, rules: Keywords): void {
    const { schema } = subschema;
    if ('allOf' in schema) rules.allOf = this.#list(subschema, 'allOf').map((each) => this.rules(each));
    for (const keyword of ['anyOf', 'oneOf'] as const)
      if (keyword in schema) rules[keyword] = this.#list(subschema, keyword).map((each) => this.unit(each));
    for (const keyword of ['not', 'if', 'contains', 'propertyNames'] as const)
      if (keyword in schema) rules[keyword] = { probe: this.unit(this.#references.child(subschema, keyword)) };
    for (const keyword of ['then', 'else'] as const)
      if (keyword in schema && 'if' in schema) rules[keyword] = this.rules(this.#references.child(subschema, keyword));
    for (const keyword of ['unevaluatedProperties', 'unevaluatedItems'] as const)
      if (keyword in schema && subschema.draft > 7)
        rules[keyword] = this.unit(this.#references.child(subschema, keyword));
    if ('contains' in schema && subschema.draft === 2020) rules.containsEvaluates = true;
  }

  #addProperties(subschema: ObjectSubschema, rules: Keywords): void {
    const named = this.#members(subschema, 'properties').map(([name, each]) => [name, this.rules(each)] as const);
    const patterns = this.#members(subschema, 'patternProperties').map(([pattern, each]) => {
      checkPattern(pattern, [...subschema.path, 'patternProperties', pattern]);
      return [pattern.includes('__proto__') ? `(?:${pattern})` : pattern, this.#repeated(each)] as const;
    });
    for (const [name] of named) this.propertyNames.add(name);
    // Ajv skips a property or pattern of this name.
    for (const [name, each] of named) if (name === '__proto__') patterns.push(['^__proto__$', each]);
    if (named.length > 0) rules.properties = Object.fromEntries(named);
    if (patterns.length > 0) rules.patternProperties = Object.fromEntries(patterns);
    if ('additionalProperties' in subschema.schema)
      rules.additionalProperties = this.#repeated(this.#references.child(subschema, 'additionalProperties'));
  }

  /** 2019-09 split `dependencies` into two keywords, but its meta-schema still describes it. */
  #addDependencies(subschema: ObjectSubschema, rules: Keywords): void {
    const modern = subschema.draft > 7 ? this.#members(subschema, 'dependentSchemas') : [];
    if (modern.length > 0)
      rules.dependentSchemas = Object.fromEntries(modern.map(([name, each]) => [name, this.rules(each)]));
    for (const [name, each] of this.#members(subschema, 'dependencies')) {
      (rules.allOf ??= []).push(
        Array.isArray(each.schema)
          ? { dependentRequired: { [name]: each.schema } }
          : { dependentSchemas: { [name]: this.rules(each) } },
      );
    }
  }

  #addItems(subschema: ObjectSubschema, rules: Keywords): void {
    const { schema, draft } = subschema;
    const isOldTuple = draft < 2020 && Array.isArray(schema['items']);
    const [prefix, rest] = isOldTuple ? ['items', 'additionalItems'] : ['prefixItems', 'items'];
    if (isOldTuple || (draft === 2020 && prefix in schema))
      rules.prefixItems = this.#list(subschema, prefix).map((each) => this.rules(each));
    if (rest in schema) rules.items = this.#repeated(this.#references.child(subschema, rest));
  }

  /** A schema that applies to any number of members is a unit, so that Ajv collects at most one error for each member. */
  #repeated(subschema: Subschema): Rules {
    return typeof subschema.schema === 'boolean' ? subschema.schema : { unit: this.unit(subschema) };
  }

  #list(subschema: ObjectSubschema, keyword: string): Subschema[] {
    const value = subschema.schema[keyword];
    if (!Array.isArray(value)) throw new SchemaError([...subschema.path, keyword], 'must be an array');
    return value.map((_, index) => this.#references.child(subschema, keyword, index));
  }

  #members(subschema: ObjectSubschema, keyword: string): (readonly [string, Subschema])[] {
    const value = subschema.schema[keyword] ?? {};
    if (!isRecord(value)) throw new SchemaError([...subschema.path, keyword], 'must be an object');
    return Object.keys(value).map((name) => [name, this.#references.child(subschema, keyword, name)]);
  }
}

function assertionsOf({ schema, path, draft }: ObjectSubschema): Keywords {
  const rules: Keywords = {};
  for (const keyword of draft > 7 ? assertionsSince2019 : assertions)
    if (keyword in schema) rules[keyword] = schema[keyword];
  // In draft 04, a boolean makes the bound exclusive.
  for (const [bound, exclusive] of bounds) {
    if (typeof schema[exclusive] !== 'boolean') continue;
    delete rules[exclusive];
    if (schema[exclusive] && bound in schema) {
      rules[exclusive] = schema[bound];
      delete rules[bound];
    }
  }
  const types = [schema['type']].flat();
  if (types.includes('integer') || types.includes('number')) {
    rules['numericType'] = types;
    delete rules['type'];
  }
  // Ajv needs a `number` in keywords such as `maxItems`. Rounding is harmless, because no count can be this large.
  for (const [keyword, limit] of Object.entries(rules))
    if (typeof limit === 'bigint' && /^(?:min|max)[A-Z]/.test(keyword)) rules[keyword] = Number(limit);
  if (typeof schema['pattern'] === 'string') checkPattern(schema['pattern'], [...path, 'pattern']);
  return rules;
}

function checkPattern(pattern: string, path: Path): void {
  if (compilePattern(pattern) === null)
    throw new SchemaError(path, `is not a regular expression in JavaScript's syntax: ${quoted(pattern)}`);
}
