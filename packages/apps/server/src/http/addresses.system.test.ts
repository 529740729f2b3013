import { once } from 'node:events';
import { connect } from 'node:net';
import type { Answer, KeyAnswer } from '@skerry/replica';
import type { InjectOptions } from 'fastify';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { HttpApiHarness } from '../testing/http-api-harness.ts';

const found: KeyAnswer = { kind: 'key', valid: true, timeout: false, value: Buffer.from('v'), version: '5' };
const page: Answer = { kind: 'list', entries: [], next: null, timeout: false };

let harness: HttpApiHarness;
beforeEach(() => {
  harness = new HttpApiHarness(({ operation }) => (operation.kind === 'list' ? page : found));
});
afterEach(() => harness.api.terminate());

/** Sends the request verbatim, because a URL library would normalize or reject it. */
async function raw(lines: string): Promise<string> {
  const url = new URL(await harness.api.app.listen({ host: '127.0.0.1', port: 0 }));
  const socket = connect(Number(url.port), url.hostname, () => socket.write(`${lines}\r\nConnection: close\r\n\r\n`));
  let text = '';
  socket.on('data', (data: Buffer) => (text += data.toString()));
  await once(socket, 'close');
  return text;
}
const inject = (call: InjectOptions) => harness.api.app.inject(call);

describe('the key in a URL', () => {
  test.each([
    ['/v1/kv/a%2F..%2Fb', 'a/../b'],
    ['/v1/kv/a/../b', 'a/../b'],
    ['http://kv.example.com/v1/kv/a', 'a'],
    ['HTTP://127.0.0.1:7110/v1/kv/a/b?consistent=false', 'a/b'],
    ['/v1/kv/http://x/y', 'http://x/y'],
  ])('%s names the key %j', async (url, key) => {
    expect(await raw(`GET ${url} HTTP/1.1\r\nHost: x`)).toContain('HTTP/1.1 200');
    expect(harness.requests[0]?.operation).toMatchObject({ kind: 'get', key });
  });

  test.each(['.', '..', 'a/../b', 'a/./b', './a', 'a/..', '%2e%2e', 'a?b#c', '100%'])(
    'survives URL parsing after encodeURIComponent, unless it is a dot segment: %j',
    (key) => {
      const { pathname } = new URL(`http://x/v1/kv/${encodeURIComponent(key)}`);
      // Only these two keys are treated as dot segments however they are encoded, as docs/http.md notes.
      const isLost = key === '.' || key === '..';
      expect(pathname === `/v1/kv/${encodeURIComponent(key)}`).toBe(!isLost);
    },
  );

  test('is refused if the query is not UTF-8 or repeats a parameter', async () => {
    for (const query of ['prefix=%E9', 'prefix=a&prefix=b']) {
      expect((await inject({ url: `/v1/kv?${query}` })).statusCode).toBe(400);
      expect(harness.requests).toEqual([]);
    }
    await inject({ url: '/v1/kv?prefix=a+b%2B%C3%A9=c&limit=5' });
    expect(harness.requests[0]?.operation).toMatchObject({ prefix: 'a b+é=c', limit: 5 });
  });

  test("may be followed by boolean parameters in Python's spelling, True and False", async () => {
    await inject({ url: '/v1/kv/k?consistent=False&blocking=True' });
    expect(harness.requests[0]).toMatchObject({ operation: { consistent: false }, timeoutMs: null });
    expect((await inject({ url: '/v1/kv/k?consistent=no' })).statusCode).toBe(400);
  });
});

