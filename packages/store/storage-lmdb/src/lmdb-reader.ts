import type { Transaction } from 'lmdb';
import { compareText } from '@skerry/base';
import {
  StorageCorruptError,
  StorageFailedError,
  type StorageRange,
  type StorageReader,
  type StorageRecord,
} from '@skerry/replica';
import { checkedRange, type CheckedRecord, type Snapshot, type StoredRange } from './checked-range.ts';
import { errorNumberOf, type Environment } from './environment.ts';
import type { KnownKeys } from './known-keys.ts';
import { afterRecords, decodeKey, decodeValue, encodeBound, encodeKey, plainValue } from './record.ts';

/** A reader has the snapshot of a transaction, or else the latest durable state, which `knownKeys` may describe. */
export type ReaderSource = { readonly transaction: Transaction } | { readonly knownKeys: KnownKeys } | null;

/** Reads records and verifies their checksums. It also verifies that a key is missing, because a damaged key looks the same. */
export class LmdbReader implements StorageReader {
  readonly #snapshot: Snapshot;
  readonly #onCorrupt: (problem: StorageCorruptError) => void;
  readonly #knownKeys: KnownKeys | null;

  constructor(environment: Environment, onCorrupt: (problem: StorageCorruptError) => void, source: ReaderSource) {
    this.#snapshot = { environment, options: source !== null && 'transaction' in source ? source : {} };
    this.#onCorrupt = onCorrupt;
    this.#knownKeys = source !== null && 'knownKeys' in source ? source.knownKeys : null;
  }

  get(key: string): Uint8Array | undefined {
    const storedKey = encodeKey(key);
    if (this.#knownKeys?.isMissing(key, storedKey) === true) return undefined;
    const value = this.#checked(() => {
      // `get` returns a copy. That is needed because lmdb-js reads into one buffer that the whole process shares.
      const stored = this.#snapshot.environment.get(storedKey, this.#snapshot.options);
      return stored === undefined ? undefined : decodeValue(storedKey, stored);
    });
    if (value !== undefined) return value;
    for (const record of this.scan({ from: key, to: `${key}\0` })) return record.value;
    this.#knownKeys?.recordMissing(key);
    return undefined;
  }

  *scan({ from, to, limit = Infinity, reverse = false }: StorageRange): Iterable<StorageRecord> {
    if (compareText(from, to) >= 0 || limit === 0) return;
    const range = { low: encodeBound(from), high: encodeBound(to), reverse };
    let count = 0;
    for (const record of this.#range(range, decodeRecord)) {
      yield record;
      if (++count >= limit) return;
    }
  }

  /** Verifies and returns the records from `from` to the end, without decompressing them. */
  checkToEnd(from: string): Iterable<CheckedRecord> {
    return this.#range({ low: encodeBound(from), high: afterRecords, reverse: false }, (record) => record);
  }

  *#range<T>(range: StoredRange, decode: (record: CheckedRecord) => T): Iterable<T> {
    try {
      for (const record of checkedRange(this.#snapshot, range)) yield decode(record);
    } catch (error) {
      throw this.#reported(error);
    }
  }

  #checked<T>(read: () => T): T {
    try {
      return read();
    } catch (error) {
      throw this.#reported(error);
    }
  }

  /** Reports corruption to `onCorrupt` before it is thrown, because a caller might catch and ignore the error. */
  #reported(error: unknown): unknown {
    const problem = asCorrupt(error);
    if (problem !== null) this.#onCorrupt(problem);
    if (problem !== null || errorNumberOf(error) === null) return problem ?? error;
    // A replica would take any other exception for a bug in applying its entry, and halt instead of ending the process.
    return new StorageFailedError(`LMDB cannot read: ${(error as Error).message}`, { cause: error });
  }
}

function decodeRecord(record: CheckedRecord): StorageRecord {
  return { key: decodeKey(record.storedKey), value: plainValue(record.storedKey, record) };
}

/** On a read, every LMDB-specific error code (-30799 to -30700) indicates a corrupt page. */
function asCorrupt(error: unknown): StorageCorruptError | null {
  if (error instanceof StorageCorruptError) return error;
  const number = errorNumberOf(error);
  if (number === null || number < -30_799 || number > -30_700) return null;
  return new StorageCorruptError(`LMDB cannot read a page: ${(error as Error).message}`, 'data.mdb');
}
