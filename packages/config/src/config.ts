import type { Client, Runtime, SkerryError } from '@skerry/client';
import { CacheFile } from './cache-file.ts';
import type { Binding, Format, Raw } from './entries.ts';
import type { InstanceClient, InstanceProblem, RolloutOptions } from './instance-types.ts';
import { Instance } from './instance.ts';
import { judge, type Verdict } from './judge.ts';
import { bindingOf, Layers } from './layers.ts';
import { decodeMemory } from './memory.ts';
import { describeIssues, type ConfigIssue, type StandardSchema } from './schema.ts';
import { causeOf, followSource, messageOf } from './source.ts';
import type { Layered } from './stored-versions.ts';
import { passed, systemRuntime } from './timing.ts';
import { versionOf, type Version } from './version.ts';

/** The parts of a client that {@link bindConfig} uses. `home` is needed only for `{region}`. */
export type ConfigClient = Pick<Client, 'watch' | 'close'> &
  Partial<Pick<Client, 'watchWhole'>> & { readonly home?: string };
/**
 * A client, or a function that connects one. You remain responsible for closing a client that you pass. A function is
 * retried until it succeeds, and {@link Config.close} closes its client.
 */
export type ConfigSource = ConfigClient | (() => Promise<ConfigClient>);

/** Options for {@link bindConfig}. Specify exactly one of `key` and `prefix`. */
export interface ConfigOptions<T> {
  /** Binds one key. The schema receives its value, or undefined if the key does not exist. */
  readonly key?: string;
  /**
   * Binds all keys with this prefix. The schema receives an object with one property per key, without the prefix. In a
   * list, a key under a later prefix replaces the key of the same name under an earlier one. `{region}`, here and in
   * `key`, stands for the client's home region, also during a failover.
   */
  readonly prefix?: string | readonly string[];
  /** The schema that validates the configuration, such as a zod, valibot or arktype schema. */
  readonly schema: StandardSchema<T>;
  /** How register values are parsed. The default is `'json'`. */
  readonly format?: Format;
  /**
   * The path of a file that caches the last valid configuration, so that the application can start while the cluster is
   * unreachable. By default, there is no cache.
   */
  readonly cache?: string;
  /** Registers the binding as an instance that takes part in staged rollouts. This needs a complete client. */
  readonly rollout?: RolloutOptions;
  /** How long `bindConfig()` waits for the cluster before it tries the cache, in milliseconds. The default is 3000. */
  readonly startTimeoutMs?: number;
  /** Aborts `bindConfig()`. It has no effect once the configuration has loaded. */
  readonly signal?: AbortSignal;
  /** A listener as for {@link Config.onProblem}, which also receives the problems that occur during startup. */
  readonly onProblem?: (problem: ConfigProblem) => void;
}

/** A problem with loading or updating the configuration. */
export interface ConfigProblem {
  /**
   * The kind of problem.
   * - `invalid`: the stored values fail validation. The last valid configuration stays in effect.
   * - `behind`: the cluster returned older values than were read before, by this process or the one that wrote the cache,
   *   for example after the loss of a region. The newer values stay in effect. At startup also: the region may lack data.
   * - `reset`: such values are lost for good, for example after a restore from a backup, so the stored ones took their place.
   * - `empty`: all keys under the prefix were deleted.
   * - `unreachable`: the cluster is unreachable, rejects the access token, or did not respond in time at startup.
   * - `cache`: the cache file cannot be read or written.
   */
  readonly kind: 'invalid' | 'behind' | 'reset' | 'empty' | 'unreachable' | 'cache';
  /** A description of the problem. */
  readonly message: string;
  /** The validation issues. The list is empty unless `kind` is `invalid`. */
  readonly issues: readonly ConfigIssue[];
  /** The code of the client's error, such as `UNAUTHENTICATED`, if one caused the problem. */
  readonly code?: SkerryError['code'];
}

/** The error with which {@link bindConfig} rejects if neither the cluster nor the cache has a valid configuration. */
export class ConfigError extends Error {
  override readonly name = 'ConfigError';
  /** Why the configuration could not be loaded from the cluster. */
  readonly kind: ConfigProblem['kind'];
  /** The validation issues. The list is empty unless `kind` is `invalid`. */
  readonly issues: readonly ConfigIssue[];

  constructor({ kind, message, issues }: ConfigProblem) {
    super(message);
    this.kind = kind;
    this.issues = issues;
  }
}

