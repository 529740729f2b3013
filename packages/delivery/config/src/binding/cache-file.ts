import type { Runtime } from '@skerry/client';
import { readCache, writeCache, type Cached, type Kept } from './cache.ts';
import type { Binding } from '../values/entries.ts';
import { backoffMs, waitAtMost } from '../timing.ts';
import type { Version } from '../values/version.ts';

/** A stalled disk delays a new configuration for at most this long. */
const writeWaitMsMax = 1_000;

interface SaveOptions {
  /** The region that `{region}` stands for. */
  readonly home: string | null;
  readonly onError: (error: unknown) => void;
}

/** The cache of one binding. Writes run one at a time, and only the latest version is written. A failed write is retried with a backoff. */
export class CacheFile {
  readonly path: string;
  readonly #binding: Binding;
  readonly #runtime: Runtime;
  /** The version that was saved last, or is being saved. */
  #latest: Version | null = null;
  #written: Promise<void> = Promise.resolve();
  #cancelRetry: () => void = () => {};

  constructor(path: string, binding: Binding, runtime: Runtime) {
    this.path = path;
    this.#binding = binding;
    this.#runtime = runtime;
  }

  read(): Promise<Cached | null> {
    return readCache(this.path, this.#binding);
  }

  async save(version: Version, options: SaveOptions): Promise<void> {
    if (version === this.#latest) return;
    this.#latest = version;
    this.#enqueue(version, options, 0);
    await waitAtMost(this.#runtime, writeWaitMsMax, this.#written);
  }

  /** Resolves when the last write has ended. */
  async close(): Promise<void> {
    await this.#written;
    this.#cancelRetry();
  }

  #enqueue(version: Version, options: SaveOptions, retries: number): void {
    const write = async (): Promise<void> => {
      if (version !== this.#latest) return;
      this.#cancelRetry();
      const entries = version.entries as ReadonlyMap<string, Kept>;
      await writeCache(this.path, this.#binding, {
        savedMs: Date.now(),
        home: options.home,
        entries,
        memory: version.memory(),
      });
    };
    this.#written = this.#written.then(write).catch((error: unknown) => {
      if (retries === 0) options.onError(error);
      this.#cancelRetry = this.#runtime.setTimer(backoffMs(retries), () =>
        this.#enqueue(version, options, retries + 1),
      );
    });
  }
}
