import { SkerryError, type Client, type SwapOptions } from '@skerry/client';

/** The share of the TTL that a holder gives up, because its clock may run slower than those of the nodes. */
const driftShare = 0.1;
/** A release that comes after the end of the hold still frees the lock sooner, so it gets this long. */
const releaseMsMin = 1_000;

export interface GlobalClaim {
  readonly key: string;
  readonly value: string;
  /** The options of each step of the lock. */
  readonly options: Pick<SwapOptions, 'scope' | 'regions'> & { readonly lockTtlMs: number };
}

/** Renews a global lock (I20). The hold lasts for most of the TTL, from when the last successful request was first sent. */
export class GlobalHold {
  readonly #db: Client;
  readonly #claim: GlobalClaim;
  readonly #lost = new AbortController();
  readonly #stopped = new AbortController();
  readonly #stopListening: () => void;
  #sentMs: number;
  #isReleased = false;
  #cancelRenewal: (() => void) | undefined;
  #cancelExpiry: (() => void) | undefined;

  constructor(db: Client, claim: GlobalClaim, sentMs: number) {
    this.#db = db;
    this.#claim = claim;
    this.#sentMs = sentMs;
    this.#stopListening = db.onClose(() => this.#lose(new SkerryError({ code: 'CLOSED' })));
    this.#extend(sentMs);
  }

  get lost(): AbortSignal {
    return this.#lost.signal;
  }

  get remainingMs(): number {
    const untilMs = this.#sentMs + (1 - driftShare) * this.#claim.options.lockTtlMs;
    return this.#stopped.signal.aborted ? 0 : Math.max(0, untilMs - this.#db.runtime.nowMs());
  }

  async release(): Promise<boolean> {
    const { remainingMs } = this;
    if (this.#isReleased) return false;
    this.#isReleased = true;
    this.#stop();
    return (await releaseGlobalLock(this.#db, this.#claim, remainingMs)) && remainingMs > 0;
  }

  #extend(sentMs: number): void {
    const { runtime } = this.#db;
    this.#sentMs = sentMs;
    this.#cancelExpiry?.();
    this.#cancelExpiry = runtime.setTimer(this.remainingMs, () => this.#loseFor('the lock was not renewed in time'));
    this.#renewAt(sentMs + this.#claim.options.lockTtlMs / 3);
  }

  #renewAt(dueMs: number): void {
    const { runtime } = this.#db;
    this.#cancelRenewal = runtime.setTimer(Math.max(0, dueMs - runtime.nowMs()), () => void this.#renew());
  }

  async #renew(): Promise<void> {
    const { key, value, options } = this.#claim;
    const { signal } = this.#stopped;
    const sentMs = this.#db.runtime.nowMs();
    const renewal = await this.#db.swap(key, value, value, { ...options, blocking: true, signal }).catch(() => null);
    if (signal.aborted) return;
    if (renewal === null) this.#renewAt(this.#db.runtime.nowMs() + options.lockTtlMs / 10);
    else if (renewal.outcome === 'refused') this.#loseFor('the key was deleted or belongs to another holder');
    // A hold that has lapsed, if only for an instant, does not resume.
    else if (this.remainingMs > 0) this.#extend(sentMs);
  }

  #loseFor(detail: string): void {
    this.#lose(new SkerryError({ code: 'LEASE_NOT_FOUND', detail }));
  }

  #lose(reason: SkerryError): void {
    this.#stop();
    this.#lost.abort(reason);
  }

  #stop(): void {
    this.#stopped.abort();
    this.#stopListening();
    this.#cancelRenewal?.();
    this.#cancelExpiry?.();
  }
}

/** Returns false if the lock turns out to have been lost. If the release fails, the lock expires. */
export async function releaseGlobalLock(
  db: Client,
  { key, value, options }: GlobalClaim,
  leftMs = 0,
): Promise<boolean> {
  try {
    const timeoutMs = Math.ceil(Math.max(releaseMsMin, leftMs));
    return (await db.swap(key, null, value, { ...options, timeoutMs })).outcome === 'applied';
  } catch (error) {
    if (!(error instanceof SkerryError)) throw error;
    return true;
  }
}
