import { systemPrefix } from '@skerry/api';
import { prefixEnd, type SessionInfo, type SessionSettings } from '@skerry/api';
import { ByteReader, ByteWriter, compareText } from '@skerry/base';
import type { StateKeys } from '../../store/keys.ts';
import type { StagedStore } from '../../store/staged-store.ts';
import { count, decoded, encoded, oneOf, optional, record, text, type Fields } from '../encoding/record.ts';
import { ExpiryTable, type LeaseDue } from './expiry-table.ts';
import { LeaseKeyCache } from './key-cache.ts';
import { LockDelays } from './lock-delays.ts';

/**
 * The prefix of the internal leases that a leader uses as notes (`leases/lease-expiry.ts`). Clients may not use it in
 * lease names.
 */
export const internalLeasePrefix = '~';

/** A lease with fewer keys ends in one step, so its keys are not cached. */
const cachedKeysMin = 64;
/**
 * After this many deletions from the expiry index, a replica looks up its first record. A follower rarely scans the index,
 * and its next scan would otherwise pass over all deletions in one turn, for example when it becomes the leader.
 */
const deletionsPerLookup = 1_024;
/** A lease with a TTL below this is *short*. */
const shortTtlMs = 10_000;
/** No lease expires after this cluster time, because times have 48 bits. */
const clusterMsMax = 2 ** 48 - 2;

export interface Lease {
  /** 0 if the lease has expired and only its keys remain to be deleted or released. */
  readonly ttlMs: number;
  /** The expiry in cluster time. */
  readonly expiresMs: number;
  /** The order number of the grant (see `lease-order.ts`), or 0 if it had none. */
  readonly order: number;
  /** Null if the lease was granted with a key. */
  readonly keyless: KeylessLease | null;
}

/** The extra fields of a lease that was granted without a key. They need the feature `revisions`. */
export interface KeylessLease {
  /** The name of the token that granted the lease, if there was one. */
  readonly owner: string | null;
  readonly session: SessionInfo | null;
}

export const sessionFields: Fields<SessionSettings> = {
  behavior: oneOf('session behavior', ['release', 'delete']),
  lockDelayMs: count,
  description: text,
};

const keylessLayout = record<KeylessLease>({
  owner: optional(text),
  session: optional(record<SessionInfo>({ ...sessionFields, createIndex: count })),
});

export function decodeLease(stored: Uint8Array): Lease {
  const reader = new ByteReader(stored);
  return {
    ttlMs: reader.varint(),
    expiresMs: reader.u48(),
    order: reader.remaining > 0 ? reader.varint() : 0,
    keyless: reader.remaining > 0 ? keylessLayout.read(reader) : null,
  };
}

/** The cluster time at which a lease's record was written: at its grant, or by a later `leaseKeepAlive` command. */
export function writtenMsOf({ expiresMs, ttlMs }: Lease): number {
  return expiresMs - ttlMs;
}

function isShort(lease: Pick<Lease, 'ttlMs'> | null): boolean {
  return lease !== null && lease.ttlMs > 0 && lease.ttlMs < shortTtlMs;
}

/**
 * The leases of one partition. They expire by cluster time, which does not advance while there is no leader, so no
 * lease expires early.
 *
 * A new lease has its expiry in its record and in an index. {@link renew} moves it to the {@link ExpiryTable}, which then
 * overrides the record. A lease that is never renewed therefore takes no memory.
 */
export class Leases {
  readonly lockDelays: LockDelays;
  readonly #keys: StateKeys;
  readonly #store: StagedStore;
  readonly #owns: (key: string) => boolean;
  readonly #table: ExpiryTable;
  /** The decoded records of leases in the table. This cache affects no result. */
  readonly #records: Map<string, Lease> = new Map();
  /** The first keys of the large leases that are being ended. This cache affects no result. */
  readonly #keyCaches: Map<string, LeaseKeyCache> = new Map();
  /** No lease expires before this cluster time. It is recomputed once that time has passed. */
  #nextExpiryMs: number | null = null;
  #deletionCount = 0;
  #shortCount = 0;
  #sessionIndex: number;

  constructor(
    keys: StateKeys,
    store: StagedStore,
    { owns, clusterMs }: { owns: (key: string) => boolean; clusterMs: number },
  ) {
    this.#owns = owns;
    this.#keys = keys;
    this.#store = store;
    this.lockDelays = new LockDelays(keys, store);
    this.#sessionIndex = decoded(count, store.get(keys.range('N').from)) ?? 1;
    this.#table = new ExpiryTable(keys, store);
    for (const lease of this.listExpired(clusterMs + shortTtlMs, Number.POSITIVE_INFINITY))
      if (isShort(this.recordOf(lease))) this.#shortCount++;
  }

  /** True while a lease with a TTL below 10 s exists and has not ended. */
  get hasShortLease(): boolean {
    return this.#shortCount > 0;
  }

  /** Rises whenever a session is created or ends. */
  get sessionIndex(): number {
    return this.#sessionIndex;
  }

