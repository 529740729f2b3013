/** The resources of one node at one moment. */
export interface Sample {
  /** Bytes of the JavaScript heap after garbage collection, without `code`. */
  readonly heap: number;
  /** Bytes of compiled code and its metadata. */
  readonly code: number;
  /** Bytes of buffers outside the heap, after garbage collection. */
  readonly buffers: number;
  readonly descriptors: number;
  /** Bytes of the data directory. */
  readonly disk: number;
  /** Stored records. They show a leak long before the database file, which has free pages, grows. */
  readonly records: number;
}

export type Resource = keyof Sample;

const kibibyte = 1_024;

/** A rise from one window to the next up to this amount is noise, or V8's type feedback and object shapes, which grow for many minutes. */
const allowances: Sample = {
  heap: 512 * kibibyte,
  code: 2_048 * kibibyte,
  buffers: 256 * kibibyte,
  descriptors: 1,
  disk: 256 * kibibyte,
  records: 200,
};

/**
 * Growth that is expected even after the warm-up. The record cache takes 16 MiB and an index, has no setting, and fills
 * only in a long run.
 */
const headroom: Partial<Sample> = { buffers: 20 * 1_024 * kibibyte };

export const resources: readonly Resource[] = Object.keys(allowances) as Resource[];

/** The samples are divided into this many windows, of which the first two are the warm-up. */
const windowCount = 5;
const warmUpWindows = 2;
export const samplesMin: number = 3 * windowCount;

export interface Trend {
  readonly resource: Resource;
  /** The lowest value of each window after the warm-up. Unlike a mean, it ignores whatever waits for the next cleanup. */
  readonly floors: readonly number[];
  /** Whether every floor exceeds the previous one by more than the allowance. A single step, such as a table that doubles, does not count. */
  readonly keepsGrowing: boolean;
}

/** Judges evenly spaced samples of one node under a constant load. */
export function trendsOf(samples: readonly Sample[]): Trend[] {
  if (samples.length < samplesMin) throw new Error(`a verdict needs ${samplesMin} samples, not ${samples.length}`);
  const startOf = (window: number): number => Math.floor((window * samples.length) / windowCount);
  const windows = Array.from({ length: windowCount }, (_, index) => samples.slice(startOf(index), startOf(index + 1)));
  return resources.map((resource) => {
    const floors = windows.slice(warmUpWindows).map((window) => Math.min(...window.map((sample) => sample[resource])));
    if (!floors.every(Number.isFinite)) throw new Error(`a sample of ${resource} is not a number`);
    const rises = floors.slice(1).map((floor, index) => floor - (floors[index] as number));
    const growth = (floors.at(-1) as number) - (samples[0] as Sample)[resource];
    const isExpected = growth <= (headroom[resource] ?? Number.NEGATIVE_INFINITY);
    return { resource, floors, keepsGrowing: !isExpected && rises.every((rise) => rise > allowances[resource]) };
  });
}
