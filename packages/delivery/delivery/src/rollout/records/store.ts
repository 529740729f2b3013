import { randomHex } from '@skerry/base';
import {
  inCurrentRegion,
  SkerryError,
  type CallOptions,
  type Client,
  type Page,
  type RegionCount,
  type Txn,
  type TxnCompare,
  type TxnOptions,
} from '@skerry/client';
import { prefixProblem, recordKey, timeOfVersion } from '@skerry/delivery-records';
import type { RegionStatus } from '@skerry/protocol';
import { withBypassFallback } from '../../bypass-fallback.ts';
import { DeliveryError } from '../../errors.ts';
import { limitsOf, waitOf } from '../../store.ts';
import { controllerKeys, type ControllerKeys } from './formats.ts';
import { RolloutRecords, type Stored, type StoredKeys } from './records.ts';
import { waitsOf, type Waits } from './waits.ts';

export type RolloutClient = Pick<
  Client,
  | 'get'
  | 'set'
  | 'list'
  | 'entries'
  | 'txn'
  | 'watch'
  | 'regions'
  | 'replicated'
  | 'runtime'
  | 'limits'
  | 'lease'
  | 'home'
  | 'connection'
> &
  Partial<Pick<Client, 'inRegion' | 'validate' | 'rollback' | 'changeRules'>>;

/** The deadline applies to each call, not to the whole rollout. */
export type RolloutCallOptions = Pick<CallOptions, 'blocking' | 'timeoutMs' | 'signal'>;

export interface RolloutOptions extends RolloutCallOptions {
  /** The author to name in the rollout's records. */
  readonly author?: string | null;
  /** The time for the records, in milliseconds since the Unix epoch. No write depends on it. The default is `Date.now`. */
  readonly wallClock?: () => number;
  /** How long a region may take to confirm a write before it counts as unreachable. The other waits scale with it. The default is 5000. */
  readonly confirmMs?: number;
  /** Promotes or restores values although they may violate a schema. This needs the right to operate. */
  readonly skipSchema?: boolean | undefined;
  /** The reason for starting, promoting or undoing a rollout despite protections and freezes. This needs the action `bypass`, and is audited. */
  readonly bypass?: string | undefined;
}

/** Reads are issued in groups of this size, because the client limits the number of calls in flight. */
const concurrentReadsMax = 500;
const refusedKeyCodes: ReadonlySet<string> = new Set(['FORBIDDEN', 'BAD_REQUEST', 'KEY_TOO_LONG']);

/** The calls on the records of one prefix. A call that misses its deadline rejects with `TIMEOUT`. */
export class RolloutStore {
  readonly db: RolloutClient;
  readonly prefix: string;
  readonly keys: ControllerKeys;
  readonly options: RolloutOptions;
  readonly waits: Waits;
  readonly #call: CallOptions;

  constructor(db: RolloutClient, prefix: string, options: RolloutOptions) {
    const problem = prefixProblem(prefix);
    if (problem !== null) throw new DeliveryError('BAD_PREFIX', `the prefix ${problem}`);
    const { signal, confirmMs } = options;
    this.db = withBypassFallback(db, options.bypass);
    this.prefix = prefix;
    this.keys = controllerKeys(prefix);
    this.options = options;
    this.waits = waitsOf(confirmMs);
    // A client's default of waiting for other regions would keep an abort from working in a region that is cut off.
    this.#call = { ...waitOf(options), regions: 1, ...(signal && { signal }) };
  }

  attribution(): { readonly author: string | null; readonly timeMs: number } {
    return { author: this.options.author ?? null, timeMs: (this.options.wallClock ?? Date.now)() };
  }

  /** The region that serves the calls at present. */
  get region(): string {
    return this.db.connection?.region ?? this.db.home;
  }

