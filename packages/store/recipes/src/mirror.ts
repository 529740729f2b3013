import { Backoff, checkOptions, messageOf, utf8Encode } from '@skerry/base';
import { SkerryError, type Client, type Form, type WholeBatch, type WholeWatch } from '@skerry/client';
import { KeyCopy, noKnowledge } from './copy/key-copy.ts';
import { lossCauses, lossMessage, ReplacementTimer } from './copy/losses.ts';
import { passed } from './copy/passed.ts';
import { textOf, type Raw } from './copy/raw.ts';
import { requireRights } from './copy/rights.ts';
import { readContact, type Contact } from './majority-contact.ts';

/** The client methods that a mirror uses. */
export type MirrorDb = Pick<Client, 'watch' | 'watchWhole' | 'regions' | 'status' | 'runtime' | 'timeoutMs'>;

/** Options for {@link mirror}. */
export interface MirrorOptions<T, V = string> {
  /**
   * Converts a stored value, once for each change, and throws if it is invalid. It must be synchronous. A value that is not a
   * register, such as a map or a counter, arrives as JSON. By default, the mirror holds the values unchanged.
   */
  readonly parse?: ((value: V) => T) | undefined;
  /** Called for each problem. The mirror keeps its values, and continues. */
  readonly onProblem?: ((problem: MirrorProblem) => void) | undefined;
  /** If false, the mirror follows only the home region. The default is the value given to `connect()`. */
  readonly failover?: boolean | undefined;
  /** How long to wait for the first state. The default is the client's timeout. */
  readonly timeoutMs?: number | undefined;
  /** Aborts the wait for the first state, which then rejects with `ABORTED`. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * - `invalid`: the stored value of `key` does not parse.
 * - `unavailable`: the watch has failed, for example because the token has lost its rights. The mirror tries again.
 * - `reset`: the mirror has given up values that the cluster has lost for good.
 */
export type MirrorProblem = { readonly message: string } & (
  | { readonly kind: 'invalid'; readonly key: string; readonly error: unknown }
  | { readonly kind: 'unavailable'; readonly error: unknown }
  | { readonly kind: 'reset' }
);

/** A live copy of the keys under a prefix, by their whole names. It omits expired values. */
export interface Mirror<T> extends Iterable<[string, T]>, Pick<ReadonlyMap<string, T>, 'get' | 'has' | 'size'> {
  keys(): IterableIterator<string>;
  values(): IterableIterator<T>;
  entries(): IterableIterator<[string, T]>;
  forEach(visit: (value: T, key: string, mirror: Mirror<T>) => void): void;
  /** The keys whose stored value does not parse, each with the error. Such a key keeps its last good value, if it had one. */
  readonly invalid: ReadonlyMap<string, unknown>;
  /**
   * For how many milliseconds the mirror has not been connected to a region that hears from a majority of the voting regions. It is
   * normally about a second at most, and `Infinity` if that has not been the case since the mirror started.
   */
  readonly isolatedMs: number;
  /** Stops following the store. The values stay readable, and the client stays open. */
  close(): Promise<void>;
}

const optionNames = ['parse', 'as', 'onProblem', 'failover', 'timeoutMs', 'signal'];
const contactEveryMs = 1_000;
const retryRange = { minMs: 500, maxMs: 10_000 };

/**
 * Returns a live copy of the keys under `prefix`, once it has all of them. The copy is never partial, and no key goes back to
 * an older value, even after a failover to a region that lags. Each key is parsed by itself, so an invalid value affects no other.
 */
export function mirror<T = string>(
  db: MirrorDb,
  prefix: string,
  options?: MirrorOptions<T> & { readonly as?: 'text' },
): Promise<Mirror<T>>;
/** Returns a live copy of the keys under `prefix`, whose values need not be text. */
export function mirror<T = Uint8Array>(
  db: MirrorDb,
  prefix: string,
  options: MirrorOptions<T, Uint8Array> & { readonly as: 'bytes' },
): Promise<Mirror<T>>;
export async function mirror<T>(db: MirrorDb, prefix: string, options: Options<T> = {}): Promise<Mirror<T>> {
  checkOptions('mirror()', options, optionNames);
  const { as = 'text', parse, onProblem, signal, timeoutMs = db.timeoutMs ?? 30_000 } = options;
  if (typeof prefix !== 'string') throw new TypeError('prefix: expected a string');
  if (!['text', 'bytes'].includes(as)) throw new TypeError("as: expected 'text' or 'bytes'");
  if (typeof timeoutMs !== 'number' || !(timeoutMs >= 0))
    throw new TypeError('timeoutMs: expected a number, 0 or more');
  for (const [name, given] of Object.entries({ parse, onProblem }))
    if (given !== undefined && typeof given !== 'function') throw new TypeError(`${name}: expected a function`);
  const live = new LiveMirror(db, prefix, options);
  await live.start(timeoutMs, signal);
  return live;
}

type Options<T> = MirrorOptions<T, never> & { readonly as?: Form };

class LiveMirror<T> implements Mirror<T> {
  readonly #db: MirrorDb;
  readonly #prefix: string;
  readonly #options: Options<T>;
  readonly #copy = new KeyCopy(noKnowledge, { hasDeadlines: true });
  /** The last good form of each key in `#copy`. All changes of a batch take effect here in one synchronous step. */
  readonly #values = new Map<string, T>();
  /** The deadlines of the keys in `#values`. The event of an expiry needs a quorum and a connection, so it may come late. */
  readonly #deadlines = new Map<string, number>();
  readonly #invalid = new Map<string, unknown>();
  readonly #stop = new AbortController();
  #running: Promise<unknown> = Promise.resolve();
  /** Settles the wait for the first state. Null afterwards. */
  #starting: { readonly resolve: () => void; readonly reject: (error: unknown) => void } | null = null;
  #contact: Contact | null = null;
  /** The region whose changes currently reach the copy, or null if none do. */
  #region: string | null = null;
  #majorityAtMs = Number.NEGATIVE_INFINITY;

