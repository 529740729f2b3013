import type { PollClock } from '@skerry/base';

/** Its timers do not keep the process alive. */
export const pollClock: PollClock = {
  nowMs: () => performance.now(),
  setTimer: (delayMs, run) => {
    const timer = setTimeout(run, delayMs).unref();
    return () => clearTimeout(timer);
  },
};
