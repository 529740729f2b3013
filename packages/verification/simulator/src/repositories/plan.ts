import { randomChance, randomInt, randomPick, SeededRandom } from '@skerry/base';
import { linkFaultKinds, type RepositoriesPlan } from '../plan-regions.ts';
import type { Plan } from '../plan.ts';

const salt = 211 * 2 ** 33;
const nodeFaults = ['crash', 'powerCut', 'pause', 'transfer'] as const;
const disturbances = ['stop', 'stop', 'kill', 'cutOff', 'cutOff', 'outage'] as const;

/** Two or three small regions, in which pipelines apply the commits of one repository. */
export function withRepositories(plan: Plan): Plan {
  const random = new SeededRandom(plan.seed + salt);
  const isCalm = randomChance(random, 0.15);
  const isRough = (chance: number): boolean => !isCalm && randomChance(random, chance);
  const repositories: RepositoriesPlan = {
    isCalm,
    pushes: randomInt(random, 4, 6),
    hasStaging: randomChance(random, 0.35),
    hold: randomChance(random, 0.25),
    minInstances: randomPick(random, [null, null, null, null, 0, 2]),
    isFleetLate: isRough(0.1),
    isFleetSpread: randomChance(random, 0.3),
    hasWorker: randomChance(random, 0.5),
    disturbances: disturbances.filter(() => isRough(0.5)),
  };
  const [hasNodeFaults, hasLinkFaults] = [isRough(0.2), isRough(0.25)];
  const others = Array.from({ length: randomPick(random, [1, 1, 2]) }, () => ({
    nodeCount: 1,
    spareCount: 0,
    clientCount: 1,
  }));
  // Rollouts need a finalized cluster.
  const { legacyRuleShare: _, finalizeShare: __, ...rest } = plan;
  return {
    ...rest,
    users: null,
    accounts: 0,
    calmMs: 4_000,
    nodeCount: hasNodeFaults && randomChance(random, 0.3) ? 3 : 1,
    spareCount: 0,
    partitionCount: randomPick(random, [1, 1, 2, 4]),
    others,
    faults: new Set(nodeFaults.filter(() => hasNodeFaults && randomChance(random, 0.5))),
    faultEveryMs: 6_000,
    delayMs: { min: 0.1, max: 1 },
    syncMs: { min: 0.1, max: 3 },
    timing: { tickMs: 100, heartbeatTicks: 2, electionTicksMin: 5, electionTicksMax: 8, linkRetryMs: 300 },
    limits: {},
    link: {
      delayMs: { min: 1, max: randomPick(random, [5, 40]) },
      hasLog: plan.link.hasLog,
      frameFaultChance: plan.link.frameFaultChance,
      faultEveryMs: 3_000,
      faults: new Set(
        linkFaultKinds.filter((kind) => hasLinkFaults && kind !== 'regionEvict' && randomChance(random, 0.3)),
      ),
    },
    repositories,
  };
}
