import { hashText, mixHash } from '@skerry/base';
import { hex, type StateKeys } from '../../store/keys.ts';
import type { StagedStore } from '../../store/staged-store.ts';
import { decoded, encoded, list, text } from '../encoding/record.ts';

/** This bounds the names that a save rewrites because another lease has left their page. */
const pageLeasesMax = 256;
const pageLayout = list(text);

/** Leases that expire at the same cluster time. A page is one stored record, and is never empty. */
interface Page {
  readonly key: string;
  readonly expiresMs: number;
  readonly leases: Set<string>;
}

export interface LeaseDue {
  readonly lease: string;
  readonly expiresMs: number;
}

/**
 * The expiry times of the leases that `leaseRenewals` has renewed. Leases that are renewed together expire together, so a
 * batch usually fills one new page, and empties an old one. All pages are in memory, and are encoded when they are saved.
 */
export class ExpiryTable {
  readonly #store: StagedStore;
  readonly #range: { readonly from: string; readonly to: string };
  /** By storage key. */
  readonly #pages: Map<string, Page> = new Map();
  readonly #pageOfLease: Map<string, Page> = new Map();
  /** The pages that {@link stage} has yet to pass to the store. */
  readonly #changed: Set<Page> = new Set();
  /** The page of the last {@link set}. It ends with each command, so that a restart cannot change where a lease goes. */
  #filling: Page | null = null;

  constructor(keys: StateKeys, store: StagedStore) {
    this.#store = store;
    this.#range = keys.range('Y');
    const { length } = this.#range.from;
    for (const { key, value } of store.scan(this.#range)) {
      const expiresMs = Number.parseInt(key.slice(length, length + 12), 16);
      const page = { key, expiresMs, leases: new Set(decoded(pageLayout, value)) };
      this.#pages.set(key, page);
      for (const lease of page.leases) this.#pageOfLease.set(lease, page);
    }
  }

  expiryOf(lease: string): number | undefined {
    return this.#pageOfLease.get(lease)?.expiresMs;
  }

  /** Returns true if the lease is new in the table. Call {@link stage} before the command ends. */
  set(lease: string, expiresMs: number): boolean {
    const isNew = !this.#leavePage(lease);
    let page = this.#filling;
    if (page?.expiresMs !== expiresMs || page.leases.size >= pageLeasesMax) {
      this.#filling = page = this.#pageWithRoom(expiresMs);
      this.#changed.add(page);
    }
    page.leases.add(lease);
    this.#pageOfLease.set(lease, page);
    this.#store.writeHash.add(mixHash(hashText(lease), expiresMs | 0));
    return isNew;
  }

  /** Returns false if the table does not have the lease. */
  delete(lease: string): boolean {
    if (!this.#leavePage(lease)) return false;
    this.#pageOfLease.delete(lease);
    this.stage();
    return true;
  }

  /** Passes the changed pages to the store. */
  stage(): void {
    for (const { key, leases } of this.#changed) {
      if (leases.size > 0) this.#store.deferLazy(key, () => encoded(pageLayout, [...leases], 40 * leases.size));
      else {
        this.#store.deferDelete(key);
        this.#pages.delete(key);
      }
    }
    this.#changed.clear();
    this.#filling = null;
  }

  /** At most `limit` leases that expire by `clusterMs`, in order of expiry. */
  dueBy(clusterMs: number, limit: number): LeaseDue[] {
    const due: LeaseDue[] = [];
    if (this.#pages.size === 0) return due;
    const { from } = this.#range;
    for (const { key } of this.#store.scanQueue({ from, to: from + hex(clusterMs + 1, 12), limit })) {
      const { leases, expiresMs } = this.#pages.get(key) as Page;
      for (const lease of leases) if (due.push({ lease, expiresMs }) >= limit) return due;
    }
    return due;
  }

  #leavePage(lease: string): boolean {
    const page = this.#pageOfLease.get(lease);
    if (page === undefined) return false;
    page.leases.delete(lease);
    this.#changed.add(page);
    // The old time covers a stored page that differs from the other replicas' (I36).
    this.#store.writeHash.add(page.expiresMs | 0);
    return true;
  }

  #pageWithRoom(expiresMs: number): Page {
    for (let number = 0; ; number++) {
      const key = `${this.#range.from}${hex(expiresMs, 12)}/${hex(number, 4)}`;
      let page = this.#pages.get(key);
      if (page === undefined) this.#pages.set(key, (page = { key, expiresMs, leases: new Set() }));
      if (page.leases.size < pageLeasesMax) return page;
    }
  }
}
