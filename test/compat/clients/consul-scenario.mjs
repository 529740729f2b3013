// Uses Consul's HTTP API through the package consul. The first argument is the server's host:port.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import Consul from 'consul';

const { hostname, port } = new URL(`http://${process.argv[2]}`);
const consul = new Consul({ host: hostname, port: Number(port) });
const { kv, session } = consul;

assert(await kv.set({ key: 'app/mode', value: 'fast', cas: 0, flags: 42 }));
assert(!(await kv.set({ key: 'app/mode', value: 'late', cas: 0 })));
assert.deepEqual(await kv.keys('app/'), ['app/mode']);

const watch = consul.watch({ method: kv.get, options: { key: 'app/mode' } });
const [entry] = await once(watch, 'change');
assert.deepEqual([entry.Value, entry.Flags], ['fast', 42]);
const changed = once(watch, 'change');
assert(await kv.set({ key: 'app/mode', value: 'slow', cas: entry.ModifyIndex }));
assert.equal((await changed)[0].Value, 'slow');
watch.end();
await kv.del({ key: 'app/', recurse: true });
assert.equal(await kv.get('app/mode'), undefined);

const { ID: first } = await session.create({ ttl: '600s', lockdelay: '0s' });
const { ID: second } = await session.create({ ttl: '600s' });
const acquire = (id) => kv.set({ key: 'nightly', value: id, acquire: id });
assert(await acquire(first));
assert(!(await acquire(second)));
assert.equal((await session.renew(first))[0].TTL, '600s');
await session.destroy(first);
assert(await acquire(second));
const lock = await kv.get('nightly');
assert.deepEqual([lock.Session, lock.LockIndex], [second, 2]);

consul.destroy();