  constructor(db: MirrorDb, prefix: string, options: Options<T>) {
    this.#db = db;
    this.#prefix = prefix;
    this.#options = options;
  }

  get(key: string): T | undefined {
    return this.#isExpired(key) ? undefined : this.#values.get(key);
  }

  has(key: string): boolean {
    return this.#values.has(key) && !this.#isExpired(key);
  }

  get size(): number {
    const wallMs = this.#wallMs();
    let size = this.#values.size;
    for (const deadlineMs of this.#deadlines.values()) if (deadlineMs <= wallMs) size--;
    return size;
  }

  *entries(): IterableIterator<[string, T]> {
    for (const entry of this.#values) if (!this.#isExpired(entry[0])) yield entry;
  }

  *keys(): IterableIterator<string> {
    for (const [key] of this) yield key;
  }

  *values(): IterableIterator<T> {
    for (const [, value] of this) yield value;
  }

  [Symbol.iterator](): IterableIterator<[string, T]> {
    return this.entries();
  }

  forEach(visit: (value: T, key: string, mirror: Mirror<T>) => void): void {
    for (const [key, value] of this) visit(value, key, this);
  }

  get invalid(): ReadonlyMap<string, unknown> {
    return this.#invalid;
  }

  get isolatedMs(): number {
    return this.#db.runtime.nowMs() - this.#majorityAtMs;
  }

  async close(): Promise<void> {
    this.#stop.abort();
    await this.#running;
  }

  /** Resolves with the first state. If it rejects, the mirror is closed. */
  async start(timeoutMs: number, signal: AbortSignal | undefined): Promise<void> {
    const abort = (): void => this.#starting?.reject(new SkerryError({ code: 'ABORTED', definite: true }));
    const detail = `the mirror of ${JSON.stringify(this.#prefix)} got no complete state within ${timeoutMs} ms`;
    const giveUp = (): void => this.#starting?.reject(new SkerryError({ code: 'TIMEOUT', detail, definite: true }));
    signal?.addEventListener('abort', abort);
    const cancelTimer = timeoutMs < Infinity ? this.#db.runtime.setTimer(timeoutMs, giveUp) : null;
    try {
      await new Promise<void>((resolve, reject) => {
        this.#starting = { resolve, reject };
        if (signal?.aborted === true) abort();
        else this.#running = this.#run().catch(reject);
      });
    } catch (error) {
      await this.close();
      throw error;
    } finally {
      cancelTimer?.();
      signal?.removeEventListener('abort', abort);
    }
  }

  async #run(): Promise<void> {
    const contact = (this.#contact = await readContact(this.#db, this.#stop.signal));
    await Promise.all([this.#follow(contact.isSynchronized ? contact.region : null), this.#pollContact()]);
  }

  /** `synchronizedRegion` had the other regions' data before the watch began, so its state is whole even if it is `behind`. */
  async #follow(synchronizedRegion: string | null): Promise<void> {
    const { runtime } = this.#db;
    const { signal } = this.#stop;
    const { failover } = this.#options;
    const backoff = new Backoff(retryRange, runtime.random);
    let tokens: readonly string[] = [];
    while (!signal.aborted) {
      const options = { prefix: true, tokens, signal, ...(failover !== undefined && { failover }) };
      const feed = this.#db.watchWhole([this.#prefix], options);
      const replacement = new ReplacementTimer(runtime, () => this.#giveUp(feed, lossCauses.replaced));
      try {
        for await (const batch of feed) {
          replacement.pause();
          await this.#take(feed, batch);
          // An empty cluster may be about to be restored.
          const isReplaced = batch.coverage === 'replaced' && (!this.#copy.isShownEmpty || this.#values.size === 0);
          replacement.resume({ isReplaced });
          backoff.reset();
          if (batch.isBehind && batch.region !== synchronizedRegion) continue;
          this.#starting?.resolve();
          this.#starting = null;
        }
      } catch (error) {
        if (this.#starting !== null) throw error;
        if (!this.#stop.signal.aborted) this.#report({ kind: 'unavailable', message: messageOf(error), error });
        if (error instanceof SkerryError && error.code === 'CLOSED') this.#stop.abort();
      } finally {
        replacement.pause();
        this.#region = null;
      }
      if (feed.token !== '') tokens = [feed.token];
      await passed(runtime, backoff.nextMs(), signal);
    }
  }

  async #take(feed: WholeWatch, batch: WholeBatch): Promise<void> {
    const { isState, coverage, isBehind, region } = batch;
    // The empty prefix is no key that a watch could probe.
    if (isState && this.#prefix !== '') await requireRights(this.#db, [this.#prefix], this.#stop.signal);
    this.#update(await this.#copy.take(batch));
    if (coverage === 'lost') this.#giveUp(feed, lossCauses.lost);
    // With other coverages, `isBehind` also means that the region lacks writes which the copy has.
    const isCurrent = coverage === 'complete' ? !isBehind : coverage === 'partial' || coverage === 'lost';
    this.#region = isCurrent ? region : null;
    this.#noteMajority();
  }

  #giveUp(feed: WholeWatch, cause: string): void {
    const keys = [...this.#copy.olderKeys];
    this.#update(this.#copy.adopt());
    feed.acceptLoss();
    if (keys.length > 0) this.#report({ kind: 'reset', message: lossMessage(cause, keys) });
  }

  #update(keys: Iterable<string>): void {
    for (const key of keys) {
      const entry = this.#copy.held.get(key);
      let deadlineMs = entry?.expiresAtMs ?? Infinity;
      try {
        if (entry === undefined) this.#values.delete(key);
        else this.#values.set(key, this.#parse(entry.raw));
        this.#invalid.delete(key);
      } catch (error) {
        // The last good value outlives neither its own deadline nor that of the key.
        deadlineMs = Math.min(deadlineMs, this.#deadlines.get(key) ?? Infinity);
        this.#invalid.set(key, error);
        this.#report({ kind: 'invalid', key, message: `${key}: ${messageOf(error)}`, error });
      }
      if (deadlineMs < Infinity && this.#values.has(key)) this.#deadlines.set(key, deadlineMs);
      else this.#deadlines.delete(key);
    }
  }

  #parse(raw: Raw): T {
    if (raw.kind === 'unreadable') throw new Error(raw.why);
    const { as, parse } = this.#options;
    const bytes = raw.kind === 'register' ? raw.bytes : utf8Encode(JSON.stringify(raw.value));
    // The copy compares its bytes with later states, so the application must not be able to change them.
    const value = as === 'bytes' ? bytes.slice() : textOf(bytes);
    const parsed = parse === undefined ? (value as T) : parse(value as never);
    if (!(parsed instanceof Promise)) return parsed;
    parsed.catch(() => {});
    throw new TypeError('parse: returned a promise, but it must be synchronous');
  }

  /** The listener runs after the batch, so that it sees a whole copy, and cannot end the watch by throwing. */
  #report(problem: MirrorProblem): void {
    const { onProblem } = this.#options;
    if (onProblem !== undefined) queueMicrotask(() => onProblem(problem));
  }

  async #pollContact(): Promise<void> {
    const { signal } = this.#stop;
    for (;;) {
      await passed(this.#db.runtime, contactEveryMs, signal);
      if (signal.aborted) return;
      // A failure shows as a growing `isolatedMs`.
      this.#contact = await readContact(this.#db, signal).catch(() => this.#contact);
      this.#noteMajority();
    }
  }

  #noteMajority(): void {
    const contact = this.#contact;
    if (contact?.hasMajority === true && contact.region === this.#region) this.#majorityAtMs = contact.askedMs;
  }

  #isExpired(key: string): boolean {
    const deadlineMs = this.#deadlines.get(key);
    return deadlineMs !== undefined && deadlineMs <= this.#wallMs();
  }

  #wallMs(): number {
    return this.#db.runtime.nowMs() + (this.#contact?.clockOffsetMs ?? 0);
  }
}
