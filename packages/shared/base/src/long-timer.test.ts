import { expect, test } from 'vitest';
import { timerMsMax, withLongDelays } from './long-timer.ts';

function setUp() {
  const pending = new Set<{ readonly delayMs: number; readonly run: () => void }>();
  const setTimer = withLongDelays((delayMs, run) => {
    const timer = { delayMs, run };
    pending.add(timer);
    return () => void pending.delete(timer);
  });
  const fire = (): number | undefined => {
    const [timer] = pending;
    pending.clear();
    timer?.run();
    return timer?.delayMs;
  };
  return { setTimer, fire };
}

test('a delay above the timer limit is split into several consecutive timers', () => {
  const { setTimer, fire } = setUp();
  let runs = 0;
  setTimer(2 * timerMsMax + 5, () => runs++);
  expect([fire(), fire(), runs, fire(), runs]).toEqual([timerMsMax, timerMsMax, 0, 5, 1]);
});

test('a long delay that is split into consecutive timers can be canceled after the first timer has fired', () => {
  const { setTimer, fire } = setUp();
  const cancel = setTimer(Number.POSITIVE_INFINITY, () => {});
  fire();
  cancel();
  expect(fire()).toBeUndefined();
});
