import { unlimitedWait } from '@skerry/base';
import type { Client, Lease, Runtime } from '@skerry/client';
import { noticeLeaseMs, type StopNotice } from '@skerry/delivery-records';
import { passed } from '@skerry/recipes/copy';
import { backoffMs, waitAtMost } from '../timing.ts';

/* The last writes of a registration. Each has a time limit, so that an unreachable region cannot hold up a shutdown. */

/** How long an instance that stops waits for a write. */
export const farewellMs = 1_000;
/** The limit for a stop notice while there is a connection. It covers an election, because a lost notice can abort a rollout. */
const noticeMsMax = 4_000;

export interface NoticeWrite {
  readonly client: Pick<Client, 'set' | 'lease' | 'connection'>;
  readonly runtime: Runtime;
  readonly key: string;
  /** The stop notice is written after this resolves, so that a clean stop cannot hide a failure that is not stored yet. */
  readonly after: Promise<void>;
  readonly onError: (error: unknown) => void;
}

export async function storeNotice(notice: StopNotice, write: NoticeWrite): Promise<void> {
  const { client, runtime, key, after, onError } = write;
  const over = new AbortController();
  const { signal } = over;
  const store = async (): Promise<void> => {
    await after;
    const lease = notice.rollout === null ? await client.lease(noticeLeaseMs, { key, signal }) : null;
    lease?.stop();
    const options = { ...unlimitedWait, failover: false, signal, ...(lease !== null && { lease: lease.id }) };
    for (let retries = 0; !signal.aborted; retries++) {
      if ((await client.set(key, JSON.stringify(notice), options)).valid) return;
      await passed(runtime, backoffMs(retries), signal);
    }
  };
  const storing = store().catch((error: unknown) => signal.aborted || onError(error));
  await waitAtMost(runtime, farewellMs, storing);
  if (client.connection !== null) await waitAtMost(runtime, noticeMsMax - farewellMs, storing);
  over.abort();
}

/** Resolves with true if the region has confirmed the revoke within `limitMs`. */
export async function revokeWithin(lease: Lease, runtime: Runtime, limitMs: number): Promise<boolean> {
  // `revoke()` also resolves when the lease expires, so it proves a revocation only if the lease outlasts the wait.
  const outlastsWait = lease.remainingMs > 2 * limitMs;
  let isRevoked = false;
  const revoking = lease.revoke().then(() => (isRevoked = outlastsWait));
  await waitAtMost(runtime, limitMs, revoking);
  return isRevoked;
}
