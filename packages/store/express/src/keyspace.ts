/* What both stores share: their options, the names of their keys, and calls that need only one node. */
import { createHash } from 'node:crypto';
import { SkerryError, type Client, type Response } from '@skerry/client';

/** The members of a client that the stores use. */
export type StoreClient = Pick<
  Client,
  'map' | 'counter' | 'expire' | 'delete' | 'receipt' | 'resolve' | 'hasLeader' | 'runtime' | 'timeoutMs'
>;

/** The options that both stores accept. */
export interface StoreOptions {
  /** The prefix of the store's keys. The default is `session/` for sessions, and `rate/` for a rate limit. */
  readonly prefix?: string | undefined;
  /**
   * How long an operation waits for any node, in milliseconds, before it fails. The default is the client's `timeoutMs`, or
   * else 5000. A failover can take 3 seconds.
   */
  readonly timeoutMs?: number | undefined;
}

export interface CallOptions {
  readonly consistent: boolean;
  readonly blocking: false;
  readonly timeoutMs: number;
  readonly failover?: true;
  readonly regions?: 1;
}

export type Call<V> = (options: CallOptions) => Promise<Response<V>>;

const timeoutMsDefault = 5_000;
/** Nodes refuse a duration that looks like a point in time. No browser keeps a cookie for this long. */
const lifetimeMsMax = 10 * 365 * 86_400_000;
/** Only a request in flight needs an entry that a store remembers, so the limit has to cover those requests. */
const rememberedMax = 10_000;

/** The keys of one store. */
export class Keyspace {
  readonly db: StoreClient;
  readonly prefix: string;
  readonly timeoutMs: number;

  constructor(db: StoreClient, { prefix, timeoutMs }: StoreOptions & { readonly prefix: string }) {
    if (typeof db?.map !== 'function') throw new TypeError('db: expected a Skerry client; await connect() first');
    if (typeof prefix !== 'string') throw new TypeError(`prefix: expected a string, got ${typeof prefix}`);
    this.db = db;
    this.prefix = prefix;
    this.timeoutMs = checkDuration('timeoutMs', timeoutMs ?? db.timeoutMs ?? timeoutMsDefault);
  }

  /** Runs a call on one node, so that it needs no quorum. Throws `TIMEOUT` if no node responds. */
  async once<V>(call: Call<V>): Promise<Response<V>> {
    return inTime(await call(localWithin(this.timeoutMs)));
  }

  /**
   * Like {@link once}, but repeats a write whose region was lost before it responded. The client never does that itself,
   * because the first attempt may have been applied.
   */
  async repeatable<V>(call: Call<V>): Promise<Response<V>> {
    const { runtime } = this.db;
    const endMs = runtime.nowMs() + this.timeoutMs;
    const first = await call(localWithin(this.timeoutMs));
    const leftMs = endMs - runtime.nowMs();
    return inTime(first.outcome === 'undecided' && leftMs > 0 ? await call(localWithin(leftMs)) : first);
  }
}

/** Everyone who can list the keys, the history or a backup sees a key's name, so it must not contain a session ID. */
export function hashOf(id: string): string {
  return createHash('sha256').update(id).digest('hex');
}

/** Limits a duration to what a deadline accepts. One that has already passed ends immediately. */
export function lifetimeOf(ms: number): number {
  return Math.min(Math.max(1, ms), lifetimeMsMax);
}

/** Sets an entry, and drops the oldest if the map is full. */
export function remember<V>(map: Map<string, V>, key: string, value: V): void {
  map.set(key, value);
  if (map.size > rememberedMax) map.delete(map.keys().next().value as string);
}

export function checkDuration(name: string, ms: number): number {
  if (typeof ms === 'number' && ms > 0) return ms;
  throw new TypeError(`${name}: expected a number of milliseconds above 0, got ${String(ms)}`);
}

export function localWithin(timeoutMs: number): CallOptions {
  return { consistent: false, blocking: false, timeoutMs };
}

export function inTime<V>(response: Response<V>): Response<V> {
  const { timeout, outcome } = response;
  if (!timeout) return response;
  throw new SkerryError({ code: 'TIMEOUT', detail: 'no node responded', definite: outcome !== 'undecided', outcome });
}
