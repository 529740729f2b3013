import { expect, test } from 'vitest';
import { parseDuration, parseSize } from './command.ts';

test('flags take durations and sizes in the same forms as settings', () => {
  expect(['250', '5s', '1.5m'].map(parseDuration)).toEqual([250, 5_000, 90_000]);
  expect(['100', '1MiB', '2kB'].map(parseSize)).toEqual([100, 1_048_576, 2_000]);
});

test.each(['0', '-1', '0.5', '1MiB', '', '1e99'])('"%s" is rejected as a duration', (text) => {
  expect(() => parseDuration(text)).toThrow('It must be');
});
