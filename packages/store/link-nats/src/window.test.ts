import { expect, test } from 'vitest';
import { DelayWindow } from './window.ts';

const bytes = 16 * 1024;

/** Records a sample every 100 ms, and returns the window afterward. */
function sample(window: DelayWindow, delayMs: number, [fromMs, untilMs]: readonly [number, number]): number {
  for (let nowMs = fromMs; nowMs < untilMs; nowMs += 100) window.record({ bytes, delayMs, isFull: true }, nowMs);
  return window.bytesAt(untilMs);
}

test('the window grows again after the network path has become longer', () => {
  const window = new DelayWindow(() => 16 * bytes);
  expect(sample(window, 10, [0, 2_000])).toBe(16 * bytes);
  expect(sample(window, 700, [2_000, 5_000])).toBe(2 * bytes);
  expect(sample(window, 700, [5_000, 10_000])).toBe(16 * bytes);
});

test('the window starts small again after an idle period', () => {
  const window = new DelayWindow(() => 16 * bytes);
  sample(window, 10, [0, 2_000]);
  expect(window.bytesAt(13_000)).toBe(4 * bytes);
});
