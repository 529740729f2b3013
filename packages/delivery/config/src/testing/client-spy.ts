import type { Client, Lease, Runtime, WholeBatch, WholeWatch } from '@skerry/client';
import { proxyOf } from '@skerry/testing/internal';
import { aborted } from '../timing.ts';

/** Records how a binding uses a client, including the clients that `inRegion` returns. */
export class ClientSpy {
  /** The client to give to the binding. */
  readonly client: Client;
  /** The acknowledged writes, in order. */
  readonly writes: { readonly key: string; readonly value: string | Uint8Array }[] = [];
  /** The granted leases, in order. */
  readonly leases: { readonly lease: Lease; readonly region: string }[] = [];
  /** The keys or prefixes of each open watch. */
  readonly watches: Set<readonly string[]> = new Set();
  /** The pending timers of the binding, without the client's own. */
  readonly timers: Set<() => void> = new Set();
  /** Runs before a watch of these keys or prefixes delivers a batch. It can delay the batch, or fail the watch. */
  beforeBatch: (targets: readonly string[]) => void | Promise<void> = () => {};

  constructor(db: Client) {
    this.client = proxyOf(this.#spyOn(db), {
      runtime: this.#countTimers(db.runtime),
      inRegion: (region) => this.#spyOn(db.inRegion(region) as Client),
      watchWhole: (targets, options) => {
        const watch = db.watchWhole(targets, options);
        return withBatches(watch, this.#follow(watch, [...targets], options?.signal));
      },
    });
  }

  /** Delays the batches of the watches of this key or prefix, until the returned function is called. */
  delayWatchesOf(target: string): () => void {
    let resume = (): void => {};
    const resumed = new Promise<void>((resolve) => void (resume = resolve));
    this.beforeBatch = (targets) => (targets.includes(target) ? resumed : undefined);
    return resume;
  }

  /** Fails the next watch that has a batch to deliver. */
  failNextBatch(error: Error): void {
    this.beforeBatch = () => {
      this.beforeBatch = () => {};
      throw error;
    };
  }

  #spyOn(db: Client): Client {
    return proxyOf(db, {
      watch: (key, options) => this.#follow(db.watch(key, options), [key], options?.signal),
      set: async (key, value, options) => {
        const response = await db.set(key, value, options);
        if (response.valid) this.writes.push({ key, value });
        return response;
      },
      lease: async (...args) => {
        const lease = await db.lease(...args);
        this.leases.push({ lease, region: db.home });
        return lease;
      },
    });
  }

  async *#follow<Batch>(
    batches: AsyncIterable<Batch>,
    targets: readonly string[],
    signal?: AbortSignal,
  ): AsyncGenerator<Batch, void, undefined> {
    this.watches.add(targets);
    try {
      for await (const batch of batches) {
        const delay = this.beforeBatch(targets);
        if (delay !== undefined) {
          await Promise.race(signal === undefined ? [delay] : [delay, aborted(signal)]);
          signal?.throwIfAborted();
        }
        yield batch;
      }
    } finally {
      this.watches.delete(targets);
    }
  }

  #countTimers({ nowMs, random, setTimer }: Runtime): Runtime {
    return {
      nowMs,
      random,
      setTimer: (delayMs, run) => {
        const cancel = (): void => {
          this.timers.delete(cancel);
          clear();
        };
        const clear = setTimer(delayMs, () => {
          this.timers.delete(cancel);
          run();
        });
        this.timers.add(cancel);
        return cancel;
      },
    };
  }
}

/** Returns a watch with the session of `watch`, which delivers `batches`. */
export function withBatches(watch: WholeWatch, batches: AsyncGenerator<WholeBatch, void, undefined>): WholeWatch {
  return {
    get token() {
      return watch.token;
    },
    acceptLoss: () => watch.acceptLoss(),
    [Symbol.asyncIterator]: () => batches,
  };
}
