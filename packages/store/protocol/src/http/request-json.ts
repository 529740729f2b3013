/* The one check of the JSON requests that have a fixed shape, for HTTP and the command line. */
import { fixedShapeProblem, shortened } from '@skerry/base';
import { z } from 'zod';

export interface RequestProblem {
  readonly code: 'BAD_REQUEST' | 'UNKNOWN_FIELD';
  readonly detail: string;
}

/** The members of requests that hold a stored value: the fields of a map, and a JSON Schema. */
const storedNames = ['update', 'schema'];

/** Validates `json`, which was parsed from `text`, and reports its first problem. The cost is linear in the text's length. */
export function checkRequestJson<T>(
  text: string,
  json: unknown,
  schema: z.ZodType<T>,
): { readonly data: T } | RequestProblem {
  const detail = fixedShapeProblem(text, storedNames);
  if (detail !== null) return { code: 'BAD_REQUEST', detail };
  const result = failingEarly(schema).safeParse(json);
  if (result.success) return { data: result.data as T };
  const [issue] = result.error.issues;
  const said = (problem = ''): string => [...(issue?.path ?? []), problem].join(': ');
  return issue?.code === 'unrecognized_keys'
    ? { code: 'UNKNOWN_FIELD', detail: said(`unknown field in the body: ${shortened(issue.keys.join(', '))}`) }
    : { code: 'BAD_REQUEST', detail: said(issue?.message) };
}

const derived = new WeakMap<z.ZodType, z.ZodType>();

/**
 * Derives a schema whose arrays stop at their first invalid element. Zod otherwise keeps an error for each element, and for each
 * alternative of a union, so that a body of 2 MB can take more than 1 GB. Deriving it covers the arrays of future requests too.
 */
function failingEarly(schema: z.ZodType): z.ZodType {
  const known = derived.get(schema) ?? derive(schema);
  derived.set(schema, known);
  return known;
}

function derive(schema: z.ZodType): z.ZodType {
  const withParts = (parts: object): z.ZodType => schema.clone(z.core.util.mergeDefs(schema.def, parts));
  if (schema instanceof z.ZodArray) {
    const element = failingEarly(schema.element as z.ZodType);
    return z.preprocess((items) => untilFirstInvalid(items, element), withParts({ element }));
  }
  if (schema instanceof z.ZodObject) {
    const members = Object.entries<z.ZodType>(schema.shape).map(([name, member]) => [name, failingEarly(member)]);
    return withParts({ shape: Object.fromEntries(members) });
  }
  if (schema instanceof z.ZodUnion) return withParts({ options: (schema.options as z.ZodType[]).map(failingEarly) });
  if (schema instanceof z.ZodPipe) return withParts({ in: failingEarly(schema.in as z.ZodType) });
  const { innerType } = schema.def as { readonly innerType?: z.ZodType };
  return innerType === undefined ? schema : withParts({ innerType: failingEarly(innerType) });
}

function untilFirstInvalid(items: unknown, element: z.ZodType): unknown {
  if (!Array.isArray(items)) return items;
  const at = items.findIndex((item) => !element.safeParse(item).success);
  return at < 0 ? items : items.slice(0, at + 1);
}
