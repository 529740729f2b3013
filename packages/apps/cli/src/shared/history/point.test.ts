import fc from 'fast-check';
import { afterEach, expect, test, vi } from 'vitest';
import { parsePoint, parseTime } from './point.ts';

afterEach(() => vi.useRealTimers());

test.each([
  ['2026-12-24T09:00Z', '2026-12-24T09:00:00.000Z'],
  ['2026-12-24t09:00:01.123456z', '2026-12-24T09:00:01.123Z'],
  ['2026-12-24 09:00:00 +0130', '2026-12-24T07:30:00.000Z'],
  ['2026-12-24T09:00-05', '2026-12-24T14:00:00.000Z'],
  ['2026-12-24T09:00', new Date(2026, 11, 24, 9).toISOString()],
  ['2026-12-24', new Date(2026, 11, 24).toISOString()],
  ['1h30m', '2026-12-25T10:30:00.000Z'],
  ['2h ago', '2026-12-25T10:00:00.000Z'],
  ['now', '2026-12-25T12:00:00.000Z'],
  ['500ms', '2026-12-25T11:59:59.500Z'],
  ['99999999999d', '1970-01-01T00:00:00.000Z'],
])('the point in time %s is parsed as %s', (text, expected) => {
  vi.useFakeTimers({ now: new Date('2026-12-25T12:00Z') });
  expect(parseTime(text).toISOString()).toBe(expected);
});

test.each(['', '41', '2026-02-30', '2026-12-24T25:00Z', '12/24/2026', 'yesterday', 'ago', '-2h', '1w'])(
  '"%s" is rejected as a time, and the error lists the accepted forms',
  (text) => expect(() => parseTime(text)).toThrow('a timestamp such as'),
);

test('a plain integer as a point in history is parsed as a revision', () => {
  expect(parsePoint('41')).toEqual({ revision: 41 });
  expect(() => parsePoint('0')).toThrow('It must be a revision');
});

test('every time that kv history prints is parsed back exactly', () => {
  const times = fc.date({ min: new Date(0), max: new Date('9999-01-01'), noInvalidDate: true });
  fc.assert(fc.property(times, (time) => parseTime(time.toISOString()).getTime() === time.getTime()));
});
