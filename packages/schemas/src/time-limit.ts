import { createContext, Script } from 'node:vm';

export const timedOut: unique symbol = Symbol('timedOut');

/** Runs `work`, or interrupts it after `limitMs`. An interruption skips the `catch` and `finally` blocks of `work`. */
export type RunWithin = <Result>(limitMs: number, work: () => Result) => Result | typeof timedOut;

const script = new Script('work()');
const context = createContext({});

/** The timeout of a script also interrupts a regular expression, so the worker keeps running and keeps its compiled schemas. */
export const runWithin: RunWithin = <Result>(limitMs: number, work: () => Result) => {
  context['work'] = work;
  try {
    return script.runInContext(context, { timeout: Math.max(1, Math.ceil(limitMs)), displayErrors: false }) as Result;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ERR_SCRIPT_EXECUTION_TIMEOUT') return timedOut;
    throw error;
  } finally {
    context['work'] = null;
  }
};
