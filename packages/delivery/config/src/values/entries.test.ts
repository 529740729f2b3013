import { expect, test } from 'vitest';
import { assemble } from './entries.ts';

function read(text: string): unknown {
  const entries = new Map([['', { kind: 'register', bytes: new TextEncoder().encode(text) } as const]]);
  return assemble({ binding: { key: 'k' }, format: 'json' }, entries, (_, given) => given).input;
}

test.each([
  ['9007199254740993', '9007199254740993'],
  ['{"ids":[-9007199254740993,1]}', { ids: ['-9007199254740993', 1] }],
  ['9007199254740992', 9_007_199_254_740_992],
  ['[0.10000000000000000001,1e21]', [0.1, 1e21]],
  [String.raw`["\" 9007199254740993\\",9007199254740993]`, ['" 9007199254740993\\', '9007199254740993']],
  ['{9007199254740993:1}', undefined],
])('the JSON %s reaches the schema without a rounded integer', (text, expected) => {
  expect(read(text)).toEqual(expected);
});
