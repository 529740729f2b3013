import { assertPresent, compareText } from '@skerry/base';
import type { WholeWatch, WatchedChange } from '@skerry/client';
import type { InstanceReport } from '@skerry/delivery-records';
import { noVersion } from '@skerry/protocol';
import {
  lossCauses,
  lossMessage,
  lostValue,
  namedKeys,
  noKnowledge,
  rawOfEvent,
  type Knowledge,
  type Raw,
} from '@skerry/recipes/copy';
import type { FeedBatch } from './feed.ts';
import { keyVersionOf } from './key-version.ts';
import { encodeMemory, type Memory } from './memory.ts';
import { StoreState, type LayerState } from './store-state.ts';
import { entriesOf, pendingOver, versionOf, type Pending, type Version } from './version.ts';

/** The stored values of a binding, and the layers that they come from. */
export interface Layered {
  readonly version: Version;
  /** Null unless the instance follows pending writes, and some change its values. The other fields do not include them. */
  readonly pending: Pending | null;
  readonly layers: readonly (readonly [target: string, state: LayerState])[];
  /** False if the target is a single key. */
  readonly isPrefix: boolean;
  /** The encryption formats whose keys are merged under their decrypted names. */
  readonly decrypts: readonly string[];
  /** The node reports that it may lack data. */
  readonly isBehind: boolean;
  /** The region that shows the values. */
  readonly region: string;
  /** Says which values the instance holds although its region lacks them. Null if there are none. */
  readonly gap: string | null;
  /**
   * True if this state may replace saved values. Values that 0.4 saved have no key versions to compare, so they may be
   * replaced only after a state has arrived that is neither behind nor empty.
   */
  readonly isTrusted: boolean;
  /** Changes whenever the memory is worth saving. */
  readonly revision: string;
  /** How often the instance has given up values. */
  readonly losses: number;
}

/** The keys and prefixes that an instance reads, as its report lists them. */
export function readsOf({ layers, isPrefix, decrypts }: Layered): InstanceReport['reads'] {
  return layers.map(([key]) => ({ key, prefix: isPrefix, ...(decrypts.length > 0 && { decrypts }) }));
}

/** An event that operators should know of: the instance discarded lost values (`reset`), or all keys were deleted (`empty`). */
export interface Notice {
  readonly kind: 'reset' | 'empty';
  readonly message: string;
}

/** The watch of all targets, and its latest batch. */
export interface FeedView {
  readonly feed: Pick<WholeWatch, 'token' | 'acceptLoss'>;
  /** False if the batches include pending writes. */
  readonly consistent: boolean;
  /** The name of the watched cluster. */
  readonly cluster: string | undefined;
  latest: FeedBatch | null;
}

/** The keys or prefixes that an instance watches, and how it merges them. */
interface Targets extends Pick<Layered, 'isPrefix'>, Partial<Pick<Layered, 'decrypts'>> {
  readonly targets: readonly string[];
}

/** Turns the batches of an instance's watch into the versions that it may run (I24). It has no I/O and no timers. */
export class StoredVersions {
  readonly targets: readonly string[];
  readonly #isPrefix: boolean;
  readonly #decrypts: readonly string[];
  readonly #onNotice: (notice: Notice) => void;
  readonly #states: Map<string, StoreState>;
  /** The tokens of earlier watches. */
  #tokens: readonly string[];
  /** The name of the cluster that the held values come from, if it is known. */
  #cluster: string | undefined;
  #view: FeedView | null = null;
  #isTrusted: boolean;
  #wasEmpty: boolean;
  #losses = 0;
  #last: Pick<Layered, 'revision' | 'version'> | null = null;
  readonly #pending = new PendingValues();

  /** `memory` is ignored unless it is about the same targets. */
  constructor(
    { targets, isPrefix, decrypts = [] }: Targets,
    memory: Memory | null,
    onNotice: (notice: Notice) => void,
  ) {
    const isOwn = JSON.stringify(memory?.layers.map(([target]) => target)) === JSON.stringify(targets);
    const known = new Map(isOwn ? memory?.layers : []);
    this.targets = targets;
    this.#isPrefix = isPrefix;
    this.#decrypts = decrypts;
    this.#onNotice = onNotice;
    this.#states = new Map(targets.map((target) => [target, new StoreState(known.get(target))]));
    this.#tokens = isOwn ? (memory?.tokens ?? []) : [];
    this.#cluster = isOwn ? memory?.cluster : undefined;
    this.#isTrusted = isOwn;
    this.#wasEmpty = entriesOf(this.#layers()).size === 0;
  }

