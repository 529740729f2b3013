import { planFromJson, planToJson, simpler, type JsonObject } from './framework/plan-json.ts';
import { drawPlan } from './options.ts';
import type { Plan } from './plan.ts';
import { runPlan } from './runner.ts';
import type { RunViolation } from './violation.ts';

/** A plan, and a violation that its run has. */
export interface Failure extends RunViolation {
  readonly plan: Plan;
}

export interface ShrinkOptions {
  /** When this returns true, shrinking stops and returns the smallest plan so far. */
  readonly isOver: () => boolean;
  readonly onStep?: (text: string) => void;
  readonly run?: (plan: Plan) => Promise<{ readonly violations: readonly RunViolation[] }>;
}

/**
 * The number of seeds to try for each smaller plan. A smaller plan changes the meaning of every later random draw, so
 * one seed may miss a violation that is still possible.
 */
const seedsPerStep = 3;

/**
 * Shrinks a failing plan while the same invariant is still violated. It reduces the options first, and then the
 * duration, the calls, clients and nodes, the kinds of faults and operations, and the non-default settings. Returns null
 * if the plan does not fail.
 */
export async function shrinkPlan(plan: Plan, options: ShrinkOptions): Promise<Failure | null> {
  const [violation] = (await (options.run ?? runPlan)(plan)).violations;
  if (violation === undefined) return null;
  const fewer = await descend({ ...violation, plan }, withFewerOptions, options);
  return descend(fewer, withSimplerFields, options);
}

/** Options shape each other's fields, so a plan without one of them is drawn again. */
function withFewerOptions({ seed, options }: Plan): Plan[] {
  if (options.length === 1) return [];
  const drawn = options.map((_, at) => drawPlan(seed, options.toSpliced(at, 1)));
  return drawn.filter((plan) => plan.options.length < options.length);
}

function withSimplerFields(plan: Plan): Plan[] {
  return Array.from(simpler(planToJson(plan)) as Iterable<JsonObject>, planFromJson);
}

async function descend(first: Failure, stepsOf: (plan: Plan) => Plan[], options: ShrinkOptions): Promise<Failure> {
  let [current, steps] = [first, stepsOf(first.plan)];
  // Resume at the last successful step. Steps that failed on a larger plan are retried only after all the others.
  for (let at = 0, misses = 0; misses < steps.length && !options.isOver();) {
    at %= steps.length;
    const failure = await reproduce(current, steps[at] as Plan, options);
    if (failure === null) [at, misses] = [at + 1, misses + 1];
    else {
      [current, steps, misses] = [failure, stepsOf(failure.plan), 0];
      options.onStep?.(describe(current.plan));
    }
  }
  return current;
}

async function reproduce(
  wanted: Failure,
  smaller: Plan,
  { isOver, run = runPlan }: ShrinkOptions,
): Promise<Failure | null> {
  for (let i = 0; i < seedsPerStep && !isOver(); i++) {
    const plan = { ...smaller, seed: smaller.seed + i };
    const violation = (await run(plan)).violations.find(({ invariant }) => invariant === wanted.invariant);
    if (violation !== undefined) return { ...violation, plan };
  }
  return null;
}

function describe(plan: Plan): string {
  const sizes = (['nodeCount', 'clientCount', 'partitionCount', 'keyCount', 'safetyMs', 'callsMax'] as const).map(
    (name) => `${name} ${plan[name]}`,
  );
  const lists = (['options', 'faults', 'operations'] as const).map((name) => `${name} [${[...plan[name]].join(' ')}]`);
  return [...sizes, ...lists].join(', ');
}
