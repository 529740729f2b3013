import { randomChance, randomInt, randomPick, SeededRandom } from '@skerry/base';
import type { IdentityEvent, IdentityPlan } from '../plan-regions.ts';
import type { Plan } from '../plan.ts';

const salt = 173 * 2 ** 33;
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

/**
 * Nine sites with copied settings: the three regions of the cluster, a spare site for each of them, and a second cluster with the
 * same names.
 */
export function withIdentity(plan: Plan): Plan {
  const random = new SeededRandom(plan.seed + salt);
  const large = randomChance(random, 0.4) ? randomInt(random, 0, 2) : null;
  const sites = [...names, ...names, ...names].map((region, at) => ({
    region,
    names: names.filter((other) => other !== region),
    nodeCount: at === large ? 3 : 1,
  }));
  return {
    ...withSites(plan, {
      sites,
      release: randomChance(random, 0.25) ? 5 : 7,
      events: Array.from({ length: randomPick(random, [1, 1, 2]) }, () => randomPick(random, events)),
    }),
    partitionCount: randomChance(random, 0.25) ? 2 : 1,
    faults: new Set(nodeFaults.filter(() => randomChance(random, 0.4))),
    link: { ...plan.link, delayMs: { min: 0.5, max: randomPick(random, [3, 40]) }, hasLog: randomChance(random, 0.4) },
  };
}

/** A plan of these sites without faults, for the mode and for scenarios. */
export function withSites(plan: Plan, identity: IdentityPlan): Plan {
  const { legacyRuleShare: _rule, finalizeShare: _share, ...rest } = plan;
  const [first, ...others] = identity.sites.map(({ nodeCount }) => ({ nodeCount, spareCount: 0, clientCount: 0 }));
  return {
    ...rest,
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
