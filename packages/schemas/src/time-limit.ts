import type { Context, Script } from 'node:vm';

export const timedOut: unique symbol = Symbol('timedOut');

/** Runs `work`, or interrupts it after `limitMs`. An interruption skips the `catch` and `finally` blocks of `work`. */
export type RunWithin = <Result>(limitMs: number, work: () => Result) => Result | typeof timedOut;

let sandbox: { readonly script: Script; readonly context: Context } | undefined;

/** The module is looked up on use, so that packages which depend on this one can be bundled for a browser. */
function createSandbox(): NonNullable<typeof sandbox> {
  const vm = process.getBuiltinModule('node:vm');
  return { script: new vm.Script('work()'), context: vm.createContext({}) };
}

/** The timeout of a script also interrupts a regular expression, so the worker keeps running and keeps its compiled schemas. */
export const runWithin: RunWithin = <Result>(limitMs: number, work: () => Result) => {
  if (limitMs === Infinity) return work();
  const { script, context } = (sandbox ??= createSandbox());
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
