import { RoundTripEstimate } from '@skerry/base';
import type { DirectLinkLimits } from './limits.ts';

/** A slow or busy connection is measured again at this interval, because its path may have changed. */
const refreshMs = 30_000;
/** A connection that has received this much since the last probe is busy. */
const busyBytes = 256 * 1_024;
/** Differences between samples below this are scheduling noise. */
const noiseMs = 20;

export interface RoundTripProbeOptions {
  readonly limits: Pick<DirectLinkLimits, 'pingMs' | 'deadMs'>;
  /** The allowance until the first measurement. */
  readonly graceMs: number;
  /** Sends a ping with this payload, which the other side returns in a pong. */
  readonly ping: (payload: Uint8Array) => void;
}

/**
 * Measures the round trip of one connection, and derives its timeout. It probes when the connection opens, after bytes have arrived
 * late, and from time to time if the connection is slow or busy. A fast, idle connection therefore carries no probes.
 */
export class RoundTripProbe {
  readonly #options: RoundTripProbeOptions;
  readonly #estimate: RoundTripEstimate = new RoundTripEstimate();
  #graceMs: number;
  #number = 0;
  #probedMs = Number.NEGATIVE_INFINITY;
  #isAwaited = false;
  #bytesSinceProbe = 0;

  constructor(options: RoundTripProbeOptions) {
    this.#options = options;
    this.#graceMs = options.graceMs;
  }

  get roundTripMs(): number {
    return this.#estimate.roundTripMs;
  }

  /** The time without bytes after which the connection is silent. */
  get timeoutMs(): number {
    const { pingMs, deadMs } = this.#options.limits;
    return Math.max(deadMs, pingMs + this.#graceMs + this.#estimate.allowanceMs);
  }

  probe(nowMs: number): void {
    if (this.#isAwaited && nowMs - this.#probedMs < refreshMs) return;
    this.#number = (this.#number + 1) % 256;
    this.#probedMs = nowMs;
    this.#isAwaited = true;
    this.#bytesSinceProbe = 0;
    this.#options.ping(Uint8Array.of(this.#number));
  }

  onPong(payload: Uint8Array, nowMs: number): void {
    if (!this.#isAwaited || payload[0] !== this.#number) return;
    this.#isAwaited = false;
    const isFirst = this.#estimate.roundTripMs === 0;
    const sampleMs = Math.max(Number.MIN_VALUE, nowMs - this.#probedMs);
    this.#estimate.record(sampleMs);
    this.#graceMs = 0;
    // One sample cannot tell a long path from a pause.
    if (isFirst || sampleMs > 2 * this.roundTripMs + noiseMs) this.probe(nowMs);
  }

  /** `bytes` have arrived after a gap of `gapMs`. */
  onBytes(bytes: number, gapMs: number, nowMs: number): void {
    const { pingMs, deadMs } = this.#options.limits;
    this.#bytesSinceProbe += bytes;
    const isWorthRefresh = this.#bytesSinceProbe > busyBytes || this.timeoutMs > deadMs;
    if (gapMs > 1.5 * pingMs || (isWorthRefresh && nowMs - this.#probedMs > refreshMs)) this.probe(nowMs);
  }
}
