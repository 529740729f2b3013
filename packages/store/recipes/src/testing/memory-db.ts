import { equalBytes, utf8Decode, utf8Encode } from '@skerry/base';
import { SkerryError, type Client } from '@skerry/client';

type Value = string | Uint8Array | null;

/**
 * An in-memory fake of the client methods that recipes use. Calls yield before they act, so that concurrent calls can
 * race.
 */
export class MemoryDb {
  readonly #entries = new Map<string, { value: Uint8Array; version: number; lease: string | null }>();
  readonly #leases = new Map<string, { readonly lost: AbortController; tell: (renewed: boolean) => void }>();
  readonly #watchers = new Set<() => void>();
  #version = 0;
  #leaseCount = 0;
  /** True if the region does not respond. */
  isAway = false;
  /** If false, watches are rejected. */
  canWatch = true;
  /** The number of open watches. */
  watchCount = 0;

  /** This fake, typed as the client that a recipe takes. */
  get client(): Pick<Client, 'get' | 'swap' | 'watch' | 'lease'> {
    return this as unknown as Pick<Client, 'get' | 'swap' | 'watch' | 'lease'>;
  }

  async get(key: string, options: { as?: 'text' | 'bytes'; signal?: AbortSignal } = {}): Promise<object> {
    await (this.isAway ? aborted(options.signal) : Promise.resolve());
    return this.#answer(key, options.as ?? 'text', { valid: true });
  }

  async swap(
    key: string,
    newValue: Value,
    oldValue: Value,
    { lease = null, signal }: { lease?: string | null; signal?: AbortSignal } = {},
  ): Promise<object> {
    await (this.isAway ? aborted(signal) : Promise.resolve());
    const form = newValue instanceof Uint8Array || oldValue instanceof Uint8Array ? 'bytes' : 'text';
    if (lease !== null && !this.#leases.has(lease)) throw new SkerryError({ code: 'LEASE_NOT_FOUND' });
    const current = this.#entries.get(key)?.value ?? null;
    const expected = oldValue === null ? null : toBytes(oldValue);
    const equal = current === null || expected === null ? current === expected : equalBytes(current, expected);
    if (!equal) return this.#answer(key, form, { valid: false, outcome: 'refused' });
    this.#write(key, newValue === null ? null : toBytes(newValue), lease);
    return this.#answer(key, form, { valid: true, outcome: 'applied' });
  }

  async *watch(key: string, options: { signal?: AbortSignal } = {}): AsyncGenerator<object> {
    if (!this.canWatch) throw new SkerryError({ code: 'OVERLOADED' });
    this.watchCount++;
    try {
      yield* this.#changes(key, options);
    } finally {
      this.watchCount--;
    }
  }

  async *#changes(key: string, { signal }: { signal?: AbortSignal }): AsyncGenerator<object> {
    let seen = -1;
    for (let first = true; ; first = false) {
      const entry = this.#entries.get(key);
      const version = entry?.version ?? 0;
      const events =
        entry === undefined && first
          ? []
          : [
              {
                key,
                value: entry === undefined ? null : utf8Decode(entry.value),
                version: text(entry?.version ?? this.#version),
              },
            ];
      if (version !== seen) yield { events, cursor: text(this.#version), ...(first ? { reset: 'last' } : {}) };
      seen = version;
      if ((this.#entries.get(key)?.version ?? 0) !== seen) continue;
      await new Promise<void>((resolve) => {
        const wake = (): void => {
          signal?.removeEventListener('abort', wake);
          resolve();
        };
        this.#watchers.add(wake);
        signal?.addEventListener('abort', wake);
        if (signal?.aborted === true) wake();
      });
      if (signal?.aborted === true) await aborted(signal);
    }
  }

  async lease(ttlMs: number, { key }: { key: string }): Promise<object> {
    await Promise.resolve();
    const id = `lease-${++this.#leaseCount}`;
    const lost = new AbortController();
    const entry = { lost, tell: (_: boolean): void => {} };
    this.#leases.set(id, entry);
    return {
      id,
      key,
      ttlMs,
      lost: lost.signal,
      stop: () => {
        entry.tell(false);
      },
      renewed: async () =>
        new Promise<boolean>((resolve) => {
          entry.tell = resolve;
        }),
      revoke: async () => {
        await Promise.resolve();
        this.expire(id);
      },
      remainingMs: ttlMs,
      get held() {
        return !lost.signal.aborted;
      },
    };
  }

  /** Expires the lease and deletes its attached keys, without notifying the lease holder. */
  expire(id: string): void {
    this.#leases.delete(id);
    for (const [key, entry] of this.#entries) if (entry.lease === id) this.#write(key, null, null);
  }

  /** Aborts the lease's `lost` signal, as the client does when the lease may have expired. */
  lose(id: string): void {
    this.#leases.get(id)?.lost.abort(new SkerryError({ code: 'LEASE_NOT_FOUND' }));
  }

  renew(id: string): void {
    this.#leases.get(id)?.tell(true);
  }

  /** Simulates a merge in which the write of another region wins. */
  merge(key: string, value: string | null): void {
    this.#write(key, value === null ? null : utf8Encode(value), null);
  }

  get leaseIds(): string[] {
    return [...this.#leases.keys()];
  }

  #write(key: string, value: Uint8Array | null, lease: string | null): void {
    const version = ++this.#version;
    if (value === null) this.#entries.delete(key);
    else this.#entries.set(key, { value, version, lease });
    const watchers = [...this.#watchers];
    this.#watchers.clear();
    for (const wake of watchers) wake();
  }

  #answer(key: string, form: 'text' | 'bytes', rest: object): object {
    const entry = this.#entries.get(key);
    const value = entry === undefined ? null : form === 'bytes' ? entry.value : utf8Decode(entry.value);
    return { timeout: false, value, version: entry === undefined ? null : text(entry.version), ...rest };
  }
}

async function aborted(signal: AbortSignal | undefined): Promise<never> {
  return new Promise((_, reject) => {
    const abort = (): void => {
      reject(new SkerryError({ code: 'ABORTED' }));
    };
    if (signal?.aborted === true) abort();
    else signal?.addEventListener('abort', abort, { once: true });
  });
}

function toBytes(value: string | Uint8Array): Uint8Array {
  return typeof value === 'string' ? utf8Encode(value) : value;
}

function text(version: number): string {
  return version.toString(16).padStart(28, '0');
}
