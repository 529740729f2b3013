import { randomChance, randomInt, randomPick } from '@skerry/base';
import { atLeast } from '../framework/needs.ts';
import type { Drawing, Option } from '../framework/option.ts';
import { someOf } from '../framework/streams.ts';
import { linkFaultKinds, type ReturnsPlan } from '../plan-regions.ts';
import type { FaultKind, Plan } from '../plan.ts';
import { startReturns } from './returns.ts';

const safetyMsMin = 6_000;
const memberFaults: ReadonlySet<FaultKind> = new Set(['wipe', 'members', 'disksLost']);

/** In half of the runs the regions initially know only some of the others, and in half of the runs one is restored. */
export const returns: Option = {
  name: 'returns',
  help: 'regions evict each other, start with incomplete peer lists and are restored from backups; results are also checked against the merge model',
  kind: 'disturbance',
  chance: 0.06,
  causes: ['regionEvict'],
  shape,
  fit: (plan) => atLeast(plan, { regions: 2, safetyMs: safetyMsMin }),
  draw: (plan, drawing) => withSchedule(plan, drawReturns(plan, drawing)),
  create: (run) => ({ play: () => startReturns(run) }),
};

/** The first region loses all nodes except one, whose disk is seconds out of date. */
export const survivors: Option = {
  name: 'survivors',
  help: 'a region loses all disks but an outdated one, and recovers from it with --sole-survivor',
  kind: 'disturbance',
  chance: 0.03,
  causes: ['disksLost', 'regionLoss'],
  shape,
  fit: ({ replication: _, ...plan }, { random }) => ({
    ...atLeast(plan, { regions: 2, nodes: randomPick(random, [2, 3, 3]), safetyMs: safetyMsMin }),
    types: [...new Set([...plan.types, 'counter' as const])],
  }),
  draw(plan, { random }) {
    const backupAtMs = randomInt(random, 1_000, plan.safetyMs - 4_000);
    const atMs = randomInt(random, backupAtMs + 500, plan.safetyMs - 1_000);
    const schedule = plan.returns ?? { knows: acquaintances(plan, () => true), meetAtMs: 0, partAtMs: [] };
    return withSchedule(plan, { ...schedule, restore: { region: 0, backupAtMs, atMs, isSurvivor: true } });
  },
  // The two options share one schedule, which must run once.
  create: (run) => (run.system.plan.options.includes(returns.name) ? {} : { play: () => startReturns(run) }),
};

/** Two to four small regions that collect tombstones early. */
function shape(plan: Plan, { random }: Drawing): Plan {
  const count = randomPick(random, [2, 2, 3, 3, 3, 4]);
  const drawNodes = (): number => randomPick(random, [1, 1, 1, 2, 3]);
  const safetyMs = randomInt(random, safetyMsMin, 10_000);
  return {
    ...plan,
    callsMax: 2_000,
    safetyMs,
    nodeCount: drawNodes(),
    spareCount: 0,
    partitionCount: randomPick(random, [1, 1, 1, 2]),
    clientCount: randomInt(random, 1, 2),
    others: Array.from({ length: count - 1 }, () => ({
      nodeCount: drawNodes(),
      spareCount: 0,
      clientCount: randomInt(random, 1, 2),
    })),
    keyCount: randomPick(random, [2, 6, 20]),
    thinkMsMax: randomPick(random, [60, 150, 400]),
    operations: [...new Set([...plan.operations, 'delete' as const])],
    types: [
      ...someOf(random, ['multiRegister', 'counter', 'set', 'flag', 'map'], 0.5),
      ...someOf(random, ['document'], 0.1),
    ],
    moveChance: randomPick(random, [0, 0.02]),
    timing: {
      ...plan.timing,
      linkHeartbeatMs: randomPick(random, [50, 250, 250]),
      linkRetryMs: randomPick(random, [200, 1_000]),
      tombstoneKeepMs: randomPick(random, [100, 100, 1_000, 3_600_000]),
    },
    limits: { ...plan.limits, regionLogBytesMax: randomPick(random, [400, 4_000, 256 * 1_024 * 1_024]) },
    link: { ...plan.link, faults: new Set(someOf(random, linkFaultKinds, 0.2)), evictsAtOnce: true },
  };
}

/** A backup is valid only for the members that existed when it was taken, so they do not change in a run with one. */
function withSchedule(plan: Plan, schedule: ReturnsPlan): Plan {
  const faults = [...plan.faults].filter((kind) => schedule.restore === null || !memberFaults.has(kind));
  return { ...plan, faults: new Set(faults), returns: schedule };
}

function acquaintances({ others }: Plan, isKnown: () => boolean): ReturnsPlan['knows'] {
  const regions = [...Array(others.length + 1).keys()];
  return regions.map((one) => regions.filter((other) => other !== one && isKnown()));
}

function drawReturns(plan: Plan, { random, allows }: Drawing): ReturnsPlan {
  const { safetyMs, others } = plan;
  const knowChance = randomPick(random, [1, 1, 1, 0.6, 0.3, 0]);
  const backupAtMs = randomInt(random, 300, safetyMs - 2_000);
  const restore = {
    region: randomInt(random, 0, others.length),
    backupAtMs,
    atMs: randomInt(random, backupAtMs, safetyMs - 1),
    mayBeUntold: allows('unsafeRestore'),
  };
  return {
    knows: acquaintances(plan, () => randomChance(random, knowChance) || !allows('lateRegions')),
    meetAtMs: randomInt(random, 500, Math.floor(safetyMs / 2)),
    partAtMs: Array.from({ length: randomInt(random, 1, 2) }, () => randomInt(random, 300, safetyMs - 2_000)),
    restore: randomChance(random, 0.5) && allows('regionLoss') ? restore : null,
  };
}
