import { describe, expect, it } from 'vitest';
import { runOverwrites } from '../../testing/scenarios/overwrites.ts';

describe("regions that overwrite and delete each other's writes", () => {
  // Set `OVERWRITES=first-last` or `OVERWRITES=seed` to run other seeds. Even seeds limit the size of the logs.
  const [first = 1, last = first] = (process.env['OVERWRITES'] ?? '3-4').split('-').map(Number);
  const seeds = Array.from({ length: last - first + 1 }, (_, index) => first + index);
  it.each(seeds)('converge, and show no overwritten value (I9, I11, I12): seed %i', (seed) => {
    expect(runOverwrites(seed, false)).toEqual([]);
  });
  it.each(seeds)('converge when keys are written as two types concurrently: seed %i', (seed) => {
    expect(runOverwrites(seed, true)).toEqual([]);
  });
});
