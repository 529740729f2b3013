import { expect, it } from 'vitest';
import { SteadyClock } from './steady-clock.ts';

const [minuteMs, hourMs, yearMs] = [60_000, 3_600_000, 365 * 24 * 3_600_000];
const startMs = 1_700_000_000_000;

/** Returns a function that reads a wall clock that is off by `offMs`, and returns how far off the result is. */
function started(): (monoMs: number, offMs: number) => number {
  const clock = new SteadyClock();
  const read = (monoMs: number, offMs: number): number =>
    clock.read({ wallMs: startMs + monoMs + offMs, monoMs }, minuteMs) - startMs - monoMs;
  read(0, 0);
  return read;
}

it.each([
  [2 * minuteMs, 5 * minuteMs],
  [10 * hourMs, 6 * minuteMs],
  [yearMs, hourMs],
])('a jump of %i ms is followed after %i ms', (byMs, waitMs) => {
  const read = started();
  expect([read(1, byMs), read(waitMs, byMs), read(waitMs + 1, byMs)]).toEqual([0, 0, byMs]);
});

it('a small jump, a jump back and the return from it are followed immediately', () => {
  const read = started();
  const offsets = [minuteMs, 0, -hourMs, -yearMs, 0];
  expect(offsets.map((offMs, at) => read(at, offMs))).toEqual(offsets);
  expect(read(9, yearMs)).toBe(0);
});

it('the wait starts over after a correction, and after a further jump', () => {
  const read = started();
  expect([read(1, yearMs), read(2, 0), read(hourMs, yearMs), read(2 * hourMs - 1, 2 * yearMs)]).toEqual([0, 0, 0, 0]);
  expect(read(2 * hourMs + 1, 2 * yearMs)).toBe(0);
});
