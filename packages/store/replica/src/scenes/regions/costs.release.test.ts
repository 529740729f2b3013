import { describe, it } from 'vitest';
import { expectCosts } from '../../testing/scenarios/many-regions.ts';

describe('the cost of many regions', () => {
  it('48 regions send at most 25 kB/s each and 3 frames/s per link while idle, and store 300 kB for a write', () => {
    expectCosts(48, { idleBytes: 25_000, storedBytes: 300_000 });
  });
});
