// Observes an expiry through the package consul. The arguments are the host:port of a node's Consul port, and the URL of its HTTP API.
import assert from 'node:assert/strict';
import { on } from 'node:events';
import Consul from 'consul';

const [address, url] = process.argv.slice(2);
const { hostname, port } = new URL(`http://${address}`);
const consul = new Consul({ host: hostname, port: Number(port) });
const { kv } = consul;
const [prefix, key, lasting] = ['consul-sessions/', 'consul-sessions/7', 'consul-sessions/8'];

/** Repeats a blocking query until its result passes the check, and resolves to that result's index. The wait outlasts the test. */
async function indexWhen(query, isExpected) {
  const watch = consul.watch({ method: kv.get, options: { ...query, wait: '10m' } });
  for await (const [result, { headers }] of on(watch, 'change')) {
    if (!isExpected(result)) continue;
    watch.end();
    return Number(headers['x-consul-index']);
  }
}

for (const each of [lasting, key]) assert(await kv.set(each, 'ana'));
const { ModifyIndex } = await kv.get(key);
const indexes = Promise.all([
  indexWhen({ key }, (entry) => entry === undefined),
  indexWhen({ key: prefix, recurse: true }, (entries) => entries.length === 1),
]);
const response = await fetch(`${url}/v1/kv/${key}?expiresIn=500ms`, { method: 'PUT', body: 'bo' });
assert(response.ok, await response.text());

// The write has one index, and its expiry the next.
assert.deepEqual(await indexes, [ModifyIndex + 2, ModifyIndex + 2]);
assert.equal(await kv.get(key), undefined);
assert.deepEqual(await kv.keys(prefix), [lasting]);
assert(!(await kv.set({ key, value: 'late', cas: ModifyIndex + 1 })));
assert(await kv.set({ key, value: 'cy', cas: 0 }));

consul.destroy();
