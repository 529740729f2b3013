import { randomFloat } from '@skerry/base';
import type { Host } from '../host.ts';
import { SkerryError } from '../errors.ts';

/** Renewals move back to a multiple of this time, so that a node wakes up once for those of many clients. */
const gridMs = 250;
/** A shorter lease would be renewed noticeably more often on the grid. */
const gridTtlMsMin = 20 * gridMs;
/**
 * On the grid, a lease is renewed after this share of its TTL. It must survive an outage of two thirds, and a full third
 * would leave no time for the renewal itself.
 */
const gridRenewalShare = 0.3;
/** A timer that fires this much too early must not move the next renewal back by a whole step. */
const earlyTimerMs = 5;

/** Options for `db.lease()`. */
export interface LeaseOptions {
  /**
   * Selects the lease's partition. You can attach this key and any other key of the same partition, even after that
   * partition splits.
   */
  readonly key: string;
  /** The lease ID: 1 to 64 characters from `[A-Za-z0-9._-]`. The default is a random ID. */
  readonly id?: string | undefined;
  /** Aborts the request for the lease, which then rejects with `ABORTED`. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * The calls that a lease makes. `keepAlive` returns false if the outcome is unknown and the renewal should be retried.
 */
export interface LeaseCalls {
  readonly keepAlive: (signal: AbortSignal, remainingMs: number) => Promise<boolean>;
  /** Revokes the lease, and stops waiting for the response when `signal` aborts. */
  readonly revoke: (signal: AbortSignal) => Promise<void>;
  /** Called when the lease is no longer renewed, because it was stopped, revoked or lost. */
  readonly onEnded: () => void;
}

/**
 * A lease, which the client renews in the background until it is revoked or lost, or the client is closed.
 *
 * The client considers the lease lost one TTL after it sent the last successful renewal. The region counts the TTL from
 * when that renewal committed, which is later, so the client gives up the lease before the region expires it.
 */
export class Lease {
  /** The lease ID. Pass it as the `lease` option of a write to attach the key to this lease. */
  readonly id: string;
  /** The key that selects the lease's partition. */
  readonly key: string;
  /** The time to live (TTL), in milliseconds. */
  readonly ttlMs: number;
  readonly #host: Host;
  readonly #calls: LeaseCalls;
  readonly #lost = new AbortController();
  #isStopped = false;
  /**
   * Aborts the renewal in progress. `AbortSignal.any` with a signal of the lease would be shorter, but Node.js 20
   * would then keep the signal of every renewal.
   */
  #renewal: AbortController | null = null;
  #validUntilMs: number;
  #cancelTimer: (() => void) | null = null;
  /** The callers of `renewed()` that are waiting for the next renewal. */
  #waiting: ((renewed: boolean) => void)[] = [];

  /** Use `db.lease()` to create a lease. `grantedMs` is the time at which the grant request was sent. */
  constructor(
    what: { id: string; key: string; ttlMs: number },
    { host, calls, grantedMs }: { host: Host; calls: LeaseCalls; grantedMs: number },
  ) {
    this.id = what.id;
    this.key = what.key;
    this.ttlMs = what.ttlMs;
    this.#host = host;
    this.#calls = calls;
    this.#validUntilMs = grantedMs + what.ttlMs;
    this.#schedule({ isFirst: true });
  }

  /**
   * A signal that aborts as soon as the lease may have expired. Its reason is a {@link SkerryError} with the code
   * `LEASE_NOT_FOUND`. It does not abort after `revoke()` or `stop()`.
   */
  get lost(): AbortSignal {
    return this.#lost.signal;
  }

  /** True while the lease is certain to be valid. */
  get held(): boolean {
    return !this.#isStopped && !this.#lost.signal.aborted && this.#host.nowMs() < this.#validUntilMs;
  }

  /** How long the lease is certain to remain valid without a renewal, in milliseconds. 0 means it may have expired. */
  get remainingMs(): number {
    return this.held ? this.#validUntilMs - this.#host.nowMs() : 0;
  }

  /** Resolves with true after the next renewal, or with false if the lease is lost, stopped or revoked first. */
  async renewed(): Promise<boolean> {
    if (this.#isStopped || this.#lost.signal.aborted) return false;
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
    });
  }

  /**
   * Revokes the lease, which deletes the keys attached to it. If the region is unreachable, the call returns when the
   * TTL has passed, and the lease expires on its own.
   */
  async revoke(): Promise<void> {
    this.stop();
    const over = new AbortController();
    const cancel = this.#host.setTimer(Math.max(0, this.#validUntilMs - this.#host.nowMs()), () => {
      over.abort();
    });
    try {
      await this.#calls.revoke(over.signal);
    } catch (error) {
      if (!over.signal.aborted) throw error;
    } finally {
      cancel();
    }
  }

  /** Stops renewing the lease, which then expires after its TTL. */
  stop(): void {
    this.#cancelTimer?.();
    this.#isStopped = true;
    this.#renewal?.abort();
    this.#tell(false);
  }

  #schedule({ isFirst }: { readonly isFirst: boolean }): void {
    const nowMs = this.#host.nowMs();
    const usesGrid = this.ttlMs >= gridTtlMsMin;
    const latestShare = usesGrid ? gridRenewalShare : 1 / 3;
    // A random point from a quarter of the TTL on spreads out the leases that were granted together.
    const spread = isFirst || !usesGrid ? randomFloat(this.#host.random) * (latestShare - 1 / 4) : 0;
    let renewMs = this.#validUntilMs - (1 - latestShare + spread) * this.ttlMs;
    if (usesGrid) {
      const wallMs = (this.#host.wallMs?.() ?? nowMs) + renewMs - nowMs;
      renewMs += Math.floor((wallMs + earlyTimerMs) / gridMs) * gridMs - wallMs;
    }
    this.#cancelTimer = this.#host.setTimer(Math.max(0, renewMs - nowMs), () => {
      void this.#renew();
    });
  }

  async #renew(): Promise<void> {
    const sentMs = this.#host.nowMs();
    const remainingMs = this.#validUntilMs - sentMs;
    if (remainingMs <= 0) {
      this.#lose('the lease was not renewed in time');
      return;
    }
    const renewal = new AbortController();
    this.#renewal = renewal;
    const cancelExpiry = this.#host.setTimer(remainingMs, () => {
      renewal.abort();
    });
    let renewed = false;
    try {
      renewed = await this.#calls.keepAlive(renewal.signal, remainingMs);
    } catch (error) {
      if (error instanceof SkerryError && (error.code === 'LEASE_NOT_FOUND' || error.code === 'CLOSED'))
        this.#lose(error.message);
    }
    cancelExpiry();
    this.#renewal = null;
    if (this.#isStopped || this.#lost.signal.aborted) return;
    if (renewed) {
      this.#validUntilMs = sentMs + this.ttlMs;
      this.#schedule({ isFirst: false });
      this.#tell(true);
      return;
    }
    // The renewal failed, so retry soon, while the lease is still valid.
    const pauseMs = Math.min(this.ttlMs / 10, Math.max(0, this.#validUntilMs - this.#host.nowMs()));
    this.#cancelTimer = this.#host.setTimer(pauseMs, () => {
      void this.#renew();
    });
  }

  #lose(why: string): void {
    this.#cancelTimer?.();
    if (!this.#isStopped) this.#lost.abort(new SkerryError({ code: 'LEASE_NOT_FOUND', detail: why }));
    this.#tell(false);
  }

  #tell(renewed: boolean): void {
    if (!renewed) this.#calls.onEnded();
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const tell of waiting) tell(renewed);
  }
}
