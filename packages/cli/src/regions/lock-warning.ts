import { isTypedError } from '../base/exit-code.ts';
import type { Session } from '../session/command.ts';

/** After `region add`: warns that keys without a rule get no locks through the etcd and Consul APIs. */
export async function warnOfMissingLockRegion({ db, terminal }: Session): Promise<void> {
  const rules = await db.lockRegions({ blocking: false, signal: terminal.interrupted }).catch((error: unknown) => {
    // A node of 0.2 has neither API, and the region has been added whatever else went wrong.
    if (isTypedError(error)) return null;
    throw error;
  });
  if (rules === null || rules.some(({ prefix, region }) => prefix === '' && region !== null)) return;
  terminal.err(
    'Warning: in a cluster of several regions, the etcd and Consul APIs reject conditions, leases and sessions on keys ' +
      `without a lock region. If you use these APIs, run: skerry lock-region set '' ${db.home()}\n`,
  );
}
