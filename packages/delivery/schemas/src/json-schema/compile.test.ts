import { expect, test, vi } from 'vitest';
import { compileSchema } from './compile.ts';
import type { CompiledSchema } from './compiled-schema.ts';
import { findingsOf } from './explain.ts';

const draft04 = '$schema: "https://json-schema.org/draft-04/schema"\n';
const draft06 = '$schema: "http://json-schema.org/draft-06/schema#"\n';
const draft07 = '$schema: "http://json-schema.org/draft-07/schema#"\n';
const draft2019 = '$schema: "http://json-schema.org/draft/2019-09/schema#"\n';

function compiled(text: string): CompiledSchema {
  const compilation = compileSchema(text, { isNew: true });
  if (compilation.kind === 'refused') throw new Error(compilation.problem);
  return compilation.schema;
}

const proto = (value: unknown): object => Object.fromEntries([['__proto__', value]]);

test.each<[name: string, schema: string, valid: unknown, invalid: unknown]>([
  ['2020-12 is the default', 'prefixItems: [{type: string}]', ['a', 1], [1]],
  ['draft 04 has boolean bounds', `${draft04}minimum: 1\nexclusiveMinimum: true`, 2, 1],
  ['draft 06 has tuples', `${draft06}items: [true]\nadditionalItems: false`, [1], [1, 2]],
  ['2019-09 has unevaluatedItems', `${draft2019}items: [true]\nunevaluatedItems: false`, [1], [1, 2]],
  ['draft 07 ignores siblings of $ref', `${draft07}$ref: "#/$defs/a"\nmaximum: 0\n$defs: {a: {type: number}}`, 1, 'a'],
  ['2020-12 applies siblings of $ref', '$ref: "#/$defs/a"\nmaximum: 0\n$defs: {a: {type: number}}', 0, 1],
  [
    'identifiers and anchors resolve',
    '$id: "https://x.test/a/b"\n$ref: "c#n"\n$defs: {c: {$id: c, $defs: {d: {$anchor: n, const: 1}}}}',
    1,
    2,
  ],
  ['a reference can lead into an unknown keyword', '$ref: "#/x/a~1b%20"\nx: {"a/b ": {const: 1}}', 1, 2],
  ['a repeated identifier is harmless until it is used', `${draft07}items: [{$id: a, const: 1}, {$id: a}]`, [1], [2]],
  [
    'a meta-schema can be referred to',
    '$ref: "https://json-schema.org/draft-07/schema#"',
    { type: 'null' },
    { type: 1 },
  ],
  [
    'a meta-schema evaluates its keywords',
    '$ref: "https://json-schema.org/draft/2020-12/schema"\nunevaluatedProperties: false',
    { type: 'null' },
    { typo: 1 },
  ],
  [
    'formats and unknown keywords are ignored',
    '{type: string, format: email, id: x, unit: 5, x-a: {$ref: "b.json"}}',
    'a',
    1,
  ],
  ['nullable and $async are ignored', '{type: string, nullable: true, $async: true}', 'a', null],
  ['$data is plain data', 'const: {$data: "0"}', { $data: '0' }, 1],
  ['a pattern can need the flag u', 'pattern: ^\\p{L}\\_$', 'é_', 'p{L}_'],
  ['a pattern can be invalid with the flag u', 'pattern: ^[\\w-.]+$', 'a-.', 'a b'],
  ['multipleOf is decimal', 'multipleOf: 0.01', 0.07, 0.075],
  ['infinity is no integer', 'type: integer', 2 ** 64, Infinity],
  ['infinity is a number, and NaN meets no bound', '{type: number, minimum: 0}', Infinity, NaN],
  [
    'equality ignores the order of keys',
    'uniqueItems: true',
    [{ a: 1 }, { a: '1' }, 1, '1'],
    [
      { a: 1, b: 2 },
      { b: 2, a: 1 },
    ],
  ],
  [
    'equality accepts any key',
    'enum: [{valueOf: 1, constructor: {}}]',
    { valueOf: 1, constructor: {} },
    { valueOf: 2 },
  ],
  ['inherited properties do not count', 'required: [toString]', { toString: 1 }, {}],
  [
    '__proto__ can be described',
    '{properties: {__proto__: {const: 1}}, additionalProperties: false}',
    proto(1),
    proto(2),
  ],
  ['__proto__ can have dependencies', `${draft07}dependencies: {__proto__: [a]}`, {}, proto(1)],
  [
    'constructor can be unevaluated',
    '{anyOf: [{properties: {a: true}}, true], unevaluatedProperties: false}',
    { a: 1 },
    { constructor: 1 },
  ],
  [
    'only a matching if evaluates',
    '{if: {properties: {a: {const: 1}}}, unevaluatedProperties: false}',
    { a: 1 },
    { a: 2 },
  ],
  ['contains evaluates its matches', '{contains: {const: 1}, unevaluatedItems: false}', [1, 1], [1, 2]],
  ['contains looks at each array', 'items: {contains: {const: 1}}', [[1]], [[1], []]],
])('%s', (_, text, valid, invalid) => {
  const schema = compiled(text);
  expect([schema.matches(0, valid), schema.matches(0, invalid)]).toEqual([true, false]);
});

