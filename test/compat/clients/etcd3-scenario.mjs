// Uses etcd's gRPC API through the package etcd3. The arguments are the host:port of each node.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Etcd3, EtcdLockFailedError } from 'etcd3';

const hosts = process.argv.slice(2);
const etcd = new Etcd3({ hosts });
const other = new Etcd3({ hosts: hosts.toReversed() });

const watcher = await etcd.watch().prefix('app/').create();
const events = [];
watcher.on('put', ({ key, value }) => events.push(`${key.toString()}=${value.toString()}`));
const deleted = once(watcher, 'delete');

await etcd.put('app/count').value(1);
// The client's transactions read at a revision, and retry until their comparisons hold.
const increment = (client) =>
  client
    .stm({ retries: 10 })
    .transact(async (txn) => txn.put('app/count').value(Number(await txn.get('app/count')) + 1));
await Promise.all([etcd, other, etcd].map(increment));
assert.deepEqual({ ...(await etcd.getAll().prefix('app/').strings()) }, { 'app/count': '4' });
assert.equal((await etcd.delete().prefix('app/')).deleted, '1');
await deleted;
assert.deepEqual(events, ['app/count=1', 'app/count=2', 'app/count=3', 'app/count=4']);
await watcher.cancel();

const lock = await etcd.lock('nightly').ttl(600).acquire();
await assert.rejects(other.lock('nightly').acquire(), EtcdLockFailedError);
await lock.release();
assert.equal(await other.lock('nightly').do(() => 'held'), 'held');

etcd.close();
other.close();
// If a renewal is acknowledged after its lease was released, etcd3 restarts a timer that keeps the process alive for one TTL.
process.exit(0);
