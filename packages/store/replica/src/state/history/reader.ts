import { assertPresent, compareText } from '@skerry/base';
import type { Machine } from '../machine.ts';
import { userRange } from '../stored.ts';
import { chunkName, chunkNamePrefix, chunkNumberOf, firstRevisionOf } from './change-log.ts';
import { decodeChunk, type Chunk, type LoggedChange, type RegisterVersion } from './chunk.ts';
import { hasHistory, type History } from './history.ts';

/** A read in steps. It yields between pieces of work, where its caller may let the state machine continue. */
export type Steps<T> = Generator<void, T, undefined>;

/** A change with the time at which it was committed. */
export interface TimedChange extends LoggedChange {
  readonly wallMs: number;
}

/** A change and the version that it wrote, which is null if it deleted the key. */
export interface HistoryEvent {
  readonly change: TimedChange;
  readonly version: RegisterVersion | null;
}

/** Trimming has removed a change between two steps of a read. The caller starts the read again. */
export class TrimmedMeanwhile extends Error {
  override readonly name = 'TrimmedMeanwhile';
}

const keysPerStep = 128;
/** A recorded time counts as wrong if it is further in the future than this. */
const futureMarginMs = 60_000;

/** Reads one partition's history. Every revision passed to it must lie between the floor of its keys and the latest one. */
export class HistoryReader {
  readonly #machine: Machine;
  readonly #history: History;
  /** Consecutive lookups often need the same chunk. */
  #cachedChunk: { readonly name: string; readonly chunk: Chunk } | null = null;

  constructor(machine: Machine) {
    this.#machine = machine;
    this.#history = machine.values.history;
  }

  current(key: string): RegisterVersion | null {
    return hasHistory(key) ? this.#history.versionOf(key, this.#machine.values.read(key)) : null;
  }

  /** The key's version at `revision`, or null if it held no register then. */
  *versionAt(key: string, revision: number): Steps<RegisterVersion | null> {
    const next = yield* this.changeAfter(key, revision);
    return next === null ? this.current(key) : next.previous;
  }

  /** The key's first change after `revision`, or null if it has none. */
  *changeAfter(key: string, revision: number): Steps<TimedChange | null> {
    this.#throwIfTrimmed(key, revision + 1);
    const current = this.current(key);
    if (!hasHistory(key) || (current !== null && current.modRevision <= revision)) return null;
    // Deletions are indexed, so the key was not deleted between `revision` and this change.
    let at = this.#history.log.indexedAfter(key, revision) ?? current?.modRevision ?? null;
    for (let written = current; at !== null;) {
      const change = this.change(key, at, written);
      const { previous } = change;
      if (previous === null || previous.modRevision <= revision) return change;
      at = previous.modRevision;
      written = previous;
      yield;
    }
    return null;
  }

