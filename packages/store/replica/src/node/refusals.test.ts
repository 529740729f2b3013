import { boundBytesMax } from '@skerry/api';
import { expect, test } from 'vitest';
import { refusalOfBound } from './refusals.ts';

test('the refusal of a long bound has the limit in its details', () => {
  expect(refusalOfBound('k'.repeat(boundBytesMax))).toBeNull();
  expect(refusalOfBound('k'.repeat(boundBytesMax + 1))).toMatchObject({
    code: 'KEY_TOO_LONG',
    details: { bytesMax: boundBytesMax },
  });
});
