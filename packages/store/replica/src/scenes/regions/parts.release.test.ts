import { describe, expect, it } from 'vitest';
import { runParts } from '../../testing/scenarios/parts.ts';

describe('regions that exchange states because their logs exceeded the size limit', () => {
  it.each([1, 2, 3])('converge, with every write and no removed value (I9, I11, I12): seed %i', (seed) => {
    expect(runParts(seed)).toEqual([]);
  });
});
