import { test } from 'vitest';
import { expectJourney } from './journey.ts';

test('a set and a document to which two regions each add 300 KB can be read, saved, restored and deleted', () =>
  expectJourney({ sizes: [1, 1], restoredSizes: [1], bytes: 300_000 }));
