import { expect, test } from 'vitest';
import { defaultDirectLinkLimits as limits } from './limits.ts';
import { RoundTripProbe } from './round-trip-probe.ts';

/** A connection whose other side responds to each probe, and sends something every `pingMs`. */
class Path {
  probeCount = 0;
  readonly #pings: Uint8Array[] = [];
  readonly probe = new RoundTripProbe({ limits, graceMs: 3_000, ping: (payload) => this.#pings.push(payload) });
  #nowMs = 0;

  constructor() {
    this.probe.probe(0);
  }

  run(seconds: number, roundTripMs: number): void {
    for (const endMs = this.#nowMs + 1_000 * seconds; this.#nowMs < endMs;) {
      const ping = this.#pings.shift();
      this.#nowMs += ping === undefined ? limits.pingMs : roundTripMs;
      if (ping === undefined) this.probe.onBytes(2, limits.pingMs, this.#nowMs);
      else {
        this.probeCount++;
        this.probe.onPong(ping, this.#nowMs);
      }
    }
  }

  gap(ms: number): void {
    this.probe.onBytes(2, ms, (this.#nowMs += ms));
  }
}

test('a fast connection has the timeout deadMs after its grace period, and carries no probes while it is idle', () => {
  const path = new Path();
  expect(path.probe.timeoutMs).toBe(3_500);
  path.run(600, 20);
  expect([path.probe.timeoutMs, path.probeCount]).toEqual([1_000, 2]);
});

test('the timeout follows a path that becomes long, and then short again', () => {
  const path = new Path();
  path.run(5, 20);
  path.gap(850);
  path.run(5, 700);
  expect(path.probe.timeoutMs).toBeGreaterThan(8_900);
  path.run(200, 20);
  expect(path.probe.timeoutMs).toBeLessThan(1_500);
});
