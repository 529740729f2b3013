import type { RegionId } from '@skerry/base';

/** A region and the shortest of its recent round trips, which is null if none was measured. */
export interface RegionDistance {
  readonly region: RegionId;
  readonly roundTripMs: number | null;
}

/**
 * A region counts as nearer only if its round trip is shorter by this margin and below this fraction of the other's.
 * The client therefore does not alternate between two regions at a similar distance.
 */
const nearerMs = 5;
const nearerPart = 0.7;

/**
 * Sorts regions from best to worst: `preferred` first, then by round-trip time. Regions at a similar distance keep
 * their order.
 */
export function rankRegions(regions: readonly RegionDistance[], preferred: string | null): RegionId[] {
  const rest = [...regions];
  const ranked: RegionId[] = [];
  while (rest.length > 0) {
    let best = 0;
    for (let i = 1; i < rest.length; i++) {
      if (isBetter(rest[i] as RegionDistance, rest[best] as RegionDistance, preferred)) best = i;
    }
    ranked.push(...rest.splice(best, 1).map(({ region }) => region));
  }
  return ranked;
}

function isBetter(a: RegionDistance, b: RegionDistance, preferred: string | null): boolean {
  if (a.region === preferred || b.region === preferred) return a.region === preferred;
  return a.roundTripMs !== null && b.roundTripMs !== null && isNearer(a.roundTripMs, b.roundTripMs);
}

/** True if the round-trip time `aMs` is significantly shorter than `bMs`. */
export function isNearer(aMs: number, bMs: number): boolean {
  return aMs + nearerMs < bMs && aMs < bMs * nearerPart;
}
