import { httpBodySchema, httpTxnBodySchema } from '@skerry/protocol';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { readJson } from './json.ts';

test.each<[string, z.ZodType, RegExp]>([
  ['{"value":"x"}', httpBodySchema('multiRegister'), /context: .*null for a first write/],
  ['{"a":1}', httpBodySchema('map'), /"update": object.* or .*"remove"/],
  ['{"then":[{"map":"k"}]}', httpTxnBodySchema, /"update": object.* or .*"remove"/],
])('the error for %s says what the body needs', (body, schema, message) => {
  expect(() => readJson('application/json', Buffer.from(body), schema)).toThrow(message);
});

test.each([
  ['{"add":5,}', true],
  ['[1, 2,\n]', true],
  ['{"add":",}"', false],
  ['{"add":}', false],
])('the error for %j names a trailing comma: %s', (body, isNamed) => {
  const read = (): unknown => readJson('application/json', Buffer.from(body), z.unknown());
  expect(read).toThrow(isNamed ? 'trailing comma' : /is not valid JSON$/);
});
