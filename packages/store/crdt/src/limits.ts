/** Limits on one key's value. They are checked when a write is prepared, so a merge never fails because of a limit. */
export interface ValueLimits {
  /**
   * The total size of a value's content: a register's bytes, all siblings, all elements or all chunks of a document.
   */
  readonly valueBytesMax: number;
  /**
   * Concurrent values of a multi-value register. A write that exceeds the limit evicts the values with the lowest
   * timestamps.
   */
  readonly siblingsMax: number;
  /**
   * Counter increments that are stored individually, because they are not yet folded into a prefix (see
   * `compactValue`).
   */
  readonly unfoldedIncrementsMax: number;
  /** Ranges of dots in a causal context (see `compactValue`). */
  readonly contextRangesMax: number;
  /** Chunks of a document between compactions. */
  readonly documentChunksMax: number;
  /**
   * Automerge operations in a document's history. They, and not the size, determine the cost of a load (automerge
   * #705).
   */
  readonly documentOperationsMax: number;
}

export const defaultLimits: ValueLimits = {
  valueBytesMax: 512 * 1024,
  siblingsMax: 16,
  unfoldedIncrementsMax: 4096,
  contextRangesMax: 4096,
  documentChunksMax: 1024,
  documentOperationsMax: 100_000,
};

/** The limits under which no write is refused. `siblingsMax` stays, because it evicts values instead. */
export const noLimits: ValueLimits = {
  ...(Object.fromEntries(Object.keys(defaultLimits).map((limit) => [limit, Infinity])) as Record<
    keyof ValueLimits,
    number
  >),
  siblingsMax: defaultLimits.siblingsMax,
};

const limitUnits: Readonly<Record<keyof ValueLimits, string>> = {
  valueBytesMax: 'bytes',
  siblingsMax: 'concurrent values',
  unfoldedIncrementsMax: 'uncompacted additions',
  contextRangesMax: 'ranges in its causal context',
  documentChunksMax: 'chunks',
  documentOperationsMax: 'operations in its history',
};

/** A write would exceed a limit. This is an operational error: the write is refused and has no effect. */
export class LimitError extends Error {
  override readonly name = 'LimitError';
  readonly limit: keyof ValueLimits;
  readonly max: number;

  constructor(limit: keyof ValueLimits, actual: number, max: number) {
    super(`the value would have ${actual} ${limitUnits[limit]}, the limit is ${max}`);
    this.limit = limit;
    this.max = max;
  }
}

/** Throws {@link LimitError} if `actual` exceeds the limit. */
export function checkLimit(limits: ValueLimits, limit: keyof ValueLimits, actual: number): void {
  if (actual > limits[limit]) throw new LimitError(limit, actual, limits[limit]);
}
