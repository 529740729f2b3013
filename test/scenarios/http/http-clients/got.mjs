import got, { HTTPError } from 'got';
import { tryAll } from './steps.mjs';

async function json(call) {
  const response = await call.catch((error) => {
    if (error instanceof HTTPError) return error.response;
    throw error;
  });
  return { status: response.statusCode, tag: response.headers.etag, body: response.body };
}
const asJson = { responseType: 'json' };
const bodyOf = (value) => (value instanceof Uint8Array ? { body: value } : { json: value });

await tryAll('got', {
  put: (url, value, headers = {}) => json(got.put(url, { ...asJson, ...bodyOf(value), headers })),
  get: (url) => json(got.get(url, asJson)),
  raw: async (url) => ({ body: await got.get(url).buffer() }),
  post: (url, body) => json(got.post(url, { ...asJson, json: body })),
  remove: (url) => json(got.delete(url, asJson)),
});
