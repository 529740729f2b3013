import { compareText } from '@skerry/base';
import type { Coverage, WatchedChange, WholeBatch } from '@skerry/client';
import { isSameRaw, rawOfEvent, type Raw } from './raw.ts';

/** A batch from `watchWhole` or from a plain `watch`. A plain watch has no session token, so its coverage is `unknown`. */
export interface CopyBatch extends Pick<WholeBatch, 'events' | 'isState' | 'isBehind'> {
  readonly coverage: Coverage | 'unknown';
}

export interface Entry {
  readonly raw: Raw;
  readonly version: string;
  /** Only a copy with `hasDeadlines` has this. */
  readonly expiresAtMs?: number;
}

/** The newest state of one key or prefix that an instance has seen. It survives restarts, and regresses only to undo an expiry. */
export interface Knowledge {
  /** The newest value of each key. */
  readonly held: ReadonlyMap<string, Entry>;
  /** The versions of the latest deletes, by key. */
  readonly deleted: ReadonlyMap<string, string>;
  /** The highest version that was dropped from `deleted`. An unknown key at or below this version may have been deleted. */
  readonly forgotten: string;
}

/** Stands for a value of which only the version survived a restart. */
export const lostValue: Raw = { kind: 'unreadable', why: 'the saved value is missing or damaged' };

/** A value, or a tombstone if `raw` is null. */
interface Shown extends Omit<Entry, 'raw'> {
  readonly raw: Raw | null;
}

/** What decides between a node's value and the held one, apart from their versions. */
interface Trust extends Pick<CopyBatch, 'coverage'> {
  readonly lacksData: boolean;
}

const deletedMax = 1_000;
export const noKnowledge: Knowledge = { held: new Map(), deleted: new Map(), forgotten: '' };

/**
 * Merges what nodes show of one key or prefix, so that no key goes back (I24). Suppose that region 1 is lost with a transaction
 * that it had not replicated. Region 2 shows the older values and lacks the delete, so the newer ones stay until it has caught up,
 * while its own later changes take effect. Both sides consist of whole transactions, and so does their merge.
 *
 * The maps change in place. A batch of changes visits only its own keys, unless the coverage has changed.
 */
export class KeyCopy implements Knowledge {
  readonly #held: Map<string, Entry>;
  readonly #deleted: Map<string, string>;
  #forgotten: string;
  readonly #olderKeys = new Set<string>();
  readonly #hasDeadlines: boolean;
  #shown = new Map<string, Shown>();
  /** That of the last merge, or null before the first. */
  #trust: Trust | null = null;
  /** False until a node or an earlier process has supplied a state. Until then, an empty copy says nothing about the keys. */
  isKnown: boolean;

  constructor(known: Knowledge, { hasDeadlines }: { readonly hasDeadlines: boolean }) {
    this.isKnown = known !== noKnowledge;
    this.#held = new Map(known.held);
    this.#deleted = new Map(known.deleted);
    this.#forgotten = known.forgotten;
    this.#hasDeadlines = hasDeadlines;
  }

  get held(): Knowledge['held'] {
    return this.#held;
  }

  get deleted(): Knowledge['deleted'] {
    return this.#deleted;
  }

  get forgotten(): string {
    return this.#forgotten;
  }

  /** The keys for which the node shows something older than `held` or `deleted`. */
  get olderKeys(): ReadonlySet<string> {
    return this.#olderKeys;
  }

