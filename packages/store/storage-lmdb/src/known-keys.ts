import { compareText } from '@skerry/base';
import type { VerifiedKeys } from './guard.ts';
import { KeyFilter } from './key-filter.ts';
import { crc32, type EncodedBatch } from './record.ts';

const provenMissingMax = 1_024;

/**
 * Knows in memory which keys the tree lacks, so that most misses need no proof from the file, which may be damaged. The filter has
 * every key that was verified or written. Each pass of the scrub builds a new one, without the keys that were deleted.
 */
export class KnownKeys {
  #filter: KeyFilter;
  /** The filter may lack stored keys from this one on. Null if it has all. */
  #unreadFrom: string | null;
  /** The filter that the current pass of the scrub builds. */
  #next: KeyFilter | null = null;
  /** The group that is being committed. Readers may or may not see it yet. */
  #committing: readonly EncodedBatch[] | null = null;
  /** Keys that pass the filter, and were proven missing since the last commit. */
  readonly #provenMissing = new Set<string>();
  readonly #recordCount: () => number;

  constructor({ keyHashes, complete, unreadFrom }: VerifiedKeys, recordCount: () => number) {
    this.#recordCount = recordCount;
    this.#filter = new KeyFilter(recordCount());
    for (const hash of keyHashes) this.#filter.add(hash);
    this.#unreadFrom = complete ? null : unreadFrom;
  }

  /** True only if the tree certainly lacks the key. */
  isMissing(key: string, storedKey: Uint8Array): boolean {
    const isCovered = this.#unreadFrom === null || compareText(key, this.#unreadFrom) < 0;
    if (isCovered && !this.#filter.mayHave(crc32(storedKey))) return true;
    return this.#provenMissing.size > 0 && this.#provenMissing.has(key);
  }

  recordMissing(key: string): void {
    if (this.#committing !== null) return;
    if (this.#provenMissing.size === provenMissingMax) this.#provenMissing.clear();
    this.#provenMissing.add(key);
  }

  /** Every write to the tree must pass through this method, one group at a time. */
  async during(group: readonly EncodedBatch[], commit: () => Promise<void>): Promise<void> {
    this.#committing = group;
    this.#provenMissing.clear();
    this.#add(group);
    try {
      await commit();
    } finally {
      this.#committing = null;
    }
  }

  /** The scrub has verified a record. */
  recordScrubbed(key: string, hash: number): void {
    if (this.#unreadFrom === null) return (this.#next ?? this.#beginNext()).add(hash);
    this.#filter.add(hash);
    this.#unreadFrom = key;
  }

  endScrubPass(): void {
    this.#filter = this.#next ?? this.#filter;
    this.#next = null;
    this.#unreadFrom = null;
  }

  #beginNext(): KeyFilter {
    this.#next = new KeyFilter(this.#recordCount());
    this.#add(this.#committing ?? []);
    return this.#next;
  }

  #add(group: readonly EncodedBatch[]): void {
    for (const { keys, values } of group)
      for (let i = 0; i < keys.length; i++) {
        if (values[i] === null) continue;
        const hash = crc32(keys[i] as Uint8Array);
        this.#filter.add(hash);
        this.#next?.add(hash);
      }
  }
}
