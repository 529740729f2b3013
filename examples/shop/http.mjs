// Serves the page, and each region's shop under /REGION/.
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { SkerryError } from '@skerry/client';
import { ShopError } from './shop.mjs';

const bodyBytesMax = 4_096;

const file = (name, type) => ({ type, body: readFileSync(new URL(`public/${name}`, import.meta.url)) });
const files = new Map([
  ['/', file('index.html', 'text/html')],
  ['/page.js', file('page.js', 'text/javascript')],
  ['/style.css', file('style.css', 'text/css')],
]);

const routes = new Map([
  ['GET status', async (shop) => ({ stock: await shop.stock(), ...(await shop.links()) })],
  ['GET account', (shop, { token }) => shop.account(token)],
  ['POST sign-up', async (shop, { body, address, setToken }) => setToken(await shop.signUp({ ...body, address }))],
  ['POST sign-in', async (shop, { body, address, setToken }) => setToken(await shop.signIn({ ...body, address }))],
  ['POST sign-out', (shop, { token, setToken }) => shop.signOut(token).then(() => setToken(''))],
  ['POST cart', (shop, { token, body }) => shop.changeCart(token, body)],
  ['POST orders', (shop, { token, body }) => shop.checkOut(token, body)],
]);

/** `shops` maps the name of each region to its Shop. */
export function createShopServer(shops) {
  return createServer({ requestTimeout: 10_000 }, (request, response) => {
    const send = (status, { type, body }) =>
      response
        .writeHead(status, {
          'content-type': `${type}; charset=utf-8`,
          'content-security-policy': "default-src 'self'; frame-ancestors 'none'",
          'cache-control': 'no-store',
        })
        .end(body);
    const sendJson = (status, value) => send(status, { type: 'application/json', body: JSON.stringify(value ?? {}) });

    const [path] = request.url.split('?');
    if (request.method === 'GET' && files.has(path)) return send(200, files.get(path));
    if (request.method === 'GET' && path === '/regions') return sendJson(200, [...shops.keys()]);
    const [, region, action] = path.split('/');
    const route = routes.get(`${request.method} ${action}`);
    if (!route || !shops.has(region)) return sendJson(404, { error: 'There is no such page.' });

    readCall(request, response)
      .then((call) => route(shops.get(region), call))
      .then((result) => sendJson(200, result))
      .catch((error) => {
        const { status, message } = explain(error);
        sendJson(status, { error: message });
      });
  });
}

async function readCall(request, response) {
  return {
    body: request.method === 'POST' ? await readJson(request) : {},
    address: request.socket.remoteAddress,
    token: /(?:^|; )shop_session=([\w-]+)/.exec(request.headers.cookie ?? '')?.[1],
    setToken(token) {
      response.setHeader('set-cookie', `shop_session=${token}; Path=/; HttpOnly; SameSite=Strict`);
    },
  };
}

async function readJson(request) {
  // A form on another site cannot send this type.
  if (request.headers['content-type']?.split(';')[0] !== 'application/json')
    throw new ShopError(415, 'The content type must be application/json.');
  const chunks = [];
  let bytes = 0;
  for await (const chunk of request.iterator({ destroyOnReturn: false })) {
    bytes += chunk.length;
    if (bytes > bodyBytesMax) throw new ShopError(413, `The body must have at most ${bodyBytesMax} bytes.`);
    chunks.push(chunk);
  }
  try {
    return { ...JSON.parse(Buffer.concat(chunks).toString()) };
  } catch {
    throw new ShopError(400, 'The body is not valid JSON.');
  }
}

function explain(error) {
  if (error instanceof ShopError) return error;
  if (error instanceof SkerryError && !error.definite)
    return { status: 503, message: 'Your change may not have been saved. Try again.' };
  // A request whose browser has left can outlast the server's shutdown.
  if (error instanceof SkerryError && (error.retry !== 'no' || error.code === 'CLOSED'))
    return { status: 503, message: 'This region cannot complete the request right now. Try again.' };
  console.error(error);
  return { status: 500, message: 'The shop failed. Its log has the reason.' };
}
