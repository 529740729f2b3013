import { planFromJson, planToJson, simpler, type JsonObject } from './plan-json.ts';
import type { Plan } from './plan.ts';
import { runSeed, type RunResult } from './run-seed.ts';

/** The contents of a file in `regressions/`: a failing plan, and the invariant that it violated. */
export interface Regression {
  readonly seed: number;
  readonly invariant: string;
  /** The first line of the checker's message. */
  readonly message: string;
  readonly plan: JsonObject;
}

export interface ShrinkOptions {
  /** When this returns true, shrinking stops and returns the smallest plan so far. */
  readonly isOver: () => boolean;
  readonly onStep?: (text: string) => void;
  /** Modifies the plan that the seed drew, in the same way as in the failing run. */
  readonly adjust?: (plan: Plan) => Plan;
  readonly run?: typeof runSeed;
}

/**
 * The number of seeds to try for each smaller plan. A smaller plan changes the meaning of every later random draw, so
 * one seed may miss a violation that is still possible.
 */
const seedsPerStep = 3;

/**
 * Shrinks the plan of a failing seed while the same invariant is still violated. It reduces the duration, the calls,
 * clients and nodes, the kinds of faults and operations, and the non-default settings. Returns null if the seed does
 * not fail.
 */
export async function shrinkSeed(seed: number, options: ShrinkOptions): Promise<Regression | null> {
  const { run = runSeed, adjust } = options;
  const first = await run(seed, adjust === undefined ? {} : { adjust });
  const [violation] = first.violations;
  if (violation === undefined) return null;
  let current = regressionOf(first, violation.invariant) as Regression;
  // Resume at the last successful step. Steps that failed on a larger plan are retried only after all the others.
  let skip = 0;
  for (;;) {
    const step = await nextStep(current, skip, options);
    if (step === 'over') return current;
    if (step !== null) {
      current = step.regression;
      skip = step.at;
      options.onStep?.(describe(current));
    } else if (skip > 0) skip = 0;
    else return current;
  }
}

/** Runs the plan of a regression. If the bug still exists, the result has a violation of its `invariant`. */
export function replay(
  regression: Pick<Regression, 'seed' | 'plan'>,
  options: Parameters<typeof runSeed>[1] = {},
  run: typeof runSeed = runSeed,
): Promise<RunResult> {
  return run(regression.seed, {
    ...options,
    adjust: (drawn) => ({ ...planFromJson(regression.plan, drawn), seed: regression.seed }),
  });
}

/** Parses a regression file. Throws if `text` is not one. */
export function parseRegression(text: string): Regression {
  const found = JSON.parse(text) as Partial<Regression>;
  if (typeof found.seed !== 'number' || typeof found.invariant !== 'string' || typeof found.plan !== 'object')
    throw new Error('not a regression file: expected the fields seed, invariant and plan');
  return found as Regression;
}

async function nextStep(
  current: Regression,
  skip: number,
  { isOver, run = runSeed }: ShrinkOptions,
): Promise<{ regression: Regression; at: number } | 'over' | null> {
  let at = 0;
  for (const plan of simpler(current.plan) as Iterable<JsonObject>) {
    if (at++ < skip) continue;
    for (let i = 0; i < seedsPerStep; i++) {
      if (isOver()) return 'over';
      const result = await replay({ seed: current.seed + i, plan }, {}, run);
      const regression = regressionOf(result, current.invariant);
      if (regression !== null) return { regression, at: at - 1 };
    }
  }
  return null;
}

function regressionOf({ seed, plan, violations }: RunResult, invariant: string): Regression | null {
  const violation = violations.find((one) => one.invariant === invariant);
  if (violation === undefined) return null;
  return { seed, invariant, message: violation.message.split('\n', 1)[0] ?? '', plan: planToJson(plan) };
}

function describe({ plan }: Regression): string {
  const shown = ['nodeCount', 'clientCount', 'partitionCount', 'keyCount', 'safetyMs', 'callsMax'].map(
    (name) => `${name} ${JSON.stringify(plan[name])}`,
  );
  return `${shown.join(', ')}, faults ${JSON.stringify(plan['faults'])}, operations ${JSON.stringify(plan['operations'])}`;
}
