import assert from 'node:assert/strict';
import type { Target } from './deployment.ts';
import { send } from './http.ts';

/** Calls the Consul API, and rejects unless the status is 200. */
export async function consul(
  { consulUrl, token }: Target,
  request: string,
  body: string | object = '',
): Promise<{ readonly json: unknown; readonly index: string | null }> {
  const options = { headers: { 'x-consul-token': token }, ...(body !== '' && { body }) };
  const response = await send(consulUrl, request, options);
  if (!response.ok) throw new Error(`${request} returned ${response.status}: ${await response.text()}`);
  return { json: await response.json(), index: response.headers.get('x-consul-index') };
}

export async function createSession(target: Target, ttl: string): Promise<string> {
  const { json } = await consul(target, 'PUT /v1/session/create', { TTL: ttl, LockDelay: '1ms', Behavior: 'delete' });
  return (json as { readonly ID: string }).ID;
}

/** Uses the Consul API under `prefix`, and leaves no key there. */
export async function useConsul(target: Target, prefix: string): Promise<void> {
  const path = `/v1/kv/${prefix}key`;
  assert.equal((await consul(target, `PUT ${path}?cas=0`, 'first')).json, true);
  const { index } = await consul(target, `GET ${path}`);
  const [holder, contender] = [await createSession(target, '30s'), await createSession(target, '30s')];
  const [blocked, acquired] = await Promise.all([
    consul(target, `GET ${path}?index=${index}&wait=5m`),
    consul(target, `PUT ${path}?acquire=${holder}`, 'held'),
  ]);
  assert.equal(acquired.json, true);
  assert.equal((blocked.json as { readonly Session: string }[])[0]?.Session, holder);
  assert.equal((await consul(target, `PUT ${path}?acquire=${contender}`, 'stolen')).json, false);
  await consul(target, `PUT /v1/session/renew/${holder}`);
  for (const session of [holder, contender]) await consul(target, `PUT /v1/session/destroy/${session}`);
  await assert.rejects(consul(target, `GET ${path}`), /returned 404/);
}
