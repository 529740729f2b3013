import { utf8Encode } from '@skerry/base';
import type { Answer, KeyAnswer, ValueView } from '@skerry/replica';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { HttpApiHarness } from '../testing/http-api-harness.ts';

const version = '01a2deec6745000089be24dd09b1';
const deleted: Answer = { kind: 'txn', timeout: false, outcome: 'applied', succeeded: true, results: [] };

let harness: HttpApiHarness;
beforeEach(() => {
  harness = new HttpApiHarness(() => null);
});
afterEach(() => harness.api.terminate());

/** A write that arrives late from another region changes the value, and leaves its version alone. */
function store(fields: Partial<KeyAnswer>): void {
  harness.reply = ({ operation }) =>
    operation.kind === 'txn' ? deleted : { kind: 'key', valid: true, timeout: false, value: null, version, ...fields };
}

async function tagAt(url: string): Promise<string> {
  return String((await harness.call('GET', url)).headers['etag']);
}

async function statusOf(method: 'GET' | 'DELETE', url: string, tag: string): Promise<number> {
  return (await harness.call(method, url, { headers: { [method === 'GET' ? 'if-none-match' : 'if-match']: tag } }))
    .status;
}

const texts = (...all: string[]): Uint8Array[] => all.map((text) => utf8Encode(text));

test.each<[string, ValueView, ValueView]>([
  ['map', { type: 'map', fields: utf8Encode('{}') }, { type: 'map', fields: utf8Encode('{"banned":true}') }],
  ['counter', { type: 'counter', total: '1' }, { type: 'counter', total: '2' }],
  ['set', { type: 'set', elements: texts('a', 'bc') }, { type: 'set', elements: texts('ab', 'c') }],
  ['flag', { type: 'flag', enabled: false }, { type: 'flag', enabled: true }],
  [
    'multi',
    { type: 'multiRegister', values: texts('a'), context: 'c' },
    { type: 'multiRegister', values: texts('a', 'b'), context: 'c' },
  ],
])('the ETag of a %s stops matching when a merge changes it without a new version', async (path, before, after) => {
  const url = `/v1/${path}/k`;
  store({ view: before });
  const tag = await tagAt(url);
  expect(tag).toMatch(new RegExp(`^"${version}(-[a-z]+)?"$`));
  expect([await statusOf('GET', url, tag), await statusOf('DELETE', '/v1/kv/k', tag)]).toEqual([304, 200]);
  store({ view: after });
  expect([await statusOf('GET', url, tag), await statusOf('DELETE', '/v1/kv/k', tag)]).toEqual([200, 412]);
  expect(await statusOf('GET', url, `"${version}"`)).toBe(200);
});

test('the ETag of a merged value covers its deadline', async () => {
  const view = { type: 'flag', enabled: true } as const;
  store({ view, expiresAtMs: 4e12 });
  const tag = await tagAt('/v1/flag/k');
  store({ view, expiresAtMs: 5e12 });
  expect(await statusOf('GET', '/v1/flag/k', tag)).toBe(200);
});