describe('HTTP methods', () => {
  test('HEAD works wherever GET does, with the same status, ETag and length', async () => {
    for (const url of ['/v1/kv/k', '/v1/kv/k?raw', '/v1/kv', '/v1/flag/k', '/openapi.json', '/nowhere']) {
      const [head, get] = [await inject({ method: 'HEAD', url }), await inject({ url })];
      expect([head.statusCode, head.headers['etag'], head.headers['content-length']]).toEqual([
        get.statusCode,
        get.headers['etag'],
        get.headers['content-length'],
      ]);
    }
  });

  test.each(['/v1/kv/k', '/v1/watch?key=k'])('the response to HEAD %s ends after its headers', async (url) => {
    expect(await raw(`HEAD ${url} HTTP/1.1\r\nHost: x`)).toMatch(/^HTTP\/1.1 200[^]*\r\n\r\n$/);
  });

  test.each([
    ['PATCH', '/v1/kv/k', 'GET, HEAD, PUT, DELETE'],
    ['POST', '/v1/kv/k', 'GET, HEAD, PUT, DELETE'],
    ['PATCH', '/v1/kv/k/swap', 'GET, HEAD, PUT, DELETE, POST'],
    ['PUT', '/v1/counter/k', 'GET, HEAD, POST'],
    ['PUT', '/v1/watch', 'GET, HEAD'],
    ['DELETE', '/v1/receipts/r', 'GET, HEAD'],
  ] as const)('%s %s gets 405 with the allowed methods', async (method, url, allow) => {
    const response = await inject({ method, url });
    expect([response.statusCode, response.headers['allow']]).toEqual([405, allow]);
    const options = await inject({ method: 'OPTIONS', url });
    expect([options.statusCode, options.headers['allow']]).toEqual([204, allow]);
  });

  test('an unknown method gets 405', async () => {
    expect(await raw('QUERY /v1/kv/k HTTP/1.1\r\nHost: x')).toMatch(/^HTTP\/1.1 405/);
  });

  test('an unknown path gets 404 instead of a list of methods', async () => {
    for (const method of ['PATCH', 'OPTIONS'] as const)
      expect((await inject({ method, url: '/v1/kvx' })).statusCode).toBe(404);
  });
});

test("Cache-Control makes caches revalidate a key's value, and store no other response", async () => {
  const { headers } = await inject({ url: '/v1/kv/k' });
  expect([headers['cache-control'], headers['vary']]).toEqual(['no-cache', 'Accept, Origin']);
  for (const call of [
    { url: '/v1/kv' },
    { url: '/v1/status' },
    { url: '/nowhere' },
    { method: 'PUT', url: '/v1/kv/k' },
  ])
    expect((await inject(call as InjectOptions)).headers['cache-control']).toBe('no-store');
});

describe('cross-origin requests', () => {
  const ours = { origin: 'https://app.example.com' };
  const theirs = { origin: 'https://evil.example' };

  test("a listed origin passes the preflight request, and may read the response's headers", async () => {
    const harness = new HttpApiHarness(() => found, {}, [ours.origin]);
    const preflight = await harness.api.app.inject({
      method: 'OPTIONS',
      url: '/v1/kv/k',
      headers: { ...ours, 'access-control-request-method': 'PUT', 'access-control-request-headers': 'if-match' },
    });
    expect(preflight.statusCode).toBe(204);
    expect(preflight.headers).toMatchObject({
      'access-control-allow-origin': ours.origin,
      'access-control-allow-methods': 'GET, HEAD, PUT, DELETE',
      'access-control-allow-headers': 'if-match',
    });
    const { headers } = await harness.api.app.inject({ url: '/v1/kv/k', headers: ours });
    expect(headers['access-control-allow-origin']).toBe(ours.origin);
    expect(headers['access-control-expose-headers']).toContain('Skerry-Session');
    await harness.api.terminate();
  });

  test('an unlisted origin can neither read nor write, with or without a preflight request', async () => {
    for (const method of ['GET', 'PUT', 'OPTIONS', 'DELETE'] as const) {
      const response = await inject({ method, url: '/v1/kv/k', headers: theirs });
      expect([response.statusCode, response.headers['access-control-allow-origin']]).toEqual([400, undefined]);
    }
    expect(harness.requests).toEqual([]);
  });
});
