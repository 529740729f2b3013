import type { KnownKeys } from './known-keys.ts';
import type { LmdbReader } from './lmdb-reader.ts';
import { decodeKey } from './record.ts';

export interface ScrubProgress {
  readonly recordsChecked: number;
  readonly bytesChecked: number;
  /** True if the scrub reached the last record, so the next call starts from the first. */
  readonly wrapped: boolean;
}

/** The number of records to check between two reads of the clock. */
const recordsPerLook = 64;

/** Verifies the checksums of all records in a continuous cycle, one time slice per call. */
export class Scrubber {
  readonly #reader: LmdbReader;
  readonly #knownKeys: KnownKeys;
  /** The next slice starts at this key. */
  #next: string;

  constructor(reader: LmdbReader, knownKeys: KnownKeys, from: string) {
    this.#knownKeys = knownKeys;
    this.#reader = reader;
    this.#next = from;
  }

  scrub(budgetMs: number): ScrubProgress {
    const deadlineMs = performance.now() + budgetMs;
    let recordsChecked = 0;
    let bytesChecked = 0;
    for (const { storedKey, payload, keyHash } of this.#reader.checkToEnd(this.#next)) {
      const key = decodeKey(storedKey);
      this.#knownKeys.recordScrubbed(key, keyHash);
      recordsChecked += 1;
      bytesChecked += payload.length;
      this.#next = `${key}\0`;
      if (recordsChecked % recordsPerLook === 0 && performance.now() >= deadlineMs) {
        return { recordsChecked, bytesChecked, wrapped: false };
      }
    }
    this.#knownKeys.endScrubPass();
    this.#next = '';
    return { recordsChecked, bytesChecked, wrapped: true };
  }
}
