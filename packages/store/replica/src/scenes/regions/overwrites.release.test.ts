import { describe, expect, it } from 'vitest';
import { runOverwrites } from '../../testing/scenarios/overwrites.ts';

describe("regions that overwrite and delete each other's writes", () => {
  it.each([1, 2])('converge, and show no overwritten value (I9, I11, I12): seed %i', (seed) => {
    expect(runOverwrites(seed, false)).toEqual([]);
  });
  it.each([1, 2])('converge when keys are written as two types concurrently: seed %i', (seed) => {
    expect(runOverwrites(seed, true)).toEqual([]);
  });
});
