import type { Runtime } from '@skerry/client';
import { passed, requireRights, type Raw } from '@skerry/recipes/copy';
import type { Binding } from '../values/entries.ts';
import type {
  FollowPrefixOptions,
  InstanceClient,
  InstanceProblem,
  InstanceStatus,
  PrefixFollower,
} from '../instance-types.ts';
import { Instance } from '../instance/instance.ts';
import { readFailureOf } from '../state/initial-version.ts';
import { Layers } from '../values/layers.ts';
import { decodeMemory, savedKeyVersion, withTypes } from '../values/memory.ts';
import { checkFollowOptions } from './option-names.ts';
import { PrefixVersions } from './prefix-versions.ts';
import { restartLimitsOf } from '../state/restart-limits.ts';
import { noSecrets, type Secrets } from '../values/secrets.ts';
import { causeOf, followSource, type Source } from '../source.ts';
import type { Steps } from '../instance/step-runner.ts';
import type { Layered } from '../values/stored-versions.ts';
import { systemRuntime } from '../timing.ts';
import { versionOf } from '../values/version.ts';

const contactCheckMs = 1_000;

/**
 * Follows all keys under a prefix as bytes, as an instance that takes part in staged rollouts. It returns immediately, and
 * retries until Skerry is reachable. `skerry agent` is built on it.
 */
export function followPrefix(
  source: InstanceClient | (() => Promise<InstanceClient>),
  options: FollowPrefixOptions,
): PrefixFollower {
  checkFollowOptions(options);
  return new Follower(source, options);
}

class Follower implements PrefixFollower {
  readonly synced: Promise<string | null>;
  readonly #options: FollowPrefixOptions;
  readonly #runtime: Runtime;
  readonly #instance: Instance<Secrets>;
  readonly #layers: Layers;
  readonly #ended = new AbortController();
  readonly #following: Promise<unknown>;
  #onSynced: (failure: string | null) => void = () => {};
  /** The client whose watch has delivered the prefix and has not failed since. */
  #client: InstanceClient | null = null;
  #lastCheck: Promise<boolean> | null = null;
  #contactMs: number | null = null;
  /** True once the instance has the stored values, or knows how the values that it holds differ from them. */
  #mayRegister = false;
  #behindMessage: string | null = null;
  /** The refusal of another cluster that responds at the endpoints. Null once the instance's own cluster has responded. */
  #wrongCluster: string | null = null;
  /** Offers the initial values to the instance. Null unless they are being withheld for `initialWaitMs`. */
  #seedFallback: (() => void) | null = null;

