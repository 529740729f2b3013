// Observes an expiry through the package etcd3. The arguments are the host:port of a node's etcd port, and the URL of its HTTP API.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Etcd3 } from 'etcd3';

const [hosts, url] = process.argv.slice(2);
const etcd = new Etcd3({ hosts });
const key = 'etcd-sessions/7';

await etcd.put(key).value('ana');
const deleted = once(await etcd.watch().key(key).withPreviousKV().create(), 'delete');
const response = await fetch(`${url}/v1/kv/${key}?expiresIn=200ms`, { method: 'PUT', body: 'bo' });
assert(response.ok, await response.text());

const [deletion, previous] = await deleted;
assert.equal(previous.value.toString(), 'bo');
assert.equal(Number(deletion.mod_revision), Number(previous.mod_revision) + 1);
const current = await etcd.getAll().prefix('etcd-sessions/').exec();
assert.deepEqual([current.kvs, current.count, current.header.revision], [[], '0', deletion.mod_revision]);
assert.equal(await etcd.get(key).revision(previous.mod_revision), 'bo');
assert.equal(await etcd.get(key).revision(deletion.mod_revision), null);

const replay = etcd.watch().key(key).startRevision(deletion.mod_revision).watcher();
assert.equal((await once(replay, 'delete'))[0].mod_revision, deletion.mod_revision);

const created = await etcd.if(key, 'Create', '==', 0).then(etcd.put(key).value('cy')).commit();
assert(created.succeeded);
const [entry] = (await etcd.get(key).exec()).kvs;
assert.deepEqual([entry.version, entry.create_revision], ['1', created.header.revision]);

// The open watches would keep the process alive.
process.exit(0);
