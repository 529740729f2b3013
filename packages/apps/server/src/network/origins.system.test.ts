import { once } from 'node:events';
import { describe, expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { startTestServer } from '../testing/test-server.ts';
import { Origins, readOrigin, type OriginRequest } from './origins.ts';

/** A request to a node at 127.0.0.1:7110. */
function asked(headers: OriginRequest['headers']): OriginRequest {
  return { headers: { host: '127.0.0.1:7110', ...headers }, socket: { localAddress: '127.0.0.1', localPort: 7_110 } };
}
const browser = { 'user-agent': 'Mozilla/5.0', 'accept-language': 'en', 'accept-encoding': 'gzip, deflate' };
const renamed = { ...browser, host: 'evil.example:7110' };
const ours = 'https://app.example.com';

describe('the origin check', () => {
  const none = new Origins([]);

  test.each([
    ['curl', { 'user-agent': 'curl/8' }],
    ['fetch in Node.js', { 'accept-language': '*', 'sec-fetch-mode': 'cors', 'user-agent': 'node' }],
    ['a non-browser client that uses a custom host name', { host: 'kv.example.com:7110', 'user-agent': 'curl/8' }],
    [
      'fetch in Node.js with a custom host name',
      { host: 'kv.test:7110', 'accept-language': '*', 'sec-fetch-mode': 'cors' },
    ],
    ['a same-origin page', { ...browser, origin: 'http://127.0.0.1:7110', 'sec-fetch-site': 'same-origin' }],
    [
      'a same-origin page behind a proxy that rewrites Host',
      { ...browser, host: 'node', origin: ours, 'sec-fetch-site': 'same-origin' },
    ],
    ['a page behind a proxy that preserves Host', { ...browser, host: 'app.example.com', origin: ours }],
    [
      'a page behind a proxy that preserves Host without its port',
      { ...browser, host: 'app.example.com', origin: `${ours}:8443` },
    ],
    [
      'a page behind a proxy that sets X-Forwarded-Host',
      { ...browser, origin: ours, 'x-forwarded-host': 'app.example.com' },
    ],
    [
      'a navigation from a link on another site',
      { ...browser, 'sec-fetch-site': 'cross-site', 'sec-fetch-mode': 'navigate' },
    ],
  ])('accepts %s', (_, headers) => {
    expect(none.classify(asked(headers))).not.toBe('foreign');
  });

  test.each(['http://localhost:5173', 'http://app.localhost', 'http://127.0.0.1:8080', 'http://[::1]:3000'])(
    'accepts a page on a loopback address: %s',
    (origin) => {
      expect(none.classify(asked({ ...browser, origin, 'sec-fetch-site': 'cross-site' }))).toBe('listed');
    },
  );

  test.each([
    ['a page of another site', { origin: 'https://evil.example', 'sec-fetch-site': 'cross-site' }],
    ['a cross-site WebSocket without Sec-Fetch headers', { origin: 'https://evil.example' }],
    ['a sandboxed page', { origin: 'null' }],
    ['a host name that only starts with localhost', { origin: 'http://localhost.evil.example' }],
    ['an image request from another site', { 'sec-fetch-site': 'cross-site', 'sec-fetch-mode': 'no-cors' }],
    ['a page after DNS rebinding', renamed],
    ['a WebSocket after DNS rebinding', { ...renamed, origin: 'http://evil.example:7110' }],
  ])('classifies %s as foreign', (_, headers) => {
    expect(none.classify(asked({ ...browser, ...headers }))).toBe('foreign');
    expect(new Origins([ours]).classify(asked({ ...browser, ...headers }))).toBe('foreign');
    expect(new Origins(['*']).classify(asked({ ...browser, ...headers }))).not.toBe('foreign');
  });

  test('accepts a listed origin, but no other origin of the same site', () => {
    const listed = new Origins([ours]);
    expect(listed.classify(asked({ origin: ours, 'sec-fetch-site': 'cross-site' }))).toBe('listed');
    expect(listed.classify(asked({ origin: 'https://example.com' }))).toBe('foreign');
    expect(listed.classify(asked({ origin: 'http://app.example.com' }))).toBe('foreign');
    expect(new Origins(['http://evil.example:7110']).classify(asked(renamed))).toBe('own');
  });
});

test('each rejected origin is logged once, up to a limit', () => {
  const told: string[] = [];
  const origins = new Origins([], { onForeign: (why) => told.push(why) });
  for (const origin of ['https://a.example', 'https://a.example', 'https://b.example'])
    origins.classify(asked({ ...browser, origin }));
  expect(told).toEqual([
    'the request comes from a web page at https://a.example, which is not listed in allowedOrigins',
    'the request comes from a web page at https://b.example, which is not listed in allowedOrigins',
  ]);
  for (let at = 0; at < 1_000; at++) origins.classify(asked({ ...browser, origin: `https://${at}.example` }));
  expect(told.length).toBe(100);
});

test.each([
  ['https://app.example.com', 'https://app.example.com'],
  ['https://App.Example.com:443/', 'https://app.example.com'],
  ['http://10.0.0.1:8080', 'http://10.0.0.1:8080'],
  ['chrome-extension://abcdef', 'chrome-extension://abcdef'],
  ['*', '*'],
  ['app.example.com', null],
  ['https://*.example.com', null],
  ['https://app.example.com/path', null],
  ['null', null],
  ['', null],
])('the allowedOrigins entry %j is read as %j', (text, origin) => {
  expect(readOrigin(text)).toBe(origin);
});

describe('every port of a node', () => {
  /** The HTTP status that rejects the WebSocket handshake, or 101 if it succeeds. */
  async function connecting(url: string, origin: string | undefined): Promise<number> {
    const socket = new WebSocket(url, origin === undefined ? {} : { origin });
    const status = await Promise.race([
      once(socket, 'open').then(() => 101),
      once(socket, 'unexpected-response').then(([, response]) => (response as { statusCode: number }).statusCode),
    ]);
    socket.on('error', () => {}).terminate();
    return status;
  }

  test('rejects foreign origins, and serves non-browser clients and listed origins', async () => {
    const server = await startTestServer({ allowedOrigins: [ours] });
    const evil = 'https://evil.example';
    expect(await connecting(server.clientUrl, undefined)).toBe(101);
    expect(await connecting(server.clientUrl, ours)).toBe(101);
    expect(await connecting(server.clientUrl, evil)).toBe(400);
    expect(await connecting(server.peerUrl, ours)).toBe(400);
    for (const url of [`${server.httpUrl}/openapi.json`, `${server.adminUrl}/livez`]) {
      expect((await fetch(url, { headers: { origin: evil } })).status).toBe(400);
      expect((await fetch(url, { headers: { origin: ours } })).status).toBe(200);
    }
    await server.kill();
  });
});