  /** The new index is above `revision` too, so it does not fall when a restore makes the revisions jump. */
  raiseSessionIndex(revision: number): number {
    this.#sessionIndex = Math.max(this.#sessionIndex, revision) + 1;
    this.#store.defer(this.#keys.range('N').from, encoded(count, this.#sessionIndex));
    return this.#sessionIndex;
  }

  find(lease: string): Lease | null {
    const found = this.recordOf(lease);
    const expiresMs = this.#table.expiryOf(lease);
    if (found === null || expiresMs === undefined) return found;
    return { ttlMs: found.ttlMs, expiresMs, order: found.order, keyless: found.keyless };
  }

  /** The stored record, whose `expiresMs` does not reflect {@link renew}. */
  recordOf(lease: string): Lease | null {
    const cached = this.#records.get(lease);
    if (cached !== undefined) return cached;
    const stored = this.#store.get(this.#keys.lease(lease));
    if (stored === undefined) return null;
    const found = decodeLease(stored);
    if (this.#table.expiryOf(lease) !== undefined) this.#records.set(lease, found);
    return found;
  }

  /** Like {@link find}, but returns null for a lease whose `ttlMs` is 0. */
  findLive(lease: string): Lease | null {
    const found = this.find(lease);
    return found?.ttlMs === 0 ? null : found;
  }

  isSession(lease: string): boolean {
    return (this.find(lease)?.keyless?.session ?? null) !== null;
  }

  /** True if the lease is a session whose keys outlive it. */
  releasesKeys(lease: string): boolean {
    return this.find(lease)?.keyless?.session?.behavior === 'release';
  }

  /** Creates or renews the lease, so that it expires `ttlMs` after `clusterMs`. */
  extend(lease: string, terms: Pick<Lease, 'ttlMs' | 'order'> & Partial<Lease>, clusterMs: number): void {
    const old = this.find(lease);
    const { ttlMs, order, keyless = old?.keyless ?? null } = terms;
    if (old !== null) this.#deleteExpiry(lease, old);
    this.#shortCount += Number(isShort(terms)) - Number(isShort(old));
    const expiresMs = clusterMs + ttlMs;
    const writer = new ByteWriter(16).varint(ttlMs).u48(expiresMs);
    if (order !== 0 || keyless !== null) writer.varint(order);
    if (keyless !== null) keylessLayout.write(writer, keyless);
    this.#store.defer(this.#keys.lease(lease), writer.finish());
    this.#store.defer(this.#keys.leaseExpiry(expiresMs, lease), new Uint8Array(0));
    if (this.#nextExpiryMs !== null && expiresMs < this.#nextExpiryMs) this.#nextExpiryMs = expiresMs;
  }

  /** Renews a lease without rewriting `stored`, its record. Call {@link stageRenewals} before the command ends. */
  renew(lease: string, stored: Lease, clusterMs: number): void {
    if (!this.#table.set(lease, clusterMs + stored.ttlMs)) return;
    this.#deleteFromIndex(lease, stored);
    this.#records.set(lease, stored);
  }

  stageRenewals(): void {
    this.#table.stage();
  }

  attach(lease: string, key: string): void {
    this.#store.defer(this.#keys.leaseKey(lease, key), new Uint8Array(0));
    if (this.#owns(key)) this.#keyCaches.get(lease)?.onAttach(key);
  }

  detach(lease: string, key: string): void {
    this.#store.deferDelete(this.#keys.leaseKey(lease, key));
    this.#keyCaches.get(lease)?.onDetach(key);
  }

  hasKey(lease: string, key: string): boolean {
    return this.#owns(key) && this.#store.get(this.#keys.leaseKey(lease, key)) !== undefined;
  }

  /** At most `limit` of the lease's keys under `prefix`. */
  keysOf(lease: string, limit: number = Number.POSITIVE_INFINITY, prefix = ''): string[] {
    if (prefix !== '') return this.#keysBetween(lease, { from: prefix, to: prefixEnd(prefix) }, limit);
    const scan = (from: string, maxCount: number): string[] => this.#keysBetween(lease, { from, to: null }, maxCount);
    const cached = this.#keyCaches.get(lease);
    if (cached !== undefined) return cached.first(limit, scan);
    const keys = scan('', limit);
    if (keys.length === limit && limit >= cachedKeysMin) this.#keyCaches.set(lease, new LeaseKeyCache(keys));
    return keys;
  }

  /** At most `limit` of the lease's keys under `prefix`, beginning at `from`, without system keys. */
  userKeysOf(lease: string, { prefix, from }: { prefix: string; from: string }, limit: number): string[] {
    const to = prefixEnd(prefix);
    if (limit <= 0 || (to !== null && compareText(from, to) >= 0)) return [];
    // A lease has at most one system key, which records the key of its grant.
    const keys = this.#keysBetween(lease, { from, to }, limit + 1);
    return keys.filter((key) => !key.startsWith(systemPrefix)).slice(0, limit);
  }

  /** A key of the lease that is under none of `prefixes`, or null. Keys under the prefixes are skipped, not read. */
  keyOutside(lease: string, prefixes: readonly string[]): string | null {
    for (let from: string | null = ''; from !== null;) {
      const [key]: string[] = this.#keysBetween(lease, { from, to: null }, 1);
      if (key === undefined) break;
      const covering: string | undefined = prefixes.find((prefix) => key.startsWith(prefix));
      if (covering === undefined) return key;
      from = prefixEnd(covering);
    }
    return null;
  }

  #keysBetween(lease: string, { from, to }: { from: string; to: string | null }, limit: number): string[] {
    const start = this.#keys.leaseKeysFrom(lease);
    const range = { from: start + from, to: to === null ? this.#keys.leaseKeysTo(lease) : start + to };
    const found: string[] = [];
    for (const stored of limit > 0 ? this.#store.scan(range) : []) {
      const key = stored.key.slice(start.length);
      if (this.#owns(key) && found.push(key) >= limit) break;
    }
    return found;
  }

  /** At most `limit` names of clients' leases that begin with `prefix` and sort after `after`. */
  names(prefix: string, after: string, limit: number): string[] {
    const first = compareText(after, prefix) < 0 ? prefix : `${after}\0`;
    const end = prefix + internalLeasePrefix;
    if (compareText(first, end) >= 0) return [];
    const start = this.#keys.lease('').length;
    const range = { from: this.#keys.lease(first), to: this.#keys.lease(end), limit };
    return Array.from(this.#store.scan(range), ({ key }) => key.slice(start));
  }

  /**
   * The lease names that sort at or after `firstName`. `internalLeasePrefix` sorts after all other characters of names, so it selects
   * exactly the notes.
   */
  namesFrom(firstName: string): string[] {
    const { from, to } = this.#keys.range('e');
    return Array.from(this.#store.scan({ from: this.#keys.lease(firstName), to }), ({ key }) => key.slice(from.length));
  }

  /** Expires all leases except the leader's notes. A renewal cannot extend them afterwards. */
  expireAll(clusterMs: number): void {
    const notes = new Set(this.namesFrom(internalLeasePrefix));
    for (const lease of this.namesFrom(''))
      if (!notes.has(lease)) this.extend(lease, { ttlMs: 0, order: this.find(lease)?.order ?? 0 }, clusterMs);
  }

  /** Removes the lease itself; the caller deletes its keys first. */
  remove(lease: string): void {
    this.#keyCaches.delete(lease);
    const old = this.find(lease);
    if (old === null) return;
    if (isShort(old)) this.#shortCount--;
    this.#deleteExpiry(lease, old);
    this.#store.deferDelete(this.#keys.lease(lease));
  }

  #deleteExpiry(lease: string, old: Lease): void {
    if (this.#table.delete(lease)) this.#records.delete(lease);
    else this.#deleteFromIndex(lease, old);
  }

  #deleteFromIndex(lease: string, { expiresMs }: Lease): void {
    this.#store.deferDelete(this.#keys.leaseExpiry(expiresMs, lease));
    if (++this.#deletionCount % deletionsPerLookup === 0) this.#store.scanQueue({ ...this.#keys.range('y'), limit: 1 });
  }

  /** At most `limit` leases that have expired by `clusterMs`, in order of expiry. */
  listExpired(clusterMs: number, limit: number): string[] {
    return this.#dueBy(clusterMs, limit).map(({ lease }) => lease);
  }

  #dueBy(clusterMs: number, limit: number): LeaseDue[] {
    const { from } = this.#keys.range('y');
    const expired = this.#store.scanQueue({ from, to: this.#keys.leaseExpiry(clusterMs + 1, ''), limit });
    const indexed = expired.map(({ key }) => ({
      lease: key.slice(from.length + 13),
      expiresMs: Number.parseInt(key.slice(from.length, from.length + 12), 16),
    }));
    return [...indexed, ...this.#table.dueBy(clusterMs, limit)]
      .sort((a, b) => a.expiresMs - b.expiresMs)
      .slice(0, limit);
  }

  /**
   * True if a lease has expired. This is cheap enough for every tick, because it reads storage only when a lease may
   * have expired.
   */
  hasExpired(clusterMs: number): boolean {
    if (this.#nextExpiryMs !== null && clusterMs < this.#nextExpiryMs) return false;
    this.#nextExpiryMs = this.#dueBy(clusterMsMax, 1)[0]?.expiresMs ?? Number.POSITIVE_INFINITY;
    return clusterMs >= this.#nextExpiryMs;
  }

  get isEmpty(): boolean {
    return !this.hasExpired(Number.MAX_SAFE_INTEGER);
  }

  /** {@link hasExpired} is false before this cluster time, unless the leases change. */
  get earliestExpiryMs(): number {
    return this.#nextExpiryMs ?? 0;
  }
}
