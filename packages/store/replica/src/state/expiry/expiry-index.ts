import { emptyBytes } from '@skerry/base';
import { deadlineOf, equalStamps, valueVersion, type Value } from '@skerry/crdt';
import type { StorageRecord } from '../../ports/storage.ts';
import { hex } from '../../store/keys.ts';
import type { MachineParts } from '../machine-parts.ts';
import { decoded, encoded, uint48 } from '../encoding/record.ts';
import type { KeyRecord } from '../values/key-record.ts';

export interface IndexedKey {
  readonly key: string;
  /** For a waiting key, this can be an earlier deadline that was extended since. */
  readonly deadlineMs: number;
  /** The storage key of the index record. */
  readonly name: string;
}

/** The fields of a key's record that lead to its index record. */
type IndexPlace = Pick<KeyRecord, 'hiddenAtMs' | 'indexedAtMs'>;

const atDeadline: IndexPlace = { hiddenAtMs: undefined, indexedAtMs: undefined };
const timeDigits = 12;
/** The clocks of successive leaders differ a little, which must not make values return. */
const correctionMsMin = 1_000;

/**
 * A partition's committed time, and two queues of its keys with a deadline. A key waits in the first until its expiry is
 * published, and then in the second until it is deleted for good.
 *
 * A session is renewed far more often than it expires. So an extension leaves the key where it waits, and the key moves only
 * when that time has come.
 */
export class ExpiryIndex {
  /** Counts the writes that have given a key a new deadline. It is not stored, and lets the leader keep pace with the writes. */
  addedCount = 0;
  /** Counts the expired values that other regions have deleted. It is not stored, and lets the leader leave that work to them. */
  deletedElsewhereCount = 0;
  /** The leader's clock in the entry that is being applied. */
  entryMs = 0;
  readonly #parts: MachineParts;
  readonly #waiting: { readonly from: string; readonly to: string };
  readonly #hidden: { readonly from: string; readonly to: string };
  /** No waiting key has an earlier deadline. This bound is not stored, and affects no result. */
  #earliestMs: number;
  /** True while a key with that deadline is known to wait. */
  #isEarliestExact = false;

  constructor(parts: MachineParts) {
    this.#parts = parts;
    this.#waiting = parts.keys.range('E');
    this.#hidden = parts.keys.range('X');
    this.#earliestMs = parts.header.expiry === undefined ? Number.POSITIVE_INFINITY : 0;
  }

  /** Values with a deadline up to this time are absent for consistent calls. */
  get timeMs(): number {
    return this.#parts.header.expiry?.timeMs ?? 0;
  }

