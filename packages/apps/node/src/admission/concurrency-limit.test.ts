import { describe, expect, it } from 'vitest';
import { ConcurrencyLimit } from './concurrency-limit.ts';

/** The steady state of a saturated node on which a round of requests takes `fixedMs`, plus `requestMs` for each. */
function settled({ busyClients, fixedMs, requestMs }: { busyClients: number; fixedMs: number; requestMs: number }) {
  const limit = new ConcurrencyLimit();
  const roundMs = () => fixedMs + requestMs * limit.value;
  for (let count = 0; count < 100_000; count++)
    limit.recordSample(roundMs(), { overlapping: limit.value, busyClients, sharing: 'local', isReached: true });
  return { roundMs: roundMs(), usefulShare: 1 - fixedMs / roundMs() };
}

describe('the concurrency limit of a shared node', () => {
  it.each([40, 45])('keeps large batches for many busy clients if even an empty round takes %i ms', (fixedMs) => {
    expect(settled({ busyClients: 8, fixedMs, requestMs: 0.2 }).usefulShare).toBeGreaterThan(0.5);
  });

  it.each([
    ['one busy client', 15, { busyClients: 1, fixedMs: 5, requestMs: 0.2 }],
    ['many busy clients of a fast node', 50, { busyClients: 100, fixedMs: 2, requestMs: 0.02 }],
    ['many busy clients of a slow node', 100, { busyClients: 100, fixedMs: 40, requestMs: 1 }],
  ])('lets %s delay the others by %i ms', (_, delayMs, load) => {
    expect(settled(load).roundMs).toBeCloseTo(delayMs, 0);
  });
});
