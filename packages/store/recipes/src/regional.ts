import { unlimitedWait } from '@skerry/base';
import { SkerryError, type Lease } from '@skerry/client';
import { endLease, holdOf, ttlMsDefault, type Claim, type Hold, type HoldDb, type HoldOptions } from './hold.ts';
import { reportingSilence, WaitReporter } from './waiting.ts';

/** A regional lock involves only the home region. Another region may have another holder. */
export const atHome = { failover: false, regions: 1 } as const;
/** The options of its reads and swaps, which wait for that region even if the client has a timeout. */
export const waitingAtHome: typeof atHome & { readonly blocking: true } = { ...atHome, blocking: true };

/** Acquires a key in the home region. Without `wait`, it returns null if another client has the key. */
export async function takeInRegion(
  db: HoldDb,
  { key, scope, valueOf, holderIn, wait }: Claim,
  { ttlMs = ttlMsDefault, signal, onWait }: HoldOptions,
): Promise<Hold | null> {
  const options = { ...atHome, ...(signal === undefined ? {} : { signal }) };
  const reporter = new WaitReporter(onWait);
  const reportHolder = (value: string): void => reporter.report({ reason: 'held', holder: holderIn(value) });
  const call = async <T>(pending: Promise<T>): Promise<T | null> =>
    unlessOutdated(
      db,
      onWait === undefined
        ? pending
        : reportingSilence(db.runtime, pending, () =>
            reporter.report({ reason: 'unavailable', regions: [db.home ?? ''] }),
          ),
    );
  let lease: Lease | null = null;
  try {
    for (;;) {
      if (lease?.held !== true) {
        lease?.stop();
        lease = await call(db.lease(ttlMs, { key, ...options }));
        if (lease === null) continue;
      }
      const value = valueOf(lease.id);
      const swapped = await call(
        db.swap(key, value, null, { lease: lease.id, ...(scope && { scope }), ...options, ...unlimitedWait }),
      );
      if (swapped === null || swapped.timeout) {
        void endLease(lease);
        lease = null;
        continue;
      }
      // A retried swap that had won before finds its own value.
      if ((swapped.outcome === 'applied' || swapped.value === value) && swapped.version !== null)
        return holdOf(swapped.version, new KeyHold(db, { key, value, lease }));
      if (swapped.value !== null) reportHolder(swapped.value);
      if (!wait) {
        await endLease(lease);
        return null;
      }
      // The watch reports nothing while the home region is down, so also stop waiting when the lease is lost.
      const { lost } = lease;
      const watch = (either: AbortSignal): Promise<void> =>
        untilFree(db.watch(key, { cursor: '', ...options, signal: either }), reportHolder);
      await withAnySignal(signal === undefined ? [lost] : [signal, lost], watch).catch((error: unknown) => {
        if (!lost.aborted) throw error;
      });
    }
  } catch (error) {
    if (lease !== null) await endLease(lease);
    throw error;
  }
}

/**
 * Like `AbortSignal.any`, but only for the duration of `run`. In Node.js 20, `AbortSignal.any` leaks a record in each
 * source signal.
 */
export async function withAnySignal<T>(
  sources: readonly AbortSignal[],
  run: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const any = new AbortController();
  const abort = (): void => any.abort(sources.find(({ aborted }) => aborted)?.reason);
  for (const source of sources) source.addEventListener('abort', abort);
  if (sources.some(({ aborted }) => aborted)) abort();
  try {
    return await run(any.signal);
  } finally {
    for (const source of sources) source.removeEventListener('abort', abort);
  }
}

/** Returns null if the call needs a new lease, because the lease has ended or the client has a new home. */
async function unlessOutdated<T>(db: HoldDb, pending: Promise<T>): Promise<T | null> {
  const { home } = db;
  try {
    return await pending;
  } catch (error) {
    if (!(error instanceof SkerryError)) throw error;
    if (error.code === 'LEASE_NOT_FOUND' || (error.code === 'TIMEOUT' && db.home !== home)) return null;
    throw error;
  }
}