const startTimeoutMsDefault = 3_000;

/**
 * Binds a key or a prefix to a schema, and keeps the configuration up to date. Resolves with the configuration from the
 * cluster. If that is invalid or does not arrive within `startTimeoutMs`, it falls back to the cache. Rejects with
 * {@link ConfigError} if neither has a valid configuration.
 */
export async function bindConfig<T>(source: ConfigSource, options: ConfigOptions<T>): Promise<Config<T>> {
  const config = new Config<T>(options, runtimeOf(source, options.rollout));
  await config.start(source, options);
  return config;
}

function runtimeOf(source: ConfigSource, rollout: RolloutOptions | undefined): Runtime {
  if (rollout === undefined) return systemRuntime;
  return rollout.runtime ?? (typeof source === 'function' ? systemRuntime : asInstanceClient(source).runtime);
}

function asInstanceClient(client: ConfigClient): InstanceClient {
  if (!('lease' in client && 'runtime' in client)) throw new TypeError('the option rollout requires a complete client');
  return client as InstanceClient;
}

/** A configuration that updates as its keys change. It always holds the last value that passed validation. */
export class Config<T> {
  readonly #binding: Binding;
  readonly #schema: StandardSchema<T>;
  readonly #format: Format;
  readonly #cache: CacheFile | null;
  readonly #ended = new AbortController();
  readonly #changeListeners = new Set<(value: T) => void>();
  readonly #problemListeners = new Set<(problem: ConfigProblem) => void>();
  #good: {
    readonly value: T;
    readonly origin: 'store' | 'cache';
    readonly savedMs: number;
    readonly digest: string;
  } | null = null;
  /** Why what is in the store is not what `value` has. */
  #problem: ConfigProblem | null = null;
  readonly #layers: Layers;
  readonly #runtime: Runtime;
  /** With the option `rollout`, the instance decides which values are validated, used and cached. */
  readonly #instance: Instance<T> | null;
  /** The last problem that the instance found with stored values. */
  #invalid: ConfigProblem | null = null;
  /** The cluster has shown a state that was not marked `behind`. */
  #hasSeenAll = false;
  /** The cache was consulted, and holds no values. */
  #isCacheEmpty = false;
  #following: Promise<void> = Promise.resolve();

  /** @internal Use {@link bindConfig} to create a configuration. */
  constructor({ key, prefix, schema, format = 'json', cache, rollout, onProblem }: ConfigOptions<T>, runtime: Runtime) {
    this.#binding = bindingOf(key, prefix);
    this.#layers = new Layers(this.#binding, { runtime, onNotice: (notice) => this.#tell({ ...notice, issues: [] }) });
    this.#runtime = runtime;
    this.#instance = rollout === undefined ? null : this.#newInstance(rollout);
    this.#schema = schema;
    this.#format = format;
    this.#cache = cache === undefined ? null : new CacheFile(cache, this.#binding, runtime);
    if (onProblem !== undefined) this.#problemListeners.add(onProblem);
  }

  /** The last valid configuration. */
  get value(): T {
    if (this.#good === null) throw new Error('the configuration has not been loaded yet');
    return this.#good.value;
  }

  /** `store` if this process read the value from the cluster, or `cache` if it came from the cache file. */
  get origin(): 'store' | 'cache' {
    return this.#good?.origin ?? 'cache';
  }

  /** When the value was read from the cluster and validated, in milliseconds since the Unix epoch. */
  get savedMs(): number {
    return this.#good?.savedMs ?? 0;
  }

  /** Why the value may differ from what the cluster holds, or null if no problem is known. */
  get problem(): ConfigProblem | null {
    return this.#problem;
  }

  /** Calls `listener` with each new value. Returns a function that removes the listener. */
  onChange(listener: (value: T) => void): () => void {
    this.#changeListeners.add(listener);
    return () => {
      this.#changeListeners.delete(listener);
    };
  }

  /** Calls `listener` with each problem. Returns a function that removes the listener. */
  onProblem(listener: (problem: ConfigProblem) => void): () => void {
    this.#problemListeners.add(listener);
    return () => {
      this.#problemListeners.delete(listener);
    };
  }

  /**
   * Yields the current value and then each new value. A slow reader skips to the latest value. The iteration stops when
   * `signal` aborts or `close()` is called.
   */
  async *watch({ signal }: { readonly signal?: AbortSignal } = {}): AsyncGenerator<T, void, undefined> {
    const ends = AbortSignal.any([this.#ended.signal, ...(signal === undefined ? [] : [signal])]);
    let given: unknown = Symbol('nothing yet');
    let wake: () => void = () => {};
    const stop = this.onChange(() => wake());
    const onEnd = (): void => wake();
    ends.addEventListener('abort', onEnd);
    try {
      while (!ends.aborted) {
        if (this.#good !== null && this.#good.value !== given) {
          given = this.#good.value;
          yield this.#good.value;
          continue;
        }
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
      }
    } finally {
      stop();
      ends.removeEventListener('abort', onEnd);
    }
  }

  /** Stops updating, and keeps the last value, unless that is a rollout's candidate. If the source was a function, this also closes its client. */
  async close(): Promise<void> {
    this.#ended.abort();
    // The instance must learn of the stop before its watches end, which would look like a failure.
    await Promise.all([this.#instance?.close(), this.#following]);
    await this.#cache?.close();
  }

  /** @internal */
  async start(
    source: ConfigSource,
    { startTimeoutMs = startTimeoutMsDefault, signal }: ConfigOptions<T>,
  ): Promise<void> {
    signal?.throwIfAborted();
    const onAbort = (): void => this.#ended.abort();
    signal?.addEventListener('abort', onAbort, { once: true });
    // This precedes the timeout, so that the client's home region is known when the cached values are checked against it.
    if (this.#cache !== null) {
      // A cache that cannot be read is reported only when its values are needed.
      const cached = await this.#cache.read().catch(() => null);
      this.#layers.memory = cached && decodeMemory(cached.memory ?? '', cached.entries);
    }
    const late = new AbortController();
    const first = new Promise<void>((resolve) => {
      this.#following = this.#follow(source, resolve);
      void this.#following.then(resolve);
      void passed(this.#runtime, startTimeoutMs, late.signal).then(resolve);
    });
    await first;
    late.abort();
    signal?.removeEventListener('abort', onAbort);
    signal?.throwIfAborted();
    if (this.#good !== null) return;
    const problem = this.#problem ?? {
      kind: 'unreachable',
      message: `the cluster did not respond within ${startTimeoutMs} ms`,
      issues: [],
    };
    if (this.#problem === null) this.#report(problem);
    await this.#takeCached();
    if (this.#has()) return;
    await this.close();
    throw new ConfigError(problem);
  }

  #has(): boolean {
    return this.#good !== null;
  }

  /** Reads the store until it is closed. `settled`: what is there has been looked at for the first time. */
  async #follow(source: ConfigSource, settled: () => void): Promise<void> {
    const { signal } = this.#ended;
    const instance = this.#instance;
    const follow = (client: ConfigClient, succeeded: () => void): Promise<void> => {
      const watch = (register?: () => void): Promise<void> =>
        this.#layers.follow(client, {
          signal,
          onState: async (state) => {
            const isUsed = await this.#judge(state);
            succeeded();
            settled();
            if (isUsed && (state.isTrusted || this.#hasSeenAll)) register?.();
          },
        });
      return instance === null ? watch() : instance.during(asInstanceClient(client), watch);
    };
    const onError = (error: unknown): void => this.#report({ kind: 'unreachable', issues: [], ...causeOf(error) });
    await followSource(source, { runtime: this.#runtime, signal, follow, onError });
    await instance?.close();
  }

  /** Resolves with false if the cached configuration stays in effect instead. */
  async #judge(state: Layered): Promise<boolean> {
    const { version, isBehind, isTrusted, region } = state;
    if (this.#good === null && (!isTrusted || isBehind)) await this.#takeCached();
    // A cache without a memory has no versions to compare with.
    if (!isTrusted && this.#good?.origin === 'cache' && !this.#isCacheEmpty) {
      this.#reportBehind(`${region} ${isBehind ? 'may lack data' : 'has no values'}; keeping the cached configuration`);
      return false;
    }
    this.#hasSeenAll ||= !isBehind;
    if (this.#instance !== null) {
      await this.#instance.take(state);
      if (this.#instance.failure === null) this.#noteValid(state);
      else this.#problem = this.#invalid;
      return true;
    }
    const result = await this.#validate(version.entries);
    if ('issues' in result) this.#report(invalid(result.issues));
    else {
      if (this.#cache !== null) await this.#save(version);
      this.#noteValid(state);
      this.#use(result.value, version.digest);
    }
    return true;
  }

  #noteValid({ gap, region }: Layered): void {
    const kept = this.#good?.origin === 'cache' ? '; keeping the cached configuration' : '';
    const message = gap ?? (this.#hasSeenAll ? null : `${region} may lack data${kept}`);
    if (message === null) this.#problem = null;
    else this.#reportBehind(message);
  }

  #use(validated: T, digest: string): void {
    const isNew = this.#good?.digest !== digest;
    // A node that may lack data does not confirm the cached values.
    if (!isNew && !this.#hasSeenAll) return;
    const value = isNew ? validated : (this.#good?.value ?? validated);
    this.#good = { value, origin: 'store', savedMs: Date.now(), digest };
    // What a listener throws is its own failure, and not one of the store.
    if (isNew) for (const listener of this.#changeListeners) queueMicrotask(() => listener(value));
  }

  #newInstance(options: RolloutOptions): Instance<T> {
    const check = async ({ entries, rollout }: Version): Promise<T> => {
      const result = await this.#validate(entries);
      if ('value' in result) return result.value;
      const problem = invalid(result.issues);
      if (rollout === null) this.#report((this.#invalid = problem));
      // The reason is shown on other people's screens, and the errors of JSON.parse quote the value.
      throw new Error(problem.message.replace(/Unexpected token .*? is not valid JSON/gs, 'not valid JSON'));
    };
    const activate = async (version: Version, value: T): Promise<void> => {
      if (version.digest === this.#good?.digest) return;
      if (version.rollout === null && this.#cache !== null) await this.#save(version);
      this.#use(value, version.digest);
    };
    const keep = async (version: Version): Promise<void> => {
      if (this.#problem?.kind === 'invalid') this.#problem = null;
      if (version.digest === this.#good?.digest) this.#use(this.value, version.digest);
      if (this.#cache !== null) await this.#save(version);
    };
    const onProblem = ({ kind, ...problem }: InstanceProblem): void => {
      if (kind !== 'check') this.#tell({ kind: kind === 'report' ? 'unreachable' : 'invalid', issues: [], ...problem });
    };
    return new Instance(
      { ...options, runtime: this.#runtime },
      { check, activate, keep, onProblem, isCheckFinal: true, isStopAlwaysClean: true },
    );
  }

  #validate(entries: ReadonlyMap<string, Raw>): Promise<Verdict<T>> {
    return judge({ binding: this.#binding, format: this.#format, schema: this.#schema }, entries);
  }

  async #takeCached(): Promise<void> {
    const cache = this.#cache;
    if (cache === null) return;
    try {
      const cached = await cache.read();
      // The store may have come meanwhile.
      if (cached === null || this.#good !== null) return;
      const home = this.#layers.region;
      if (home !== null && cached.home !== home)
        throw new Error(`${cache.path} caches the configuration of another region than ${home}`);
      const result = await this.#validate(cached.entries);
      if ('issues' in result)
        throw new Error(`the cached configuration in ${cache.path} is invalid: ${describeIssues(result.issues)}`);
      const version = { ...versionOf(cached.entries), memory: () => cached.memory ?? '' };
      this.#good ??= { value: result.value, origin: 'cache', savedMs: cached.savedMs, digest: version.digest };
      this.#isCacheEmpty = cached.entries.size === 0;
      this.#instance?.seed(version, result.value);
    } catch (error) {
      this.#tell({ kind: 'cache', message: messageOf(error), issues: [] });
    }
  }

  /** Stored values are saved before they are used, so that a crash cannot take the application back to older ones (I24). */
  async #save(version: Version): Promise<void> {
    // A node that may lack data neither confirms the cached values, nor shows that there are none.
    if (!this.#hasSeenAll && (version.entries.size === 0 || version.digest === this.#good?.digest)) return;
    const onError = (error: unknown): void => this.#tell({ kind: 'cache', message: messageOf(error), issues: [] });
    await this.#cache?.save(version, { home: this.#layers.region, onError });
  }

  #reportBehind(message: string): void {
    if (this.#problem?.message !== message) this.#report({ kind: 'behind', message, issues: [] });
  }

  #report(problem: ConfigProblem): void {
    this.#problem = problem;
    this.#tell(problem);
  }

  #tell(problem: ConfigProblem): void {
    for (const listener of this.#problemListeners) queueMicrotask(() => listener(problem));
  }
}

function invalid(issues: readonly ConfigIssue[]): ConfigProblem {
  return { kind: 'invalid', message: `the configuration is invalid: ${describeIssues(issues)}`, issues };
}
