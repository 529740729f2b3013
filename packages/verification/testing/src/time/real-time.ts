import { performance } from 'node:perf_hooks';
import * as timers from 'node:timers';

/** The clock and the timers of the process. They are taken at import, so that a test's fake timers do not stop the cluster. */
export const realTime: Pick<typeof timers, 'setTimeout' | 'clearTimeout' | 'setImmediate'> & {
  readonly nowMs: () => number;
  readonly nextTick: (run: () => void) => void;
} = {
  setTimeout: timers.setTimeout,
  clearTimeout: timers.clearTimeout,
  setImmediate: timers.setImmediate,
  nowMs: performance.now.bind(performance),
  nextTick: process.nextTick.bind(process),
};

/** Throws if the timers were already fake at the import. The cluster would hang then. */
export function requireRealTimers(): void {
  // The fakes of vitest and sinon have a `clock`, and those of `node:test` are bound methods.
  if (
    [realTime.setTimeout, realTime.setImmediate].some((timer) => 'clock' in timer || timer.name.startsWith('bound #'))
  )
    throw new Error('the test cluster was imported while fake timers were enabled; import it before you enable them');
}
