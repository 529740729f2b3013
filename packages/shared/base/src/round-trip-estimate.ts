/** The round trip is the shortest of this many recent samples, because queues and pauses only lengthen a sample. */
export const roundTripSampleCount = 4;
/** TCP doubles its timeout at each retransmission, so three losses in a row silence a connection for about this many round trips. */
const roundTripsPerSilence = 12;
const allowanceMsMax = 15_000;

/** The silence that packet loss can cause on a working connection with this round trip and variation. */
export function silenceAllowanceMs(roundTripMs: number, variationMs = 0): number {
  return Math.min(allowanceMsMax, roundTripsPerSilence * roundTripMs + 4 * variationMs);
}

/** Estimates the round trip of a network path and its variation, after RFC 6298. A single long sample changes neither. */
export class RoundTripEstimate {
  readonly #samples: number[] = [];
  #variationMs = 0;

  record(sampleMs: number): void {
    const lastingMs = Math.min(sampleMs, this.#samples.at(-1) ?? sampleMs);
    if (this.#samples.push(sampleMs) > roundTripSampleCount) this.#samples.shift();
    this.#variationMs += (lastingMs - this.roundTripMs - this.#variationMs) / 4;
  }

  /** It is 0 before the first sample. */
  get roundTripMs(): number {
    return this.#samples.length === 0 ? 0 : Math.min(...this.#samples);
  }

  /** How much later than expected a message may arrive, before its sender counts as silent. */
  get allowanceMs(): number {
    return silenceAllowanceMs(this.roundTripMs, this.#variationMs);
  }
}
