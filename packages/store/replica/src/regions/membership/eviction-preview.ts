import type { RegionId } from '@skerry/base';
import { leaseOriginOf } from '../../state/leases/lease-owner.ts';
import { mayBeLeased, viewKeyRecord } from '../../state/values/key-record.ts';
import type { ReplicaContext } from '../../group/replica-context.ts';

/** The number of records that one step examines: a few milliseconds of work. */
const recordsPerStep = 1_024;

/** Finds the keys that are attached to a region's leases, which its eviction deletes. Yields the keys of each step. */
export function* leasedKeys(replicas: readonly ReplicaContext[], region: RegionId): Generator<readonly string[], void> {
  for (const replica of replicas) {
    for (let after: string | null = ''; after !== null;) {
      // A snapshot may replace the state between two steps.
      const { state } = replica;
      const { userFrom, userTo } = state.keys;
      const found: string[] = [];
      const from: string = userFrom + after;
      after = null;
      for (const { key: storageKey, value: record } of state.keyRecords({ from, to: userTo, limit: recordsPerStep })) {
        const key: string = storageKey.slice(userFrom.length);
        const origin = mayBeLeased(record) ? leaseOriginOf(key, viewKeyRecord(record)) : null;
        if (origin !== null && state.header.origins.get(origin)?.region === region) found.push(key);
        after = `${key}\0`;
      }
      yield found;
    }
  }
}
