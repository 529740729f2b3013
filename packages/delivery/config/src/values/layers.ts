import { SkerryError, type Client, type Runtime } from '@skerry/client';
import { ReplacementTimer } from '@skerry/recipes/copy';
import type { Binding } from './entries.ts';
import type { Memory } from './memory.ts';
import { StoredVersions, type FeedView, type Layered, type Notice } from './stored-versions.ts';

/** The parts of a client that an instance reads its values through. */
export type Watcher = Pick<Client, 'watchWhole' | 'cluster' | 'home'>;

const regionPlaceholder = '{region}';
/** The client has no event for `setHome()`, and its watches need not move when the home changes. */
const homeCheckMs = 1_000;

/** Validates the options `key` and `prefix`. */
export function bindingOf(key: string | undefined, prefix: string | readonly string[] | undefined): Binding {
  if ((key === undefined) === (prefix === undefined)) throw new TypeError('specify exactly one of key and prefix');
  if (key !== undefined) return { key };
  const prefixes: readonly unknown[] = Array.isArray(prefix) ? [...prefix] : [prefix];
  const [first] = prefixes;
  if (typeof first !== 'string' || !prefixes.every((each) => typeof each === 'string'))
    throw new TypeError('prefix must be a string or a list of at least one string');
  return prefixes.length === 1 ? { prefix: first } : { prefixes };
}

export interface LayersOwner {
  readonly runtime: Runtime;
  /** The encryption formats that the owner decrypts. */
  readonly decrypts: readonly string[];
  /** If true, a watch of another cluster than that of the held values fails with `WRONG_CLUSTER`. */
  readonly keepsCluster?: boolean;
  /** If false, the states include the node's pending writes. */
  readonly consistent?: boolean | undefined;
  readonly onNotice: (notice: Notice) => void;
}

export interface Following {
  readonly signal: AbortSignal;
  /** Called for each complete version, one call at a time. */
  readonly onState: (state: Layered) => Promise<void>;
  /**
   * Called when the watch has responded, but there is no complete version. For example, the instance has lost its
   * copy of a value, and the node has only an older one.
   */
  readonly onIncomplete?: (gap: string | null) => void;
  /** Runs before a state of these keys or prefixes is used, and fails the watch by throwing. */
  readonly verify?: (targets: readonly string[], signal: AbortSignal) => Promise<void>;
}

/** Watches the keys or prefixes of a binding, which may depend on the client's home region. */
export class Layers {
  readonly #templates: readonly string[];
  readonly #isPrefix: boolean;
  readonly #owner: LayersOwner;
  /** The merged state of the watches. It outlives them, so that no key reverts to an older value after a reconnect. */
  #versions: StoredVersions | null = null;
  /** The memory of an earlier process. Set it before the first call of {@link follow}. */
  memory: Memory | null = null;
  /** The region that `{region}` stands for. It is null before the first connection, and if the binding has no `{region}`. */
  region: string | null = null;

  constructor(binding: Binding, owner: LayersOwner) {
    if (owner.consistent !== undefined && typeof owner.consistent !== 'boolean')
      throw new TypeError('consistent must be true or false');
    this.#owner = owner;
    this.#templates = 'prefixes' in binding ? binding.prefixes : ['key' in binding ? binding.key : binding.prefix];
    this.#isPrefix = !('key' in binding);
  }

  /** Runs until the watch ends or fails. */
  async follow(client: Watcher, following: Following): Promise<void> {
    const isRegional = this.#templates.some((template) => template.includes(regionPlaceholder));
    if (!isRegional) return this.#watch(client, following);
    const { runtime } = this.#owner;
    const { signal } = following;
    do {
      this.region = client.home;
      const moved = new AbortController();
      const checkHome = (): void => {
        if (client.home === this.region) cancel = runtime.setTimer(homeCheckMs, checkHome);
        else moved.abort();
      };
      let cancel = runtime.setTimer(homeCheckMs, checkHome);
      try {
        await this.#watch(client, { ...following, signal: AbortSignal.any([signal, moved.signal]) });
      } catch (error) {
        if (!moved.signal.aborted) throw error;
      } finally {
        cancel();
      }
    } while (client.home !== this.region && !signal.aborted);
  }

  #versionsNow(): StoredVersions {
    const targets = this.#templates.map((template) => template.split(regionPlaceholder).join(this.region ?? ''));
    const earlier = this.#versions;
    if (earlier !== null && JSON.stringify(earlier.targets) === JSON.stringify(targets)) return earlier;
    const memory = earlier === null ? this.memory : earlier.memoryFor(targets);
    const decrypts = this.#isPrefix ? this.#owner.decrypts : [];
    this.#versions = new StoredVersions({ targets, isPrefix: this.#isPrefix, decrypts }, memory, this.#owner.onNotice);
    return this.#versions;
  }

  /** Uses one watch for all layers, so that their changes arrive together. */
  async #watch(client: Watcher, following: Following): Promise<void> {
    const versions = this.#versionsNow();
    const targets = [...new Set(versions.targets)];
    const { runtime } = this.#owner;
    const stop = new AbortController();
    const options = { prefix: this.#isPrefix, signal: AbortSignal.any([following.signal, stop.signal]) };
    const consistent = this.#owner.consistent !== false;
    const feed = client.watchWhole(targets, { ...options, consistent, tokens: versions.tokens });
    const view: FeedView = { feed, consistent, cluster: client.cluster, latest: null };
    versions.setFeed(view);
    const accept = (): void => void update(() => versions.acceptReplacement()).catch(() => {});
    const replacement = new ReplacementTimer(runtime, accept);
    let queue = Promise.resolve();
    /** Makes a change, and delivers the resulting version. */
    const update = (change: () => void | Promise<void>): Promise<void> =>
      (queue = queue.then(async () => {
        replacement.pause();
        await change();
        replacement.resume({ isReplaced: versions.isReplaced && !stop.signal.aborted });
        const state = versions.current();
        if (state !== null) await following.onState(state);
        else if (view.latest !== null) following.onIncomplete?.(versions.gap());
      }));
    try {
      for await (const batch of feed) {
        const detail = this.#owner.keepsCluster === true ? versions.otherCluster(batch) : null;
        if (detail !== null) throw new SkerryError({ code: 'WRONG_CLUSTER', detail });
        if (batch.isState) await following.verify?.(targets, options.signal);
        await update(() => versions.take(batch));
      }
    } finally {
      stop.abort();
      await Promise.allSettled([queue]);
      replacement.pause();
    }
  }
}
