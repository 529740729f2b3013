import { describe, it } from 'vitest';
import { checkAgainstModel } from '../../testing/scenarios/model.ts';

describe('three regions converge on the values that a naive model computes', () => {
  it.each([2, 3, 4, 5, 6])('seed %i, frames only', (seed) =>
    checkAgainstModel(seed, { linkHasLog: false, partitionCount: 1 }),
  );
  it.each([8, 9])('seed %i, with a log', (seed) => checkAgainstModel(seed, { linkHasLog: true, partitionCount: 1 }));
  it.each([12])('seed %i, three partitions', (seed) =>
    checkAgainstModel(seed, { linkHasLog: seed % 2 === 0, partitionCount: 3 }),
  );
});
