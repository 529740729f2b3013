import { expect, it } from 'vitest';
import { warningsOf } from './warnings.ts';

const stored = { name: 'app', keys: ['shop/*'], format: null, secret: false, syntaxOnly: false, schema: null };
const facts = { wasSecret: false, matchesStoredKey: true };

it.each([
  '{"type":"object"}',
  'anyOf: [true]',
  '{"$ref": "#/a"}',
  'maxLength: 3',
  'additionalProperties: false',
  'true',
])('the schema %s causes no warning', (schema) => expect(warningsOf({ ...stored, schema }, facts)).toEqual([]));

it.each([
  [{ schema: 'timeoutMs: 1' }, {}, 'no JSON Schema keyword'],
  [{}, { wasSecret: true }, 'no longer hidden'],
  [{}, { matchesStoredKey: false }, 'no stored key'],
  [{ keys: ['shop/'] }, { matchesStoredKey: false }, 'in shop/, only * and **'],
  [{ keys: ['*.{yaml,json}'] }, { matchesStoredKey: false }, 'only * and **'],
])('a schema with %j and %j causes a warning', (changed, known, text) => {
  expect(warningsOf({ ...stored, ...changed }, { ...facts, ...known })).toEqual([expect.stringContaining(text)]);
});
