import { describe, expect, it } from 'vitest';
import { runParts } from '../../testing/scenarios/parts.ts';

describe('regions that exchange states because their logs exceeded the size limit', () => {
  // Set `PARTS=first-last` or `PARTS=seed` to run other seeds.
  const [first = 1, last = first] = (process.env['PARTS'] ?? '4').split('-').map(Number);
  const seeds = Array.from({ length: last - first + 1 }, (_, index) => first + index);
  it.each(seeds)('converge, with every write and no removed value (I9, I11, I12): seed %i', (seed) => {
    expect(runParts(seed)).toEqual([]);
  });
});
