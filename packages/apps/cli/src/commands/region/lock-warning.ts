import { isTypedError } from '../../shared/base/typed-error.ts';
import type { Invocation } from '../../shared/invocation/command.ts';

/** After `region add`: warns that keys without a rule get no locks through the etcd and Consul APIs. */
export async function warnOfMissingLockRegion({ db, terminal }: Invocation): Promise<void> {
  const rules = await db.lockRegions({ blocking: false, signal: terminal.interrupted }).catch((error: unknown) => {
    // The region has been added, so a failure here must not fail the command.
    if (isTypedError(error)) return null;
    throw error;
  });
  if (rules === null || rules.some(({ prefix, region }) => prefix === '' && region !== null)) return;
  terminal.err(
    'Warning: in a cluster of several regions, the etcd and Consul APIs reject conditions, leases and sessions on keys ' +
      `without a lock region. If you use these APIs, run: skerry lock-region set '' ${db.home}\n`,
  );
}
