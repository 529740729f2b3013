/** Why the response to a local read violates `maxStalenessMs`; null if it does not. An unknown staleness violates every limit. */
export function tooStale(stalenessMs: number | undefined, maxStalenessMs: number | null | undefined): string | null {
  if (maxStalenessMs === undefined || maxStalenessMs === null || (stalenessMs ?? Infinity) <= maxStalenessMs)
    return null;
  return stalenessMs === undefined
    ? 'the node has not heard from a leader since it started, so it cannot meet maxStalenessMs'
    : `the node last heard from the leader ${stalenessMs} ms ago, and maxStalenessMs is ${maxStalenessMs}`;
}
