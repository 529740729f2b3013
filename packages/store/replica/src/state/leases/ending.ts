import { replicaId } from '@skerry/base';
import { stampAfter, valueStamp } from '@skerry/crdt';
import { deleteKey, type Machine } from '../machine.ts';
import type { Lease } from './leases.ts';

/** The maximum number of leases or keys that one step ends, which is a few milliseconds of work. */
export const leaseStepItemsMax = 128;

/**
 * Ends a lease and its keys. For a keyless lease it handles at most one step's keys. If more remain, the lease stays as
 * an expired lease, so that the leader continues. Pass all of the lease's keys as `keys` if they are already known.
 */
export function endLease(machine: Machine, name: string, keys?: readonly string[]): void {
  const { leases, header } = machine;
  const lease = leases.find(name);
  if (lease === null) return;
  if (lease.keyless === null) {
    for (const key of keys ?? leases.keysOf(name)) deleteKey(machine, key);
    return leases.remove(name);
  }
  if (lease.keyless.session !== null) leases.raiseSessionIndex(header.history.revision);
  if (drainLeaseKeys(machine, name, lease)) leases.remove(name);
  else leases.extend(name, { ...lease, ttlMs: 0 }, Math.min(lease.expiresMs, header.clusterMs));
}

/** Deletes or releases one step's keys of a keyless lease. Returns true if it has no more. */
export function drainLeaseKeys({ leases, values, header }: Machine, name: string, { keyless }: Lease): boolean {
  const { behavior = 'delete', lockDelayMs = 0 } = keyless?.session ?? {};
  const keys = leases.keysOf(name, leaseStepItemsMax + 1);
  for (const key of keys.slice(0, leaseStepItemsMax)) {
    const current = values.read(key);
    if (lockDelayMs > 0) leases.lockDelays.set(key, header.clusterMs + lockDelayMs);
    if (current === null) leases.detach(name, key);
    else if (behavior === 'release') values.release(key, current);
    // The lowest timestamp after the value's deletes this write and no later one of another region (see `ExactDeletes`).
    else values.write(key, { type: 'delete' }, null, stampAfter(valueStamp(current.value), 0, replicaId(0)));
  }
  return keys.length <= leaseStepItemsMax;
}