/** Returns when the key does not exist. It may be taken again by then. */
async function untilFree(
  batches: AsyncIterable<{ readonly events: readonly { readonly value?: string | null }[]; readonly reset?: string }>,
  onHolder: (value: string) => void,
): Promise<void> {
  /** Undefined until the watch has delivered the state. */
  let value: string | null | undefined;
  let isResetting = false;
  for await (const { events, reset } of batches) {
    if (reset !== undefined && !isResetting) value = null;
    isResetting = reset === 'more';
    for (const event of events) value = event.value ?? null;
    if (isResetting || value === undefined) continue;
    if (value === null) return;
    onHolder(value);
  }
}

/**
 * The maximum number of holds per client that watch their keys. A client's watches are limited, and the application
 * needs some too.
 */
const watchesMax = 256;
const watchCounts = new WeakMap<HoldDb, number>();

class KeyHold {
  readonly #db: HoldDb;
  readonly #key: string;
  readonly #value: string;
  readonly #lease: Lease;
  readonly #lost = new AbortController();
  readonly #released = new AbortController();

  constructor(db: HoldDb, { key, value, lease }: { key: string; value: string; lease: Lease }) {
    this.#db = db;
    this.#key = key;
    this.#value = value;
    this.#lease = lease;
    const onLost = (): void => this.#lose(lease.lost.reason);
    lease.lost.addEventListener('abort', onLost, { once: true });
    // The swap's response may have arrived after the lease ended.
    if (lease.lost.aborted) onLost();
    void this.#guard();
  }

  get lost(): AbortSignal {
    return this.#lost.signal;
  }

  get remainingMs(): number {
    return this.#lease.held && !this.#released.signal.aborted ? this.#lease.remainingMs : 0;
  }

  /**
   * Releases the key by revoking its lease, which removes only this holder's value. A delete would get the current
   * timestamp, and so would also remove a lock that was acquired in another region after this region was evicted.
   */
  async release(): Promise<boolean> {
    const isOver = this.#released.signal.aborted;
    this.#released.abort();
    try {
      if (isOver) return false;
      const { value } = await this.#db.get(this.#key, { ...waitingAtHome, signal: this.#lease.lost });
      return value === this.#value;
    } catch (error) {
      if (!this.#lease.lost.aborted) throw error;
      return false;
    } finally {
      await endLease(this.#lease);
    }
  }

  /** Checks the key at each change or, without a watch, after each renewal. */
  async #guard(): Promise<void> {
    try {
      await this.#watch();
    } catch {
      // The hold was released, the client was closed, or the client has reached its limit on watches.
    }
    try {
      while (await this.#lease.renewed()) if (!(await this.#isOwn())) return;
    } catch {
      // The leases of a test double may lack `renewed()`. They still report their loss.
    }
  }

  /** Returns when the key no longer has this holder's value. */
  async #watch(): Promise<void> {
    const { signal } = this.#released;
    const count = watchCounts.get(this.#db) ?? 0;
    if (count >= watchesMax) return;
    watchCounts.set(this.#db, count + 1);
    try {
      for await (const { events, reset } of this.#db.watch(this.#key, { cursor: '', signal, ...atHome })) {
        if (reset === 'more' || events.at(-1)?.value === this.#value) continue;
        if (!(await this.#isOwn())) return;
      }
    } finally {
      watchCounts.set(this.#db, (watchCounts.get(this.#db) ?? 1) - 1);
    }
  }

  /** A watch can start with a state from before this hold, so only a consistent read decides that the key is lost. */
  async #isOwn(): Promise<boolean> {
    const { signal } = this.#released;
    try {
      const { valid, value } = await this.#db.get(this.#key, { signal, ...waitingAtHome });
      if (!valid || value === this.#value) return true;
    } catch {
      return true;
    }
    this.#lose(
      new SkerryError({ code: 'LEASE_NOT_FOUND', detail: 'the key was deleted or belongs to another holder' }),
    );
    return false;
  }

  #lose(why: unknown): void {
    if (this.#released.signal.aborted || this.#lost.signal.aborted) return;
    this.#lost.abort(why);
    this.#released.abort();
    this.#lease.stop();
  }
}