  /** The key's change in `revision`, which must exist. `written` is the version that it wrote, unless the change is indexed. */
  change(key: string, revision: number, written: RegisterVersion | null): TimedChange {
    const change = assertPresent(this.#findChange(key, revision), `the history has the change of revision ${revision}`);
    return this.completed(change, written);
  }

  /** Gives a change that was stored without its previous value the value of the version that it wrote, unless that is purged. */
  completed<Change extends LoggedChange>(change: Change, written: RegisterVersion | null): Change {
    const { key, previous, keepsValue } = change;
    if (keepsValue !== true || previous === null) return change;
    return { ...change, previous: this.#history.purges.redact(key, { ...previous, value: written?.value ?? null }) };
  }

  /** The version that a change wrote. `successor` is the likely revision of the key's next change, which saves the search for it. */
  *versionWrittenBy({ key, revision, deletedAs }: LoggedChange, successor?: number): Steps<RegisterVersion | null> {
    if (deletedAs !== null) return null;
    const next = successor === undefined ? null : this.#findChange(key, successor);
    const replaced = next?.keepsValue === true ? null : next?.previous;
    return replaced?.modRevision === revision ? replaced : yield* this.versionAt(key, revision);
  }

  #findChange(key: string, revision: number): TimedChange | null {
    this.#throwIfTrimmed(key, revision);
    for (const chunk of this.#chunksToSearch(key, revision)) {
      const change = chunk.changes.find((one) => one.revision === revision && one.key === key);
      if (change !== undefined) return this.#toTimedChange(change, chunk);
    }
    return null;
  }

  /** The latest deletion of a key that did not exist at `revision`, or null if none is kept. */
  deletionBefore(key: string, revision: number): TimedChange | null {
    const at = hasHistory(key) ? this.#history.log.indexedUpTo(key, revision) : null;
    return at === null || this.#history.floors.hides(key, at) ? null : this.change(key, at, null);
  }

  /**
   * Yields the changes of the listed keys under `prefixes` from `revision` down to the time `sinceMs` or the revision `after`, one chunk at a
   * time. It ends at their floor, because older changes would have gaps. The changes are not {@link completed}.
   */
  *changesDescending(
    isListed: (key: string) => boolean,
    revision: number,
    {
      prefixes,
      sinceMs,
      after,
    }: { readonly prefixes: readonly string[]; readonly sinceMs: number; readonly after: number },
  ): Generator<readonly TimedChange[], void, undefined> {
    for (let at = this.#chunkBefore(chunkNamePrefix(revision + 1)); at !== null; at = this.#chunkBefore(at.name)) {
      const { chunk } = at;
      const end = Math.max(after, this.#history.floors.under(prefixes).oldestRevision);
      if (chunk.wallMs < sinceMs || chunk.lastRevision <= end) return;
      const changes = chunk.changes.filter(
        (one) => one.revision <= revision && one.revision > end && isListed(one.key) && this.#machine.owns(one.key),
      );
      yield changes.map((change) => this.#toTimedChange(change, chunk)).reverse();
    }
  }

  /**
   * The latest revision that was committed at or before `timeMs`. A time in the future comes from a clock that was wrong,
   * and would send the search to the revisions before it, so the search steps over such revisions. The result is at least
   * `oldestRevision`. It can be too high by the trimmed changes of other keys.
   */
  revisionAt(timeMs: number, nowMs: number, oldestRevision: number): number {
    const { meta, log } = this.#history;
    const futureMs = Math.max(timeMs, nowMs) + futureMarginMs;
    let [low, high] = [oldestRevision, meta.revision];
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      let [probe, probeMs] = [middle, log.timeOf(middle)];
      for (let step = 1; probeMs > futureMs && probe < high; step *= 2) {
        probe = Math.min(middle + step, high);
        probeMs = log.timeOf(probe);
      }
      if (probeMs <= timeMs) low = probe;
      else high = (probeMs > futureMs ? middle : probe) - 1;
    }
    return low;
  }

  /** The next keys under `prefix` that exist or have a kept deletion, in order. Returns none only after the last one. */
  keysAfter(prefix: string, after: string): string[] {
    const { keys, store } = this.#machine;
    const range = { ...userRange(keys, prefix, after), limit: keysPerStep };
    const stored = Array.from(store.scan(range), ({ key }) => key.slice(keys.userFrom.length));
    const end = stored.length < keysPerStep ? null : (stored.at(-1) as string);
    const all = new Set(stored);
    for (let last = after, count = 0; count < keysPerStep; count++) {
      const key = this.#history.log.indexedKeyAfter(prefix, last);
      if (key === null || (end !== null && compareText(key, end) > 0)) break;
      all.add((last = key));
    }
    return [...all].sort(compareText).slice(0, keysPerStep);
  }

  /**
   * The chunks that may hold the key's change in `revision`, the most likely ones first. The deletion of a range can fill
   * thousands of chunks, so a binary search comes before the walk through all chunks of the revision.
   */
  *#chunksToSearch(key: string, revision: number): Generator<Chunk, void, undefined> {
    if (this.#cachedChunk !== null) yield this.#cachedChunk.chunk;
    const last = this.#chunkBefore(chunkNamePrefix(revision + 1));
    if (last === null) return;
    yield last.chunk;
    // The search succeeds if the revision's changes are in key order. The revision may begin in the chunk before number 0.
    for (let [low, high] = [0, chunkNumberOf(last.name)]; low <= high;) {
      const middle = Math.floor((low + high) / 2);
      const before = this.#chunkBefore(chunkName(revision, middle));
      if (before !== null) yield before.chunk;
      const end = before?.chunk.changes.at(-1);
      if (end?.revision === revision && compareText(key, end.key) < 0) high = middle - 1;
      else low = middle + 1;
    }
    for (let { name } = last; firstRevisionOf(name) >= revision;) {
      const before = this.#chunkBefore(name);
      if (before === null) return;
      yield before.chunk;
      name = before.name;
    }
  }

  #toTimedChange(change: LoggedChange, { wallMs }: Chunk): TimedChange {
    return { ...change, wallMs, previous: this.#history.purges.redact(change.key, change.previous) };
  }

  #chunkBefore(name: string): { readonly name: string; readonly chunk: Chunk } | null {
    const stored = this.#history.log.chunkBefore(name);
    if (stored === null) return null;
    if (this.#cachedChunk?.name !== stored.name)
      this.#cachedChunk = { name: stored.name, chunk: decodeChunk(stored.bytes) };
    return this.#cachedChunk;
  }

  #throwIfTrimmed(key: string, revision: number): void {
    if (this.#history.floors.hides(key, revision)) throw new TrimmedMeanwhile();
  }
}
