import { httpBodySchema, httpProtectionBodySchema, httpSchemaBodySchema, httpTxnBodySchema } from '@skerry/protocol';
import { bindingSchema, issuerSchema, roleSchema } from '@skerry/node';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { readJson } from './json.ts';

function read(text: string, schema: z.ZodType): unknown {
  return readJson('application/json', Buffer.from(text), schema);
}

function times(count: number, element: string): string {
  return `[${Array(count).fill(element).join()}]`;
}

function members(count: number): string {
  return Array.from({ length: count }, (_, at) => `"m${at}":0`).join();
}

test.each<[string, z.ZodType, string]>([
  ['{"if":[{"key":"k","value":"a"}],"if":[],"then":[]}', httpTxnBodySchema, '"if" must occur only once'],
  [String.raw`{"if":[], "\u0069f" :[]}`, httpTxnBodySchema, '"if" must occur only once'],
  ['{"then":[{"get":"a"},{"set":"a","value":"1","set":"b"}]}', httpTxnBodySchema, 'then: 1: "set" must'],
  ['{"then":[{"map":"m","update":{"a":[{}]},"map":"n"}]}', httpTxnBodySchema, 'then: 0: "map" must'],
  ['{"update":{"a":1},"update":{"b":1}}', httpBodySchema('map'), '"update" must'],
  [String.raw`{"add":"\\","add":"\""}`, httpBodySchema('set'), '"add" must'],
  ['{"rules":[{"prefix":"a/","allow":["read"],"prefix":""}]}', roleSchema, 'rules: 0: "prefix" must'],
])('%s is refused for its repeated member', (text, schema, message) => {
  expect(() => read(text, schema)).toThrow(message);
});

test.each<[string, z.ZodType]>([
  ['{"update":{"a":1,"a":{"b":1,"b":2}}}', httpBodySchema('map')],
  [`{"update":{${members(2_000)}}}`, httpBodySchema('map')],
  ['{"then":[{"update":{"a":1,"a":2},"map":"m"},{"map":"m","update":{}}]}', httpTxnBodySchema],
  ['{"keys":["a","a"],"schema":{"title":"a","title":"b"}}', httpSchemaBodySchema],
  [String.raw`{"message":"\",\"message\":","then":[{"set":"value","value":"set"}]}`, httpTxnBodySchema],
])('stored values and strings may repeat a name: case %#', (text, schema) => {
  expect(read(text, schema)).toEqual(JSON.parse(text));
});

test.each([
  ['{"then":[{"set":"k","value":"v","expiresAtMs":"1829638800000"}]}', 'expiresAtMs'],
  ['{"then":[{"map":"k","update":{},"expiresInMs":1.5}]}', 'expiresInMs'],
])('the error for %s names its deadline', (text, name) => {
  expect(() => read(text, httpTxnBodySchema)).toThrow(new RegExp(`${name}[":] must be an integer`));
});

/** Zod calls this hook for each error that it builds. */
function errorsBuiltFor(text: string, schema: z.ZodType): number {
  let count = 0;
  z.config({ customError: () => void count++ });
  try {
    expect(() => read(text, schema)).toThrow(/^(BAD_REQUEST|UNKNOWN_FIELD): .{1,400}$/);
  } finally {
    z.config({ customError: undefined });
  }
  return count;
}

test.each<[string, z.ZodType, string]>([
  ['{"then":LIST}', httpTxnBodySchema, '{"set":"k1","value":1}'],
  ['{"then":LIST}', httpTxnBodySchema, '{"get":"k1","unknown":1}'],
  ['{"if":LIST}', httpTxnBodySchema, '{}'],
  ['{"then":[{"map":"m","remove":LIST}]}', httpTxnBodySchema, '1'],
  ['{"remove":LIST}', httpBodySchema('map'), '1'],
  ['{"keys":LIST}', httpSchemaBodySchema, '""'],
  ['{"keys":["a"],"stages":LIST}', httpProtectionBodySchema, '1'],
  ['{"rules":[{"prefix":"","allow":LIST}]}', roleSchema, '1'],
  ['{"issuer":"a","roles":["a"],"claims":LIST}', bindingSchema, '{}'],
  ['{"url":"https://a.example","audience":"a","jwks":{"keys":LIST}}', issuerSchema, '1'],
])('the errors for %s do not grow with the number of its wrong elements: case %#', (text, schema, element) => {
  const [one, many] = [1, 1_000].map((count) => errorsBuiltFor(text.replace('LIST', times(count, element)), schema));
  expect(many).toBe(one);
});

test.each([
  ['many unknown members', `{${members(900)}}`],
  ['a long name', `{"${'n'.repeat(100_000)}":0}`],
  ['a long repeated name', `{"${'n'.repeat(100_000)}":0,"${'n'.repeat(100_000)}":0}`],
  ['a long path', `${`{"${'n'.repeat(50)}":`.repeat(90)}{"a":0,"a":0}${'}'.repeat(90)}`],
])('the error for %s is short', (_what, text) => {
  expect(errorsBuiltFor(text, httpTxnBodySchema)).toBeLessThan(2);
});

test.each([
  ['members', `{"then":[{${members(20_000)}}]}`],
  ['levels', `{"then":${'['.repeat(20_000)}${']'.repeat(20_000)}}`],
])('a step with too many %s is refused before any alternative is tried', (_what, text) => {
  expect(errorsBuiltFor(text, httpTxnBodySchema)).toBe(0);
});
