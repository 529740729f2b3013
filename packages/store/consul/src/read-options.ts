import { ConsulError } from './errors.ts';
import { parseDuration, parseUint64, quote, toMs } from './go-text.ts';

/** The parameters that all of Consul's read endpoints share. */
export interface ReadOptions {
  /** The node may respond from its own state. */
  readonly isStale: boolean;
  /** A stale read falls back to a linearizable one if the last contact with the leader is older. */
  readonly stalenessMsMax: number;
  /** The client demands a linearizable read, so `staleReadPrefixes` does not apply. */
  readonly isConsistent: boolean;
  /** A blocking query waits for a result with a higher index. It is 0 for any other query. */
  readonly index: number;
  readonly waitMs: number;
}

const waitMsDefault = 5 * 60_000;
const waitMsMax = 10 * 60_000;

export function parseReadOptions(query: URLSearchParams): ReadOptions {
  const maxStale = query.get('max_stale') ?? '';
  const stalenessMsMax = positiveMs(maxStale, `Invalid max_stale value ${quote(maxStale)}`);
  const isStale = query.has('stale') || stalenessMsMax !== null;
  const isConsistent = query.has('consistent');
  if (isConsistent && (isStale || query.has('cached')))
    throw new ConsulError(
      400,
      `Cannot specify ?${isStale ? 'stale' : 'cached'} with ?consistent, conflicting semantics.`,
    );
  const waitMs = positiveMs(query.get('wait') ?? '', 'Invalid wait time') ?? waitMsDefault;
  const index = parseUint64(query.get('index') || '0');
  if ('problem' in index) throw new ConsulError(400, 'Invalid index');
  return {
    isStale,
    stalenessMsMax: stalenessMsMax ?? Number.POSITIVE_INFINITY,
    isConsistent,
    index: toRevision(index.value),
    waitMs: Math.min(waitMs, waitMsMax),
  };
}

/** No region reaches the largest safe integer, so that number can stand for every higher index. */
export function toRevision(index: bigint): number {
  return Math.min(Number(index), Number.MAX_SAFE_INTEGER);
}

/** Null if the duration is empty, zero or negative, all of which select the default. */
function positiveMs(text: string, complaint: string): number | null {
  if (text === '') return null;
  const duration = parseDuration(text);
  if ('problem' in duration) throw new ConsulError(400, complaint);
  return duration.value > 0n ? toMs(duration.value) : null;
}
