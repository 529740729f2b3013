import { compareText, partitionPoint } from '@skerry/base';
import { isTombstone, stampZero, type Value } from '@skerry/crdt';
import type { StorageRange, StorageRecord } from '../../ports/storage.ts';
import { decodeKeyRecord, viewKeyRecord, publishedValue, writeKeyRecord, type KeyRecord } from './key-record.ts';

/** Fewer tombstones in a row are cheaper to read than to skip. */
const tombstonesMin = 32;
/** Beyond this number of ranges, the least recently used one is dropped. */
const rangesMax = 1_024;

/** A tombstone that stands in for a removed record; see {@link StorageRange.deletedAs}. */
export const deletedRecord: Uint8Array = writeKeyRecord({
  value: {
    parts: [
      {
        type: 'register',
        stamp: stampZero,
        dot: { replica: stampZero.replica, sequence: 1 },
        value: null,
        replaces: null,
      },
    ],
  },
  lease: null,
  given: null,
}).finish();

/** Every record with from <= storage key < to is a tombstone. */
interface Range {
  readonly from: string;
  readonly to: string;
  readonly usedAt: number;
}

/**
 * A key's record that is decoded on demand. With `isBorrowed`, its values are not copied, and their bytes must not be
 * read after the scan has advanced.
 */
export interface ScannedRecord extends StorageRecord {
  readonly decode: (isBorrowed?: boolean) => Value;
  readonly record: (isBorrowed?: boolean) => KeyRecord;
}

/**
 * Ranges of keys in which scans found only tombstones, so that later scans skip them. Tombstones lie among the live keys for an
 * hour or more, and every listing of a queue or an emptied prefix would read them all. Hidden values count as tombstones.
 * This is a cache in one node's memory, and no
 * part of the replicated state.
 */
export class DeletedRanges {
  /** In key order, and disjoint. */
  readonly #ranges: Range[] = [];
  #useCount = 0;
  readonly #isAbsent: (record: KeyRecord) => boolean;

  /** `isAbsent` selects the records that count as tombstones. If its result changes without a write, call {@link clear}. */
  constructor(isAbsent: (record: KeyRecord) => boolean = (record) => isTombstone(publishedValue(record))) {
    this.#isAbsent = isAbsent;
  }

  clear(): void {
    this.#ranges.length = 0;
  }

  /** Must be called for every record that is stored. */
  onWrite(key: string, record: KeyRecord): void {
    const at = this.#firstEndingAfter(key);
    const range = this.#ranges[at];
    if (range === undefined || compareText(key, range.from) < 0 || this.#isAbsent(record)) return;
    const sides = [
      { ...range, to: key },
      { ...range, from: `${key}\0` },
    ].filter(({ from, to }) => from !== to);
    this.#replace(at, 1, sides);
  }

  /**
   * The records that `read` finds in a range, without the tombstones that earlier scans decoded. Nothing may be written until the
   * iteration has ended. Keys that were removed recently can appear as {@link deletedRecord}.
   */
  *scan(
    { from, to }: Pick<StorageRange, 'from' | 'to'>,
    read: (range: StorageRange) => Iterable<StorageRecord>,
  ): Generator<ScannedRecord, void, undefined> {
    // There are only tombstones from `start` to below `position`.
    let start = from;
    let position = from;
    let count = 0;
    try {
      while (compareText(position, to) < 0) {
        const known = this.#ranges[this.#firstEndingAfter(position)];
        const overlapsScan = known !== undefined && compareText(known.from, to) < 0;
        const end = overlapsScan ? known.from : to;
        const part = { from: position, to: end, deletedAs: deletedRecord };
        for (const { key, value } of compareText(position, end) < 0 ? read(part) : []) {
          const seen = { isDeleted: false };
          const record = (isBorrowed = false): KeyRecord => {
            const decoded = isBorrowed ? viewKeyRecord(value) : decodeKeyRecord(value);
            seen.isDeleted = this.#isAbsent(decoded);
            return decoded;
          };
          yield { key, value, record, decode: (isBorrowed) => publishedValue(record(isBorrowed)) };
          position = `${key}\0`;
          if (seen.isDeleted) count++;
          else {
            if (count >= tombstonesMin) this.#add(start, key);
            start = position;
            count = 0;
          }
        }
        position = overlapsScan ? known.to : to;
        if (overlapsScan) count += tombstonesMin;
      }
    } finally {
      if (count >= tombstonesMin) this.#add(start, position);
    }
  }

  /** Merges the range with those that it touches. */
  #add(from: string, to: string): void {
    let first = this.#firstEndingAfter(from);
    if (this.#ranges[first - 1]?.to === from) first--;
    const merged = { from, to, usedAt: ++this.#useCount };
    let end = first;
    for (let next = this.#ranges[end]; next !== undefined; next = this.#ranges[++end]) {
      if (compareText(next.from, to) > 0) break;
      if (compareText(next.from, merged.from) < 0) merged.from = next.from;
      if (compareText(next.to, merged.to) > 0) merged.to = next.to;
    }
    this.#replace(first, end - first, [merged]);
  }

  #replace(at: number, count: number, ranges: readonly Range[]): void {
    this.#ranges.splice(at, count, ...ranges);
    if (this.#ranges.length <= rangesMax) return;
    const oldest = this.#ranges.reduce((a, b) => (b.usedAt < a.usedAt ? b : a));
    this.#ranges.splice(this.#ranges.indexOf(oldest), 1);
  }

  #firstEndingAfter(key: string): number {
    return partitionPoint(this.#ranges.length, (at) => compareText((this.#ranges[at] as Range).to, key) <= 0);
  }
}
