import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { Client } from '@skerry/client';
import { lock } from '@skerry/recipes';
import type { RegionNode } from '../../../support/harness/node.ts';
import type { Region } from '../../../support/harness/region.ts';
import { pause, until } from '../../../support/harness/until.ts';
import { useConsul } from '../../lib/every-api/consul.ts';
import { connectNative, hungMs, type Deployment, type Target } from '../../lib/every-api/deployment.ts';
import { connectEtcd, useEtcd } from '../../lib/every-api/etcd.ts';
import { httpJson, useHttp } from '../../lib/every-api/http.ts';
import { useNative } from '../../lib/every-api/native.ts';
import { within } from '../../lib/expect.ts';

/** Longer than the interval of any periodic task that could commit an entry. */
const quietMs = 3_000;

/** Runs named checks concurrently, and rejects with all that failed or hung. */
export async function checkAll(
  checks: Readonly<Record<string, () => Promise<unknown>>>,
  limitMs: number = 1.5 * hungMs,
): Promise<void> {
  const problems: string[] = [];
  await Promise.all(
    Object.entries(checks).map(([name, check]) =>
      within('it', limitMs, check()).catch((error: unknown) => problems.push(`${name}: ${String(error)}`)),
    ),
  );
  if (problems.length > 0) throw new Error(problems.join('\n    '));
}

export async function untilGone(target: Target, key: string): Promise<void> {
  const isGone = async (): Promise<boolean> => (await httpJson(target, `GET /v1/kv/${key}`))['value'] === null;
  await until(`${key} to expire`, async () => (await isGone()) || pause(100).then(() => false), hungMs);
}

/** The sum of the regions' commit indices. */
export async function committedIn(regions: readonly Region[]): Promise<number> {
  const statuses = await Promise.all(regions.map(async (region) => (await region.leader()).status(hungMs)));
  return statuses.reduce((sum, status) => sum + (status?.partitions[0]?.commit ?? Number.NaN), 0);
}

/** Waits until the regions have finished their housekeeping, and commit nothing. */
export async function untilIdle(regions: readonly Region[]): Promise<void> {
  let count = 0;
  const isIdle = async (): Promise<boolean> => {
    const before = await committedIn(regions);
    await pause(quietMs);
    count = (await committedIn(regions)) - before;
    return count === 0;
  };
  await until('idleness', isIdle, hungMs).catch((cause: unknown) => {
    const names = regions.map(({ name }) => name).join(' and ');
    throw new Error(`${names} should be idle, but committed ${count} entries in ${quietMs} ms`, { cause });
  });
}

/** New callers use every API of one node under `prefix`, and let leases end in every way. */
export async function visit(deployment: Deployment, node: RegionNode, { token, prefix }: Visit): Promise<void> {
  const target = await deployment.target(node, token);
  const db = await connectNative(target);
  const etcd = connectEtcd(target);
  try {
    await checkAll({
      native: () => useNative(db, `${prefix}native/`),
      HTTP: () => useHttp(target, `${prefix}http/`).then(() => untilGone(target, `${prefix}http/expiring`)),
      etcd: () => useEtcd(etcd, target, `${prefix}etcd/`),
      Consul: () => useConsul(target, `${prefix}consul/`),
      'an etcd lease expires': async () => {
        const { ID: lease } = await etcd.leaseClient.leaseGrant({ TTL: 5 });
        await etcd.put(`${prefix}expiring`).value('value').lease(lease);
        await untilGone(target, `${prefix}expiring`);
      },
      'a global lock': async () => (await lock(db, 'global', { scope: 'global' })).release(),
      'the lock of a killed holder is freed': async () => {
        const command = [
          'lock',
          `${prefix}job`,
          '--home',
          db.home,
          '--ttl',
          '5000',
          '--',
          'sh',
          '-c',
          'kill -KILL $PPID',
        ];
        await assert.rejects(deployment.skerry(node, command), /ended with SIGKILL/);
        await (await lock(db, `${prefix}job`)).release();
      },
      'a lease with 200 keys is revoked': () => revokeLargeLease(db, `${prefix}large/`),
      'status and backup': async () => {
        await deployment.skerry(node, ['status']);
        const file = join(deployment.cluster.folder, `${prefix.replaceAll(/\W/g, '-')}backup.jsonl`);
        await deployment.skerry(node, ['backup', 'save', file]);
        await deployment.skerry(node, ['backup', 'verify', file]);
      },
    });
  } finally {
    etcd.close();
    await db.close();
  }
}

interface Visit {
  readonly token: string;
  readonly prefix: string;
}

async function revokeLargeLease(db: Client, prefix: string): Promise<void> {
  const lease = await db.lease(hungMs, { key: prefix });
  await Promise.all(Array.from({ length: 200 }, (_, index) => db.set(prefix + index, 'value', { lease: lease.id })));
  await lease.revoke();
  assert.equal((await db.list(prefix)).entries.length, 0, 'keys remain after the revocation');
  assert.equal((await db.conflicts(prefix)).entries.length, 0, 'the revocation caused conflicts');
}
