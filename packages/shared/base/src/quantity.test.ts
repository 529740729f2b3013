import { expect, test } from 'vitest';
import { parseQuantity } from './quantity.ts';

test('a duration can have several parts, if each has a unit', () => {
  expect(parseQuantity('duration', ' 1h30m ')).toBe(5_400_000);
  expect(() => parseQuantity('duration', '1h30')).toThrow('must be a number of milliseconds');
  expect(() => parseQuantity('size', '1h30m')).toThrow('must be a number of bytes');
});
