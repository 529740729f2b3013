import { ByteReader, ByteWriter } from '@skerry/base';
import { prefixEnd } from '@skerry/api';
import type { StateKeys } from '../../store/keys.ts';
import type { StagedStore } from '../../store/staged-store.ts';

/** Begins the name of a leader's note (`writes/lease-ends.ts`); no client may name a lease so. */
export const noteMark = '~';

interface Lease {
  readonly ttlMs: number;
  /** In cluster time. */
  readonly expiresMs: number;
  /** Of its grant, see `lease-order.ts`; 0: it had none. */
  readonly order: number;
}

/** Leases of one partition: times in cluster time, which stands still while there is no leader, so none ends early. */
export class Leases {
  readonly #keys: StateKeys;
  readonly #store: StagedStore;
  readonly #owns: (key: string) => boolean;
  /** No lease ends before this cluster time; found again after it has passed. */
  #nextExpiryMs: number | null = null;

  constructor(keys: StateKeys, store: StagedStore, owns: (key: string) => boolean) {
    this.#owns = owns;
    this.#keys = keys;
    this.#store = store;
  }

  find(lease: string): Lease | null {
    const record = this.#store.get(this.#keys.lease(lease));
    if (record === undefined) return null;
    const reader = new ByteReader(record);
    return { ttlMs: reader.varint(), expiresMs: reader.u48(), order: reader.remaining > 0 ? reader.varint() : 0 };
  }

  /** Makes the lease or lengthens it to `ttlMs` from now. */
  extend(lease: string, { ttlMs, order }: Pick<Lease, 'ttlMs' | 'order'>, clusterMs: number): void {
    const old = this.find(lease);
    if (old !== null) this.#store.deferDelete(this.#keys.leaseExpiry(old.expiresMs, lease));
    const expiresMs = clusterMs + ttlMs;
    const writer = new ByteWriter(16).varint(ttlMs).u48(expiresMs);
    this.#store.defer(this.#keys.lease(lease), (order === 0 ? writer : writer.varint(order)).finish());
    this.#store.defer(this.#keys.leaseExpiry(expiresMs, lease), new Uint8Array(0));
    if (this.#nextExpiryMs !== null && expiresMs < this.#nextExpiryMs) this.#nextExpiryMs = expiresMs;
  }

  attach(lease: string, key: string): void {
    this.#store.defer(this.#keys.leaseKey(lease, key), new Uint8Array(0));
  }

  detach(lease: string, key: string): void {
    this.#store.deferDelete(this.#keys.leaseKey(lease, key));
  }

  /** At most `limit` of them, and only those under `prefix`. */
  keysOf(lease: string, limit: number = Number.POSITIVE_INFINITY, prefix = ''): string[] {
    return this.#keysBetween(lease, { from: prefix, to: prefixEnd(prefix) }, limit);
  }

  /** One of its keys that is under none of `prefixes`, or null. Keys under the prefixes are skipped, not read. */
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
    for (const record of limit > 0 ? this.#store.scan(range) : []) {
      const key = record.key.slice(start.length);
      if (this.#owns(key) && found.push(key) >= limit) break;
    }
    return found;
  }

  /** Those whose names begin with `mark`, which sorts behind all that names are made of otherwise. */
  namesFrom(mark: string): string[] {
    const { from, to } = this.#keys.range('e');
    return Array.from(this.#store.scan({ from: this.#keys.lease(mark), to }), ({ key }) => key.slice(from.length));
  }

  /** The time of all leases is over, and no renewal gives them more. */
  endAll(clusterMs: number): void {
    const notes = new Set(this.namesFrom(noteMark));
    for (const lease of this.namesFrom(''))
      if (!notes.has(lease)) this.extend(lease, { ttlMs: 0, order: this.find(lease)?.order ?? 0 }, clusterMs);
  }

  /** Removes the lease itself; the caller deletes its keys first. */
  remove(lease: string): void {
    const old = this.find(lease);
    if (old === null) return;
    this.#store.deferDelete(this.#keys.leaseExpiry(old.expiresMs, lease));
    this.#store.deferDelete(this.#keys.lease(lease));
  }

  /** Leases over at `clusterMs`, at most `limit`, the first of them first. None was over before `sinceMs`. */
  due(clusterMs: number, limit: number, sinceMs = 0): string[] {
    const { from } = this.#keys.range('y');
    const found: string[] = [];
    for (const { key } of this.#store.scan({
      from: this.#keys.leaseExpiry(sinceMs, ''),
      to: this.#keys.leaseExpiry(clusterMs + 1, ''),
      limit,
    })) {
      found.push(key.slice(from.length + 13));
    }
    return found;
  }

  /** Cheap enough for every tick: reads storage only when a lease may have ended. */
  isAnyDue(clusterMs: number): boolean {
    if (this.#nextExpiryMs !== null && clusterMs < this.#nextExpiryMs) return false;
    const { from, to } = this.#keys.range('y');
    this.#nextExpiryMs = Number.POSITIVE_INFINITY;
    for (const { key } of this.#store.scan({ from, to, limit: 1 })) {
      this.#nextExpiryMs = Number.parseInt(key.slice(from.length, from.length + 12), 16);
    }
    return clusterMs >= this.#nextExpiryMs;
  }
}
