import { clientId } from '@skerry/base';
import type { Operation } from '@skerry/protocol';
import type { RegionNode } from '../../support/harness/node.ts';
import type { Region } from '../../support/harness/region.ts';
import { newClientId, RawCaller } from './raw-caller.ts';

const lease = { lease: 'kept-lease', key: 'more/leased' };

/** The key of the write that lost, and is in the conflict ledger. */
export const lostKey = 'more/lost';

/** Adds a key on a lease and an entry in the conflict ledger to a running region of three nodes. */
export async function addLeaseAndConflict(region: Region): Promise<void> {
  // Leases expire by cluster time, which does not advance while the region is stopped.
  await askOnce(region, { kind: 'leaseGrant', ...lease, ttlMs: 24 * 3_600_000 });
  await (await region.client()).set(lease.key, 'on a lease', { lease: lease.lease });
  const [lonely, ...others] = region.nodes as [RegionNode, ...RegionNode[]];
  const alone = await region.pinned(lonely);
  await lonely.cut(others.map(({ name }) => name));
  const { receipt = '' } = await alone.set(lostKey, 'earlier', { consistent: false });
  await (await region.client(others, { discover: false })).set(lostKey, 'later');
  await lonely.heal();
  await alone.receipt(receipt).wait();
}

/** Checks that the leased key exists and is still attached to its lease, by revoking the lease. */
export async function leaseProblems(region: Region): Promise<string[]> {
  const db = await region.client();
  if ((await db.get(lease.key)).value !== 'on a lease') return ['the key on a lease is gone'];
  await askOnce(region, { kind: 'leaseRevoke', ...lease });
  return (await db.get(lease.key)).value === null ? [] : ['the key outlives its lease'];
}

/** Bypasses the client library, which would renew the lease and revoke it on close. */
export async function askOnce(region: Region, operation: Operation, accessToken?: string): Promise<void> {
  const { caller, welcome } = await RawCaller.connect(region.nodes[0]?.clientUrl ?? '', accessToken);
  const id = { client: clientId(newClientId(welcome)), sequence: 1, answeredBelow: 1, retry: false };
  await caller.ask({ operation, id });
  caller.close();
}
