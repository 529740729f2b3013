import { describe, expect, it } from 'vitest';
import { EventQueue, scheduleFaults } from '@skerry/testing/internal';
import { drawPlan, options } from '../options.ts';
import { faultKinds } from '../plan.ts';
import { basePlan } from './base-plan.ts';
import type { Option } from './option.ts';
import { planFrom } from './planner.ts';
import { someOf, streamOf } from './streams.ts';

const seeds = [...Array(100).keys()];

describe('a new option', () => {
  const greedy: Option = {
    name: 'greedy',
    help: '',
    kind: 'disturbance',
    chance: 0.5,
    fit: (plan, { random }) => ({ ...plan, callsMax: random.uint32() }),
    draw: (plan, { random }) => ({ ...plan, callsMax: random.uint32() }),
  };
  const table = options.toSpliced(-3, 0, greedy);

  it('changes no plan that does not have it', () => {
    const without = seeds.map((seed) => planFrom(table, seed, [])).filter((plan) => !plan.options.includes('greedy'));
    expect(without.length).toBeGreaterThan(30);
    for (const plan of without) expect(plan).toEqual(drawPlan(plan.seed));
  });

  it('changes only its own fields in a plan that has it', () => {
    const names = ['rollouts', 'voters', 'users', 'bank', 'splits', 'placement', 'history'];
    for (const seed of seeds) {
      const [before, after] = [drawPlan(seed, names), planFrom(table, seed, [...names, 'greedy'])];
      expect(after.callsMax).not.toBe(before.callsMax);
      expect({ ...after, options: before.options, callsMax: before.callsMax }).toEqual(before);
    }
  });
});

describe('a new kind of fault', () => {
  it('changes neither the choice of the other kinds nor any later draw', () => {
    for (const seed of seeds) {
      const [before, after] = [streamOf(seed, 'faults'), streamOf(seed, 'faults')];
      const chosen = someOf(after, ['flood', ...faultKinds], 0.5).filter((kind) => kind !== 'flood');
      expect(chosen).toEqual(someOf(before, faultKinds, 0.5));
      expect(after.uint32()).toBe(before.uint32());
    }
  });

  it('changes neither the times nor the draws of another kind that keeps its rate', () => {
    const crashesAmong = (kinds: readonly string[]): number[][] => {
      const queue = new EventQueue();
      const crashes: number[][] = [];
      scheduleFaults(queue, {
        kinds,
        everyMs: 100 / kinds.length,
        random: streamOf(1, 'faults'),
        isStopped: () => false,
        inject: (kind, random) => kind === 'crash' && crashes.push([queue.nowMs, random.uint32()]),
      });
      while (queue.step(5_000));
      return crashes;
    };
    expect(crashesAmong(['crash']).length).toBeGreaterThan(30);
    expect(crashesAmong(['flood', 'crash'])).toEqual(crashesAmong(['crash']));
  });
});

describe('an option that cannot tolerate a fault', () => {
  const cannotTolerate = { crash: 'it is fragile', regionEvict: 'it is sedentary' };
  const table: Option[] = [{ name: 'fragile', help: '', kind: 'workload', chance: 0, cannotTolerate }, ...options];

  it('runs without the fault if the seed merely drew it', () => {
    const drawn = seeds
      .map(basePlan)
      .filter(({ faults, link }) => faults.has('crash') && link.faults.has('regionEvict'));
    expect(drawn).not.toEqual([]);
    for (const { seed, faults, link } of drawn) {
      const plan = planFrom(table, seed, ['fragile']);
      const tolerated = [...faults, ...link.faults].filter((kind) => !(kind in cannotTolerate));
      expect([...plan.faults, ...plan.link.faults]).toEqual(tolerated);
    }
  });

  it('is refused with its reason if the fault was requested', () => {
    expect(() => planFrom(table, 1, ['evictions', 'fragile'])).toThrow(
      '--fragile cannot run with --evictions: it is sedentary',
    );
  });
});
