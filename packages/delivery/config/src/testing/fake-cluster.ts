import { SeededRandom, utf8Encode } from '@skerry/base';
import { SkerryError, type Runtime, type SetOptions, type WatchBatch, type WatchedChange } from '@skerry/client';
import type { InstanceClient } from '../instance-types.ts';

type Event = WatchedChange<Uint8Array>;

interface Watch {
  readonly covers: (key: string) => boolean;
  readonly push: (batch: WatchBatch<Uint8Array> | SkerryError) => void;
}

/** A store with versions and leases, on the timers of vitest. A test decides the order of arrival by the order of its writes. */
export class FakeCluster {
  readonly entries = new Map<string, Event>();
  /** The keys that the client has written, in order. */
  readonly writes: string[] = [];
  readonly watches = new Set<Watch>();
  /** Writes of the client get no response. */
  isCutOff = false;
  /** Watches of these keys or prefixes fail. */
  isForbidden: (key: string, prefix: boolean) => boolean = () => false;
  /** The leases that were granted, by key. */
  readonly leases = new Map<string, { readonly region: string; readonly ttlMs: number; isRenewed: boolean }>();
  /** The regions that do not respond to writes. */
  readonly down = new Set<string>();
  /** The region that serves the client, whose home is `north`. */
  serving = 'north';
  /** The client's option of that name. */
  failover = true;
  /** How long a write takes. */
  latencyMs = 0;
  #lease = new AbortController();
  #clock = 100_000;
  readonly runtime: Runtime = {
    nowMs: () => Date.now(),
    setTimer: (delayMs, run) => {
      const timer = setTimeout(run, delayMs);
      return () => clearTimeout(timer);
    },
    random: new SeededRandom(1),
  };

  get client(): InstanceClient {
    const inRegion = (region: string): object => this.#clientOf(region, () => region);
    const client = this.#clientOf('north', () => this.serving);
    return Object.assign(client, { failover: this.failover, inRegion }) as unknown as InstanceClient;
  }

  #clientOf(home: string, serving: () => string): object {
    const down = this.down;
    const reach = async (region: string, signal?: AbortSignal): Promise<void> => {
      if (this.latencyMs > 0) await new Promise((resolve) => setTimeout(resolve, this.latencyMs));
      if (!down.has(region)) return;
      await new Promise((_, reject) =>
        signal?.addEventListener('abort', () => reject(new SkerryError({ code: 'ABORTED' }))),
      );
    };
    return {
      home,
      runtime: this.runtime,
      get connection() {
        return down.has(serving()) ? null : { region: serving() };
      },
      close: () => Promise.resolve(),
      watch: (key: string, options: { prefix: boolean; signal: AbortSignal }) => this.#watch(key, options),
      get: async (key: string) => {
        await reach(home);
        return { valid: true, version: this.entries.get(key)?.version ?? null };
      },
      list: async (prefix: string, { limit }: { limit: number }) => {
        await reach(home);
        const keys = [...this.entries.keys()].filter((key) => key.startsWith(prefix)).sort();
        return { entries: keys.slice(0, limit).map((key) => ({ key })) };
      },
      lease: async (ttlMs: number, { key, signal }: { key: string; signal?: AbortSignal }) => {
        await reach(home, signal);
        const record = { region: home, ttlMs, isRenewed: true };
        this.leases.set(key, record);
        const { signal: lost } = (this.#lease = new AbortController());
        return {
          id: key,
          key,
          held: true,
          lost,
          get remainingMs() {
            return lost.aborted ? 0 : ttlMs;
          },
          revoke: () => reach(home).then(() => this.set(key, null)),
          stop: () => (record.isRenewed = false),
        };
      },
      set: async (key: string, value: string, options: SetOptions) => {
        if (this.isCutOff) return new Promise((resolve) => setTimeout(resolve, 500, { valid: false }));
        await reach(options.consistent === false ? serving() : home, options.signal);
        this.writes.push(key);
        this.set(key, value);
        return { valid: true, version: this.entries.get(key)?.version };
      },
    };
  }

  set(key: string, value: string | null): void {
    const event = this.setUnseen(key, value);
    for (const watch of this.watches)
      if (watch.covers(key)) watch.push({ events: [event], cursor: 'c', region: 'north' });
  }

  /** Only {@link reset} shows the change. */
  setUnseen(key: string, value: string | null): Event {
    const event = { key, value: value === null ? null : utf8Encode(value), version: String(++this.#clock) };
    if (value === null) this.entries.delete(key);
    else this.entries.set(key, event);
    return event;
  }

  /** Every watch starts over, as after a failover to a region with these entries. */
  reset(entries = this.entries, behind = false): void {
    for (const watch of this.watches) watch.push({ ...stateOf(entries, watch), ...(behind && { behind }) });
  }

  loseLease(): void {
    this.#lease.abort(new SkerryError({ code: 'LEASE_NOT_FOUND' }));
  }

  async *#watch(
    target: string,
    { prefix, signal }: { prefix: boolean; signal: AbortSignal },
  ): AsyncGenerator<WatchBatch<Uint8Array>> {
    if (this.isForbidden(target, prefix)) throw new SkerryError({ code: 'FORBIDDEN' });
    const queue: Parameters<Watch['push']>[0][] = [];
    let wake = (): void => {};
    const watch: Watch = {
      covers: (key) => (prefix ? key.startsWith(target) : key === target),
      push: (batch) => {
        queue.push(batch);
        wake();
      },
    };
    const onAbort = (): void => watch.push(new SkerryError({ code: 'ABORTED' }));
    signal.addEventListener('abort', onAbort);
    if (signal.aborted) onAbort();
    watch.push(stateOf(this.entries, watch));
    this.watches.add(watch);
    try {
      for (;;) {
        const next = queue.shift();
        if (next instanceof SkerryError) throw next;
        if (next !== undefined) yield next;
        else await new Promise<void>((resolve) => void (wake = resolve));
      }
    } finally {
      this.watches.delete(watch);
      signal.removeEventListener('abort', onAbort);
    }
  }
}

function stateOf(entries: ReadonlyMap<string, Event>, { covers }: Watch): WatchBatch<Uint8Array> {
  const events = [...entries.values()].filter(({ key }) => covers(key));
  return { events, cursor: 'c', region: 'north', reset: 'last', resetBegins: true };
}
