import { compareText } from '@skerry/base';
import type { WatchedChange } from '@skerry/client';
import { isSameRaw, rawOfEvent, type Raw } from './entries.ts';
import type { FeedBatch } from './feed.ts';

export interface Entry {
  readonly raw: Raw;
  readonly version: string;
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

/** The state of one watched key or prefix, with what an instance needs to compare it with a candidate. */
export interface LayerState extends Knowledge {
  /** The keys for which the node shows something older than `held` or `deleted`. */
  readonly olderKeys: readonly string[];
  /** How often the watch has started over, each of which can hide changes. */
  readonly resets: number;
}

/** Stands for a value of which only the version survived a restart. */
export const lostValue: Raw = { kind: 'unreadable', why: 'the saved value is missing or damaged' };

/** A value, or a tombstone if `raw` is null. */
interface Shown {
  readonly raw: Raw | null;
  readonly version: string;
}

const deletedMax = 1_000;
export const noKnowledge: Knowledge = { held: new Map(), deleted: new Map(), forgotten: '' };

/**
 * Merges what nodes show of one key or prefix, so that no key goes back (I24). Suppose that region 1 is lost with a transaction
 * that it had not replicated. Region 2 shows the older values and lacks the delete, so the newer ones stay until it has caught up,
 * while its own later changes take effect. Both sides consist of whole transactions, and so does their merge.
 */
export class StoreState {
  state: LayerState;
  /** Counts the changes of the knowledge. */
  revision = 0;
  /** False until a node or an earlier process has supplied a state. Until then, an empty `state` says nothing about the keys. */
  isKnown: boolean;
  #shown = new Map<string, Shown>();
  #stateCount = 0;

  constructor(known: Knowledge = noKnowledge) {
    this.isKnown = known !== noKnowledge;
    this.state = { ...known, olderKeys: [], resets: 0 };
  }

  /** The node shows no key. */
  get isShownEmpty(): boolean {
    return ![...this.#shown.values()].some(({ raw }) => raw !== null);
  }

  /** `events` are those of the batch that belong to this key or prefix. */
  async take(batch: FeedBatch, events: readonly WatchedChange<Uint8Array>[] = batch.events): Promise<void> {
    const shown = batch.isState ? new Map<string, Shown>() : this.#shown;
    const advanced = new Set<string>();
    for (const event of events) {
      const raw = rawOfEvent(event);
      const before = shown.get(event.key);
      if (before !== undefined && before.raw === this.state.held.get(event.key)?.raw) advanced.add(event.key);
      shown.set(event.key, { raw: raw instanceof Promise ? await raw : raw, version: event.version });
    }
    this.#shown = shown;
    if (batch.isState) this.#stateCount++;
    // A doubtful state is normally not merged with held values. An instance that holds none can accept it as partial.
    this.#merge(batch.coverage === 'doubtful' && !this.isKnown ? { ...batch, coverage: 'partial' } : batch, advanced);
  }

  /** Replaces the held state with the node's state, and so discards every value and delete that the node lacks. */
  adopt(): void {
    this.state = { ...this.state, ...noKnowledge };
    this.#merge({ coverage: 'complete', isBehind: false });
    this.revision++;
  }

  /**
   * For the keys in `advanced`, the node showed the held value and has changed it since. Its value is then the newer one even if the
   * version is the same, as it is after a merge.
   */
  #merge({ coverage, isBehind }: Pick<FeedBatch, 'coverage' | 'isBehind'>, advanced?: ReadonlySet<string>): void {
    this.isKnown ||= coverage !== 'unrelated' && coverage !== 'replaced';
    const before = this.state;
    const held = new Map(before.held);
    const deleted = new Map(before.deleted);
    const olderKeys: string[] = [];
    const lacksData = coverage === 'unknown' ? isBehind : coverage !== 'complete';
    let isChanged = false;
    for (const key of new Set([...held.keys(), ...this.#shown.keys()])) {
      const version = deleted.get(key);
      const mine: Shown | undefined = held.get(key) ?? (version === undefined ? undefined : { raw: null, version });
      // If a node with complete data does not list a key, the key was deleted and its tombstone was collected.
      const theirs = this.#shown.get(key) ?? { raw: null, version: lacksData ? '' : (mine?.version ?? '') };
      if (mine?.version === theirs.version && isSameRaw(mine.raw, theirs.raw)) {
        // Sharing the value saves memory, and the comparison of its bytes in each later merge.
        if (mine.raw !== theirs.raw) this.#shown.set(key, mine);
        continue;
      }
      const ours = mine ?? { raw: null, version: lacksData ? before.forgotten : '' };
      if (!wins(theirs, ours, { coverage, isAdvanced: advanced?.has(key) === true })) {
        if (!isSameRaw(mine?.raw ?? null, theirs.raw)) olderKeys.push(key);
        continue;
      }
      isChanged = true;
      deleted.delete(key);
      if (theirs.raw !== null) held.set(key, theirs as Entry);
      else {
        held.delete(key);
        deleted.set(key, theirs.version);
      }
    }
    const forgotten = this.#limit(deleted, before.forgotten);
    if (isChanged) this.revision++;
    const known = isChanged ? { held, deleted, forgotten } : before;
    this.state = { ...known, olderKeys, resets: Math.max(0, this.#stateCount - 1) };
  }

  /** Drops the oldest deletes beyond the limit, and returns the highest version that was ever dropped. */
  #limit(deleted: Map<string, string>, forgotten: string): string {
    if (deleted.size <= deletedMax) return forgotten;
    const dropped = [...deleted].toSorted(([, a], [, b]) => compareText(a, b)).slice(0, -deletedMax);
    for (const [key] of dropped) {
      deleted.delete(key);
      if (this.#shown.get(key)?.raw === null) this.#shown.delete(key);
    }
    const [, newest = ''] = dropped.at(-1) ?? [];
    return compareText(newest, forgotten) > 0 ? newest : forgotten;
  }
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
  { coverage, isAdvanced }: Pick<FeedBatch, 'coverage'> & { readonly isAdvanced: boolean },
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
