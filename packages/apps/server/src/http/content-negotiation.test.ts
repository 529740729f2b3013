import type { KeyAnswer } from '@skerry/replica';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { HttpApiHarness } from '../testing/http-api-harness.ts';

const found: KeyAnswer = { kind: 'key', valid: true, timeout: false, value: Buffer.from('1.10'), version: '5' };
const json = 'application/json; charset=utf-8';
const text = 'text/plain; charset=utf-8';
const bytes = 'application/octet-stream';

let harness: HttpApiHarness;
beforeEach(() => {
  harness = new HttpApiHarness(() => found);
});
afterEach(() => harness.api.terminate());

async function get(accept: string | null, query = '') {
  const headers = accept === null ? {} : { accept };
  return harness.api.app.inject({ url: `/v1/kv/k${query}`, headers });
}

test.each([
  ['nothing', null, json],
  ['curl', '*/*', json],
  ['axios and Angular', 'application/json, text/plain, */*', json],
  ['ky', 'application/json', json],
  ['a browser', 'text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8', json],
  ['text', 'text/plain', text],
  ['text with a parameter', 'Text/Plain; charset=UTF-8', text],
  ['any text', 'text/*', text],
  ['text before a wildcard', 'text/plain, */*', text],
  ['text after a wildcard', '*/*, text/plain', text],
  ['bytes', 'application/octet-stream', bytes],
  ['bytes before JSON', 'application/octet-stream, application/json', bytes],
  ['text rather than JSON', 'application/json;q=0.5, text/plain;q=0.9', text],
  ['JSON rather than text', 'text/plain;q=0.5, application/json', json],
  ['anything but text', 'text/plain;q=0, */*', json],
  ['an unsupported type', 'image/png', json],
] as const)('a caller that asks for %s (%j) gets %s', async (_, accept, type) => {
  const response = await get(accept);
  expect([response.statusCode, response.headers['content-type']]).toEqual([200, type]);
  if (type !== json) expect(response.body).toBe('1.10');
});

test.each([
  [null, bytes],
  ['application/json, text/plain, */*', text],
  ['application/json', bytes],
  ['text/plain', text],
])('?raw returns only the value, whatever the Accept header is (%j)', async (accept, type) => {
  for (const query of ['?raw', '?raw=true']) {
    const response = await get(accept, query);
    expect([response.body, response.headers['content-type']]).toEqual(['1.10', type]);
  }
  expect((await get(accept === null ? null : 'application/json', '?raw=false')).json()).toMatchObject({
    value: '1.10',
  });
});

test("a missing key returns JSON for axios's default Accept header, and 404 for ?raw", async () => {
  harness.reply = () => ({ ...found, value: null, version: null });
  expect((await get('application/json, text/plain, */*')).json()).toMatchObject({ valid: true, value: null });
  expect((await get(null, '?raw')).statusCode).toBe(404);
});

test('a value that is not UTF-8 is served as application/octet-stream, even if text was requested', async () => {
  harness.reply = () => ({ ...found, value: Uint8Array.of(0xe9, 0x41) });
  const response = await get('text/plain');
  expect([response.headers['content-type'], [...response.rawPayload]]).toEqual([bytes, [0xe9, 0x41]]);
});

test('each representation has its own ETag, and If-Match accepts any of them', async () => {
  const tags = await Promise.all(['application/json', 'text/plain', bytes].map((accept) => get(accept)));
  const [inJson, asText, asBytes] = tags.map(({ headers }) => String(headers['etag']));
  expect(inJson).toBe('"5"');
  expect(new Set([inJson, asText, asBytes]).size).toBe(3);
  const known = async (accept: string, tag = '') =>
    (await harness.api.app.inject({ url: '/v1/kv/k', headers: { accept, 'if-none-match': tag } })).statusCode;
  expect(await known('text/plain', asText)).toBe(304);
  expect(await known('text/plain', inJson)).toBe(200);
  expect(await known('application/json', asBytes)).toBe(200);

  harness.reply = () => ({ kind: 'txn', timeout: false, outcome: 'applied', succeeded: true, results: [] });
  for (const tag of [inJson, asText, asBytes, '"5-gzip"', 'W/"5"']) {
    const put = { method: 'PUT', url: '/v1/kv/k', payload: 'v', headers: { 'if-match': tag } } as const;
    expect((await harness.api.app.inject(put)).statusCode).toBe(200);
    expect(harness.requests.at(-1)?.operation).toMatchObject({ compares: [{ relation: '=', version: '5' }] });
  }
});
