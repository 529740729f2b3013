import assert from 'node:assert/strict';

/** As many programs have it: a node's address first. */
export const kv = `${process.argv[2]}/v1/kv`;

/** The address of a key of this client. */
export const at = (client, key) => `${kv}/${encodeURIComponent(`${client}/${key}`)}`;

/** With all that addresses and texts can be mangled by. */
export const oddKey = 'a b/../é?#%2F+&=';
export const settings = { port: 8080, name: 'é 😀', rate: 1.5 };
export const bytes = Uint8Array.of(0xff, 0, 0xc3, 0x28, 0x0d, 0x0a);

/**
 * The steps that every client must pass, each with its own defaults. `put` sends an object or bytes in the client's
 * default way, `get` returns the body as the client parses it, and `raw` returns the bytes. Each resolves to the status
 * and the rest of the response, even for an error status.
 */
export async function tryAll(client, { put, get, raw, post, remove }) {
  const key = at(client, oddKey);
  assert.equal((await put(key, settings)).status, 200);
  const read = await get(key);
  assert.deepEqual(JSON.parse(read.body.value), settings);

  assert.equal((await put(at(client, 'bytes'), bytes)).status, 200);
  assert.deepEqual([...(await raw(`${at(client, 'bytes')}?raw`)).body], [...bytes]);

  const missing = await get(at(client, 'none'));
  assert.deepEqual([missing.status, missing.body.valid, missing.body.value], [200, true, null]);

  const headers = { 'if-match': read.tag };
  assert.equal((await put(key, { port: 1 }, headers)).status, 200);
  const late = await put(key, { port: 2 }, headers);
  assert.deepEqual([late.status, late.body.code], [412, 'PRECONDITION_FAILED']);

  const swap = await post(`${key}/swap`, { newValue: 'b', oldValue: 'a' });
  assert.deepEqual([swap.status, swap.body.outcome, swap.body.value], [409, 'refused', '{"port":1}']);

  const removed = await remove(`${kv}?prefix=${encodeURIComponent(`${client}/`)}`);
  assert.deepEqual([removed.status, removed.body.deleted], [200, 2]);
}
