import type { RegionCount } from './types.ts';

/** A region that a client knows. */
export interface KnownRegion {
  /** The region's name. */
  readonly region: string;
  /** The last measured round-trip time in milliseconds, or null if none was measured. */
  readonly roundTripMs: number | null;
  /** True for the region in use. */
  readonly current: boolean;
}

/** A call that waits for a response. */
export interface OpenCall {
  /** The request as it is sent to a node. `consistent` is false if it needs no quorum. */
  readonly operation: { readonly kind: string; readonly consistent?: boolean };
  /** The only region that can respond, or null if the call can fail over. */
  readonly region: string | null;
  /** The option `regions`, unless the call waits for only one region. */
  readonly regions?: RegionCount | 'global' | undefined;
}
