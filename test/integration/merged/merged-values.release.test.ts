import fc from 'fast-check';
import { test } from 'vitest';
import { hasNatsServer } from '../../support/harness/nats-broker.ts';
import { expectJourney } from './journey.ts';
import { mergedValuesProperty } from './property.ts';

/** Three of these give a document more chunks than a write may. */
const share = { sizes: [0], isBinary: false, chunkCount: 342 };

test('I33 holds for many merged values, and for a document with too many chunks', async () => {
  const example = { shares: [share, share, share], partitions: 1, interruptAt: 1 };
  await fc.assert(mergedValuesProperty, { numRuns: 8, endOnFailure: true, examples: [[example]] });
});

/** Five regions merge 9.5 MB, which exceeds a frame of a client, of a peer and of a direct link, and a NATS message. */
const settings = {
  limits: { valueBytesMax: 2 * 1_024 * 1_024, uncommittedBytesMax: 4 * 1_024 * 1_024 },
  peerLimits: { frameBytesMax: 8 * 1_024 * 1_024 },
};

const large = { sizes: [2, 1, 1, 1, 1], restoredSizes: [2], bytes: 1_900_000, settings };

test('values beyond every frame can be read, saved and restored over direct links', () => expectJourney(large));

test('values beyond every frame can be read, saved and restored over NATS', (context) => {
  // The test needs a real broker.
  context.skip(!hasNatsServer, 'nats-server is not installed');
  return expectJourney({ ...large, link: 'nats' });
});
