import type { ErrorObject } from 'ajv';
import { childOf } from '../parsing/document.ts';
import { alternatives, printable, quoted, stepsOf, type Path } from '../wording.ts';
import { firstDuplicate } from './values.ts';

/** A keyword that a location in a value violates. Only `path` is derived from the value. */
export interface Finding {
  readonly path: Path;
  readonly rule: string;
  /** Continues a sentence whose subject is the location, such as "must be a string". */
  readonly text: string;
  /** Descriptions of the values that would have satisfied `type`, `enum` or `const`. */
  readonly allowed?: readonly string[];
  /** The missing property of `required`, quoted. */
  readonly missing?: string;
}

const typeNames: Readonly<Record<string, string>> = {
  null: 'null',
  boolean: 'a boolean',
  integer: 'an integer',
  number: 'a number',
  string: 'a string',
  array: 'an array',
  object: 'an object',
};

const count = (n: unknown, one: string, many = `${one}s`): string => `${String(n)} ${n === 1 ? one : many}`;

const texts: Readonly<Record<string, (error: ErrorObject) => string>> = {
  minimum: ({ schema }) => `must be at least ${quoted(schema)}`,
  maximum: ({ schema }) => `must be at most ${quoted(schema)}`,
  exclusiveMinimum: ({ schema }) => `must be greater than ${quoted(schema)}`,
  exclusiveMaximum: ({ schema }) => `must be less than ${quoted(schema)}`,
  multipleOf: ({ schema }) => `must be a multiple of ${quoted(schema)}`,
  minLength: ({ schema }) => `must have at least ${count(schema, 'character')}`,
  maxLength: ({ schema }) => `must have at most ${count(schema, 'character')}`,
  pattern: ({ schema }) => `must match the pattern ${printable(String(schema), 120)}`,
  minItems: ({ schema }) => `must have at least ${count(schema, 'item')}`,
  maxItems: ({ schema }) => `must have at most ${count(schema, 'item')}`,
  items: ({ params }) => `must have at most ${count(params['limit'], 'item')}`,
  minProperties: ({ schema }) => `must have at least ${count(schema, 'property', 'properties')}`,
  maxProperties: ({ schema }) => `must have at most ${count(schema, 'property', 'properties')}`,
  dependentRequired: ({ params }) =>
    `must have the property ${quoted(params['missingProperty'])}, because it has ${quoted(params['property'])}`,
  dependencies: (error) => texts['dependentRequired']?.(error) ?? '',
  contains: ({ params: { minContains, maxContains } }) =>
    maxContains === undefined
      ? `must have at least ${count(minContains, 'item')} matching "contains"`
      : `must have ${String(minContains)} to ${String(maxContains)} items matching "contains"`,
};

/** The location of an error. A number is an index, and a string is a property. */
export function pathOf({ instancePath }: ErrorObject, value: unknown): Path {
  let parent = value;
  return stepsOf(instancePath).map((step) => {
    const isIndex = Array.isArray(parent);
    parent = childOf(parent, step);
    return isIndex ? Number(step) : step;
  });
}

export function mustBe(path: Path, rule: string, allowed: readonly string[]): Finding {
  return { path, rule, allowed, text: allowed.length === 0 ? 'is not allowed' : `must be ${alternatives(allowed)}` };
}

/** Describes the error of a keyword that calls no unit. With `secret`, the schema's values are not listed either. */
export function findingOf(error: ErrorObject, path: Path, secret: boolean): Finding {
  const { keyword: rule, schema, params } = error;
  switch (rule) {
    case 'type':
    case 'numericType':
      return mustBe(
        path,
        'type',
        [schema as string].flat().map((type) => typeNames[type] ?? quoted(type)),
      );
    case 'enum':
    case 'const': {
      const values = rule === 'enum' ? (schema as unknown[]) : [schema];
      return mustBe(path, rule, secret ? ['a value that the schema lists'] : values.map(quoted));
    }
    case 'required': {
      const missing = quoted(params['missingProperty']);
      return { path, rule, missing, text: `must have the property ${missing}` };
    }
    case 'additionalProperties':
      return { path: [...path, String(params['additionalProperty'])], rule, text: 'is not an allowed property' };
    case 'uniqueItems': {
      const [first = 0, second = 0] = firstDuplicate(error.data as unknown[]) ?? [];
      return { path: [...path, second], rule, text: `repeats item ${first}, but the items must be unique` };
    }
    case 'false schema':
      return mustBe(path, 'false', []);
    default:
      return { path, rule, text: texts[rule]?.(error) ?? `must satisfy "${rule}"` };
  }
}
