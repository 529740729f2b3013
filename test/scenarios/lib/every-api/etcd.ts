import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Etcd3 } from 'etcd3';
import type { Target } from './deployment.ts';
import { send } from './http.ts';

export function connectEtcd({ etcdUrl, token }: Target): Etcd3 {
  return new Etcd3({ hosts: etcdUrl, auth: { username: 'shop', password: token } });
}

/** Uses etcd's gRPC API and its JSON gateway under `prefix`, and leaves no key there. */
export async function useEtcd(etcd: Etcd3, target: Target, prefix: string): Promise<void> {
  const key = `${prefix}key`;
  const watcher = await etcd.watch().key(key).create();
  const events = Promise.all([once(watcher, 'put'), once(watcher, 'delete')]);
  const { ID: lease } = await etcd.leaseClient.leaseGrant({ TTL: 30 });
  const created = await etcd.if(key, 'Create', '==', 0).then(etcd.put(key).value('leased').lease(lease)).commit();
  assert.equal(created.succeeded, true);
  assert.equal(await etcd.get(key).string(), 'leased');

  const gateway = async (path: string, body: object): Promise<Record<string, unknown>> => {
    const response = await send(target.etcdUrl, `POST /v3/${path}`, { body, headers: { authorization: target.token } });
    if (!response.ok) throw new Error(`${path} returned ${response.status}: ${await response.text()}`);
    return (await response.json()) as Record<string, unknown>;
  };
  assert.match(JSON.stringify(await gateway('lease/keepalive', { ID: lease })), /"TTL":"30"/);
  const held = await gateway('lock/lock', { name: btoa(`${prefix}lock`), lease });
  assert.equal(await etcd.getAll().prefix(`${prefix}lock/`).count(), 1);
  await gateway('lock/unlock', { key: held['key'] });

  await etcd.leaseClient.leaseRevoke({ ID: lease });
  await events;
  await watcher.cancel();
  assert.equal(await etcd.getAll().prefix(prefix).count(), 0);
}
