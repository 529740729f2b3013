/** A region that a client knows. */
export interface KnownRegion {
  /** The region's name. */
  readonly region: string;
  /** The last measured round-trip time in milliseconds, or null if none was measured. */
  readonly roundTripMs: number | null;
  /** True for the region in use. */
  readonly current: boolean;
}
