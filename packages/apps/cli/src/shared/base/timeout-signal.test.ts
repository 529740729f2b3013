import { afterEach, expect, test, vi } from 'vitest';
import { parseDelay } from '../invocation/command.ts';
import { timeoutSignal } from './timeout-signal.ts';

const dayMs = 86_400_000;

afterEach(() => {
  vi.useRealTimers();
});

test.each([30, 400])('a timeout of %i days aborts at that time', (days) => {
  vi.useFakeTimers();
  const signal = timeoutSignal(days * dayMs);
  vi.advanceTimersByTime(days * dayMs - 1);
  expect(signal.aborted).toBe(false);
  vi.advanceTimersByTime(1);
  expect(signal.reason).toMatchObject({ name: 'TimeoutError' });
});

test('an interval that a timer cannot hold is refused', () => {
  expect(parseDelay('24d')).toBe(24 * dayMs);
  expect(() => parseDelay('25d')).toThrow('It must be at most');
});
