import { age } from './age/option.ts';
import { bank, keys } from './clients/options.ts';
import { deadlines } from './deadlines/option.ts';
import { evictions } from './disturbances/evictions.ts';
import { lasting } from './disturbances/lasting.ts';
import { olderDisks } from './disturbances/older-disks.ts';
import { placement } from './disturbances/placement.ts';
import { splits } from './disturbances/splits.ts';
import { upgrade } from './disturbances/upgrade.ts';
import type { Option } from './framework/option.ts';
import { planFrom } from './framework/planner.ts';
import { frontEnds } from './front-ends/option.ts';
import { globalCalls } from './global/option.ts';
import { guards } from './guards/option.ts';
import { history } from './history/option.ts';
import { identity } from './identity/option.ts';
import { idle } from './idle/option.ts';
import { instances } from './instances/option.ts';
import { load } from './load/option.ts';
import { mistakes } from './mistakes/option.ts';
import type { Plan } from './plan.ts';
import { repositories } from './repositories/option.ts';
import { restarts } from './restarts/option.ts';
import { returns, survivors } from './returns/option.ts';
import { rollouts } from './rollouts/option.ts';
import { sales } from './sales/option.ts';
import { sessions } from './sessions/option.ts';
import { divergence, fullDisks, halts } from './shared-fate/options.ts';
import { slowLinks } from './slow-links/option.ts';
import { topologies } from './topologies/option.ts';
import { users } from './users/option.ts';
import { voters } from './voters/option.ts';

/** Every option of `npm run sim`. Those that demand the most of the cluster come first. */
export const options: readonly Option[] = [
  age,
  identity,
  idle,
  divergence,
  halts,
  fullDisks,
  topologies,
  slowLinks,
  load,
  voters,
  frontEnds,
  globalCalls,
  sessions,
  // Delivery of configuration.
  instances,
  rollouts,
  repositories,
  restarts,
  guards,
  // The key-value store.
  mistakes,
  survivors,
  returns,
  lasting,
  deadlines,
  sales,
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
