import { SeededRandom, utf8Encode } from '@skerry/base';
import { SkerryError, type Runtime, type WatchBatch, type WatchedChange } from '@skerry/client';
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
    const client = {
      home: 'north',
      runtime: this.runtime,
      connection: {},
      close: () => Promise.resolve(),
      watch: (key: string, options: { prefix: boolean; signal: AbortSignal }) => this.#watch(key, options),
      lease: (_: number, { key }: { key: string }) => {
        this.#lease = new AbortController();
        const revoke = (): Promise<void> => Promise.resolve(this.set(key, null));
        return Promise.resolve({ id: 'lease', key, held: true, lost: this.#lease.signal, revoke, stop: () => {} });
      },
      set: (key: string, value: string) => {
        if (this.isCutOff) return new Promise((resolve) => setTimeout(resolve, 500, { valid: false }));
        this.writes.push(key);
        this.set(key, value);
        return Promise.resolve({ valid: true });
      },
    };
    return client as unknown as InstanceClient;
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
