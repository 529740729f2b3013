import { randomBytes } from 'node:crypto';
import { assert, assertPresent, clientId, utf8Encode } from '@skerry/base';
import { newToken, roleKey, tokenKey, type RoleRecord, type TokenRecord } from '@skerry/node';
import type { VirtualCluster } from '@skerry/testing/internal';

export type Rules = RoleRecord['rules'];

const role = 'application';

/** Returns an access token for the application. */
export async function createToken(cluster: VirtualCluster, rules: Rules): Promise<string> {
  const { id, text, hash } = newToken();
  await setRules(cluster, rules);
  await store(cluster, tokenKey(id), { name: role, hash, roles: [role], endMs: null, madeMs: 0 });
  return text;
}

/** Replaces the rules of the application's token. */
export function setRules(cluster: VirtualCluster, rules: Rules): Promise<void> {
  return store(cluster, roleKey(role), { rules });
}

/** The cluster has no HTTP API, so a node writes the record with its own privileges, as that API does. */
async function store(cluster: VirtualCluster, key: string, record: RoleRecord | TokenRecord): Promise<void> {
  const [machine] = cluster.regions[0]?.machines.values() ?? [];
  const { requests } = assertPresent(machine?.node, 'a running node');
  const operation = { kind: 'set', key, value: utf8Encode(JSON.stringify(record)), consistent: true } as const;
  const id = { client: clientId(randomBytes(16).toString('hex')), sequence: 1, answeredBelow: 1, retry: false };
  const answer = await cluster.finish(requests.ask({ operation, id, timeoutMs: null }, null).answer);
  assert(answer.kind !== 'error', `the node refused the record ${key}: ${JSON.stringify(answer)}`);
}
