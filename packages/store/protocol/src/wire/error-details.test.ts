import { expect, test } from 'vitest';
import { errorDetailsLayout } from './error-details.ts';

test('a client skips the details of a later release, and those of an unexpected type', () => {
  const wire = [
    ['quota', 'holidays'],
    ['regions', ['a']],
    ['bytesMax', 'many'],
    ['constructor', 'x'],
    ['action', 'bypass'],
  ];
  expect(errorDetailsLayout.read(wire)).toEqual({ action: 'bypass' });
});
