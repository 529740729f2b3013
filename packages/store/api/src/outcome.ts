/**
 * The outcome of a write.
 * - `applied`: the write took effect.
 * - `refused`: a condition did not hold, for example in a swap, and nothing changed.
 * - `notApplied`: the call timed out, and the write will never take effect.
 * - `undecided`: the write may or may not take effect. If the response has a `ticket`, resolve it to find out.
 */
export type Outcome = 'applied' | 'refused' | 'notApplied' | 'undecided';
