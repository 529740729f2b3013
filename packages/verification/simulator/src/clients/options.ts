import { randomChance, randomInt, randomPick } from '@skerry/base';
import { startWallMs } from '@skerry/testing/internal';
import { atLeast } from '../framework/needs.ts';
import type { Drawing, Option, Run, Workload } from '../framework/option.ts';
import type { Plan } from '../plan.ts';
import type { RunViolation } from '../violation.ts';
import type { Load } from './caller.ts';
import { Client } from './client.ts';
import { findTwins } from './twins.ts';

/** A quiet start that is long enough for the regions to agree on the features that their nodes support. */
const agreeMs = 2_500;

const common = {
  kind: 'workload',
  usesJournal: true,
  cannotTolerate: {
    regionLoss: 'acknowledged writes are durable only while their region keeps its disks',
    lateRegions: 'a tombstone is not kept for a region that is still unknown',
  },
  // These two record which writes may be lost, and check the rest against the merge model.
  accepts: ['returns', 'survivors'],
} as const;

export const keys: Option = {
  ...common,
  name: 'keys',
  help: 'simulated clients read, write, swap, list, lease and watch a few keys of all types',
  chance: 0.4,
  create: (run) => clientsOf(run, 'c', { ...run.system.plan, accounts: 0 }),
};

/** The first region makes the transfers, and other regions only read. */
export const bank: Option = {
  ...common,
  name: 'bank',
  help: 'simulated clients transfer money between accounts in all partitions',
  chance: 0.15,
  fit: fitBank,
  draw(plan, { random }) {
    const { calmMs = 0, safetyMs, others } = plan;
    const moreMs = others.length === 0 ? 0 : Math.max(0, agreeMs - calmMs);
    return {
      ...plan,
      accounts: randomInt(random, 2, 8),
      moveChance: 0,
      calmMs: calmMs + moreMs,
      safetyMs: safetyMs + moreMs,
    };
  },
  create: (run) => clientsOf(run, 'b', { ...run.system.plan, operations: [], types: [] }),
};

function fitBank(plan: Plan, { random, isShaped }: Drawing): Plan {
  if (isShaped) return atLeast(plan, { partitions: 2 });
  // A short region log forces the regions to use anti-entropy, which may show a transfer in parts.
  const regionLogBytesMax = randomPick(random, [4_000, 2 ** 28, 2 ** 28]);
  return {
    ...plan,
    partitionCount: randomPick(random, [2, 3, 4]),
    others: randomChance(random, 0.7) ? plan.others : [],
    limits: { ...plan.limits, regionLogBytesMax },
  };
}

/** Simulated clients in every region, whose names have the given letter. */
function clientsOf({ system, journal, counts, random }: Run, letter: string, mix: Load['mix']): Workload {
  const { plan, worlds } = system;
  const violations: RunViolation[] = [];
  const loads = worlds.map((world): Load => ({
    world,
    journal,
    twins: findTwins(plan),
    counts,
    keys: Array.from({ length: plan.keyCount }, (_, i) => `k${i + 1}`),
    mix,
    // Far ahead of the cluster time, so that these sessions never expire.
    sessionStartMs: () => startWallMs,
    onAnomaly: (invariant, message) => violations.push({ invariant, message }),
  }));
  const play = (): void => {
    for (const world of worlds) {
      const prefix = world.index === 0 ? letter : `${world.region}-${letter}`;
      for (let number = 1; number <= world.plan.clientCount; number++)
        new Client(`${prefix}${number}`, { loads, region: world.index }, random.fork());
    }
  };
  return { play, violations };
}