  /** The node shows no key. */
  get isShownEmpty(): boolean {
    for (const { raw } of this.#shown.values()) if (raw !== null) return false;
    return true;
  }

  /** Merges `events`, which are those of the batch that belong to this key or prefix. Returns the keys that have changed. */
  async take(batch: CopyBatch, events: readonly WatchedChange<Uint8Array>[] = batch.events): Promise<string[]> {
    const shown = batch.isState ? new Map<string, Shown>() : this.#shown;
    const advanced = new Set<string>();
    for (const event of events) {
      const { key, version, expiresAtMs } = event;
      const raw = rawOfEvent(event);
      const before = shown.get(key);
      if (before !== undefined && before.raw === this.#held.get(key)?.raw) advanced.add(key);
      const deadline = this.#hasDeadlines && expiresAtMs !== undefined && { expiresAtMs };
      shown.set(key, { raw: raw instanceof Promise ? await raw : raw, version, ...deadline });
    }
    this.#shown = shown;
    // A doubtful state is normally not merged with held values. An instance that holds none can accept it as partial.
    const coverage = batch.coverage === 'doubtful' && !this.isKnown ? 'partial' : batch.coverage;
    const lacksData = coverage === 'unknown' ? batch.isBehind : coverage !== 'complete';
    const isTrustSame = this.#trust?.coverage === coverage && this.#trust.lacksData === lacksData;
    const keys = isTrustSame && !batch.isState ? new Set(events.map(({ key }) => key)) : this.#restart();
    return this.#merge(keys, { coverage, lacksData }, advanced);
  }

  /**
   * Replaces the held state with the node's state, and so discards every value and delete that the node lacks. Returns the keys
   * that may have changed.
   */
  adopt(): ReadonlySet<string> {
    const keys = this.#restart();
    this.#held.clear();
    this.#deleted.clear();
    this.#forgotten = '';
    this.#merge(this.#shown.keys(), { coverage: 'complete', lacksData: false }, new Set());
    return keys;
  }

  /** Begins a merge of all keys, and returns them. */
  #restart(): ReadonlySet<string> {
    this.#olderKeys.clear();
    return new Set([...this.#held.keys(), ...this.#shown.keys()]);
  }

  /**
   * For the keys in `advanced`, the node showed the held value and has changed it since. Its value is then the newer one even if the
   * version is the same, as it is after a merge.
   */
  #merge(keys: Iterable<string>, trust: Trust, advanced: ReadonlySet<string>): string[] {
    const { coverage, lacksData } = trust;
    this.#trust = trust;
    this.isKnown ||= coverage !== 'unrelated' && coverage !== 'replaced';
    const [held, deleted] = [this.#held, this.#deleted];
    const changed: string[] = [];
    for (const key of keys) {
      this.#olderKeys.delete(key);
      const version = deleted.get(key);
      const mine: Shown | undefined = held.get(key) ?? (version === undefined ? undefined : { raw: null, version });
      // If a node with complete data does not list a key, the key was deleted and its tombstone was collected.
      const theirs = this.#shown.get(key) ?? { raw: null, version: lacksData ? '' : (mine?.version ?? '') };
      if (mine !== undefined && isSame(mine, theirs)) {
        // Sharing the value saves memory, and the comparison of its bytes in each later merge.
        if (mine.raw !== theirs.raw) this.#shown.set(key, mine);
        continue;
      }
      const ours = mine ?? { raw: null, version: lacksData ? this.#forgotten : '' };
      if (!wins(theirs, ours, { coverage, isAdvanced: advanced.has(key) })) {
        if (!isSameRaw(mine?.raw ?? null, theirs.raw)) this.#olderKeys.add(key);
        continue;
      }
      changed.push(key);
      deleted.delete(key);
      if (theirs.raw !== null) held.set(key, theirs as Entry);
      else {
        held.delete(key);
        deleted.set(key, theirs.version);
      }
    }
    this.#limitDeleted();
    return changed;
  }

  /** Drops the oldest deletes beyond the limit. */
  #limitDeleted(): void {
    if (this.#deleted.size <= deletedMax) return;
    const dropped = [...this.#deleted].toSorted(([, a], [, b]) => compareText(a, b)).slice(0, -deletedMax);
    for (const [key] of dropped) {
      this.#deleted.delete(key);
      if (this.#shown.get(key)?.raw === null) this.#shown.delete(key);
    }
    const [, newest = ''] = dropped.at(-1) ?? [];
    if (compareText(newest, this.#forgotten) > 0) this.#forgotten = newest;
  }
}

function isSame(mine: Shown, theirs: Shown): boolean {
  return mine.version === theirs.version && mine.expiresAtMs === theirs.expiresAtMs && isSameRaw(mine.raw, theirs.raw);
}

/**
 * True if `mine` is the expiry of the value that the node shows, as after a clock correction. An expiry's version
 * immediately follows the value's, so this also recognizes one that was saved.
 */
function isReturn(theirs: Shown, mine: Shown): boolean {
  if (theirs.raw === null || mine.raw !== null) return false;
  const areVersions = [theirs, mine].every(({ version }) => /^[0-9a-f]{28}$/.test(version));
  return areVersions && BigInt(`0x${mine.version}`) - BigInt(`0x${theirs.version}`) === 1n;
}

function wins(
  theirs: Shown,
  mine: Shown,
  { coverage, isAdvanced }: Pick<CopyBatch, 'coverage'> & { readonly isAdvanced: boolean },
): boolean {
  const order = isReturn(theirs, mine) ? 1 : compareText(theirs.version, mine.version);
  switch (coverage) {
    case 'complete':
      return true;
    case 'unknown':
      return order >= 0;
    case 'partial':
    case 'lost':
      // A merge can change a counter or a set without changing its version, so an equal version may still be older.
      return order > 0 || (order === 0 && (isAdvanced || mine.raw === lostValue));
    case 'doubtful':
      // The held values may turn out to be lost and be discarded, so the node's later changes are not mixed into them.
      return false;
    case 'unrelated':
    case 'replaced':
      // The versions of another cluster say nothing about ours.
      return false;
  }
}