  /** Session tokens that together cover everything that the instance holds. */
  get tokens(): readonly string[] {
    const token = this.#view?.feed.token;
    return token ? [token] : this.#tokens;
  }

  /** The watch is on a cluster that replaced the earlier one, and it has values. */
  get isReplaced(): boolean {
    const hasValues = [...this.#states.values()].some((state) => !state.isShownEmpty);
    return this.#view?.latest?.coverage === 'replaced' && (hasValues || !this.#holdsValues);
  }

  get #holdsValues(): boolean {
    return this.#layers().some(([, { held }]) => held.size > 0);
  }

  /** Explains why the batch may come from another cluster than the held values do, or returns null. */
  otherCluster(batch: FeedBatch): string | null {
    const cluster = this.#view?.cluster;
    if (cluster === undefined || cluster === this.#cluster) return null;
    if (this.#cluster !== undefined)
      return `the values come from cluster ${this.#cluster}, but the node is in cluster ${cluster}`;
    return isUnrelated(batch) && this.#holdsValues
      ? `the values were saved without the name of their cluster, and cluster ${cluster} knows nothing of them`
      : null;
  }

  /** Returns the memory for `targets` after the home region has changed. Targets that were already watched keep their state. */
  memoryFor(targets: readonly string[]): Memory {
    const known = (target: string): Knowledge => this.#states.get(target)?.state ?? noKnowledge;
    return { cluster: this.#cluster, tokens: this.tokens, layers: targets.map((target) => [target, known(target)]) };
  }

  /** The watch must have been started with {@link tokens}. */
  setFeed(view: FeedView): void {
    this.#tokens = this.tokens;
    this.#view = view;
  }

  async take(batch: FeedBatch): Promise<void> {
    const view = assertPresent(this.#view, 'a batch comes from a watch');
    const committed = view.consistent ? batch.events : await this.#pending.take(batch);
    for (const [target, state] of this.#states) {
      const events = this.#states.size === 1 ? committed : committed.filter(({ key }) => key.startsWith(target));
      await state.take(batch, events);
    }
    view.latest = batch;
    if (!isUnrelated(batch)) this.#setCluster();
    if (batch.coverage === 'lost') this.#giveUp(lossCauses.lost);
  }

  /** Takes the state of the cluster that replaced the earlier one. */
  acceptReplacement(): void {
    this.#setCluster();
    this.#giveUp(lossCauses.replaced);
  }

  #setCluster(): void {
    const cluster = this.#view?.cluster ?? this.#cluster;
    if (this.#cluster !== undefined && cluster !== this.#cluster) {
      const message = `the values now come from cluster ${cluster} instead of ${this.#cluster}; to prevent that, connect with the option cluster`;
      this.#onNotice({ kind: 'reset', message });
    }
    this.#cluster = cluster;
  }

  /** Null while there is no complete version. */
  current(): Layered | null {
    const batch = this.#view?.latest ?? null;
    // Every layer must have arrived, because defaults without their overrides are a configuration that nobody stored.
    if (batch === null || ![...this.#states.values()].every(({ isKnown }) => isKnown)) return null;
    const layers = this.#layers();
    if (layers.some(([, { held }]) => [...held.values()].some(({ raw }) => raw === lostValue))) return null;
    const entries = entriesOf(layers, this.#decrypts);
    const { region } = batch;
    const isBehind = batch.isBehind || batch.coverage === 'replaced';
    this.#isTrusted ||= !isBehind && entries.size > 0;
    if (entries.size === 0 && !this.#wasEmpty && this.#isPrefix)
      this.#onNotice({ kind: 'empty', message: `all keys under ${this.targets.join(', ')} were deleted` });
    this.#wasEmpty = entries.size === 0;
    const revisions = Array.from(this.#states.values(), (state) => state.revision);
    const revision = JSON.stringify([this.targets, this.#cluster, ...revisions]);
    if (this.#last?.revision !== revision) this.#last = { revision, version: this.#versionOf(entries, layers) };
    const { version } = this.#last;
    const gap = this.gap();
    const stored = { version, layers, isPrefix: this.#isPrefix, decrypts: this.#decrypts };
    return {
      ...stored,
      pending: pendingOver(stored, this.#pending.over(layers)),
      isBehind,
      region,
      gap,
      isTrusted: this.#isTrusted,
      revision,
      losses: this.#losses,
    };
  }

  /** See {@link Layered.gap}. */
  gap(): string | null {
    const keys = this.#olderKeys();
    const { region, coverage } = this.#view?.latest ?? {};
    if (keys.length === 0) return null;
    if (coverage === 'replaced' || coverage === 'unrelated')
      return `${region} knows nothing of the data that was read before, as after a loss or a restore; keeping the values of: ${namedKeys(keys)}`;
    return `${region} returned older values than were read before; keeping the newer values of: ${namedKeys(keys)}`;
  }

  #versionOf(entries: Version['entries'], layers: Layered['layers']): Version {
    const stored = versionOf(entries);
    const cluster = this.#cluster;
    let memory: string | undefined;
    // The session tokens are read only when the memory is saved, because later tokens cover these values too.
    return {
      ...stored,
      keyVersion: keyVersionOf(layers, entries),
      memory: () => (memory ??= encodeMemory({ cluster, tokens: this.tokens, layers }, stored, this.#decrypts)),
    };
  }

  #giveUp(cause: string): void {
    const view = assertPresent(this.#view, 'only a watch can show a loss');
    const keys = this.#olderKeys();
    for (const state of this.#states.values()) state.adopt();
    view.latest &&= { ...view.latest, coverage: 'complete', isBehind: false };
    view.feed.acceptLoss();
    this.#losses++;
    if (keys.length > 0) this.#onNotice({ kind: 'reset', message: lossMessage(cause, keys) });
  }

  #olderKeys(): readonly string[] {
    return [...new Set([...this.#states.values()].flatMap(({ state }) => state.olderKeys))];
  }

  #layers(): Layered['layers'] {
    return this.targets.map((target) => [target, (this.#states.get(target) as StoreState).state]);
  }
}

/** True if the batch's node knows nothing of the data that was read before. */
function isUnrelated({ coverage }: FeedBatch): boolean {
  return coverage === 'replaced' || coverage === 'unrelated';
}

/**
 * The pending writes that a node shows to an instance with `consistent: false`. They are kept apart from the stored values, so that
 * they reach neither the cache nor the memory, and so that a key returns to its stored value when its write loses.
 */
class PendingValues {
  /** `raw` is null for a delete. */
  readonly #byKey = new Map<string, { readonly raw: Raw | null; readonly version: string }>();

  /** Returns the committed events of the batch. */
  async take({ events, isState, coverage }: FeedBatch): Promise<readonly WatchedChange<Uint8Array>[]> {
    if (isState) this.#byKey.clear();
    // The writes of another cluster wait until the instance has accepted that cluster.
    const isOwn = coverage !== 'unrelated' && coverage !== 'replaced';
    for (const event of events) {
      if (event.pending !== true) this.#byKey.delete(event.key);
      else if (isOwn) this.#byKey.set(event.key, { raw: await rawOfEvent(event), version: event.version });
    }
    return events.filter(({ pending, version }) => pending !== true && version !== noVersion);
  }

  /** The values that replace stored ones, by whole key. A write that is older than what the instance holds is bound to lose. */
  over(layers: readonly (readonly [target: string, known: Knowledge])[]): Map<string, Raw | null> {
    const values = new Map<string, Raw | null>();
    for (const [key, { raw, version }] of this.#byKey) {
      const stored = layers.flatMap(([, { held, deleted }]) => held.get(key)?.version ?? deleted.get(key) ?? []);
      if (stored.every((one) => compareText(one, version) <= 0)) values.set(key, raw);
    }
    return values;
  }
}
