/** A smaller delay is ordinary jitter, which the timeouts already allow for. */
const lateMsMin = 50;
const patienceMsMax = 2_000;
/** An idle client pings every 10 seconds, so it learns of a lasting overload before it forgets the previous delay. */
const keptMs = 15_000;

/**
 * Tracks how late the nodes of a region have responded to pings and handshakes, so that the client's timeouts follow the region's load.
 *
 * With fixed timeouts, all clients of a slow region switch nodes again and again. Their handshakes and resumed watches then keep it slow,
 * long after the original load has ended. A node that has failed sends no late response, so it does not lengthen any timeout.
 */
export class Lateness {
  #roundTripMsMin: number = Number.POSITIVE_INFINITY;
  #patienceMs = 0;
  #untilMs = 0;

  /** The shortest round trip so far. A response is late by the time that it takes beyond this. */
  get roundTripMsMin(): number {
    return this.#roundTripMsMin;
  }

  measured(roundTripMs: number, nowMs: number): void {
    this.#roundTripMsMin = Math.min(this.#roundTripMsMin, roundTripMs);
    const lateMs = roundTripMs - this.#roundTripMsMin;
    if (lateMs < lateMsMin) return;
    const [needed, current] = [Math.min(2 * lateMs, patienceMsMax), this.patienceMs(nowMs)];
    // Slight delays must not prolong the effect of one long delay.
    if (2 * needed < current) return;
    this.#patienceMs = Math.max(needed, current);
    this.#untilMs = nowMs + keptMs;
  }

  /** The time to add to each timeout. */
  patienceMs(nowMs: number): number {
    return nowMs < this.#untilMs ? this.#patienceMs : 0;
  }
}
