import { expect, test } from 'vitest';
import { keyCallOptions, parseDuration, parseSize } from './command.ts';

test('flags take durations and sizes in the same forms as settings', () => {
  expect(['250', '5s', '1.5m'].map(parseDuration)).toEqual([250, 5_000, 90_000]);
  expect(['100', '1MiB', '2kB'].map(parseSize)).toEqual([100, 1_048_576, 2_000]);
});

test.each(['0', '-1', '0.5', '1MiB', '', '1e99'])('"%s" is rejected as a duration', (text) => {
  expect(() => parseDuration(text)).toThrow('It must be');
});

test('a call on keys times out after 30 seconds, unless a flag sets another limit', () => {
  const terminal = { interrupted: new AbortController().signal } as Parameters<typeof keyCallOptions>[1];
  const flags = [{ wait: true }, { wait: true, timeout: 5 }, { wait: false }];
  expect(flags.map((one) => keyCallOptions(one, terminal).timeoutMs)).toEqual([30_000, 5, undefined]);
});
