import { expect, it } from 'vitest';
import { isoTime } from './iso-time.ts';

it.each([
  [0, '1970-01-01T00:00:00.000Z'],
  [1_709_251_199_999, '2024-02-29T23:59:59.999Z'],
  [1_735_689_599_001, '2024-12-31T23:59:59.001Z'],
  [4_107_542_400_000, '2100-03-01T00:00:00.000Z'],
])('isoTime(%i) is %s', (timeMs, text) => {
  expect(isoTime(timeMs)).toBe(text);
});
