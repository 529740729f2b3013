import { describe, expect, it } from 'vitest';
import { runCounters } from '../../testing/scenarios/counters.ts';

describe('a counter that is repeatedly incremented, deleted and reset', () => {
  it.each([2, 3, 4, 5, 6, 7, 8])(
    'equals the sum of the increments that no delete saw, in all regions (I9, I11, I12): seed %i',
    (seed) => {
      const { totals, expected } = runCounters(seed);
      expect(totals).toEqual([expected, expected, expected]);
    },
  );
});
