import fc from 'fast-check';
import { test } from 'vitest';
import { mergedValuesProperty } from './property.ts';

// One run takes seconds, so the release tier has the others.
test('values of every type that merges have grown beyond the limits pass every operation of I33', async () => {
  await fc.assert(mergedValuesProperty, { numRuns: 1, endOnFailure: true });
}, 120_000);
