/** How the far region's lines behave. Each period of `upMs` is followed by a disturbance of `forMs`. */
export type LinePattern =
  | { readonly kind: 'steady' }
  | { readonly kind: 'pausing'; readonly upMs: number; readonly forMs: number }
  /** Neither end is notified of a silent break. */
  | { readonly kind: 'intermittent'; readonly upMs: number; readonly forMs: number; readonly isSilent: boolean };

/** The data that must cross the lines. */
export type Transfer =
  /** Large values travel in the region log. */
  | { readonly kind: 'largeValues'; readonly count: number; readonly valueBytes: number }
  /** The far region is offline while more keys are written than the log retains. Some of them are deleted again. */
  | {
      readonly kind: 'catchUp';
      readonly count: number;
      readonly keyBytes: number;
      readonly valueBytes: number;
      readonly deletedShare: number;
    };

/** An event during the first break of the transfer. */
export type BreakEvent = 'restartWriter' | 'restartReader' | 'evictReader';

/** The part of a plan for the `--slow-links` mode. The first region is the *far* one, and the others have fast links between them. */
export interface SlowLinksPlan {
  /** The bandwidth of each line in each direction; 125 is 1 Mbit/s. */
  readonly bytesPerMs: number;
  readonly roundTripMs: number;
  /** The number of regions to which the far region has a line. It reaches any other through them. */
  readonly lineCount: number;
  /** The longest pause between the small writes that accompany the transfer. */
  readonly thinkMsMax: number;
  readonly pattern: LinePattern;
  readonly transfer: Transfer;
  /** Whether the far region writes the data. Otherwise the second region does. */
  readonly isFromFar: boolean;
  readonly event: BreakEvent | null;
}