  get isReturning(): boolean {
    return (this.#parts.header.expiry?.returnFrom ?? null) !== null;
  }

  /** True if an expiry or a return may have taken effect, and watches and the history do not show it yet. */
  get hasUnpublished(): boolean {
    return this.isReturning || this.nextDeadlineMs(this.timeMs) <= this.timeMs;
  }

  /** True if the committed time comes from a clock that was ahead, assuming that `nowMs` is right. */
  needsCorrection(nowMs: number): boolean {
    return this.timeMs > nowMs + correctionMsMin;
  }

  begin(wallMs: number): void {
    const { header } = this.#parts;
    this.entryMs = wallMs;
    if (header.expiry !== undefined && wallMs > header.expiry.timeMs)
      header.expiry = { ...header.expiry, timeMs: wallMs };
  }

  /** The earliest time at which a key waits, if it is at most `timeMs`. Otherwise a time between the two. */
  nextDeadlineMs(timeMs: number): number {
    if (this.#earliestMs <= timeMs && !this.#isEarliestExact) {
      this.#isEarliestExact = true;
      const [first] = this.#parts.store.scanQueue({ ...this.#waiting, limit: 1 });
      this.#earliestMs = first === undefined ? Number.POSITIVE_INFINITY : this.#parse(first).deadlineMs;
    }
    return this.#earliestMs;
  }

  /** The keys that wait at a time up to `untilMs`, earliest first. They include all whose deadline is not later. */
  waitingKeys(untilMs: number, limit: number): IndexedKey[] {
    if (this.nextDeadlineMs(untilMs) > untilMs) return [];
    const { from } = this.#waiting;
    const records = this.#parts.store.scanQueue({ from, to: nameOf(from, untilMs + 1), limit });
    return records.map((record) => this.#parse(record));
  }

  /** Like {@link waitingKeys}, for those that follow the index record `name`, or for all if that is empty. */
  waitingKeysAfter(name: string, untilMs: number, limit: number): IndexedKey[] {
    if (name === '') return this.waitingKeys(untilMs, limit);
    const range = { from: `${name}\0`, to: nameOf(this.#waiting.from, untilMs + 1), limit };
    return range.from < range.to ? Array.from(this.#parts.store.scan(range), (record) => this.#parse(record)) : [];
  }

  /** The keys that were hidden up to the cluster time `untilMs`, oldest first. */
  hiddenKeys(untilMs: number, limit: number): IndexedKey[] {
    const { header, store } = this.#parts;
    if (header.expiry === undefined || untilMs < 0) return [];
    const { from } = this.#hidden;
    return store.scanQueue({ from, to: nameOf(from, untilMs + 1), limit }).map((record) => this.#parse(record));
  }

  /** Call it when the first keys of a queue, up to `last`, have left it. */
  recordTaken(last: IndexedKey | undefined): void {
    if (last === undefined) return;
    this.#parts.store.advanceQueue(last.name.slice(0, this.#waiting.from.length), last.name);
    this.#isEarliestExact = false;
  }

  /** Lowers the committed time to that of the current entry, and starts the search for values that return. */
  correctTime(): void {
    if (this.entryMs < this.timeMs) this.#parts.header.expiry = { timeMs: this.entryMs, returnFrom: '' };
  }

  /** The next hidden keys of that search. */
  keysToReview(limit: number): IndexedKey[] {
    const { header, store } = this.#parts;
    const range = { ...this.#hidden, from: this.#hidden.from + (header.expiry?.returnFrom ?? ''), limit };
    return Array.from(store.scan(range), (record) => this.#parse(record));
  }

  /** Continues the search after `last`, or ends it. */
  recordReviewed(last: IndexedKey | undefined): void {
    const returnFrom = last === undefined ? null : `${last.name.slice(this.#hidden.from.length)}\0`;
    this.#parts.header.expiry = { timeMs: this.timeMs, returnFrom };
  }

  /** True if the key waits at a time that has come, although its deadline may be later. */
  isDueToMove({ indexedAtMs }: KeyRecord): boolean {
    return indexedAtMs !== undefined && indexedAtMs <= this.timeMs;
  }

  /** Indexes the key's next value, or its removal. Returns the fields for the new record. */
  replace(key: string, previous: KeyRecord | null, value: Value | null): IndexPlace {
    const { header, store } = this.#parts;
    const deadlineMs = deadlineOf(value);
    if (deadlineMs === undefined && header.expiry === undefined) return atDeadline;
    header.expiry ??= { timeMs: this.entryMs, returnFrom: null };
    const previousDeadlineMs = deadlineOf(previous?.value ?? null);
    if (deadlineMs !== undefined && deadlineMs !== previousDeadlineMs) this.addedCount++;
    const previousMs = previous?.indexedAtMs ?? previousDeadlineMs;
    const previousHiddenMs = previous?.hiddenAtMs;
    const hiddenAtMs =
      deadlineMs === undefined || deadlineMs > this.timeMs ? undefined : this.#hiddenSinceMs(previous, value as Value);
    const place = hiddenAtMs === undefined ? atDeadline : { hiddenAtMs, indexedAtMs: undefined };
    if (previousMs === deadlineMs && previousHiddenMs === hiddenAtMs) return place;
    if (previousMs !== undefined) {
      const isExtended = deadlineMs !== undefined && this.timeMs < previousMs && previousMs < deadlineMs;
      if (isExtended && previousHiddenMs === undefined) return { hiddenAtMs: undefined, indexedAtMs: previousMs };
      store.deferDelete(this.#nameOf(key, previousMs, previousHiddenMs));
    }
    if (previousMs === this.#earliestMs) this.#isEarliestExact = false;
    if (deadlineMs === undefined) return place;
    store.defer(
      this.#nameOf(key, deadlineMs, hiddenAtMs),
      hiddenAtMs === undefined ? emptyBytes : encoded(uint48, deadlineMs, 6),
    );
    if (hiddenAtMs === undefined) this.#earliestMs = Math.min(this.#earliestMs, deadlineMs);
    return place;
  }

  /** Each write gets the whole retention, also one that joins a value that is hidden already. */
  #hiddenSinceMs(previous: KeyRecord | null, value: Value): number {
    return previous?.hiddenAtMs !== undefined && equalStamps(valueVersion(previous.value), valueVersion(value))
      ? previous.hiddenAtMs
      : this.#parts.header.clusterMs;
  }

  #nameOf(key: string, deadlineMs: number, hiddenAtMs: number | undefined): string {
    return (
      (hiddenAtMs === undefined ? nameOf(this.#waiting.from, deadlineMs) : nameOf(this.#hidden.from, hiddenAtMs)) + key
    );
  }

  #parse({ key: name, value }: StorageRecord): IndexedKey {
    const start = this.#waiting.from.length;
    const deadlineMs =
      value.length > 0 ? decoded(uint48, value) : Number.parseInt(name.slice(start, start + timeDigits), 16);
    return { name, key: name.slice(start + timeDigits + 1), deadlineMs };
  }
}

function nameOf(queue: string, timeMs: number): string {
  return `${queue}${hex(Math.floor(timeMs), timeDigits)}/`;
}
