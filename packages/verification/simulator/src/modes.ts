import { withAge } from './age/plan.ts';
import { withBank, withUsers } from './draw-users.ts';
import { withFrontEnds } from './front-ends/plan.ts';
import { withHistory, withThreeRegions } from './history/plan.ts';
import { withIdentity } from './identity/plan.ts';
import { withInstances } from './instances/plan.ts';
import { withLastingFaults } from './faults/lasting-faults.ts';
import { withLoad } from './load/plan.ts';
import { withOlderDisks } from './faults/older-disks.ts';
import { withPlacement } from './placement.ts';
import { withEvictions } from './plan-regions.ts';
import type { Plan } from './plan.ts';
import { withRepositories } from './repositories/plan.ts';
import { withRestarts } from './restarts/plan.ts';
import { withReturns, withSoleSurvivor } from './returns/plan.ts';
import { withRollouts } from './rollouts/plan.ts';
import { withSessions } from './sessions/plan.ts';
import { withSlowLinks } from './slow-links/plan.ts';
import { withSplits } from './splits.ts';
import { withTopologies } from './topologies/plan.ts';
import { withVoters } from './voters/plan.ts';
import { drawFinalization } from './plan-upgrade.ts';

/** Each mode is a flag of `npm run sim`, whose help describes it. */
export const modeNames = [
  'evictions',
  'returns',
  'survivors',
  'users',
  'placement',
  'bank',
  'splits',
  'lasting',
  'voters',
  'history',
  'front-ends',
  'rollouts',
  'repositories',
  'instances',
  'restarts',
  'sessions',
  'age',
  'topologies',
  'identity',
  'load',
  'slow-links',
  'upgrade',
  'older-disks',
] as const;

export type Modes = { readonly [name in (typeof modeNames)[number]]?: boolean };

/** Returns the function that applies the selected modes to the plan that a seed draws. */
export function adjustOf(modes: Modes): (plan: Plan) => Plan {
  const own = shapeOf(modes);
  const shape = modes['older-disks'] ? (drawn: Plan): Plan => withOlderDisks(own(drawn)) : own;
  return modes.upgrade ? (drawn) => ({ ...shape(drawn), ...drawFinalization(drawn.seed, true) }) : shape;
}

/** Like `adjustOf`, for flags such as `--bank --splits`. Throws if one of them names no mode. */
export function adjustOfFlags(flags: string): (plan: Plan) => Plan {
  const given = flags.split(' ').filter((flag) => flag !== '');
  const unknown = given.find((flag) => !modeNames.some((name) => flag === `--${name}`));
  if (unknown !== undefined) throw new Error(`${unknown} is not a mode of the simulator`);
  return adjustOf(Object.fromEntries(given.map((flag) => [flag.slice('--'.length), true])));
}

function shapeOf({
  evictions,
  returns,
  survivors,
  users,
  placement,
  bank,
  splits,
  lasting,
  voters,
  history,
  'front-ends': frontEnds,
  rollouts,
  repositories,
  instances,
  restarts,
  sessions,
  age,
  topologies,
  identity,
  load,
  'slow-links': slowLinks,
}: Modes): (plan: Plan) => Plan {
  if (age) return withAge;
  if (identity) return withIdentity;
  if (load) return withLoad;
  if (slowLinks) return withSlowLinks;
  if (topologies) return withTopologies;
  if (frontEnds) return withFrontEnds;
  if (rollouts) return withRollouts;
  if (repositories) return withRepositories;
  if (instances) return withInstances;
  if (restarts) return withRestarts;
  if (sessions) return withSessions;
  const adjust = (drawn: Plan): Plan => {
    if (voters) return withVoters(drawn);
    if (survivors) return withSoleSurvivor(drawn);
    if (returns) return withReturns(drawn);
    if (lasting) return withLastingFaults(drawn);
    const made = users ? withUsers(drawn) : bank ? withBank(drawn) : drawn;
    const placed = placement ? withPlacement(made) : made;
    const plan = splits ? withSplits(placed) : placed;
    return evictions ? withEvictions(plan) : plan;
  };
  if (!history) return adjust;
  const hasOwnShape = voters || returns || survivors || lasting || users || bank || placement;
  return (drawn) => withHistory(adjust(hasOwnShape ? drawn : withThreeRegions(drawn)));
}
