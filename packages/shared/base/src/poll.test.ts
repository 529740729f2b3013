import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { Poll } from './poll.ts';

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

function started(busyMs: number, earlyMs = 0): { poll: Poll; runs: number[] } {
  const runs: number[] = [];
  const setTimer = (delayMs: number, run: () => void) => {
    const timer = setTimeout(run, Math.max(1, delayMs - earlyMs));
    return () => clearTimeout(timer);
  };
  return { poll: new Poll({ nowMs: () => Date.now(), setTimer }, busyMs, () => runs.push(Date.now())), runs };
}

it('idle polls run together every 5 s, whenever they started', () => {
  const first = started(1_000);
  vi.advanceTimersByTime(321);
  const second = started(500);
  vi.advanceTimersByTime(10_000);
  expect(first.runs).toEqual([1_000, 2_000, 5_000, 10_000]);
  expect(second.runs).toEqual([500, 1_000, 5_000, 10_000]);
});

it('a poll keeps its short interval for as long as it is woken', () => {
  const { poll, runs } = started(1_000);
  vi.advanceTimersByTime(5_100);
  for (let step = 0; step < 20; step++) {
    poll.wake();
    vi.advanceTimersByTime(100);
  }
  vi.advanceTimersByTime(8_000);
  expect(runs.slice(3)).toEqual([6_000, 7_000, 8_000, 9_000, 10_000, 15_000]);
});

it('a timer that fires early causes no second run', () => {
  const { runs } = started(1_000, 1);
  vi.advanceTimersByTime(6_000);
  expect(runs).toEqual([999, 1_999, 4_999]);
});

it('a stopped poll cannot be woken', () => {
  const { poll } = started(1_000);
  vi.advanceTimersByTime(3_000);
  poll.stop();
  poll.wake();
  expect(vi.getTimerCount()).toBe(0);
});
