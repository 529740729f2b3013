import { tryAll } from './steps.mjs';

async function json(url, options) {
  const response = await fetch(url, options);
  return { status: response.status, tag: response.headers.get('etag'), body: await response.json() };
}
const bodyOf = (value) => (value instanceof Uint8Array ? value : JSON.stringify(value));

await tryAll('fetch', {
  put: (url, value, headers = {}) => json(url, { method: 'PUT', body: bodyOf(value), headers }),
  get: (url) => json(url),
  raw: async (url) => ({ body: new Uint8Array(await (await fetch(url)).arrayBuffer()) }),
  post: (url, body) =>
    json(url, { method: 'POST', body: bodyOf(body), headers: { 'content-type': 'application/json' } }),
  remove: (url) => json(url, { method: 'DELETE' }),
});
