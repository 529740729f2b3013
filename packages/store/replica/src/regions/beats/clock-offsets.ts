import type { RegionId } from '@skerry/base';

/** The other region's wall clock minus this node's monotonic clock was between these bounds at `atMs`. */
interface Bounds {
  readonly lowMs: number;
  readonly highMs: number;
  readonly atMs: number;
}

/** How fast two clocks are assumed to drift apart, in milliseconds per millisecond. */
const driftRate = 0.001;
/** Wider bounds, or older ones, do not count as a measurement. */
const widthMsMax = 1_000;
const ageMsMax = 10_000;

/**
 * The clocks of other regions, measured by round trips. A region read its clock at some time between the request and the response,
 * which bounds the offset. The bounds of all round trips are intersected, so a pause or a queue, which only widens the bounds of the
 * round trips that it delays, does not move the result.
 */
export class ClockOffsets {
  readonly #bounds: Map<RegionId, Bounds> = new Map();

  /**
   * Records one round trip. `sentMs` and `monoMs` are this node's monotonic clock at the request and at the response,
   * and `wallMs` is the time that the other region reported.
   */
  recordSample(region: RegionId, { sentMs, wallMs }: { sentMs: number; wallMs: number }, monoMs: number): void {
    if (sentMs > monoMs) return;
    const sample = { lowMs: wallMs - monoMs, highMs: wallMs - sentMs, atMs: monoMs };
    const known = this.#bounds.get(region) ?? sample;
    const slackMs = (monoMs - known.atMs) * driftRate;
    const lowMs = Math.max(sample.lowMs, known.lowMs - slackMs);
    const highMs = Math.min(sample.highMs, known.highMs + slackMs);
    // Disjoint bounds mean that the remote clock was stepped, so the earlier samples are discarded.
    this.#bounds.set(region, lowMs <= highMs ? { lowMs, highMs, atMs: monoMs } : sample);
  }

  /** The other region's wall clock at `monoMs`, or null if it is unknown. */
  estimateWallMs(region: RegionId, monoMs: number): number | null {
    const bounds = this.#bounds.get(region);
    if (bounds === undefined || monoMs - bounds.atMs > ageMsMax || bounds.highMs - bounds.lowMs > widthMsMax)
      return null;
    return monoMs + (bounds.lowMs + bounds.highMs) / 2;
  }
}
