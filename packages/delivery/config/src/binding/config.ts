import { checkOptions, interruptible, messageOf } from '@skerry/base';
import type { Runtime } from '@skerry/client';
import { passed } from '@skerry/recipes/copy';
import { checkConfigOptions } from './option-names.ts';
import { CacheFile } from './cache-file.ts';
import {
  ConfigError,
  type ConfigClient,
  type ConfigOptions,
  type ConfigProblem,
  type ConfigSource,
  type ConfigVersion,
} from './config-types.ts';
import type { InstanceClient, InstanceProblem, RolloutOptions } from '../instance-types.ts';
import { Instance } from '../instance/instance.ts';
import { bindingOf, Layers } from '../values/layers.ts';
import { decodeMemory, savedKeyVersion } from '../values/memory.ts';
import { causeOf, followSource } from '../source.ts';
import type { Layered } from '../values/stored-versions.ts';
import { backoffMs, systemRuntime } from '../timing.ts';
import { Validator, type Invalid, type Valid } from './validator.ts';
import { versionOf, type Version } from '../values/version.ts';

const startTimeoutMsDefault = 3_000;
const decryptTimeoutMsDefault = 30_000;

/**
 * Binds a key or a prefix to a schema, and keeps the configuration up to date. Resolves with the configuration from the
 * cluster. If that is invalid or does not arrive within `startTimeoutMs`, it falls back to the cache. Rejects with
 * {@link ConfigError} if neither has a valid configuration.
 */
