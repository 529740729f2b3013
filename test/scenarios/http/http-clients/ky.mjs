import ky, { HTTPError } from 'ky';
import { tryAll } from './steps.mjs';

async function json(call) {
  const response = await call.catch((error) => {
    if (error instanceof HTTPError) return error.response;
    throw error;
  });
  return { status: response.status, tag: response.headers.get('etag'), body: await response.json() };
}
const bodyOf = (value) => (value instanceof Uint8Array ? { body: value } : { json: value });

await tryAll('ky', {
  put: (url, value, headers) => json(ky.put(url, { ...bodyOf(value), headers })),
  get: (url) => json(ky.get(url)),
  raw: async (url) => ({ body: new Uint8Array(await ky.get(url).arrayBuffer()) }),
  post: (url, body) => json(ky.post(url, { json: body })),
  remove: (url) => json(ky.delete(url)),
});
