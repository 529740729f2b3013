import { headerBytes } from './census.ts';
import type { Sizes } from './table-sizes.ts';

/**
 * Name prefixes of tables that the checker ignores. Each has a fixed limit on its count or size, which no run reaches.
 */
const limitedByCount: readonly string[] = [
  // These are limited by `limits.receiptCountMax`.
  'Receipts.',
  'stored records s/t',
  // The 256 pages of anti-entropy digests.
  'Digests.#pageKeys',
  'stored records s/b',
  // One metric for each reason and pair of regions. Rare combinations can keep appearing throughout a run.
  'Counters.conflicts',
  // A cache with a limit in bytes.
  'RecordTable.#segments',
  // Caches and samples, each with a constant for its limit in the same file.
  'CommitTimes.#marks',
  'DeletedRanges.#ranges',
  'RegionHeartbeats.#lagMarks[]',
  'RegionProber.#known[].samples',
  'SeenVersions.',
  // Lists that drop their obsolete elements in batches of 4,096.
  'OrderedMap.#indices[].',
  'StoredLog.#chains',
  'StoredLog.#sizes',
  'StoredLog.#terms',
];

/**
 * The smallest increase of the header that counts as growth. Its variable-length integers grow by a few bytes with age,
 * but a new writer ID takes more than this.
 */
const headerBytesRiseMin = 8;
/** No size may exceed its peak of the first season, which has the heaviest burst, by more than this. */
const ceiling = { factor: 4, slack: 200 };

/**
 * Finds sizes that do not level off. A season is a series of bursts that ends with an idle period longer than every
 * retention period. All seasons end with the same live data and with nothing left to expire, so a leak shows as a size
 * that is higher after each season than after the previous one.
 */
export class GrowthChecker {
  /** The highest sizes of the first season. */
  readonly #peaks: Sizes = new Map();
  /** The sizes at the end of each season. */
  readonly #seasons: Sizes[] = [];
  #latest: Sizes = new Map();

  /**
   * Records the sizes after a burst and its idle period. Describes a size that exceeds the ceiling, or returns null.
   */
  record(sizes: Sizes): string | null {
    this.#latest = new Map([...sizes].filter(([name]) => !limitedByCount.some((prefix) => name.startsWith(prefix))));
    for (const [name, size] of this.#latest) {
      const peak = this.#peaks.get(name) ?? 0;
      if (this.#seasons.length === 0) this.#peaks.set(name, Math.max(peak, size));
      else if (size > ceiling.factor * peak + ceiling.slack)
        return `the size of ${name} is ${size}, but was at most ${peak} in the first season`;
    }
    return null;
  }

  /** Ends a season with the sizes that were recorded last. */
  endSeason(): void {
    this.#seasons.push(this.#latest);
  }

  /** Describes the sizes that have risen in every season so far. */
  get rising(): string[] {
    return [...this.#latest.keys()].flatMap((name) => {
      const series = this.#seasons.map((sizes) => sizes.get(name) ?? 0);
      const riseMin = name === headerBytes ? headerBytesRiseMin : 1;
      const isRising = series.slice(1).every((size, before) => size - (series[before] as number) >= riseMin);
      return isRising ? [`${name} (${series.join(', ')})`] : [];
    });
  }
}
