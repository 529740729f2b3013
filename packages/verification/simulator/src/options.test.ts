import { describe, expect, it } from 'vitest';
import { planFromJson, planToJson } from './framework/plan-json.ts';
import { drawPlan, options } from './options.ts';
import type { Plan } from './plan.ts';

const names = options.map(({ name }) => name);
const workloads = options.filter(({ kind }) => kind === 'workload').map(({ name }) => name);
const pairs = names.flatMap((a, at) => names.slice(at + 1).map((b) => [a, b] as const));
const seeds = [1, 2, 3, 4, 5, 6];

const allBut = (...kept: string[]): string[] => names.filter((name) => !kept.includes(name));

/** An option, the options that it cannot run with, and words of the reason. */
const refusals: readonly (readonly [string, readonly string[], string])[] = [
  ['age', allBut('age', 'upgrade'), 'scripted scenario'],
  ['identity', allBut('identity'), 'scripted scenario'],
  ['idle', workloads.filter((name) => name !== 'idle'), 'keep the partitions awake'],
  ['mistakes', allBut('mistakes', 'evictions'), 'cannot run with'],
  ['front-ends', ['sessions', 'splits', 'placement', 'bank'], 'need a region with one partition'],
  ['survivors', ['users', 'rollouts', 'repositories', 'restarts', 'guards'], 'loses acknowledged writes'],
  ['survivors', ['sessions', 'instances'], 'were lost'],
  ['survivors', ['topologies'], 'without --force'],
  ['survivors', ['load', 'idle'], 'ends its leases'],
  ['survivors', ['older-disks'], 'other disks of its region are intact'],
  ['survivors', ['divergence'], 'bring back the wrong bytes'],
  ['survivors', ['placement'], 'holds every partition'],
];

function reasonOf(pair: readonly string[]): string | undefined {
  return refusals.find(([one, others]) => pair.includes(one) && others.some((other) => pair.includes(other)))?.[2];
}

/** How a plan shows the options that have no section under their own name. */
const marks: Readonly<Record<string, (plan: Plan) => boolean>> = {
  keys: ({ clientCount, operations }) => clientCount > 0 && operations.includes('set'),
  bank: ({ accounts = 0, partitionCount, splits }) => accounts > 1 && (splits?.count ?? partitionCount) > 1,
  placement: ({ faults, spareCount, replication }) =>
    faults.has('members') && spareCount > 0 && replication !== undefined,
  splits: ({ splits, partitionCount }) => (splits?.count ?? 0) > partitionCount,
  evictions: ({ link, others }) => link.faults.has('regionEvict') && others.length > 0,
  returns: ({ returns, others }) => (returns?.partAtMs.length ?? 0) > 0 && others.length > 0,
  survivors: ({ returns, nodeCount }) => returns?.restore?.isSurvivor === true && nodeCount > 1,
  lasting: ({ lastingFaults = 0, nodeCount }) => lastingFaults > 0 && nodeCount >= 3,
  upgrade: ({ finalizeShare }) => finalizeShare !== undefined,
  'older-disks': ({ faults, nodeCount }) => faults.has('olderDisk') && nodeCount >= 3,
};

function contains(plan: Plan, name: string): boolean {
  const section = name.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase());
  return plan.options.includes(name) && (marks[name]?.(plan) ?? Boolean(Reflect.get(plan, section)));
}

describe('two options', () => {
  const allowed = pairs.filter((pair) => reasonOf(pair) === undefined);

  it('are refused with their reason if they are in the list of refusals', () => {
    for (const pair of pairs.filter((one) => !allowed.includes(one)))
      expect(() => drawPlan(1, pair), pair.join()).toThrow(reasonOf(pair));
  });

  it('otherwise give a plan that contains both', () => {
    const missing = allowed.flatMap((pair) =>
      seeds.flatMap((seed) => {
        const plan = drawPlan(seed, pair);
        return pair.filter((name) => !contains(plan, name)).map((name) => `${name} in seed ${seed} of ${pair.join()}`);
      }),
    );
    expect(missing).toEqual([]);
  });

  it('otherwise give a plan that differs from that of each alone', () => {
    for (const [one, added] of allowed.flatMap(([a, b]) => [[a, b] as const, [b, a] as const])) {
      // A disturbance alone draws a workload, which must not happen to be the added one.
      const seed = [...Array(100).keys()].find((at) => !contains(drawPlan(at, [one]), added)) ?? 0;
      expect(drawPlan(seed, [one, added]), `${one} with ${added}`).not.toEqual(drawPlan(seed, [one]));
    }
  });

  it('give the same plan in either order', () => {
    expect(drawPlan(1, ['splits', 'rollouts'])).toEqual(drawPlan(1, ['rollouts', 'splits']));
  });
});

describe('seeds without options', () => {
  const plans = Array.from({ length: 600 }, (_, seed) => drawPlan(seed));

  it('draw every option, and combine several in at least a third of the plans', () => {
    expect(new Set(plans.flatMap((plan) => plan.options))).toEqual(new Set(names));
    expect(plans.filter((plan) => plan.options.length > 1).length).toBeGreaterThan(plans.length / 3);
  });

  it('give the same plan when the drawn options are passed as flags', () => {
    for (const plan of plans) expect(drawPlan(plan.seed, plan.options)).toEqual(plan);
  });

  it('give plans that survive JSON', () => {
    for (const plan of plans) expect(planFromJson(planToJson(plan))).toEqual(plan);
  });
});

it('an unknown flag, and JSON that is no plan, are rejected', () => {
  expect(() => drawPlan(1, ['keys', 'spilts'])).toThrow('--spilts is not an option');
  expect(() => planFromJson({ seed: 1 })).toThrow('not a plan');
});
