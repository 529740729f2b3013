import { equalBytes } from '@skerry/base';
import type { NodeAnswer, RequestHandle, WatchPage } from '@skerry/replica';
import type { RequestOwner } from '../requests/open-request.ts';
import type { OpenRequests } from '../requests/requests.ts';
import type { RecordCache } from './rules-cache.ts';
import type { RuleChange } from '../callers/records.ts';
import type { CancelTimer, NodeRuntime } from '../runtime/runtime.ts';

const retryDelayMs = 200;

/** A change of a record as it arrives. `version` is absent if a new state merely lacks the record. */
export interface FedChange extends RuleChange {
  readonly previous: Uint8Array | null;
  readonly version?: string;
}

export interface FeedParts {
  readonly requests: OpenRequests;
  readonly runtime: NodeRuntime;
  readonly onChange?: ((change: FedChange) => void) | undefined;
}

/**
 * Keeps the records of one cache, access rules or schemas, current through an internal watch. The watch shows what this node has applied, so
 * the rules also work without a quorum. Until its initial state arrives, the records cached on the node's disk apply.
 */
export class RulesFeed implements RequestOwner {
  /** True if an earlier start cached the rules on disk. */
  readonly hasCachedRules: boolean;
  /** True once the watch has delivered all its changes without being `behind`. */
  hasBeenCurrent = false;
  readonly #requests: OpenRequests;
  readonly #runtime: NodeRuntime;
  readonly #apply: (changes: readonly RuleChange[]) => void;
  readonly #onChange: FeedParts['onChange'];
  readonly #cache: RecordCache;
  readonly #records: Map<string, Uint8Array>;
  /** The keys that changed since the records were last saved. */
  readonly #unsaved = new Set<string>();
  #isLoaded = false;
  #handle: RequestHandle | null = null;
  /** The keys of the state that is being received. */
  #receivedKeys = new Set<string>();
  #cancelTimer: CancelTimer | undefined;
  #onLoaded: (() => void)[] = [];

  constructor(
    { requests, runtime, onChange }: FeedParts,
    cache: RecordCache,
    apply: (changes: readonly RuleChange[]) => void,
  ) {
    this.#requests = requests;
    this.#runtime = runtime;
    this.#apply = apply;
    this.#onChange = onChange;
    this.#cache = cache;
    const cached = cache.read();
    this.hasCachedRules = cached !== null;
    this.#records = new Map(cached);
    apply(Array.from(this.#records, ([key, value]) => ({ key, value })));
  }

  /** Reads all records again, and resolves when they are in force. Later changes follow automatically. */
  load(): Promise<void> {
    const loaded = new Promise<void>((resolve) => this.#onLoaded.push(resolve));
    this.#startWatch();
    return loaded;
  }

  stop(): void {
    this.#cancelTimer?.();
    if (this.#handle !== null) this.#requests.cancel(this.#handle);
    this.#handle = null;
  }

  onAnswer(_tag: number, answer: NodeAnswer): void {
    if (answer.kind !== 'watch') {
      this.#handle = null;
      this.#cancelTimer = this.#runtime.setTimer(retryDelayMs, () => this.#startWatch());
      return;
    }
    const events = answer.events.filter(({ key }) => this.#cache.includes(key));
    this.#apply(this.#updateRecords([...events, ...this.#missingFrom(answer)]));
    if (answer.reset === 'last') {
      this.#isLoaded = true;
      for (const resolve of this.#onLoaded.splice(0)) resolve();
    }
    if (this.#cache.holdsRights) this.#requests.onRulesChanged();
    if (this.#isLoaded && (this.#unsaved.size > 0 || answer.reset === 'last')) {
      this.#cache.save(this.#records, this.#unsaved);
      this.#unsaved.clear();
    }
    const isPage = answer.reset === 'more' || answer.more === true;
    if (!isPage && answer.behind !== true) this.hasBeenCurrent = true;
    if (isPage && this.#handle !== null) this.#requests.watchReady(this.#handle);
  }

  /** On the last page of a full state, returns deletions for the known records that the state did not contain. */
  #missingFrom({ events, reset }: WatchPage): RuleChange[] {
    if (reset !== undefined) for (const { key } of events) this.#receivedKeys.add(key);
    if (reset !== 'last') return [];
    const missing = [...this.#records.keys()].filter((key) => !this.#receivedKeys.has(key));
    this.#receivedKeys = new Set();
    return missing.map((key) => ({ key, value: null }));
  }

  /** Applies the changes to `#records`, and returns those that changed something. */
  #updateRecords(changes: readonly RuleChange[]): RuleChange[] {
    return changes.filter((change) => {
      const { key, value } = change;
      const known = this.#records.get(key);
      if (value === null ? known === undefined : known !== undefined && equalBytes(known, value)) return false;
      if (value === null) this.#records.delete(key);
      else this.#records.set(key, value);
      this.#unsaved.add(key);
      this.#onChange?.({ ...change, previous: known ?? null });
      return true;
    });
  }

  #startWatch(): void {
    this.stop();
    this.#receivedKeys = new Set();
    const operation = { kind: 'watch', key: this.#cache.prefix, prefix: true, cursor: '' } as const;
    this.#handle = this.#requests.open(this, { operation, timeoutMs: null, followsRules: true }, null);
  }
}
