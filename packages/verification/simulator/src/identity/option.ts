import { randomChance, randomInt, randomPick } from '@skerry/base';
import { asNewCluster } from '../framework/needs.ts';
import type { Drawing, Option } from '../framework/option.ts';
import { someOf } from '../framework/streams.ts';
import type { IdentityEvent, IdentityPlan } from '../plan-regions.ts';
import type { Plan } from '../plan.ts';

const nodeFaults = ['crash', 'powerCut', 'pause', 'cut', 'transfer'] as const;
const events: readonly IdentityEvent[] = [
  'secondCluster',
  'secondCluster',
  'removedReturns',
  'removedReturns',
  'nameReused',
  'nameReused',
  'duplicate',
  'rebuild',
  'restore',
];
const names = ['r1', 'r2', 'r3'];

export const identity: Option = {
  name: 'identity',
  help: 'a second cluster has the same names, removed regions return, and two regions share a name; links exchange introductions',
  kind: 'scenario',
  chance: 0.01,
  shape,
  create: async (run) => new (await import('./run.ts')).IdentityRun(run),
};

/**
 * Nine sites with copied settings: the three regions of the cluster, a spare site for each of them, and a second cluster with the
 * same names.
 */
function shape(plan: Plan, { random }: Drawing): Plan {
  const large = randomChance(random, 0.4) ? randomInt(random, 0, 2) : null;
  const sites = [...names, ...names, ...names].map((region, at) => ({
    region,
    names: names.filter((other) => other !== region),
    nodeCount: at === large ? 3 : 1,
  }));
  return {
    ...withSites(plan, {
      sites,
      events: Array.from({ length: randomPick(random, [1, 1, 2]) }, () => randomPick(random, events)),
    }),
    partitionCount: randomChance(random, 0.25) ? 2 : 1,
    faults: new Set(someOf(random, nodeFaults, 0.4)),
    link: { ...plan.link, delayMs: { min: 0.5, max: randomPick(random, [3, 40]) }, hasLog: randomChance(random, 0.4) },
  };
}

/** A plan of these sites without faults, for the mode and for scenarios. */
export function withSites(plan: Plan, identity: IdentityPlan): Plan {
  const [first, ...others] = identity.sites.map(({ nodeCount }) => ({ nodeCount, spareCount: 0, clientCount: 0 }));
  return {
    ...asNewCluster(plan),
    ...first,
    others,
    identity,
    users: null,
    accounts: 0,
    calmMs: 0,
    partitionCount: 1,
    faults: new Set(),
    faultEveryMs: 2_000,
    delayMs: { min: 0.1, max: 1 },
    syncMs: { min: 0.1, max: 3 },
    timing: { tickMs: 50, heartbeatTicks: 2, electionTicksMin: 6, electionTicksMax: 12, globalLockTtlMsMax: 200 },
    limits: {},
    link: { ...plan.link, delayMs: { min: 0.5, max: 3 } },
  };
}
