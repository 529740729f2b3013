import { withRegions } from '../framework/base-plan.ts';
import { atLeast } from '../framework/needs.ts';
import type { Option } from '../framework/option.ts';
import { atRandomMoment } from './moment.ts';

export const evictions: Option = {
  name: 'evictions',
  help: 'operators evict running regions, which then rejoin',
  kind: 'disturbance',
  chance: 0.08,
  causes: ['regionEvict'],
  fit: (plan, { random, isShaped }) =>
    isShaped || plan.others.length > 0 ? atLeast(plan, { regions: 2 }) : withRegions(plan, random),
  draw: (plan) => ({ ...plan, link: { ...plan.link, faults: new Set([...plan.link.faults, 'regionEvict']) } }),
  // The random faults alone would leave many short runs without an eviction.
  create: (run) => ({
    play: () => atRandomMoment(run, () => run.system.evicted.size > 0 || run.faults.evict(run.random)),
  }),
};
