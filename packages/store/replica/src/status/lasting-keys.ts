import { prefixEnd } from '@skerry/api';
import { valueVersion, valueType } from '@skerry/crdt';
import type { Replica } from '../replica.ts';
import { leaseOriginOf } from '../state/leases/lease-owner.ts';
import { versionOf } from '../state/offline/public-ids.ts';
import type { StateMachine } from '../state/state-machine.ts';
import { viewKeyRecord, publishedValue, type KeyRecord } from '../state/values/key-record.ts';

export interface LastingKeysQuery {
  readonly prefix: string;
  /** A key lasts if it has no lease, or a lease with a longer TTL than this. */
  readonly ttlMsMax: number;
}

export interface LastingKey {
  readonly key: string;
  readonly version: string | null;
}

/** The number of records that one step examines: about a millisecond of work. */
const recordsPerStep = 256;

/** Finds the keys that no lease will delete in time, in the partitions that this node leads. Yields the keys of each step. */
export function* lastingKeys(
  replicas: readonly Replica[],
  { prefix, ttlMsMax }: LastingKeysQuery,
): Generator<readonly LastingKey[], void> {
  const end = prefixEnd(prefix);
  for (const replica of replicas) {
    for (let after: string | null = prefix; after !== null && replica.isLeader;) {
      // A snapshot may replace the state between two steps.
      const { state } = replica;
      const { userFrom, userTo } = state.keys;
      const from: string = userFrom + after;
      const range = { from, to: end === null ? userTo : userFrom + end, limit: recordsPerStep };
      const found: LastingKey[] = [];
      after = null;
      for (const { key: storageKey, value: stored } of state.keyRecords(range)) {
        const key: string = storageKey.slice(userFrom.length);
        const record = viewKeyRecord(stored);
        if (valueType(publishedValue(record)) !== null && !expiresWithin(ttlMsMax, { key, record }, state))
          found.push({ key, version: versionOf(valueVersion(record.value)) });
        after = `${key}\0`;
      }
      if (after !== null) yield found;
    }
  }
}

function expiresWithin(
  ttlMsMax: number,
  { key, record }: { readonly key: string; readonly record: KeyRecord },
  { leases }: StateMachine,
): boolean {
  // Only the region that has a lease knows its TTL, so that region decides.
  if (record.lease === null) return leaseOriginOf(key, record) !== null;
  return (leases.find(record.lease)?.ttlMs ?? 0) <= ttlMsMax;
}
