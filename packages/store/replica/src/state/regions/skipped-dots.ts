import { skippedDotsMin } from '@skerry/crdt';
import type { StateHeader } from '../header.ts';

/*
 * A sole survivor applies its whole Raft log, including entries that a later leader has replaced. Their dots must not name that leader's
 * writes too (I12), so each term skips a range of dots before its first entry in the region log. All regions count the range as seen, which
 * keeps contexts free of holes.
 */

/**
 * The number of dots to skip before the next write. Terms without a committed write count too, because their leaders
 * may have left uncommitted ones.
 */
export function dotsToSkip({ term, dotTerm = term }: StateHeader): number {
  return Math.max(0, term - dotTerm) * skippedDotsMin;
}
