import { assertPresent, randomChance, randomInt, randomPick } from '@skerry/base';
import { defaultTiming } from '@skerry/replica';
import { asNewCluster } from '../framework/needs.ts';
import type { Drawing, Option } from '../framework/option.ts';
import { someOf } from '../framework/streams.ts';
import type { FaultKind, Plan } from '../plan.ts';
import { shortRetentionMsMax, type DeadlinesPlan, type Episode } from './plan.ts';

const clockFaults: ReadonlySet<FaultKind> = new Set(['clockJump', 'clockDrift', 'clockFreeze']);
/** These options leave the cluster alone once the faults have ended. */
const quietOptions: ReadonlySet<string> = new Set(['deadlines', 'splits', 'placement', 'evictions', 'upgrade']);

export const deadlines: Option = {
  name: 'deadlines',
  help: 'values of all types expire, and are renewed, deleted and rewritten, under skewed and jumping clocks (I34)',
  kind: 'workload',
  chance: 0.08,
  cannotTolerate: {
    lateRegions: 'an expired value is not kept for a region that is still unknown',
  },
  shape,
  draw,
  create: async (run) =>
    new (await import('./run.ts')).DeadlinesRun(run, assertPresent(run.system.plan.deadlines, 'its plan')),
};

/** One to three small regions with a short retention. Half of the runs have no clock faults, so that times are checked tightly. */
function shape(plan: Plan, { random }: Drawing): Plan {
  const count = randomPick(random, [1, 2, 2, 3, 3, 3]);
  const largeRegion = randomChance(random, count === 1 ? 0.8 : 0.5) ? randomInt(random, 0, count - 1) : null;
  const nodeCountOf = (index: number): number => (index === largeRegion ? randomPick(random, [2, 3, 3, 3]) : 1);
  const hasClockFaults = randomChance(random, 0.5);
  return {
    ...asNewCluster(plan),
    calmMs: 1_000,
    safetyMs: 5_000,
    nodeCount: nodeCountOf(0),
    spareCount: Math.min(plan.spareCount, 1),
    partitionCount: randomPick(random, [1, 1, 2, count === 1 ? 3 : 2]),
    clientCount: Math.min(plan.clientCount, 2),
    others: Array.from({ length: count - 1 }, (_, at) => ({
      nodeCount: nodeCountOf(at + 1),
      spareCount: 0,
      clientCount: 1,
    })),
    faults: new Set([...plan.faults].filter((kind) => hasClockFaults || !clockFaults.has(kind))),
    faultEveryMs: count * randomPick(random, [300, 800]),
    delayMs: { min: 0.1, max: Math.min(plan.delayMs.max, 15) },
    timing: {
      ...plan.timing,
      tickMs: 50,
      heartbeatTicks: 2,
      electionTicksMin: 6,
      electionTicksMax: 12,
      linkHeartbeatMs: defaultTiming.linkHeartbeatMs,
      linkRetryMs: 300,
      tombstoneKeepMs: randomPick(random, count === 1 ? [300, shortRetentionMsMax] : [100, 300, 1_000]),
      ...(randomChance(random, 0.5) && { clockJumpMsMax: defaultTiming.clockJumpMsMax }),
    },
    limits: { ...plan.limits, regionLogBytesMax: randomPick(random, [400, 4_000, 2 ** 28, 2 ** 28]) },
    link: { ...plan.link, faultEveryMs: Math.max(plan.link.faultEveryMs, 800) },
  };
}

function draw(plan: Plan, drawing: Drawing): Plan {
  const { random, allows } = drawing;
  const section: DeadlinesPlan = {
    activeMs: randomInt(random, 2_500, 4_000),
    storyCount: randomInt(random, 10, 20),
    skewMsMax: allows('clockJump') ? randomPick(random, [0, 30, 200, 350]) : 0,
    jumpCount: allows('clockJump') ? randomPick(random, [0, 0, 0, 1, 3]) : 0,
    cutsOff: plan.others.length > 0 && allows('regionCutOff') && randomChance(random, 0.7),
    episodes: plan.options.every((name) => quietOptions.has(name)) ? drawEpisodes(plan, drawing) : [],
    withMaps: randomChance(random, 0.5),
    withMajorities: plan.others.length > 0,
  };
  return { ...plan, deadlines: section };
}

function drawEpisodes({ others, timing, limits, nodeCount, replication }: Plan, { random }: Drawing): Episode[] {
  const possible: Episode[] = [];
  // With a short region log, any write can cause anti-entropy.
  if (others.length > 0 && limits.regionLogBytesMax === 2 ** 28) possible.push('slowRegion');
  if (limits.batchCommandsMax === 1_024 && (limits.uncommittedBytesMax ?? Infinity) > 2 ** 20) possible.push('flood');
  if (others.length > 0 || timing.tombstoneKeepMs === shortRetentionMsMax) possible.push('yearAhead');
  if (nodeCount > 1 && replication === undefined) possible.push('noQuorum');
  return [...someOf(random, possible, 0.3), 'idle'];
}