  constructor(source: Source<InstanceClient>, options: FollowPrefixOptions) {
    const { prefix, initial, initialWaitMs, memory = '', command } = options;
    const runtime = options.runtime ?? (typeof source === 'function' ? systemRuntime : source.runtime);
    this.#options = options;
    this.#runtime = runtime;
    const versions = new PrefixVersions(options);
    this.#layers = new Layers(bindingOfLayers(prefix, options.layers), {
      runtime,
      decrypts: versions.formats,
      keepsCluster: options.keepCluster === true,
      consistent: options.consistent,
      onNotice: (notice) => this.#tell(notice),
    });
    this.#instance = new Instance({ ...options, runtime }, this.#stepsOf(versions));
    this.synced = new Promise((resolve) => {
      this.#onSynced = resolve;
    });
    const values = new Map(
      [...(initial ?? [])].map(([name, bytes]): [string, Raw] => [name, { kind: 'register', bytes }]),
    );
    this.#layers.memory = decodeMemory(memory, values);
    if (initial !== undefined && (command === undefined || initial.size > 0)) {
      const version = {
        ...versionOf(withTypes(values, this.#layers.memory)),
        keyVersion: savedKeyVersion(this.#layers.memory, versions.formats),
        memory: () => memory,
      };
      const { initialSecrets } = versions;
      if (command !== undefined || initialWaitMs === undefined) this.#instance.seed(version, initialSecrets);
      else {
        this.#seedFallback = () => this.#instance.seed(version, initialSecrets, { isFallback: true });
        void passed(runtime, initialWaitMs, this.#ended.signal).then(() => this.#offerFallback());
      }
    }
    const following = followSource(source, {
      runtime,
      signal: this.#ended.signal,
      follow: (client, succeeded) => this.#follow(client, succeeded),
      onError: (error) => this.#noteUnreachable(error),
    });
    this.#following = Promise.all([following.then(() => this.#stop()), this.#noteContacts()]);
  }

  get status(): InstanceStatus {
    return this.#withWrongCluster(this.#instance.status);
  }

  get sinceContactMs(): number | null {
    this.#noteContact();
    return this.#contactMs === null ? null : this.#runtime.nowMs() - this.#contactMs;
  }

  exited(reason: string): void {
    this.#instance.exited(reason);
  }

  async close(): Promise<void> {
    await this.#stop();
    await this.#following;
  }

  #stepsOf(versions: PrefixVersions): Steps<Secrets> {
    const options = this.#options;
    const { command, check, activate, restarts, keep, verify, verifyIntervalMs, onStatus } = options;
    const limits = restartLimitsOf(options);
    let activeSecrets = noSecrets;
    return {
      check: async (version, known, signal) => {
        if (command !== undefined && version.entries.size === 0) throw new Error(this.#noKeys());
        const secrets = await versions.decrypt(version, known, signal);
        const converted = versions.convert(version, secrets);
        await check?.(converted, signal);
        return secrets;
      },
      activate: async (version, secrets, signal) => {
        activeSecrets = await versions.complete(version, secrets, signal);
        await activate(versions.convert(version, activeSecrets), signal);
      },
      keep: async (version, secrets) => {
        await keep?.(versions.convert(version, await versions.complete(version, secrets, this.#ended.signal)));
      },
      withdraw: options.withdraw,
      // An instance that does not register cannot claim a slot.
      limits: options.register === false && command === undefined ? { ...limits, budget: null } : limits,
      restarts: (version, secrets) => {
        try {
          return restarts?.(versions.convert(version, versions.known(secrets))) !== false;
        } catch {
          return true;
        }
      },
      verify: verify && ((version) => verify(versions.convert(version, activeSecrets))),
      verifyIntervalMs,
      isCheckFinal: () => false,
      isStopAlwaysClean: false,
      initialName: options.initialName,
      onStatus: (status) => onStatus?.(this.#withWrongCluster(status)),
      onProblem: (problem) => this.#tell(problem),
      onResolved: (resolved) => this.#tellResolved(resolved),
    };
  }

  #offerFallback(): void {
    if (!this.#ended.signal.aborted) this.#seedFallback?.();
    this.#seedFallback = null;
  }

  #noKeys(): string {
    const { prefix, initial } = this.#options;
    const hasOther = (initial?.size ?? 0) > 0 || this.#instance.status.version !== null;
    const effect = hasOther ? 'and a command never gets an empty version' : 'so the command is not started';
    return `there are no keys under ${prefix}, ${effect}`;
  }

  /** The instance stays registered during its last health check, because the result decides how the registration ends. */
  async #stop(): Promise<void> {
    this.#lastCheck ??= this.#instance.checkBeforeStop();
    const isHealthy = this.#lastCheck === null || (await this.#lastCheck);
    this.#ended.abort();
    this.#onSynced('stopped before the values were active');
    await this.#instance.close(isHealthy);
  }

  async #follow(client: InstanceClient, succeeded: () => void): Promise<void> {
    const onResponse = (): void => {
      this.#client = client;
      this.#noteContact();
      this.#setWrongCluster(null);
      succeeded();
    };
    await this.#instance.during(client, async (register) => {
      const stopListening = client.onWrongCluster((error) =>
        error === null ? this.#setWrongCluster(null) : this.#noteUnreachable(error),
      );
      try {
        await this.#layers.follow(client, {
          signal: this.#ended.signal,
          verify: (targets, signal) => requireRights(client, targets, signal),
          onState: async (state) => {
            onResponse();
            // The watch does not wait for the steps, so that it sees a hotfix or a further change meanwhile.
            void this.#take(state).then(() => this.#options.register !== false && this.#mayRegister && register());
          },
          onIncomplete: (gap) => {
            onResponse();
            this.#noteBehind(gap ?? 'the node lacks values that were read before');
            this.#offerFallback();
          },
        });
      } finally {
        stopListening();
        this.#client = null;
      }
    });
  }

  async #take(state: Layered): Promise<void> {
    const { gap, isBehind, isTrusted, region } = state;
    // Initial values without `memory` have no key versions to compare, so they stay until a trusted state arrives.
    const isDoubted = !isTrusted && (this.#options.initial?.size ?? 0) > 0;
    const doubt = isDoubted ? `${region} has no keys under ${this.#options.prefix}; keeping the earlier values` : null;
    const lack = gap ?? (isBehind ? `${region} may lack data` : doubt);
    if (lack === null && this.#behindMessage !== null)
      this.#tellResolved({ kind: 'behind', message: `${region} is up to date now` });
    this.#noteBehind(lack);
    const { entries } = (state.pending ?? state).version;
    // The keys were deleted, so the application must not get their old values.
    if (isTrusted && gap === null && entries.size === 0) this.#seedFallback = null;
    this.#offerFallback();
    if (isDoubted) return;
    // A command would fail on an empty prefix, although the keys may still arrive.
    if (this.#options.command !== undefined && !isTrusted && isBehind && entries.size === 0) return;
    this.#mayRegister ||= isTrusted || !isBehind;
    await this.#instance.take(state);
    if (gap === null) this.#onSynced(this.#instance.failure);
  }

  #noteUnreachable(error: unknown): void {
    const cause = causeOf(error);
    // Each retry may name another endpoint of the same wrong cluster.
    if (cause.code === 'WRONG_CLUSTER' && this.#wrongCluster !== null) return;
    this.#tell({ kind: 'unreachable', ...cause });
    this.#instance.noteReadFailure(readFailureOf(cause));
    this.#offerFallback();
    if (cause.code === 'WRONG_CLUSTER') this.#setWrongCluster(cause.message);
  }

  #setWrongCluster(refusal: string | null): void {
    if (refusal === this.#wrongCluster) return;
    this.#wrongCluster = refusal;
    const { status } = this;
    queueMicrotask(() => this.#options.onStatus?.(status));
  }

  /** An outage ends by itself, but wrong endpoints do not, so they count as a failure. */
  #withWrongCluster(status: InstanceStatus): InstanceStatus {
    return this.#wrongCluster === null ? status : { ...status, state: 'unhealthy', reason: this.#wrongCluster };
  }

  #noteBehind(message: string | null): void {
    if (message !== null && message !== this.#behindMessage) this.#tell({ kind: 'behind', message });
    if (message !== null) this.#instance.noteReadFailure({ cause: message, refusal: null });
    this.#behindMessage = message;
  }

  async #noteContacts(): Promise<void> {
    while (!this.#ended.signal.aborted) {
      this.#noteContact();
      await passed(this.#runtime, contactCheckMs, this.#ended.signal);
    }
  }

  #noteContact(): void {
    if (this.#client?.connection) this.#contactMs = this.#runtime.nowMs();
  }

  #tell(problem: InstanceProblem): void {
    queueMicrotask(() => this.#options.onProblem?.(problem));
  }

  #tellResolved(resolved: InstanceProblem): void {
    queueMicrotask(() => this.#options.onResolved?.(resolved));
  }
}

function bindingOfLayers(prefix: string, layers: readonly string[] = []): Binding {
  if (typeof prefix === 'string' && prefix.includes('{region}'))
    throw new TypeError('the prefix of a rollout cannot contain {region}; name it in layers');
  if (!Array.isArray(layers) || !layers.every((layer) => typeof layer === 'string' && /[^/]/.test(layer)))
    throw new TypeError("layers must be a list of directories, such as ['default', '{region}']");
  if (layers.length === 0) return { prefix };
  return { prefixes: layers.map((layer: string) => prefix + (layer.endsWith('/') ? layer : `${layer}/`)) };
}
