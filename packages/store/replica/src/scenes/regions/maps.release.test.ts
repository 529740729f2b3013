import { expect, it } from 'vitest';
import { mapBytesAfter } from '../../testing/scenarios/maps.ts';

it('a map of ten fields takes about as many bytes after 100,000 writes from three regions as after 100', () => {
  const [early = 0, late] = mapBytesAfter([100, 100_000]);
  expect(late).toBeLessThan(1.25 * early);
}, 300_000);
