import { tooStale } from '@skerry/protocol';
import { SkerryError } from '../errors.ts';
import type { StalenessOptions } from '../types.ts';

/** Throws `TOO_STALE` if the response to a local read exceeds the caller's limit. */
export function requireFresh(stalenessMs: number | undefined, { maxStalenessMs }: StalenessOptions): void {
  const detail = tooStale(stalenessMs, maxStalenessMs);
  if (detail !== null) throw new SkerryError({ code: 'TOO_STALE', detail });
}
