import { request } from 'undici';
import { tryAll } from './steps.mjs';

async function call(url, options = {}) {
  const { statusCode, headers, body } = await request(url, options);
  return { status: statusCode, tag: headers.etag, body };
}
async function json(url, options) {
  const answer = await call(url, options);
  return { ...answer, body: await answer.body.json() };
}
const bodyOf = (value) => (value instanceof Uint8Array ? value : JSON.stringify(value));

await tryAll('undici', {
  put: (url, value, headers = {}) => json(url, { method: 'PUT', body: bodyOf(value), headers }),
  get: (url) => json(url),
  raw: async (url) => {
    const answer = await call(url);
    return { ...answer, body: await answer.body.bytes() };
  },
  post: (url, body) =>
    json(url, { method: 'POST', body: bodyOf(body), headers: { 'content-type': 'application/json' } }),
  remove: (url) => json(url, { method: 'DELETE' }),
});
