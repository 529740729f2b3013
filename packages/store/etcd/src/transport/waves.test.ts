import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { Waves } from './waves.ts';

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] }));
afterEach(() => void vi.useRealTimers());

/** The time at which each of `count` calls starts, if they arrive `gapMs` apart. */
function startTimes(count: number, gapMs: number): number[] {
  const waves = new Waves();
  const zeroMs = performance.now();
  const times: number[] = [];
  const start = (): void => void times.push(performance.now() - zeroMs);
  for (let call = 0; call < count; call++) {
    if (!waves.holds(start)) start();
    vi.advanceTimersByTime(gapMs);
  }
  vi.runAllTimers();
  return times;
}

test('calls from many clients start in batches, at most 100 ms after they arrive', () => {
  const times = startTimes(100, 10);
  expect([times.length, new Set(times).size]).toEqual([100, 11]);
  expect(Math.max(...times.map((timeMs, call) => timeMs - 10 * call))).toBe(100);
});

test('an isolated call starts without delay', () => {
  expect(startTimes(3, 110)).toEqual([0, 110, 220]);
});

test('after a batch that was too small, calls start without delay for one second', () => {
  expect(startTimes(6, 60)).toEqual([0, 100, 120, 180, 240, 300]);
});
