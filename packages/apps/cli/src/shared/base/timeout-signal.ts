import { withLongDelays, type SetTimer } from '@skerry/base';

/** A timer of any length, which does not keep the process alive. */
export const setTimer: SetTimer = withLongDelays((delayMs, run) => {
  const timer = setTimeout(run, delayMs).unref();
  return () => clearTimeout(timer);
});

/** Like `AbortSignal.timeout`, which aborts immediately or throws if a user gives more than 24.8 days. */
export function timeoutSignal(ms: number): AbortSignal {
  const timeout = new AbortController();
  setTimer(ms, () => timeout.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError')));
  return timeout.signal;
}