test.each([
  ['', 'the schema must be an object or a boolean'],
  ['{\n// note\n"type": "string"}', 'line 2: the schema is not valid JSON'],
  ['a: 1\n---\nb: 1', 'the schema must be one YAML document'],
  ['$schema: http://json-schema.org/draft-03/schema#', 'but must name draft 04, 06, 07, 2019-09 or 2020-12'],
  ['properties:\n  a:\n    type: int', 'line 3: /properties/a/type must be "array", "boolean", "integer"'],
  ['items: [true]', '/items must be an object or a boolean (JSON Schema draft 2020-12)'],
  [`${draft07}$ref: "#/$defs/a"\n$defs: {a: {minimum: x}}`, '/$defs/a/minimum must be a number'],
  [
    'items:\n  $ref: https://x.test/a.json',
    'line 2: /items/$ref refers to "https://x.test/a.json", which is in another file',
  ],
  ['$ref: "#/constructor"', 'which does not exist'],
  ['$ref: a\n$defs: {a: {$id: a}, b: {$id: a, const: 1}}', 'different subschemas have that identifier'],
  ['anyOf: [{$ref: "#"}]', 'refers to itself without end'],
  ['$dynamicRef: "#a"', '/$dynamicRef is not supported'],
  [`${draft2019}items: {$recursiveRef: "#"}`, '/items/$recursiveRef is not supported'],
  ...['(', '\\Aa\\z', '^[[:alpha:]]$'].map((pattern) => [`pattern: '${pattern}'`, "in JavaScript's syntax"]),
])('the schema %j is refused', (text = '', problem = '') => {
  expect(compileSchema(text, { isNew: true })).toEqual({ kind: 'refused', problem: expect.stringContaining(problem) });
});

test('two schemas can have the same identifier', () => {
  const schemas = [1, 2].map((n) => compiled(`{$id: "urn:a", $ref: "urn:a#/$defs/n", $defs: {n: {const: ${n}}}}`));
  expect(schemas.map((schema) => schema.matches(0, 1))).toEqual([true, false]);
});

test('explaining a violation of a recursive oneOf does not take an exponential number of steps', () => {
  const branch = (kind: string): string => `{properties: {kind: {const: ${kind}}, next: {$ref: "#"}}}`;
  const schema = compiled(`oneOf: [${['a', 'b', 'c'].map(branch).join()}]`);
  const matches = vi.spyOn(schema, 'matches');
  const value = Array.from({ length: 8 }).reduce<object>((next) => ({ kind: 'b', next }), { kind: 'd' });
  expect(findingsOf(schema, value, false)).toMatchObject([{ text: 'must be "a", "b" or "c"' }]);
  expect(matches.mock.calls.length).toBeLessThan(1_000);
});
