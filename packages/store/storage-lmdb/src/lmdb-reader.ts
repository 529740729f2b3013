import type { RangeOptions, Transaction } from 'lmdb';
import { compareText } from '@skerry/base';
import { StorageCorruptError, type StorageRange, type StorageReader, type StorageRecord } from '@skerry/replica';
import { errorNumberOf, type Environment } from './environment.ts';
import {
  afterRecords,
  checkValue,
  decodeKey,
  decodeValue,
  encodeBound,
  encodeKey,
  type CheckedValue,
} from './record.ts';

/**
 * Reads records and verifies their checksums. It reads the given transaction's snapshot, or else the latest durable
 * state.
 */
export class LmdbReader implements StorageReader {
  readonly #environment: Environment;
  readonly #onCorrupt: (problem: StorageCorruptError) => void;
  /** Without a transaction, each call reads the latest durable state. */
  readonly #options: { readonly transaction?: Transaction };

  constructor(
    environment: Environment,
    onCorrupt: (problem: StorageCorruptError) => void,
    transaction: Transaction | null,
  ) {
    this.#environment = environment;
    this.#onCorrupt = onCorrupt;
    this.#options = transaction === null ? {} : { transaction };
  }

  get(key: string): Uint8Array | undefined {
    const storedKey = encodeKey(key);
    return this.#checked(() => {
      // `get` returns a copy. That is needed because lmdb-js reads into one buffer that the whole process shares.
      const stored = this.#environment.get(storedKey, this.#options);
      return stored === undefined ? undefined : decodeValue(storedKey, stored);
    });
  }

  *scan({ from, to, limit, reverse = false }: StorageRange): Iterable<StorageRecord> {
    if (compareText(from, to) >= 0 || limit === 0) return;
    const [low, high] = [encodeBound(from), encodeBound(to)];
    yield* this.#range(decodeValue, {
      ...(reverse
        ? { start: high, exclusiveStart: true, end: low, inclusiveEnd: true, reverse }
        : { start: low, end: high }),
      ...(limit === undefined ? {} : { limit }),
    });
  }

  /** Verifies and returns the records from `from` to the end, without decompressing them. */
  checkToEnd(from: string): Iterable<{ readonly key: string; readonly value: CheckedValue }> {
    return this.#range(checkValue, { start: encodeBound(from), end: afterRecords });
  }

  *#range<V>(
    decode: (storedKey: Uint8Array, stored: Uint8Array) => V,
    range: RangeOptions,
  ): Iterable<{ readonly key: string; readonly value: V }> {
    const records = this.#environment.getRange({ ...range, ...this.#options })[Symbol.iterator]();
    try {
      for (;;) {
        const record = this.#checked(() => {
          const { done, value } = records.next();
          return done === true ? null : { key: decodeKey(value.key), value: decode(value.key, value.value) };
        });
        if (record === null) return;
        yield record;
      }
    } finally {
      records.return?.();
    }
  }

  /** Reports corruption to `onCorrupt` before throwing it, because a caller might catch and ignore the error. */
  #checked<T>(read: () => T): T {
    try {
      return read();
    } catch (error) {
      const problem = asCorrupt(error);
      if (problem === null) throw error;
      this.#onCorrupt(problem);
      throw problem;
    }
  }
}

/** On a read, every LMDB-specific error code (-30799 to -30700) indicates a corrupt page. */
function asCorrupt(error: unknown): StorageCorruptError | null {
  if (error instanceof StorageCorruptError) return error;
  const number = errorNumberOf(error);
  if (number === null || number < -30_799 || number > -30_700) return null;
  return new StorageCorruptError(`LMDB cannot read a page: ${(error as Error).message}`, 'data.mdb');
}
