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
  ['{"add":5,}', 'line 1, column 10'],
  ['\uFEFF[1, 2,\r\n]', 'line 2, column 1'],
  ['{"add":hunter2}', 'line 1, column 8'],
])('the error for %j names the place, and quotes nothing', (body, place) => {
  const read = (): unknown => readJson('application/json', Buffer.from(body), z.unknown());
  expect(read).toThrow(new RegExp(`the body is not valid JSON in ${place}$`));
});
