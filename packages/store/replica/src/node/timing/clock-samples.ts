/** A measurement of another clock. */
export interface Sample {
  /** The other wall clock minus this node's monotonic clock. */
  readonly wallOffsetMs: number;
  readonly roundTripMs: number;
  readonly atMs: number;
}

/** A response with the time `wallMs`, to a request that this node sent at `sentMs` on its monotonic clock. */
export interface TimeResponse {
  readonly sentMs: number;
  readonly wallMs: number;
}

/** A sample with a shorter round trip is preferred for this long, which is also the longest round trip accepted. */
export const bestForMs = 10_000;
const forgetAfterMs = 3_600_000;

/**
 * Assumes a delay of half the round trip (Cristian 1989). Returns null for a response that is too slow, that belongs to a request from
 * before this process restarted, or that has an invented `sentMs`.
 */
export function sampleOf({ sentMs, wallMs }: TimeResponse, monoMs: number): Sample | null {
  const roundTripMs = monoMs - sentMs;
  if (roundTripMs < 0 || roundTripMs > bestForMs) return null;
  return { wallOffsetMs: wallMs + roundTripMs / 2 - monoMs, roundTripMs, atMs: monoMs };
}

/** The best recent sample of each of several clocks. */
export class ClockSamples<Name> {
  readonly #samples: Map<Name, Sample> = new Map();

  get all(): ReadonlyMap<Name, Sample> {
    return this.#samples;
  }

  offsets(): number[] {
    return Array.from(this.#samples.values(), ({ wallOffsetMs }) => wallOffsetMs);
  }

  record(name: Name, sample: Sample): void {
    const known = this.#samples.get(name) ?? sample;
    // A slow response is less precise than an earlier fast one, so use it only if that one is old or the clock has
    // clearly moved.
    const isBetter =
      sample.roundTripMs <= known.roundTripMs ||
      sample.atMs - known.atMs > bestForMs ||
      Math.abs(known.wallOffsetMs - sample.wallOffsetMs) > sample.roundTripMs;
    if (isBetter && sample.atMs >= known.atMs) this.#samples.set(name, sample);
  }

  forgetOld(monoMs: number): void {
    for (const [name, { atMs }] of this.#samples) if (monoMs - atMs > forgetAfterMs) this.#samples.delete(name);
  }
}

/** With an even number of clocks, this is the middle value that is closer to `own`. So with fewer than three, it is `own`. */
export function medianOf(own: number, others: readonly number[]): number {
  const all = [own, ...others].sort((a, b) => a - b);
  const low = all[Math.ceil(all.length / 2) - 1] as number;
  const high = all[Math.floor(all.length / 2)] as number;
  return Math.abs(low - own) <= Math.abs(high - own) ? low : high;
}
