/** The distribution of a figure over several rounds. */
export interface Spread {
  readonly median: number;
  /** The lower and upper quartiles. */
  readonly q1: number;
  readonly q3: number;
  readonly min: number;
  readonly max: number;
}

export function spreadOf(values: readonly number[]): Spread {
  if (values.length === 0) throw new RangeError('cannot take the median of an empty list');
  const sorted = values.toSorted((a, b) => a - b);
  const quantile = (share: number): number => {
    const rank = share * (sorted.length - 1);
    const [lower, upper] = [sorted[Math.floor(rank)] as number, sorted[Math.ceil(rank)] as number];
    return lower === upper ? lower : lower + (upper - lower) * (rank % 1);
  };
  return { median: quantile(0.5), q1: quantile(0.25), q3: quantile(0.75), min: quantile(0), max: quantile(1) };
}

/**
 * The ratio of `ours` to `theirs`, taken round by round. Consecutive windows see the same machine speed, whereas two
 * medians over minutes do not.
 */
export function ratioByPairs(ours: readonly number[], theirs: readonly number[]): Spread {
  if (ours.length !== theirs.length)
    throw new RangeError(`${ours.length} rounds of one and ${theirs.length} of the other`);
  return spreadOf(ours.map((value, round) => value / (theirs[round] as number)));
}

export function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
