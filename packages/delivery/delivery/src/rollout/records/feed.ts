import { timerMsMax } from '@skerry/base';
import { SkerryError, type WatchBatch } from '@skerry/client';
import { recordKey } from '@skerry/delivery-records';
import { RolloutRecords, type Stored, type StoredKeys } from './records.ts';
import { sleep, type RolloutStore } from './store.ts';

/** A reader sees the changes of this interval together, so that its cost does not grow with the number of reports. */
const batchMs = 100;
/** Evaluating a batch takes time for each instance, so the interval grows in fleets of more than a thousand instances. */
const batchMsPerInstance = 0.1;

/** Follows the records of a prefix, and the stored values of some of its keys. */
export class RolloutFeed {
  readonly records: RolloutRecords;
  readonly #store: RolloutStore;
  readonly #values = new Map<string, Stored>();
  readonly #stop = new AbortController();
  /** The watches that are delivering their state, which is incomplete until they finish. */
  readonly #loading = new Set<string>();
  #region: string | null = null;
  #hasChanged = false;
  #failure: Error | null = null;
  #wake: (() => void) | null = null;

  constructor(store: RolloutStore, keys: ReadonlySet<string> = new Set()) {
    const { prefix, options } = store;
    this.#store = store;
    this.records = new RolloutRecords(prefix);
    if (options.signal?.aborted === true) this.close();
    options.signal?.addEventListener('abort', () => this.close(), { once: true, signal: this.#stop.signal });
    for (const kind of ['rollout', 'report'] as const)
      this.#follow(recordKey(kind, prefix), this.records.stored, (key, stored) => this.records.take(key, stored));
    if (keys.size === 0) return;
    this.#follow(prefix, this.#values, (key, stored) => {
      if (stored === null) this.#values.delete(key);
      else if (keys.has(key)) this.#values.set(key, stored);
    });
  }

  get isLoaded(): boolean {
    return this.#loading.size === 0;
  }

  get storedKeys(): StoredKeys {
    return { region: this.#region, values: this.#values };
  }

  /** Waits for a change, but not much longer than `waitMs`. Rejects if a watch has failed or the feed is closed. */
  async changed(waitMs: number): Promise<void> {
    const { db } = this.#store;
    if (!this.#hasChanged && this.#failure === null) {
      const woken = new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      const cancel = db.runtime.setTimer(Math.max(0, Math.min(waitMs, timerMsMax)), () => this.wake());
      await woken;
      cancel();
    }
    if (this.#failure !== null) throw this.#failure;
    await sleep(db, Math.max(batchMs, batchMsPerInstance * this.records.reports.size), this.#stop.signal);
    this.#hasChanged = false;
  }

  /** Ends the present or next wait. */
  wake(): void {
    this.#hasChanged = true;
    this.#wake?.();
  }

  /** Makes the present wait and all later ones reject. The records stay up to date. */
  fail(error: Error): void {
    this.#failure ??= error;
    this.wake();
  }

  close(): void {
    this.#failure ??= new SkerryError({ code: 'ABORTED' });
    this.#stop.abort();
    this.wake();
  }

  #follow(under: string, known: ReadonlyMap<string, Stored>, take: (key: string, stored: Stored | null) => void): void {
    const onBatch = ({ events, reset, resetBegins, region }: WatchBatch<Uint8Array>): void => {
      this.#region = region;
      if (resetBegins === true) for (const key of known.keys()) if (key.startsWith(under)) take(key, null);
      for (const { key, value, version } of events)
        take(key, value === null ? null : { value: value ?? null, version });
      if (reset === 'more') this.#loading.add(under);
      else this.#loading.delete(under);
      if (events.length > 0 || reset === 'last') this.wake();
    };
    const watch = async (): Promise<void> => {
      const options = { prefix: true, cursor: '', as: 'bytes', signal: this.#stop.signal } as const;
      for await (const batch of this.#store.db.watch(under, options)) onBatch(batch);
    };
    this.#loading.add(under);
    watch().catch((error: Error) => this.fail(error));
  }
}
