import type { Context, Script } from 'node:vm';

/** The work needs more CPU time than its limit. */
export const timedOut: unique symbol = Symbol('timedOut');
/** The process got so little CPU time that the work neither finished nor reached its limit. */
export const starved: unique symbol = Symbol('starved');

/**
 * Runs `work`, or interrupts it once it has used `limitMs` of CPU time. An interruption skips the `catch` and `finally`
 * blocks of `work`, which may then be run again from its start.
 */
export type RunWithin = <Result>(limitMs: number, work: () => Result) => Result | typeof timedOut | typeof starved;

/** The clocks and the interruption that a time limit needs. */
export interface Stopwatch {
  readonly wallMs: () => number;
  readonly cpuMs: () => number;
  /** Runs `work`, or interrupts it after `wallMs` of wall time. */
  readonly runFor: <Result>(wallMs: number, work: () => Result) => Result | typeof timedOut;
}

/** The first attempt's wall time, as a multiple of the CPU limit. The margin lets most work finish or time out in one attempt. */
const firstMargin = 1.2;
/** A retry gets this multiple of its estimated wall time, because the process's CPU share varies on a busy machine. */
const retryMargin = 2;
/** Caps the estimated slowdown. A paused process uses no CPU time, which says little about its later CPU share. */
const slowdownMax = 20;

/**
 * Node.js can interrupt a script only after a wall time. Work that was interrupted before it had used its CPU time
 * therefore runs again, with a wall time that fits the share of the CPU that it got, for at most `wallMsMax` in total.
 */
export function cpuTimeLimit(wallMsMax: (limitMs: number) => number, stopwatch: Stopwatch = nodeStopwatch): RunWithin {
  return <Result>(limitMs: number, work: () => Result) => {
    if (limitMs === Infinity) return work();
    const endMs = stopwatch.wallMs() + wallMsMax(limitMs);
    for (let allowedMs = firstMargin * limitMs; ;) {
      const [startWallMs, startCpuMs] = [stopwatch.wallMs(), stopwatch.cpuMs()];
      const result = stopwatch.runFor(allowedMs, work);
      const wallMs = stopwatch.wallMs() - startWallMs;
      // The process's CPU time includes the threads of the garbage collector, so it can exceed the wall time.
      const cpuMs = Math.min(stopwatch.cpuMs() - startCpuMs, wallMs);
      if (cpuMs >= limitMs) return timedOut;
      if (result !== timedOut) return result;
      const leftMs = endMs - stopwatch.wallMs();
      if (leftMs <= allowedMs) return starved;
      allowedMs = Math.min(leftMs, retryMargin * allowedMs * Math.min(limitMs / cpuMs, slowdownMax));
    }
  };
}

let sandbox: { readonly script: Script; readonly context: Context } | undefined;

/** The module is looked up on use, so that packages which depend on this one can be bundled for a browser. */
function createSandbox(): NonNullable<typeof sandbox> {
  const vm = process.getBuiltinModule('node:vm');
  return { script: new vm.Script('work()'), context: vm.createContext({}) };
}

/** The longest timeout that `node:vm` accepts. */
const timeoutMsMax = 2 ** 32 - 1;

const nodeStopwatch: Stopwatch = {
  wallMs: () => performance.now(),
  cpuMs: () => {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1_000;
  },
  // The timeout of a script also interrupts a regular expression, so the worker keeps running and keeps its compiled schemas.
  runFor: <Result>(wallMs: number, work: () => Result) => {
    const { script, context } = (sandbox ??= createSandbox());
    context['work'] = work;
    try {
      const timeout = Math.min(Math.max(1, Math.ceil(wallMs)), timeoutMsMax);
      return script.runInContext(context, { timeout, displayErrors: false }) as Result;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ERR_SCRIPT_EXECUTION_TIMEOUT') return timedOut;
      throw error;
    } finally {
      context['work'] = null;
    }
  },
};

/** Never returns `starved`: a busy machine only makes it slower. It suits commands, which have no caller that could retry. */
export const runWithin: RunWithin = cpuTimeLimit(() => Infinity);
