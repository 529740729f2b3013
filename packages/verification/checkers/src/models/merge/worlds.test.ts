import { env } from 'node:process';
import { expect, test } from 'vitest';
import { Broken } from './worlds/judge.ts';
import { planOf, runPlan, type Plan } from './worlds/run.ts';
import { shrinkPlan, tellScene } from './worlds/shrink.ts';
import { steps } from './worlds/steps.ts';

// MERGE_FIRST=S MERGE_SEEDS=1 runs only seed S. A larger MERGE_SEEDS also runs the seeds that follow it.
const first = Number(env['MERGE_FIRST'] ?? 1);
const worldsUsual = 2_000;
const worlds = Number(env['MERGE_SEEDS'] ?? worldsUsual);

test(
  'in random runs of the merge model, regions converge, record every discarded write and keep deleted values deleted',
  () => {
    const seen = new Map<string, number>();
    for (let seed = first; seed < first + worlds; seed++) {
      const plan = planOf(seed);
      const broken = runPlan(plan, (_, kind) => seen.set(kind, (seen.get(kind) ?? 0) + 1));
      if (broken === null) continue;
      const again = `rerun: MERGE_FIRST=${seed} MERGE_SEEDS=1`;
      throw new Error(`${broken.message}; seed ${seed} (${again})\n${tellScene(plan)}`);
    }
    if (worlds < worldsUsual) return;
    for (const kind of Object.keys(steps)) expect(seen.get(kind), kind).toBeGreaterThan(100);
  },
  Math.max(60_000, 20 * worlds),
);

test('a failing run of the merge model is shrunk to the steps that cause the failure', () => {
  const plan = planOf(1);
  const needed: Plan['steps'] = [
    ['backUp', [1, 2, 3, 4]],
    ['restore', [5, 6, 7, 8]],
  ];
  const half = plan.steps.length >> 1;
  const hidden = [...plan.steps.slice(0, half), needed[0]!, ...plan.steps.slice(half), needed[1]!];
  const run = ({ steps: left }: Plan): Broken | null =>
    needed.every((step) => left.includes(step)) ? new Broken('lost', 'both are there') : null;
  const shrunk = shrinkPlan({ ...plan, steps: hidden }, run);
  expect(shrunk.steps).toEqual(needed);
  expect(shrunk.options).toMatchObject({ regions: 3, keys: 1 });
});
