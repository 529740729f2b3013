import { once } from 'node:events';
import http, { Agent, createServer, type RequestListener } from 'node:http';
import { connect, type AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test, vi } from 'vitest';
import { request } from './request.ts';

async function serve(listener: RequestListener): Promise<URL> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
}

/** Responds to `/STATUS?to=URL` with a redirect, and to any other request with what it received. */
const redirectOrEcho: RequestListener = (incoming, response) => {
  const { pathname, searchParams } = new URL(incoming.url ?? '', 'http://127.0.0.1');
  const location = searchParams.get('to');
  if (location !== null) return void response.writeHead(Number(pathname.slice(1)), { location }).end();
  void text(incoming).then((body) => response.end(`${incoming.method} ${incoming.headers.authorization} ${body}`));
};

test('a request bypasses the proxy that NODE_USE_ENV_PROXY gives to fetch and to the default agent', async () => {
  const proxy = await serve((_, response) => response.end('proxy'));
  const { globalAgent } = http;
  const ownFetch = fetch;
  http.globalAgent = Object.assign(new Agent(), { createConnection: () => connect(Number(proxy.port), '127.0.0.1') });
  vi.stubGlobal('fetch', () => ownFetch(proxy));
  onTestFinished(() => {
    http.globalAgent = globalAgent;
    vi.unstubAllGlobals();
  });
  const response = await request(await serve((_, direct) => direct.end('direct')));
  expect(await response.text()).toBe('direct');
});

test('a plain request follows redirects as fetch does, and sends its token to no other origin', async () => {
  const [own, other] = [await serve(redirectOrEcho), await serve(redirectOrEcho)];
  const post = async (path: string): Promise<string> =>
    (await request(new URL(path, own), { method: 'POST', body: 'a', accessToken: 't' })).text();
  expect(await post('/307?to=/')).toBe('POST Bearer t a');
  expect(await post('/302?to=/')).toBe('GET Bearer t ');
  expect(await post(`/308?to=${other.href}`)).toBe('POST undefined a');
  await expect(post('/307?to=')).rejects.toThrow('more than 20 redirects');
});

test('a status without a body, or outside the standard range, is no crash', async () => {
  const url = await serve((incoming, response) => response.writeHead(Number(incoming.url?.slice(1))).end());
  expect((await request(new URL('/205', url))).status).toBe(205);
  await expect(request(new URL('/999', url))).rejects.toThrow('the response has the status 999');
});
