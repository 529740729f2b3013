import type { Broken } from './judge.ts';
import { runPlan, type Plan } from './run.ts';

/** Shrinks a failing plan until no single step can be removed. The result violates the same guarantee. */
export function shrinkPlan(plan: Plan, run: (plan: Plan) => Broken | null = runPlan): Plan {
  const kind = run(plan)?.kind;
  if (kind === undefined) return plan;
  const fails = (smaller: Plan): boolean => {
    try {
      return run(smaller)?.kind === kind;
    } catch {
      return false;
    }
  };
  let smallest = withoutSteps(plan, fails);
  for (const fewer of [{ regions: 2 }, { regions: 3 }, { keys: 1 }]) {
    const smaller = { ...smallest, options: { ...smallest.options, ...fewer } };
    if (fails(smaller)) smallest = smaller;
  }
  return withoutSteps(smallest, fails);
}

/** Removes steps, in large chunks first, until the failure needs every remaining step. */
function withoutSteps(plan: Plan, fails: (smaller: Plan) => boolean): Plan {
  let current = plan;
  for (let size = Math.ceil(plan.steps.length / 2); ;) {
    const before = current.steps.length;
    for (let at = 0; at < current.steps.length;) {
      const smaller = { ...current, steps: current.steps.toSpliced(at, size) };
      if (fails(smaller)) current = smaller;
      else at += size;
    }
    if (size > 1) size = Math.ceil(size / 2);
    else if (current.steps.length === before) return current;
  }
}

/** Shrinks a failing plan, and describes each remaining step in one sentence. */
export function tellScene(plan: Plan): string {
  const sentences: string[] = [];
  const broken = runPlan(shrinkPlan(plan), (sentence) => sentences.push(sentence));
  return [...sentences, `=> ${broken?.message ?? 'all is well'}`].map((line) => `  ${line}`).join('\n');
}
