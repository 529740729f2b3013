/* The HTTP form of the steps that read or update a data type. An update is the body of the type's own route, with the key added. */
import { expiresAtMsMax, expiresInMsMax, valueTypes, type JsonFields, type ValueType } from '@skerry/api';
import { z } from 'zod';
import { kinds } from './values.ts';

export interface Encoded {
  /** The encoding of the value or the element. The default is text. */
  readonly encoding?: 'base64' | 'text';
}

/** At most one of the fields can be set. Null means no deadline. */
export interface Expiring {
  readonly expiresInMs?: number | null;
  readonly expiresAtMs?: number | null;
}

export type HttpTypedStep =
  | { readonly read: string; readonly type: ValueType }
  | { readonly boundedCounter: string; readonly add: number }
  | { readonly boundedCounter: string; readonly take: number }
  | ((
      | { readonly counter: string; readonly add: number }
      | { readonly counter: string; readonly reset: true }
      | ({ readonly setOf: string; readonly add: string } & Encoded)
      | ({ readonly setOf: string; readonly remove: string } & Encoded)
      | { readonly flag: string; readonly enabled: boolean }
      | ({ readonly multi: string; readonly value: string; readonly context?: string | null } & Encoded)
      | { readonly map: string; readonly update: JsonFields }
      | { readonly map: string; readonly remove: string | readonly string[] }
    ) &
      Expiring);

/** The type that a step updates, by the field that holds its key. */
export const updatedTypes: Readonly<Record<string, ValueType>> = {
  counter: 'counter',
  boundedCounter: 'boundedCounter',
  setOf: 'set',
  flag: 'flag',
  multi: 'multiRegister',
  map: 'map',
};

export const key: z.ZodString = z.string().min(1);
export const encoding: z.ZodExactOptional<z.ZodType<'base64' | 'text'>> = z.enum(['base64', 'text']).exactOptional();
const deadlineRule = 'must be an integer of milliseconds above 0, or null for no deadline';
export const expiring: Readonly<Record<keyof Expiring, z.ZodExactOptional<z.ZodType<number | null>>>> = {
  expiresInMs: z.int(deadlineRule).min(1).max(expiresInMsMax).nullable().exactOptional(),
  expiresAtMs: z.int(deadlineRule).min(1).max(expiresAtMsMax).nullable().exactOptional(),
};

const typeNames = Object.keys(valueTypes) as ValueType[];

export const typedSteps: readonly z.ZodType<HttpTypedStep>[] = [
  z.strictObject({ read: key, type: z.enum(typeNames) }),
  z.strictObject({ boundedCounter: key, add: kinds.amount }),
  z.strictObject({ boundedCounter: key, take: kinds.amount }),
  z.strictObject({ counter: key, add: kinds.integer, ...expiring }),
  z.strictObject({ counter: key, reset: z.literal(true), ...expiring }),
  z.strictObject({ setOf: key, add: kinds.bytes, encoding, ...expiring }),
  z.strictObject({ setOf: key, remove: kinds.bytes, encoding, ...expiring }),
  z.strictObject({ flag: key, enabled: kinds.boolean, ...expiring }),
  z.strictObject({
    multi: key,
    value: kinds.bytes,
    context: kinds.contextOrNull.exactOptional(),
    encoding,
    ...expiring,
  }),
  z.strictObject({ map: key, update: kinds.jsonObject, ...expiring }),
  z.strictObject({ map: key, remove: kinds.names, ...expiring }),
];

/** What each kind of step needs besides its key, for error messages. */
const needs: Readonly<Record<string, string>> = {
  get: 'no other field',
  delete: 'no other field',
  set: '"value": text; a set can have "expiresInMs" or "expiresAtMs"',
  read: `"type": one of ${typeNames.join(', ')}`,
  counter: 'either "add": integer or "reset": true',
  boundedCounter: 'either "add" or "take", with a positive integer',
  setOf: 'either "add" or "remove", with text',
  flag: '"enabled": true or false',
  multi: '"value": text, and optionally "context": text',
  map: 'either "update": object or "remove": [name, ...]',
};

/** Explains why `step` has none of the valid forms. */
export function stepProblem(step: unknown): string {
  const has = (name: string): boolean => Object.hasOwn(step ?? {}, name);
  const verb = Object.keys(needs).find(has);
  if (verb === 'set' && (has('add') || has('remove')))
    return '"set" writes a plain value; to update a set, use "setOf"';
  const [deadline] =
    Object.entries(expiring).find(([name, schema]) => has(name) && !schema.safeParse((step as never)[name]).success) ??
    [];
  if (deadline !== undefined) return `"${deadline}" ${deadlineRule}`;
  if (verb !== undefined) return `a step with "${verb}": key needs ${needs[verb]}`;
  if (has('document')) return 'a transaction cannot update a document; use a map';
  return `a step must have its key in one of the fields ${Object.keys(needs).join(', ')}`;
}