export async function bindConfig<T>(source: ConfigSource, options: ConfigOptions<T>): Promise<Config<T>> {
  checkConfigOptions(options);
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
  readonly #validator: Validator<T>;
  readonly #cache: CacheFile | null;
  readonly #ended = new AbortController();
  readonly #changeListeners = new Set<(value: T) => void>();
  /** Wake the open watches. Node.js would warn of a leak if each one listened to `#ended`. */
  readonly #endListeners = new Set<() => void>();
  readonly #problemListeners = new Set<(problem: ConfigProblem) => void>();
  #good: (Valid<T> & ConfigVersion & { readonly origin: 'store' | 'cache'; readonly savedMs: number }) | null = null;
  /** Why `value` may differ from the values in the cluster, or null. */
  #problem: ConfigProblem | null = null;
  readonly #layers: Layers;
  readonly #runtime: Runtime;
  /** With the option `rollout`, the instance decides which values are validated, used and cached. */
  readonly #instance: Instance<Valid<T>> | null;
  /** Without an instance, the last valid configuration that has no pending writes. */
  #committed: { readonly valid: Valid<T>; readonly version: Version } | null = null;
  /** The last problem that the instance found with stored values. */
  #invalid: ConfigProblem | null = null;
  /** The cluster has shown a state that was not marked `behind`. */
  #hasSeenAll = false;
  /** The cache was consulted, and holds no values. */
  #isCacheEmpty = false;
  #following: Promise<void> = Promise.resolve();
  /** Settles when the latest state has been handled. States are handled one at a time. */
  #judging: Promise<unknown> = Promise.resolve();
  #cancelRetry: () => void = () => {};

  /** @internal Use {@link bindConfig} to create a configuration. */
  constructor(options: ConfigOptions<T>, runtime: Runtime) {
    const { key, prefix, schema, format = 'json', cache, rollout, onProblem } = options;
    const { decrypt, decryptTimeoutMs = decryptTimeoutMsDefault } = options;
    const binding = bindingOf(key, prefix);
    this.#validator = new Validator({ binding, format, schema, decrypt, decryptTimeoutMs, runtime });
    this.#layers = new Layers(binding, {
      runtime,
      decrypts: this.#validator.formats,
      consistent: options.consistent,
      onNotice: (notice) => this.#tell({ ...notice, issues: [] }),
    });
    this.#runtime = runtime;
    this.#instance = rollout === undefined ? null : this.#newInstance(decrypt ? withoutHealthText(rollout) : rollout);
    this.#cache = cache === undefined ? null : new CacheFile(cache, binding, runtime);
    if (onProblem !== undefined) this.#problemListeners.add(onProblem);
  }

  /** The last valid configuration. */
  get value(): T {
    if (this.#good === null) throw new Error('the configuration has not been loaded yet');
    return this.#good.value;
  }

  /** Identifies the values behind {@link value}. A promotion changes it without a call of the listeners. */
  get version(): ConfigVersion {
    if (this.#good === null) throw new Error('the configuration has not been loaded yet');
    return labelsOf(this.#good);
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
  watch(options: { readonly signal?: AbortSignal } = {}): AsyncGenerator<T, void, undefined> {
    checkOptions('watch()', options, ['signal']);
    return interruptible(options, ({ signal }) => this.#values(signal));
  }

  async *#values(signal: AbortSignal | undefined): AsyncGenerator<T, void, undefined> {
    let given: unknown = Symbol('nothing yet');
    let wake: () => void = () => {};
    const stop = this.onChange(() => wake());
    const onEnd = (): void => wake();
    signal?.addEventListener('abort', onEnd);
    this.#endListeners.add(onEnd);
    try {
      while (!this.#ended.signal.aborted && signal?.aborted !== true) {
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
      this.#endListeners.delete(onEnd);
    }
  }

  /** Stops updating, and keeps the last value, unless that is a rollout's candidate. If the source was a function, this also closes its client. */
  async close(): Promise<void> {
    this.#ended.abort();
    for (const listener of this.#endListeners) listener();
    // The instance must learn of the stop before its watches end, which would look like a failure.
    await Promise.all([this.#instance?.close(), this.#following]);
    await this.#cache?.close();
  }

  /** @internal */
  async start(
    source: ConfigSource,
    { startTimeoutMs = startTimeoutMsDefault, signal, decrypt }: ConfigOptions<T>,
  ): Promise<void> {
    signal?.throwIfAborted();
    const onAbort = (): void => this.#ended.abort();
    signal?.addEventListener('abort', onAbort, { once: true });
    // The cache is read before the timeout starts, so that a slow disk does not use up the time to connect. The
    // client's home region is then known when the cached values are checked against it.
    if (this.#cache !== null) {
      // A cache that cannot be read is reported only when its values are needed.
      const cached = await this.#cache.read().catch(() => null);
      this.#layers.memory = cached && decodeMemory(cached.memory ?? '', cached.entries);
    }
    const late = new AbortController();
    const first = new Promise<void>((resolve) => {
      this.#following = this.#follow(source, resolve);
      void this.#following.then(resolve);
      void passed(this.#runtime, startTimeoutMs, late.signal)
        // The timeout limits only the wait for the cluster. A running decryption has its own time limit.
        .then(() => decrypt && this.#judging)
        .then(() => resolve());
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

  /** Follows the stored values until `close()`. Calls `settled` once the first state from the cluster has been handled. */
  async #follow(source: ConfigSource, settled: () => void): Promise<void> {
    const { signal } = this.#ended;
    const instance = this.#instance;
    const follow = async (client: ConfigClient, succeeded: () => void): Promise<void> => {
      const watch = (register?: () => void): Promise<void> =>
        this.#layers.follow(client, {
          signal,
          onState: async (state) => {
            const isUsed = await this.#enqueue(state, 0);
            succeeded();
            settled();
            if (isUsed && (state.isTrusted || this.#hasSeenAll)) register?.();
          },
        });
      const stopListening = this.#reportWrongCluster(client);
      try {
        await (instance === null ? watch() : instance.during(asInstanceClient(client), watch));
      } finally {
        stopListening();
      }
    };
    const onError = (error: unknown): void => this.#report({ kind: 'unreachable', issues: [], ...causeOf(error) });
    await followSource(source, { runtime: this.#runtime, signal, follow, onError });
    await Promise.all([instance?.close(), this.#judging]);
    this.#cancelRetry();
  }

  /** A watch resumes without a new state, so the earlier problem, if any, returns when the client has reconnected. */
  #reportWrongCluster(client: ConfigClient): () => void {
    let earlier: ConfigProblem | null = null;
    return client.onWrongCluster((error) => {
      if (error !== null) {
        earlier = this.#problem;
        this.#report({ kind: 'unreachable', issues: [], ...causeOf(error) });
      } else if (this.#problem?.code === 'WRONG_CLUSTER') this.#problem = earlier;
    });
  }

  #enqueue(state: Layered, retries: number): Promise<boolean> {
    this.#cancelRetry();
    const judged = this.#judging.then(() => this.#judge(state, retries));
    this.#judging = judged.catch(() => {});
    return judged;
  }

  /** Resolves with false if the cached configuration stays in effect instead. */
  async #judge(state: Layered, retries: number): Promise<boolean> {
    const { pending, isBehind, isTrusted, region } = state;
    // An earlier state may have scheduled its retry while this one was waiting.
    this.#cancelRetry();
    if (this.#good === null && (!isTrusted || isBehind)) await this.#takeCached();
    // A cache from 0.4 has no key versions to compare, so it stays in use until a trusted state arrives.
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
    const { version } = pending ?? state;
    if (pending !== null && state.version !== this.#committed?.version) await this.#validate(state.version);
    const result = await this.#validate(version);
    if ('value' in result) {
      this.#noteValid(state);
      this.#use(result, version);
    } else if (result.isFinal || !this.#ended.signal.aborted) {
      // The pending writes in use may have lost.
      if (pending === null && this.#good?.pending === true && this.#committed !== null)
        this.#use(this.#committed.valid, this.#committed.version);
      this.#reportInvalid(result);
      const retry = (): void => void this.#enqueue(state, retries + 1);
      if (!result.isFinal) this.#cancelRetry = this.#runtime.setTimer(backoffMs(retries), retry);
    }
    return true;
  }

  /** Also saves the version if it is valid and committed. */
  async #validate(version: Version): Promise<Valid<T> | Invalid> {
    const result = await this.#validator.validate(version, this.#good === null ? [] : [this.#good], this.#ended.signal);
    if (!('value' in result) || version.pending === true) return result;
    this.#committed = { valid: result, version };
    if (this.#cache !== null) await this.#save(version);
    return result;
  }

  /** A retry that fails in the same way is not reported again. */
  #reportInvalid(result: Invalid): void {
    this.#invalid = problemOf(result);
    if (result.isFinal || this.#problem?.message !== this.#invalid.message) this.#report(this.#invalid);
  }

  #noteValid({ gap, region }: Layered): void {
    const kept = this.#good?.origin === 'cache' ? '; keeping the cached configuration' : '';
    const message = gap ?? (this.#hasSeenAll ? null : `${region} may lack data${kept}`);
    if (message === null) this.#problem = null;
    else this.#reportBehind(message);
  }

  #use(valid: Valid<T>, version: Version): void {
    const before = this.#good;
    // A node that may lack data does not confirm the cached values.
    if (before?.digest === version.digest && before.pending === version.pending && !this.#hasSeenAll) return;
    const isNew = before === null || before.plaintextDigest !== valid.plaintextDigest;
    const { value } = isNew ? valid : before;
    const { pending: _, ...checked }: Valid<T> & Partial<ConfigVersion> = valid;
    this.#good = { ...checked, value, origin: 'store', savedMs: Date.now(), ...labelsOf(version) };
    // Listeners run in microtasks, so that an exception in a listener is not mistaken for a failure of the watch.
    if (isNew) for (const listener of this.#changeListeners) queueMicrotask(() => listener(value));
  }

  #newInstance(options: RolloutOptions): Instance<Valid<T>> {
    /** Why the latest candidate failed its check, until that failure has been passed on. */
    let refusal: Invalid | null = null;
    const check = async (version: Version, known: readonly Valid<T>[], signal: AbortSignal): Promise<Valid<T>> => {
      const result = await this.#validator.validate(version, known, signal);
      if ('value' in result) return result;
      if (version.rollout === null && (result.isFinal || !signal.aborted)) this.#reportInvalid(result);
      refusal = version.rollout === null || signal.aborted ? null : result;
      // The reason appears in the rollout's status, so it must not include the value, which JSON.parse errors quote.
      const reason = reasonOf(result).replace(/Unexpected token .*? is not valid JSON/gs, 'not valid JSON');
      throw result.isFinal ? new FinalFailure(reason) : new Error(reason);
    };
    const activate = async (version: Version, valid: Valid<T>): Promise<void> => {
      if (version.digest === this.#good?.digest) return;
      if (version.rollout === null && version.pending !== true && this.#cache !== null) await this.#save(version);
      this.#use(valid, version);
    };
    const keep = async (version: Version): Promise<void> => {
      if (this.#problem?.kind === 'invalid') this.#problem = null;
      if (version.digest === this.#good?.digest) this.#use(this.#good, version);
      if (this.#cache !== null) await this.#save(version);
    };
    const onProblem = ({ kind, ...problem }: InstanceProblem): void => {
      const revealIssues = kind === 'candidate' ? refusal?.revealIssues : undefined;
      refusal = null;
      if (kind === 'check') return;
      const details = revealIssues && { revealIssues, message: problem.message + revealHint };
      this.#tell({ kind: kind === 'report' ? 'unreachable' : 'invalid', issues: [], ...problem, ...details });
    };
    return new Instance(
      { ...options, runtime: this.#runtime },
      {
        check,
        activate,
        keep,
        onProblem,
        isCheckFinal: (error) => error instanceof FinalFailure,
        isStopAlwaysClean: true,
      },
    );
  }

  async #takeCached(): Promise<void> {
    const cache = this.#cache;
    if (cache === null) return;
    try {
      const cached = await cache.read();
      // Values from the cluster may have arrived while the file was being read.
      if (cached === null || this.#good !== null) return;
      const home = this.#layers.region;
      if (home !== null && cached.home !== home)
        throw new Error(`${cache.path} caches the configuration of another region than ${home}`);
      const keyVersion = savedKeyVersion(decodeMemory(cached.memory ?? '', cached.entries), this.#validator.formats);
      const version = { ...versionOf(cached.entries), keyVersion, memory: () => cached.memory ?? '' };
      const result = await this.#validator.validate(version, [], this.#ended.signal);
      if ('issues' in result)
        throw new Error(`the cached configuration in ${cache.path} is invalid: ${result.description}`);
      this.#good ??= { ...result, origin: 'cache', savedMs: cached.savedMs, ...labelsOf(version) };
      this.#committed ??= { valid: result, version };
      this.#isCacheEmpty = cached.entries.size === 0;
      this.#instance?.seed(version, result);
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

function labelsOf({ digest, keyVersion = null, rollout, pending }: Pick<Version, keyof ConfigVersion>): ConfigVersion {
  return { digest, keyVersion, rollout, ...(pending && { pending }) };
}

/** A check failure that depends only on the values, so that a retry would fail too. */
class FinalFailure extends Error {}

const revealHint = '; revealIssues() returns the details';

function reasonOf({ description }: Invalid): string {
  return `the configuration is invalid: ${description}`;
}

function problemOf(invalid: Invalid): ConfigProblem {
  const { issues, revealIssues } = invalid;
  const message = reasonOf(invalid) + (revealIssues === undefined ? '' : revealHint);
  return { kind: 'invalid', message, issues, ...(revealIssues && { revealIssues }) };
}

/** The error of a health check is reported, and a database driver's error can contain the password. */
function withoutHealthText(options: RolloutOptions): RolloutOptions {
  const { health } = options;
  if (typeof health !== 'function') return options;
  const check = async (signal: AbortSignal): Promise<boolean | void> => health(signal);
  return {
    ...options,
    health: (signal) => check(signal).catch(() => Promise.reject(new Error('health check failed'))),
  };
}
