import { deadlineOf } from '@skerry/crdt';
import type { Replica } from '../replica.ts';
import type { AppliedBatch } from '../state/state-machine.ts';
import type { NodeContext } from '../node/node-context.ts';
import { LocalEvents } from './local-events.ts';
import type { LocalWatcher } from './local-watcher.ts';
import { WatchIndex } from '../reads/watch-index.ts';

/** The number of due keys that one check takes from a partition. */
const dueKeysMax = 5_000;
/** Extended deadlines are rounded up to this, which limits the number of groups that a check visits. */
const groupMs = 100;

/** How far the search for due keys has come in a partition's queue of deadlines. */
interface DueSearch {
  after: string;
  /** A watcher has started since the search began, so the search repeats when it reaches the end. */
  isRepeatDue: boolean;
  /** Watched keys that wait in the queue before their deadline, by the time at which they must be checked again. */
  readonly extended: Map<number, Set<string>>;
}

/** Notifies the local watchers of the keys whose local view may have changed. Without such watchers, it does nothing. */
export class LocalWatches {
  readonly events: LocalEvents = new LocalEvents();
  readonly #nodeContext: NodeContext;
  readonly #replicas: readonly Replica[];
  readonly #watchers: WatchIndex<LocalWatcher> = new WatchIndex();
  readonly #searches: Map<Replica, DueSearch> = new Map();
  #checkedWallMs = 0;

  constructor(nodeContext: NodeContext, replicas: readonly Replica[]) {
    this.#nodeContext = nodeContext;
    this.#replicas = replicas;
  }

  add(watcher: LocalWatcher): void {
    this.#watchers.add(watcher, watcher);
    for (const search of this.#searches.values()) search.isRepeatDue = true;
  }

  delete(watcher: LocalWatcher): void {
    this.#watchers.delete(watcher, watcher);
    if (this.#watchers.all.size === 0) this.#searches.clear();
  }

  touch(key: string): void {
    if (this.#watchers.all.size === 0) return;
    for (const watchers of this.#watchers.matching(key)) for (const watcher of watchers) watcher.touch(key);
  }

  onApplied({ changes }: AppliedBatch): void {
    if (this.#watchers.all.size === 0) return;
    for (const { key } of changes)
      for (const watchers of this.#watchers.matching(key)) {
        for (const watcher of watchers) watcher.onCommitted(key);
        if (this.#searches.size > 0) this.#recordIfExtended(key);
      }
  }

  touchAll(): void {
    this.#searches.clear();
    for (const watcher of this.#watchers.all) watcher.touchAll();
  }

  /** Finds the values that have expired for local reads, or have returned because the clock was set back. */
  checkDeadlines(): void {
    if (this.#watchers.all.size === 0) return;
    const wallMs = this.#nodeContext.clocks.wallMs();
    if (wallMs < this.#checkedWallMs) this.touchAll();
    this.#checkedWallMs = wallMs;
    for (const watcher of this.#watchers.all) watcher.touchDue();
    for (const replica of this.#replicas) {
      // A leader publishes the expiries itself.
      if (replica.canPropose && !this.#nodeContext.storageStalled) this.#searches.delete(replica);
      else this.#searchDue(replica);
    }
  }

  #searchDue(replica: Replica): void {
    const search: DueSearch = this.#searches.get(replica) ?? { after: '', isRepeatDue: false, extended: new Map() };
    this.#searches.set(replica, search);
    const { timeMs } = replica.views;
    for (const [atMs, keys] of search.extended) {
      if (atMs > timeMs) continue;
      search.extended.delete(atMs);
      for (const key of keys) this.touch(key);
    }
    const due = replica.state.values.expiry.waitingKeysAfter(search.after, timeMs, dueKeysMax);
    for (const { key } of due)
      for (const watchers of this.#watchers.matching(key)) {
        for (const watcher of watchers) watcher.touch(key);
        this.#recordIfExtended(key);
      }
    search.after = due.at(-1)?.name ?? search.after;
    if (due.length < dueKeysMax && search.isRepeatDue) this.#searches.delete(replica);
  }

  /** The search passes such a key before its deadline, and only a leader can move it in the queue. */
  #recordIfExtended(key: string): void {
    const replica = this.#replicas[this.#nodeContext.slices.partitionOf(key)] as Replica;
    const extended = this.#searches.get(replica)?.extended;
    const record = extended === undefined ? null : replica.state.read(key);
    if (extended === undefined || record?.indexedAtMs === undefined) return;
    const atMs = Math.ceil((deadlineOf(record.value) as number) / groupMs) * groupMs;
    extended.set(atMs, (extended.get(atMs) ?? new Set<string>()).add(key));
  }
}
