import type { RegionId } from '@skerry/base';
import { isSystemKey, prefixEnd, systemPrefix } from '@skerry/api';
import { leaseOriginOf } from '../../leases/lease-owner.ts';
import type { Machine } from '../../machine.ts';
import { isGone } from '../ended-logs.ts';
import { bytesToDecode, mayBeLeased, viewKeyRecord, type KeyRecord } from '../../values/key-record.ts';
import { hasRule } from '../../legacy/replay-rules.ts';

/** The most records that one command reads from the index of leased keys, and again from the keys themselves. */
export const leaseScanMax = 20_000;

/** The names that the etcd and Consul front ends give to their leases. */
const frontEndLease = /^(?:etcd|consul)\./;

/** A leased key, or `unknown` if there are too many keys to rule one out. */
export type LeasedKey = { readonly key: string } | 'unknown' | null;

interface KeyFilter {
  readonly prefix: string;
  readonly includes: (key: string) => boolean;
}

/**
 * Finds leased keys under prefixes, for one command and with a bounded amount of work.
 *
 * From cluster version 0.8, it ignores system keys. Every running agent keeps its report on a lease, which would block
 * the rule of the empty prefix for good, although no etcd or Consul client can lock such a key.
 */
export class LeasedKeys {
  readonly #machine: Machine;
  readonly #ignoresSystemKeys: boolean;
  /** This region's leased keys; null: there are too many; undefined: they have not been read. */
  #index: readonly { readonly key: string; readonly lease: string }[] | null | undefined;
  #recordsLeft = leaseScanMax;

  constructor(machine: Machine) {
    this.#machine = machine;
    this.#ignoresSystemKeys = hasRule(machine.header.clusterVersion, 'lockRegionIgnoresSystemKeys');
  }

  /** A key that is attached to a lease of this region. */
  findLocal(kind: 'all' | 'frontEnd', keys: KeyFilter): LeasedKey {
    const isRelevant = (lease: string | null): boolean =>
      lease !== null && (kind === 'all' || frontEndLease.test(lease));
    if (this.#index === undefined) this.#index = this.#readIndex();
    if (this.#index === null) return this.#scan(keys, (_, { lease }) => isRelevant(lease));
    return (
      this.#index.find(({ key, lease }) => key.startsWith(keys.prefix) && isRelevant(lease) && keys.includes(key)) ??
      null
    );
  }

  /** A key that one of `regions` wrote with a lease, as far as this region has replicated it. */
  findRemote(regions: readonly RegionId[], keys: KeyFilter): LeasedKey {
    if (regions.length === 0) return null;
    const { header, regions: known } = this.#machine;
    return this.#scan(keys, (key, record) => {
      const origin = leaseOriginOf(key, record);
      if (origin === null || isGone(origin, { header, region: known.own })) return false;
      return regions.some((region) => region === header.origins.get(origin)?.region);
    });
  }

  #readIndex(): { key: string; lease: string }[] | null {
    const { store, keys } = this.#machine;
    const range = keys.range('q');
    const index = Array.from(store.scan({ ...range, limit: leaseScanMax + 1 }), ({ key: name }) => {
      const slash = name.indexOf('/', range.from.length);
      return { lease: name.slice(range.from.length, slash), key: name.slice(slash + 1) };
    });
    if (index.length > leaseScanMax) return null;
    return this.#ignoresSystemKeys ? index.filter(({ key }) => !isSystemKey(key)) : index;
  }

  #scan({ prefix, includes }: KeyFilter, isLeased: (key: string, record: KeyRecord) => boolean): LeasedKey {
    const { keys, header } = this.#machine;
    for (const { key: name, value } of this.#recordsUnder(prefix)) {
      if (this.#recordsLeft-- <= 0) return 'unknown';
      const key = name.slice(keys.userFrom.length);
      // Version 0.3 misses a register that hides another type, and all replicas must decide alike.
      const isCandidate = hasRule(header.clusterVersion, 'findsHiddenLeasedKeys')
        ? mayBeLeased(value)
        : bytesToDecode(value) === 0;
      if (isCandidate && isLeased(key, viewKeyRecord(value)) && includes(key)) return { key };
    }
    return null;
  }

  *#recordsUnder(prefix: string): Generator<{ readonly key: string; readonly value: Uint8Array }> {
    const { store, keys } = this.#machine;
    const end = prefixEnd(prefix);
    const [from, to] = [keys.user(prefix), end === null ? keys.userTo : keys.user(end)];
    if (this.#ignoresSystemKeys && systemPrefix.startsWith(prefix)) {
      yield* store.scan({ from, to: keys.user(systemPrefix) });
      yield* store.scan({ from: keys.user(prefixEnd(systemPrefix) as string), to });
    } else yield* store.scan({ from, to });
  }
}