  async get(key: string): Promise<Stored | null> {
    const { value, version, timeout } = await this.db.get(key, { ...this.#call, as: 'bytes' });
    if (timeout) throw this.#timeout();
    return version === null ? null : { value, version };
  }

  /** Reads the records of the prefix. `withReports: false` omits the instances' reports, which are most of the bytes. */
  async read({ withReports = true }: { readonly withReports?: boolean } = {}): Promise<RolloutRecords> {
    const records = new RolloutRecords(this.prefix);
    // A listing omits forbidden keys, whereas a get reports the missing right.
    await this.get(this.keys.current);
    const reportNames = withReports ? [''] : ['failure/', 'heartbeat/', 'stopped/'];
    const reports = reportNames.map((name) => recordKey('report', this.prefix, name));
    for (const under of [recordKey('rollout', this.prefix), ...reports]) {
      const entries = this.db.entries(under, { ...this.#call, as: 'bytes' });
      for await (const { key, value = null, version } of entries) records.take(key, { value, version });
    }
    return records;
  }

  /** Reads ordinary keys. A listing also shows a key that holds another type than a register, which a get rejects. */
  async readKeys(keys: readonly string[]): Promise<StoredKeys> {
    const pages = await Promise.all(keys.map((key) => this.list(key, { limit: 1 })));
    const found = pages.flatMap(({ entries }, index) => entries.filter(({ key }) => key === keys[index]));
    return {
      region: pages[0]?.region ?? null,
      values: new Map(found.map((entry) => [entry.key, { value: null, ...entry }])),
    };
  }

  /** Reads keys that the reports of instances name. One that the node refuses, for its form or for a missing right, counts as missing. */
  async readNamedKeys(keys: readonly string[]): Promise<Map<string, Stored>> {
    const values = new Map<string, Stored>();
    const read = async (key: string): Promise<void> => {
      try {
        for (const [found, stored] of (await this.readKeys([key])).values) values.set(found, stored);
      } catch (error) {
        if (!(error instanceof SkerryError && refusedKeyCodes.has(error.code))) throw error;
      }
    };
    for (let at = 0; at < keys.length; at += concurrentReadsMax)
      await Promise.all(keys.slice(at, at + concurrentReadsMax).map(read));
    return values;
  }

  async list(
    under: string,
    options: { readonly limit: number; readonly after?: string; readonly keysOnly?: boolean },
  ): Promise<Page<Uint8Array>> {
    const page = await this.db.list(under, { ...this.#call, ...options, as: 'bytes' });
    if (page.timeout) throw this.#timeout();
    return page;
  }

  /** Returns false if a condition does not hold. */
  async write(txn: Txn, options: TxnOptions = {}): Promise<boolean> {
    const { valid, succeeded, ticket } = await this.db.txn(txn, { ...this.#call, ...options, ...inCurrentRegion });
    if (!valid) throw this.#timeout(ticket);
    return succeeded;
  }

  /** Divides writes into transactions, and leaves room in each for the conditions of {@link stillOpen}. */
  batchesOf<T>(items: readonly T[]): T[][] {
    const size = Math.max(1, limitsOf(this.db).txnOperationsMax - 4);
    return Array.from({ length: Math.ceil(items.length / size) }, (_, at) => items.slice(at * size, (at + 1) * size));
  }

  /** The conditions under which the rollout has not ended in this region. */
  notEnded(id: string): TxnCompare[] {
    return [
      { key: this.keys.start(id), version: null, relation: '>' },
      { key: this.keys.abort(id), version: null },
      { key: this.keys.promotion(id), version: null },
    ];
  }

  stillOpen(id: string): TxnCompare[] {
    return [{ key: this.keys.current, value: JSON.stringify({ id }) }, ...this.notEnded(id)];
  }

  /** The regions that are not evicted; null if the node does not tell. */
  async regions(): Promise<readonly RegionStatus[] | null> {
    try {
      return (await this.db.regions(this.#bounded(1))).filter(({ state }) => state !== 'evicted');
    } catch (error) {
      if (error instanceof SkerryError && error.code !== 'ABORTED' && error.code !== 'CLOSED') return null;
      throw error;
    }
  }

  /** Finds the regions that confirm a new write, and waits until this region has their writes, which include their reports. */
  async probe(): Promise<ReadonlySet<string>> {
    const regions = (await this.regions()) ?? [];
    const count = countOfUp(regions);
    const nonce = randomHex(this.db.runtime.random, 8);
    const written = await this.db.set(this.keys.probe, nonce, this.#bounded(count));
    if (written.outcome !== 'applied') {
      // This region has no quorum at present, which says nothing about the others.
      await this.get(this.keys.probe);
      return this.probe();
    }
    const confirmed = written.replicatedTo ?? [];
    const caughtUp =
      count === 'reachable' && written.valid
        ? await this.#catchUpWhileUp(confirmed)
        : await this.#catchUpByCount(confirmed, regions);
    return new Set([...(written.region == null ? [] : [written.region]), ...caughtUp]);
  }

  /** Returns the regions among `confirmed` whose writes have arrived. The wait skips a region that goes down. */
  async #catchUpWhileUp(confirmed: readonly string[]): Promise<readonly string[]> {
    if (!(await this.catchUp('reachable'))) return [];
    const regions = (await this.regions()) ?? [];
    return regions.flatMap(({ region, state }) => (state !== 'down' && confirmed.includes(region) ? region : []));
  }

  /**
   * Like `#catchUpWhileUp`, but waits for a number of regions. Non-voting regions count only if that number exceeds the
   * number of voting regions.
   */
  async #catchUpByCount(confirmed: readonly string[], regions: readonly RegionStatus[]): Promise<readonly string[]> {
    const nonVoters = regions.flatMap(({ region, nonVoting }): string[] => (nonVoting === true ? [region] : []));
    const isBeyondVoters = confirmed.length > regions.length - nonVoters.length;
    const counted = isBeyondVoters ? confirmed : confirmed.filter((region) => !nonVoters.includes(region));
    return counted.length > 1 && (await this.catchUp(counted.length)) ? counted : [];
  }

  /** The store's time of the last probe. Unlike this machine's clock, it can be compared with the versions of records. */
  async probedMs(): Promise<number> {
    return timeOfVersion((await this.get(this.keys.probe))?.version ?? '');
  }

  /** Waits until this region has the writes of as many regions as `regions` asks for. Returns false on a timeout. */
  async catchUp(regions: RegionCount): Promise<boolean> {
    // A listing waits for every partition, and a get only for that of its key.
    const page = await this.db.list(this.keys.current, { ...this.#bounded(regions), keysOnly: true, limit: 1 });
    return !page.timeout && page.behind !== true;
  }

  /** Waits until all regions have what this client has written or read. Returns false if that takes too long. */
  async spread(): Promise<boolean> {
    return (await this.db.replicated(this.#bounded('all'))).valid;
  }

  #bounded(regions: RegionCount): CallOptions & { readonly timeoutMs: number } {
    return { ...this.#call, blocking: false, timeoutMs: this.waits.regionMs, regions };
  }

  #timeout(ticket?: string): SkerryError {
    const detail = `while using the rollout records of ${this.prefix}`;
    return new SkerryError({ code: 'TIMEOUT', detail, ...(ticket !== undefined && { ticket }) });
  }
}

/**
 * Returns the `regions` option that waits for all regions that are up. If there are non-voting regions, it is
 * `reachable`, because a number might count only the voting ones. The same holds while a region has never connected, because
 * there are no voters to count then.
 */
export function countOfUp(regions: readonly RegionStatus[]): RegionCount {
  if (regions.some(({ nonVoting, nodes }) => nonVoting === true || nodes.length === 0)) return 'reachable';
  const up = regions.filter(({ state }) => state !== 'down').length;
  return up < regions.length ? up : 'all';
}

/** Rejects with `ABORTED` when the signal aborts. */
export function sleep({ runtime }: Pick<Client, 'runtime'>, delayMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const stop = (): void => {
      cancel();
      reject(new SkerryError({ code: 'ABORTED' }));
    };
    const cancel = runtime.setTimer(delayMs, () => {
      signal?.removeEventListener('abort', stop);
      resolve();
    });
    if (signal?.aborted === true) stop();
    else signal?.addEventListener('abort', stop, { once: true });
  });
}
