import { listen, makeServer, request } from '@skerry/sockets';
import { expect, onTestFinished, test } from 'vitest';
import { connect } from './connect.ts';

/** Starts a server that refuses every request, as a proxy does whose header limit is exceeded. */
async function startProxy(status: number, body: string): Promise<{ url: string; requestCount: () => number }> {
  let count = 0;
  const server = makeServer((_, response) => {
    count++;
    response.writeHead(status).end(body);
  });
  const port = await listen(server, { host: '127.0.0.1', port: 0 });
  onTestFinished(() => server.close().closeAllConnections());
  return { url: `http://127.0.0.1:${port}`, requestCount: () => count };
}

/** The errors of a connection and of an HTTP request. */
async function errorsOf(url: string, accessToken: string | (() => Promise<string>)): Promise<unknown[]> {
  const endpoints = [url.replace('http:', 'ws:')];
  const error: unknown = await connect({ endpoints, accessToken }).catch((thrown: unknown) => thrown);
  return [error, await (await request(url, { accessToken })).json()];
}

function refusals(reason: RegExp): object[] {
  const refusal = { code: 'UNAUTHENTICATED', detail: expect.stringMatching(reason) };
  return [refusal, refusal];
}

test('a token above the limit is refused with the reason, and is never sent', async () => {
  const { url, requestCount } = await startProxy(400, '');
  const token = 'x'.repeat(21_000);
  for (const source of [token, async () => token])
    expect(await errorsOf(url, source)).toMatchObject(refusals(/has 21000 characters, and the limit is 16384/));
  expect(requestCount()).toBe(0);
});

test.each([
  [431, 3_000, ''],
  [494, 9_000, ''],
  [400, 9_000, 'Your browser sent an invalid request.'],
  [400, 3_000, '<title>400 Request Header Or Cookie Too Large</title>'],
  [400, 16_300, '{"code":"BAD_REQUEST","detail":"the URL and headers exceed the limit of 16384 bytes"}'],
])('status %i for a token of %i characters is reported as a header limit (body: %j)', async (status, length, body) => {
  const { url } = await startProxy(status, body);
  const reason = new RegExp(`HTTP ${status}.*${length} characters.*header limit`);
  expect(await errorsOf(url, 'x'.repeat(length))).toMatchObject(refusals(reason));
});

test.each([
  [400, 100, 'Bad Request'],
  [400, 9_000, '{"code":"BAD_REQUEST","detail":"the key is empty"}'],
  [502, 9_000, 'Bad Gateway'],
])('status %i for a token of %i characters is not blamed on the token (body: %j)', async (status, length, body) => {
  const response = await request((await startProxy(status, body)).url, { accessToken: 'x'.repeat(length) });
  expect([response.status, await response.text()]).toEqual([status, body]);
});
