import { once } from 'node:events';
import Consul from 'consul';
import { Etcd3, EtcdLockFailedError } from 'etcd3';
import { expect } from 'vitest';
import { onBothServers, type Sandbox } from '../lib/scenario.ts';

const etcd3 = { client: 'Node etcd3', version: '1.1.2', needs: [] };

function connectEtcd(sandbox: Sandbox, endpoints: readonly string[]): Etcd3 {
  const client = new Etcd3({ hosts: [...endpoints], grpcOptions: { 'grpc.enable_http_proxy': 0 } });
  sandbox.defer(() => client.close());
  return client;
}

onBothServers('etcd', { ...etcd3, scenario: 'uses keys, transactions and watches' }, async (sandbox, { endpoints }) => {
  const etcd = connectEtcd(sandbox, endpoints);
  const watcher = await etcd.watch().prefix('app/').create();
  const events: string[] = [];
  watcher.on('put', ({ key, value }) => events.push(`${key.toString()}=${value.toString()}`));
  const deleted = once(watcher, 'delete');

  await etcd.put('app/count').value(1);
  // The client's transactions read at a revision, and retry until their comparisons hold.
  const increment = (): Promise<unknown> =>
    etcd
      .stm({ retries: 10 })
      .transact(async (txn) => txn.put('app/count').value(Number(await txn.get('app/count')) + 1));
  await Promise.all([increment(), increment(), increment()]);
  expect(await etcd.getAll().prefix('app/').strings()).toEqual({ 'app/count': '4' });
  expect(await etcd.delete().prefix('app/')).toMatchObject({ deleted: '1' });

  await deleted;
  expect(events).toEqual(['app/count=1', 'app/count=2', 'app/count=3', 'app/count=4']);
  await watcher.cancel();
});

onBothServers('etcd', { ...etcd3, scenario: 'excludes a second holder of a lock' }, async (sandbox, { endpoints }) => {
  const first = await connectEtcd(sandbox, endpoints).lock('nightly').ttl(600).acquire();
  const other = connectEtcd(sandbox, endpoints.toReversed());
  await expect(other.lock('nightly').acquire()).rejects.toBeInstanceOf(EtcdLockFailedError);
  await first.release();
  expect(await other.lock('nightly').do(() => 'held')).toBe('held');
});

const nodeConsul = { client: 'Node consul', version: '2.0.1', needs: [] };

function connectConsul(sandbox: Sandbox, endpoint: string): Consul {
  const { hostname, port } = new URL(`http://${endpoint}`);
  const client = new Consul({ host: hostname, port: Number(port) });
  sandbox.defer(() => client.destroy());
  return client;
}

onBothServers('consul', { ...nodeConsul, scenario: 'uses keys and watches' }, async (sandbox, { endpoint }) => {
  const consul = connectConsul(sandbox, endpoint);
  const { kv } = consul;
  expect(await kv.set({ key: 'app/mode', value: 'fast', cas: 0, flags: 42 })).toBe(true);
  expect(await kv.set({ key: 'app/mode', value: 'late', cas: 0 })).toBeFalsy();
  expect(await kv.keys('app/')).toEqual(['app/mode']);

  const watch = consul.watch({ method: kv.get.bind(kv), options: { key: 'app/mode' } });
  sandbox.defer(() => watch.end());
  const [entry] = (await once(watch, 'change')) as [{ ModifyIndex: number }];
  expect(entry).toMatchObject({ Value: 'fast', Flags: 42 });
  const changed = once(watch, 'change');
  expect(await kv.set({ key: 'app/mode', value: 'slow', cas: entry.ModifyIndex })).toBe(true);
  expect((await changed)[0]).toMatchObject({ Value: 'slow', Flags: 0 });

  await kv.del({ key: 'app/', recurse: true });
  expect(await kv.get('app/mode')).toBeUndefined();
});

onBothServers(
  'consul',
  { ...nodeConsul, scenario: 'excludes a second holder of a lock' },
  async (sandbox, { endpoint }) => {
    const { kv, session } = connectConsul(sandbox, endpoint);
    const create = async (): Promise<string> => (await session.create({ ttl: '600s', lockdelay: '0s' })).ID;
    const [first, second] = [await create(), await create()];
    const acquire = (id: string): Promise<boolean> => kv.set({ key: 'nightly', value: id, acquire: id });
    expect(await acquire(first)).toBe(true);
    expect(await acquire(second)).toBeFalsy();
    expect(await session.renew(first)).toMatchObject([{ ID: first, TTL: '600s' }]);
    await session.destroy(first);
    expect(await acquire(second)).toBe(true);
    expect(await kv.get('nightly')).toMatchObject({ Session: second, LockIndex: 2 });
  },
);
