/** Calls `run` after a delay, and returns a function that cancels the call. */
export type SetTimer = (delayMs: number, run: () => void) => () => void;

/** 24.8 days. Node.js and browsers run a timer with a longer delay immediately. */
export const timerMsMax: number = 2 ** 31 - 1;

/** Extends a host's timer to any delay, by chaining timers of at most {@link timerMsMax}. */
export function withLongDelays(setTimer: SetTimer): SetTimer {
  return (delayMs, run) => {
    if (!(delayMs > timerMsMax)) return setTimer(delayMs, run);
    let cancel: () => void;
    const wait = (leftMs: number): void => {
      cancel = leftMs > timerMsMax ? setTimer(timerMsMax, () => wait(leftMs - timerMsMax)) : setTimer(leftMs, run);
    };
    wait(delayMs);
    return () => cancel();
  };
}
