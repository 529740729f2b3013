import { describe, expect, it } from 'vitest';
import { Lane, usualLines, type LineQuality } from './lane.ts';

/** Sends `bytes` as fast as the lane takes them, in virtual time; when each piece came out, and how many were on the way at most. */
function send(lane: Lane, bytes: number): { readonly arrivals: number[]; readonly queuedMsMax: number } {
  const arrivals: number[] = [];
  let [nowMs, queuedMsMax] = [0, 0];
  for (let left = bytes; left > 0;) {
    const waitMs = lane.waitMs(nowMs);
    if (waitMs > 0) {
      nowMs += waitMs;
      continue;
    }
    const piece = Math.min(left, lane.pieceBytes);
    const atMs = lane.enter(piece, nowMs);
    arrivals.push(atMs);
    queuedMsMax = Math.max(queuedMsMax, atMs - nowMs);
    left -= piece;
  }
  return { arrivals, queuedMsMax };
}

const never = (): number => 1;

describe('one direction of a simulated network link', () => {
  it.each(usualLines)(
    'delivers at the configured $mbitPerSecond Mbit/s and round-trip time of $roundTripMs ms',
    (quality) => {
      const { arrivals, queuedMsMax } = send(new Lane({ ...quality, lossPercent: 0 }, never), 10_000_000);
      const secondsWanted = 80 / quality.mbitPerSecond + quality.roundTripMs / 2 / 1_000;
      expect(arrivals.at(-1)! / 1_000).toBeCloseTo(secondsWanted, 6);
      // The buffer holds 100 ms, and one piece more.
      expect(queuedMsMax - quality.roundTripMs / 2).toBeLessThan(105);
    },
  );

  it('allows no burst after an idle period', () => {
    const lane = new Lane({ mbitPerSecond: 8 }, never);
    expect(lane.enter(1_000, 5_000)).toBe(5_001);
    expect(lane.enter(1_000, 9_000)).toBe(9_001);
    expect(lane.enter(1_000, 9_000)).toBe(9_002);
  });

  it('delays packets by a retransmission at the configured loss rate', () => {
    let seed = 1;
    const random = (): number => (seed = (seed * 16_807) % 2_147_483_647) / 2_147_483_647;
    const lane = new Lane({ lossPercent: 1, roundTripMs: 80 }, random);
    const late = Array.from({ length: 100_000 }, () => lane.enter(1_000, 0)).filter((atMs) => atMs === 40 + 280);
    expect(late.length).toBeGreaterThan(900);
    expect(late.length).toBeLessThan(1_100);
  });

  it('spreads arrival times over the jitter range', () => {
    const jitters = [0, 0.5, 1].map((chance) => new Lane({ roundTripMs: 10, jitterMs: 20 }, () => chance).enter(1, 0));
    expect(jitters).toEqual([5, 15, 25]);
  });

  it('delivers everything immediately if it has no bandwidth limit', () => {
    const quality: LineQuality = {};
    expect(send(new Lane(quality, never), 100_000_000).arrivals.at(-1)).toBe(0);
  });
});
