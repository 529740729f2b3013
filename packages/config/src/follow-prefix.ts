import { utf8Encode } from '@skerry/base';
import type { Runtime, WatchBatch, WatchOptions } from '@skerry/client';
import type { Raw } from './entries.ts';
import type {
  FollowPrefixOptions,
  InstanceClient,
  InstanceProblem,
  InstanceStatus,
  PrefixFollower,
  PrefixVersion,
} from './instance-types.ts';
import { Instance } from './instance.ts';
import { Layers, type Layered, type Watcher } from './layers.ts';
import { causeOf, followSource, type Source } from './source.ts';
import { passed, systemRuntime } from './timing.ts';
import { versionOf, type Version } from './version.ts';

const contactCheckMs = 1_000;

/**
 * Follows all keys under a prefix as bytes, as an instance that takes part in staged rollouts. It returns immediately, and
 * retries until Skerry is reachable. `skerry agent` is built on it.
 */
export function followPrefix(
  source: InstanceClient | (() => Promise<InstanceClient>),
  options: FollowPrefixOptions,
): PrefixFollower {
  return new Follower(source, options);
}

class Follower implements PrefixFollower {
  readonly synced: Promise<string | null>;
  readonly #options: FollowPrefixOptions;
  readonly #runtime: Runtime;
  readonly #instance: Instance<void>;
  readonly #layers: Layers;
  readonly #ended = new AbortController();
  readonly #following: Promise<unknown>;
  #onSynced: (failure: string | null) => void = () => {};
  /** The client whose watch has delivered the prefix and has not failed since. */
  #client: InstanceClient | null = null;
  #contactMs: number | null = null;
  #hasSeenAll = false;
  #wasBehind = false;

  constructor(source: Source<InstanceClient>, options: FollowPrefixOptions) {
    const { prefix, initial, check, activate, keep, onStatus } = options;
    const runtime = options.runtime ?? (typeof source === 'function' ? systemRuntime : source.runtime);
    this.#options = options;
    this.#runtime = runtime;
    this.#instance = new Instance<void>(
      { ...options, runtime },
      {
        check: async (version, signal) => {
          const bytes = asBytes(version);
          await check?.(bytes, signal);
        },
        activate: (version, _, signal) => activate(asBytes(version), signal),
        keep: (version) => keep?.(asBytes(version)),
        onStatus,
        onProblem: (problem) => this.#tell(problem),
      },
    );
    if (prefix.includes('{region}')) throw new TypeError('the prefix of a rollout cannot contain {region}');
    this.#layers = new Layers({ prefix });
    this.synced = new Promise((resolve) => {
      this.#onSynced = resolve;
    });
    if (initial !== undefined)
      this.#instance.seed(versionOf(new Map([...initial].map(([name, bytes]) => [name, { kind: 'register', bytes }]))));
    const following = followSource(source, {
      runtime,
      signal: this.#ended.signal,
      follow: (client, succeeded) => this.#follow(client, succeeded),
      onError: (error) => this.#tell({ kind: 'unreachable', ...causeOf(error) }),
    });
    this.#following = Promise.all([following.then(() => this.#stop()), this.#noteContacts()]);
  }

  get status(): InstanceStatus {
    return this.#instance.status;
  }

  get sinceContactMs(): number | null {
    this.#noteContact();
    return this.#contactMs === null ? null : this.#runtime.nowMs() - this.#contactMs;
  }

  async close(): Promise<void> {
    await this.#stop();
    await this.#following;
  }

  async #stop(): Promise<void> {
    this.#ended.abort();
    this.#onSynced('stopped before the values were active');
    await this.#instance.close();
  }

  async #follow(client: InstanceClient, succeeded: () => void): Promise<void> {
    const watcher = { watch: (key: string, options: WatchOptions<'bytes'>) => watchWhole(client, key, options) };
    await this.#instance.during(client, async (register) => {
      try {
        await this.#layers.follow(watcher as Watcher, this.#ended.signal, async (state) => {
          this.#client = client;
          this.#noteContact();
          succeeded();
          // The watch does not wait for the steps, so that it sees a hotfix or a further change meanwhile.
          void this.#take(state).then(() => this.#options.register !== false && this.#hasSeenAll && register());
        });
      } finally {
        this.#client = null;
      }
    });
  }

  async #take(state: Layered): Promise<void> {
    const isBehind = state.isBehind || state.olderKeys.length > 0;
    if (isBehind && !this.#wasBehind) this.#tell({ kind: 'behind', message: `${state.region} may lack data` });
    this.#wasBehind = isBehind;
    this.#hasSeenAll ||= !state.isBehind;
    // The initial values have no versions to compare with.
    if (!this.#hasSeenAll && this.#options.initial !== undefined) return;
    await this.#instance.take(state);
    this.#onSynced(this.#instance.failure);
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
}

/**
 * A watch omits forbidden keys, and sends its state again when the rules change. Each state is therefore followed by a watch of the
 * prefix as a single key, which fails unless one rule covers all of it. Missing rights then never look like missing keys.
 */
async function* watchWhole(
  client: InstanceClient,
  prefix: string,
  options: WatchOptions<'bytes'>,
): AsyncGenerator<WatchBatch<Uint8Array>, void, undefined> {
  for await (const batch of client.watch(prefix, options)) {
    if (batch.reset === 'last') {
      const probe = client.watch(prefix, { ...options, prefix: false });
      await probe.next();
      await probe.return();
    }
    yield batch;
  }
}

function asBytes({ entries, digest, rollout }: Version): PrefixVersion {
  const bytesOf = (name: string, raw: Raw): Uint8Array => {
    if (raw.kind === 'unreadable') throw new Error(`${name}: ${raw.why}`);
    return raw.kind === 'register' ? raw.bytes : utf8Encode(JSON.stringify(raw.value));
  };
  return {
    values: new Map([...entries].map(([name, raw]) => [name, bytesOf(name, raw)])),
    digest,
    rollout,
    memory: '',
  };
}
