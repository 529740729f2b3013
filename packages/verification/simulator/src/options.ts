import { bank, keys } from './clients/options.ts';
import { evictions } from './disturbances/evictions.ts';
import { lasting } from './disturbances/lasting.ts';
import { olderDisks } from './disturbances/older-disks.ts';
import { placement } from './disturbances/placement.ts';
import { splits } from './disturbances/splits.ts';
import { upgrade } from './disturbances/upgrade.ts';
import type { Option } from './framework/option.ts';
import { planFrom, select } from './framework/planner.ts';
import { history } from './history/option.ts';
import type { Plan } from './plan.ts';
import { returns, survivors } from './returns/option.ts';
import { users } from './users/option.ts';
import { withAge } from './age/plan.ts';
import { withIdentity } from './identity/plan.ts';
import { withTopologies } from './topologies/plan.ts';
import { withSlowLinks } from './slow-links/plan.ts';
import { withLoad } from './load/plan.ts';
import { withVoters } from './voters/plan.ts';
import { withFrontEnds } from './front-ends/plan.ts';
import { withSessions } from './sessions/plan.ts';
import { withInstances } from './instances/plan.ts';
import { withRollouts } from './rollouts/plan.ts';
import { withRepositories } from './repositories/plan.ts';
import { withRestarts } from './restarts/plan.ts';

/** A mode that is not converted yet. It has a plan, and fails when it runs. */
function legacy(name: string, shape: (plan: Plan) => Plan): Option {
  const create = (): never => {
    throw new Error(`--${name} is not converted to an option yet`);
  };
  return { name, help: '', kind: 'scenario', chance: 0, shape: (plan) => shape(plan), create };
}

/** Every option of `npm run sim`. Those that demand the most of the cluster come first. */
export const options: readonly Option[] = [
  legacy('age', withAge),
  legacy('identity', withIdentity),
  legacy('topologies', withTopologies),
  legacy('slow-links', withSlowLinks),
  legacy('load', withLoad),
  legacy('voters', withVoters),
  legacy('front-ends', withFrontEnds),
  legacy('sessions', withSessions),
  // Delivery of configuration.
  legacy('instances', withInstances),
  legacy('rollouts', withRollouts),
  legacy('repositories', withRepositories),
  legacy('restarts', withRestarts),
  // The key-value store.
  survivors,
  returns,
  lasting,
  users,
  upgrade,
  olderDisks,
  history,
  evictions,
  splits,
  placement,
  bank,
  keys,
];

/** Draws the plan of a seed. Without `names`, the seed also draws the options. Throws if they cannot run together. */
export function drawPlan(seed: number, names: readonly string[] = []): Plan {
  return planFrom(options, seed, names);
}

/** Returns the names in flags such as `--bank --splits`. Throws if they cannot run together. */
export function optionsOfFlags(flags: string): string[] {
  const names = flags.split(' ').flatMap((flag) => (flag === '' ? [] : flag.replace(/^--/, '')));
  return select(options, names).map(({ name }) => name);
}
