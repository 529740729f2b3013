import { describe, it } from 'vitest';
import { checkAgainstModel } from '../../testing/scenarios/model.ts';

describe('three regions converge on the values that a naive model computes', () => {
  it.each([1])('seed %i, frames only', (seed) => checkAgainstModel(seed, { linkHasLog: false, partitionCount: 1 }));
  it.each([7])('seed %i, with a log', (seed) => checkAgainstModel(seed, { linkHasLog: true, partitionCount: 1 }));
  it.each([10, 11])('seed %i, three partitions', (seed) =>
    checkAgainstModel(seed, { linkHasLog: seed % 2 === 0, partitionCount: 3 }),
  );
});
