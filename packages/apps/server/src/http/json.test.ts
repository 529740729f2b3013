import { expect, test } from 'vitest';
import { z } from 'zod';
import { readJson } from './json.ts';

test.each([
  ['{"add":5,}', true],
  ['[1, 2,\n]', true],
  ['{"add":",}"', false],
  ['{"add":}', false],
])('the error for %j names a trailing comma: %s', (body, isNamed) => {
  const read = (): unknown => readJson('application/json', Buffer.from(body), z.unknown());
  expect(read).toThrow(isNamed ? 'trailing comma' : /is not valid JSON$/);
});
