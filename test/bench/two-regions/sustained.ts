/** The result is at most this factor below a rate that failed. */
const resolution = 1.15;
const perSecondMin = 100;

/**
 * Finds the highest rate for which `isSustained` holds, below the `peak` that the system accepts without its background work.
 * It descends from the peak until a rate holds, and then bisects. Resolves to 0 if no rate holds.
 */
export async function highestRate(peak: number, isSustained: (perSecond: number) => Promise<boolean>): Promise<number> {
  let [held, failed] = [peak / 3, peak];
  while (!(await isSustained(held))) {
    [held, failed] = [held / 3, held];
    if (held < perSecondMin) return 0;
  }
  while (failed / held > resolution) {
    const middle = Math.sqrt(held * failed);
    if (await isSustained(middle)) held = middle;
    else failed = middle;
  }
  return held;
}
