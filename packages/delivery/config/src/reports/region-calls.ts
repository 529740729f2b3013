import { SkerryError, type Entry, type Lease, type RegionCount, type Runtime } from '@skerry/client';
import { reportLeaseMs } from '@skerry/delivery-records';
import { plainFeed } from '../values/feed.ts';
import type { InstanceClient } from '../instance-types.ts';

/** The instance's client, or its client for the region to which it has failed over. Only the first has `inRegion`. */
export type RegionClient = Pick<
  InstanceClient,
  'watch' | 'lease' | 'list' | 'set' | 'delete' | 'regions' | 'connection'
> &
  Partial<Pick<InstanceClient, 'inRegion'>>;

export interface RegionCallsParts {
  readonly client: RegionClient;
  readonly runtime: Runtime;
  readonly process: string;
  /** The serving region, which holds the leases. */
  readonly region: string;
  /** Aborts when the registration ends. */
  readonly signal: AbortSignal;
  /** The store's time, as estimated from the instance's last report. It orders waiting instances, and decides nothing else. */
  readonly storeTimeMs: () => number;
}

export interface Listing {
  readonly after?: string;
  /** Without a limit, the listing reads all pages. */
  readonly limit?: number;
  /** Waits for the writes of these regions. If that takes too long, the listing has only what this region has. */
  readonly regions?: RegionCount;
  readonly signal: AbortSignal;
}

/** A region that does not respond to a call within this time counts as unreachable. */
export const callMs = 10_000;
/** No event tells a client that a region is down, so an instance that waits for the records of other regions looks this often. */
export const regionsPollMs = 5_000;

/** The calls on claims and failure marks during one registration. A call that the serving region does not complete in time rejects. */
export class RegionCalls {
  readonly process: string;
  readonly region: string;
  readonly signal: AbortSignal;
  readonly storeTimeMs: () => number;
  readonly #client: RegionClient;
  readonly #runtime: Runtime;
  #ids = 0;

  constructor({ client, runtime, process, region, signal, storeTimeMs }: RegionCallsParts) {
    this.#client = client;
    this.#runtime = runtime;
    this.process = process;
    this.region = region;
    this.signal = signal;
    this.storeTimeMs = storeTimeMs;
  }

  /** A key is never used twice, so that a late write or the expiry of an earlier lease cannot change a later record. */
  nextId(): string {
    return `${this.process}:${++this.#ids}`;
  }

  async lease(key: string, signal: AbortSignal, ttlMs: number = reportLeaseMs): Promise<Lease> {
    const late = new AbortController();
    const cancel = this.#runtime.setTimer(callMs, () => late.abort());
    try {
      return await this.#client.lease(ttlMs, { key, signal: AbortSignal.any([signal, late.signal]) });
    } catch (error) {
      throw late.signal.aborted ? this.#noQuorum() : error;
    } finally {
      cancel();
    }
  }

  /** Resolves when the serving region has the value, with true if `regions` have confirmed it too. */
  async set(
    lease: Lease,
    value: object,
    { regions = 1, signal }: Pick<Listing, 'regions' | 'signal'>,
  ): Promise<boolean> {
    const options = { ...callOptions(regions, signal), lease: lease.id };
    const { valid, outcome } = await this.#client.set(lease.key, JSON.stringify(value), options);
    if (!valid && outcome !== 'applied') throw this.#noQuorum();
    return valid;
  }

  async delete(key: string): Promise<void> {
    const response = await this.#client.delete(key, callOptions(1, this.signal));
    if (response.timeout) throw this.#noQuorum();
  }

  async list(prefix: string, listing: Listing): Promise<Entry<Uint8Array>[]> {
    const { limit, regions = 1, signal } = listing;
    const entries: Entry<Uint8Array>[] = [];
    for (let after: string | null = listing.after ?? ''; after !== null && entries.length < (limit ?? Infinity);) {
      const range: Pick<Listing, 'after' | 'limit'> = { ...(after !== '' && { after }), ...(limit && { limit }) };
      const page = await this.#client.list(prefix, { ...callOptions(regions, signal), ...range, as: 'bytes' });
      if (page.timeout && regions === 1) throw this.#noQuorum();
      if (page.timeout) return this.list(prefix, { ...listing, regions: 1 });
      entries.push(...page.entries);
      after = page.next;
    }
    return entries;
  }

  /** The regions that are up, as the serving region sees them. */
  async regionsUp(signal: AbortSignal): Promise<ReadonlySet<string>> {
    // A client without failover still connects to another region during an outage, and stays there for a while afterwards.
    const isAway = (this.#client.connection?.region ?? this.region) !== this.region;
    const client = (isAway ? this.#client.inRegion?.(this.region) : null) ?? this.#client;
    const regions = await client.regions({ timeoutMs: callMs, signal });
    if (regions.find(({ state }) => state === 'self')?.region !== this.region) throw this.#noQuorum();
    return new Set(regions.flatMap(({ region, state }) => (state === 'self' || state === 'up' ? [region] : [])));
  }

  /** Leaves out the records of regions that are down, where leases do not expire. */
  async ofRegionsUp<T extends { readonly region: string }>(records: T[], signal: AbortSignal): Promise<T[]> {
    if (records.every(({ region }) => region === this.region)) return records;
    const up = await this.regionsUp(signal);
    return records.filter(({ region }) => up.has(region));
  }

  /** Watches a key or a prefix until `isDone` returns true for its values. */
  async watchUntil(
    key: string,
    options: { readonly prefix: boolean; readonly signal: AbortSignal },
    isDone: (values: ReadonlyMap<string, Uint8Array>) => boolean,
  ): Promise<void> {
    const values = new Map<string, Uint8Array>();
    for await (const { events, isState } of plainFeed(this.#client, key, options)) {
      if (isState) values.clear();
      for (const event of events) {
        if (event.value == null) values.delete(event.key);
        else values.set(event.key, event.value);
      }
      if (isDone(values)) return;
    }
    throw new SkerryError({ code: 'CLOSED' });
  }

  #noQuorum(): SkerryError {
    return new SkerryError({ code: 'TIMEOUT', detail: `${this.region} did not respond within ${callMs} ms` });
  }
}

function callOptions(regions: RegionCount, signal: AbortSignal) {
  return { blocking: false, timeoutMs: callMs, failover: false, regions, signal } as const;
}
