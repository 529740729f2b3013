import { compactVerify, createLocalJWKSet } from 'jose';
import { withPoolThread } from '../../runtime/thread-pool.ts';
import { algorithms, type Jwt } from './jwt.ts';
import type { SigningKeyCache } from './signing-key-cache.ts';
import type { IssuerRecord, SigningKey } from './records.ts';
import type { CancelTimer, NodeRuntime } from '../../runtime/runtime.ts';

export interface KeysHost {
  readonly nowMs: () => number;
  readonly setTimer: NodeRuntime['setTimer'];
  readonly fetchKeys: (issuer: IssuerRecord, signal: AbortSignal) => Promise<readonly SigningKey[]>;
  readonly cache: Pick<SigningKeyCache, 'read' | 'save'>;
  /** Called when fetching begins to fail, fails in another way, or works again (`failure` is null). */
  readonly onFailure: (issuer: string, failure: string | null) => void;
}

const keepKeysMsDefault = 7 * 86_400_000;
const refreshEveryMs = 600_000;
const retryEveryMs = 30_000;
/** Tokens with unknown keys can cause this many fetches in a row, and then one per interval. */
const demandBurst = 3;
const demandEveryMs = 10_000;

interface Key {
  readonly id: string | undefined;
  readonly resolve: ReturnType<typeof createLocalJWKSet>;
}

/** The signing keys of one issuer on one node. It refreshes them periodically and on demand, and keeps the last ones during an outage. */
export class IssuerKeys {
  readonly #name: string;
  readonly #record: IssuerRecord;
  readonly #host: KeysHost;
  readonly #stopped = new AbortController();
  /** By fingerprint. */
  #keys: ReadonlyMap<string, Key> = new Map();
  #fetchedMs: number | null = null;
  #fetch: Promise<void> | null = null;
  #cancelTimer: CancelTimer | undefined;
  /** The time at which the whole burst of fetches is available again. */
  #burstRefilledAtMs = 0;
  #isFetchDeferred = false;
  /** Why the last fetch failed; null if it succeeded. */
  failure: string | null = null;

  constructor(name: string, record: IssuerRecord, host: KeysHost) {
    this.#name = name;
    this.#record = record;
    this.#host = host;
    if (record.jwks !== undefined) {
      this.#setKeys(record.jwks.keys);
      return;
    }
    const cached = host.cache.read(name);
    if (cached?.url === record.url) {
      this.#setKeys(cached.jwks.keys);
      this.#fetchedMs = cached.fetchedMs;
    }
    void this.#refresh();
  }

  /** The node trusts its keys until this time. */
  get usableUntilMs(): number {
    if (this.#record.jwks !== undefined) return Infinity;
    return this.#fetchedMs === null ? 0 : this.#fetchedMs + (this.#record.keepKeysMs ?? keepKeysMsDefault);
  }

  /** Whether the key with this fingerprint is still trusted. */
  has(fingerprint: string): boolean {
    return this.#keys.has(fingerprint) && this.#host.nowMs() < this.usableUntilMs;
  }

  /** The fingerprint of the trusted key that signed the token; null if none did. */
  async signerOf({ text, keyId }: Jwt): Promise<string | null> {
    for (const [fingerprint, { id, resolve }] of this.#keys) {
      if ((keyId !== undefined && id !== keyId) || !this.has(fingerprint)) continue;
      const verified = await withPoolThread(() => compactVerify(text, resolve, { algorithms })).catch(() => null);
      if (verified !== null) return fingerprint;
    }
    return null;
  }

  /**
   * Fetches the keys unless they include `keyId`. Above the rate limit it resolves immediately, and fetches as soon as
   * the limit allows.
   */
  async fetchIfUnknown(keyId: string | undefined): Promise<void> {
    // A fetch that is in progress may have begun before the key was published.
    if (!this.#hasKeyId(keyId)) await this.#fetch;
    if (this.#hasKeyId(keyId) || this.#record.jwks !== undefined) return;
    if (this.#fetch !== null) return this.#fetch;
    if (this.#isFetchDeferred) return;
    const nowMs = this.#host.nowMs();
    // The upper bound keeps a clock that was set back from blocking fetches.
    const refilledAtMs = Math.min(Math.max(this.#burstRefilledAtMs, nowMs), nowMs + demandBurst * demandEveryMs);
    this.#burstRefilledAtMs = refilledAtMs + demandEveryMs;
    const waitMs = this.#burstRefilledAtMs - demandBurst * demandEveryMs - nowMs;
    if (waitMs <= 0) return this.#refresh();
    this.#isFetchDeferred = true;
    this.#refreshAfter(waitMs);
  }

  /** Resolves when no fetch is in progress. */
  async untilFetched(): Promise<void> {
    await this.#fetch;
  }

  stop(): void {
    this.#stopped.abort();
    this.#cancelTimer?.();
  }

  #hasKeyId(keyId: string | undefined): boolean {
    return (
      keyId !== undefined && [...this.#keys].some(([fingerprint, { id }]) => id === keyId && this.has(fingerprint))
    );
  }

  #setKeys(keys: readonly SigningKey[]): void {
    this.#keys = new Map(
      keys.map((key) => [JSON.stringify(key), { id: key.kid, resolve: createLocalJWKSet({ keys: [key] }) }]),
    );
  }

  #refresh(): Promise<void> {
    this.#cancelTimer?.();
    this.#isFetchDeferred = false;
    return (this.#fetch ??= this.#host.fetchKeys(this.#record, this.#stopped.signal).then(
      (keys) => this.#onFetched(keys, null),
      (error: unknown) => this.#onFetched(null, (error as Error).message),
    ));
  }

  #onFetched(keys: readonly SigningKey[] | null, failure: string | null): void {
    this.#fetch = null;
    if (this.#stopped.signal.aborted) return;
    if (keys !== null) {
      this.#setKeys(keys);
      this.#fetchedMs = this.#host.nowMs();
      this.#host.cache.save(this.#name, { url: this.#record.url, fetchedMs: this.#fetchedMs, jwks: { keys } });
    }
    if (failure !== this.failure) this.#host.onFailure(this.#name, failure);
    this.failure = failure;
    this.#refreshAfter(keys === null ? retryEveryMs : refreshEveryMs);
  }

  #refreshAfter(delayMs: number): void {
    this.#cancelTimer?.();
    if (!this.#stopped.signal.aborted) this.#cancelTimer = this.#host.setTimer(delayMs, () => void this.#refresh());
  }
}
