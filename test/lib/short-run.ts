/*
 * The tiers of CI run fewer cases and repetitions of some tests. The release tier runs every test file that
 * imports this module in full, and so does vitest when it is called directly.
 */
const isShortRun = process.env['SKERRY_TEST_SHORT'] === '1';

/** Returns all cases, or in CI only those at the given indexes. */
export function casesInCi<T extends [unknown] | NonNullable<unknown>>(
  indexes: readonly number[],
  cases: readonly T[],
): T[] {
  const missing = indexes.find((index) => !(index in cases));
  if (missing !== undefined) throw new RangeError(`there is no case ${missing} among ${cases.length} cases`);
  return cases.filter((_, index) => !isShortRun || indexes.includes(index));
}

/** Returns the full number of repetitions, or a quarter of it in CI. */
export function quarterInCi(count: number): number {
  return isShortRun ? Math.ceil(count / 4) : count;
}
