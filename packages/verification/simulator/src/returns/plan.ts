import { randomChance, randomInt, randomPick, SeededRandom } from '@skerry/base';
import { linkFaultKinds, type ReturnsPlan } from '../plan-regions.ts';
import type { Plan } from '../plan.ts';

const salt = 71 * 2 ** 33;
const survivorSalt = 73 * 2 ** 33;
const types = ['multiRegister', 'counter', 'set', 'flag', 'document'] as const;
/** These faults are excluded, because a backup is valid only for the members that existed when it was taken. */
const memberFaults: ReadonlySet<string> = new Set(['wipe', 'members', 'disksLost']);

/**
 * Changes a plan to two to four small regions that lose contact and reconnect. Regions evict each other in every run.
 * In half of the runs they initially know only some of the others, and in half of the runs one is restored from a
 * backup.
 */
export function withReturns(plan: Plan): Plan {
  const random = new SeededRandom(plan.seed + salt);
  const count = randomPick(random, [2, 2, 3, 3, 3, 4]);
  const drawNodes = (): number => randomPick(random, [1, 1, 1, 2, 3]);
  const safetyMs = randomInt(random, 6_000, 10_000);
  return {
    ...plan,
    users: null,
    accounts: 0,
    calmMs: 0,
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
    types: types.filter((type) => randomChance(random, type === 'document' ? 0.1 : 0.5)),
    moveChance: randomPick(random, [0, 0.02]),
    faults: new Set([...plan.faults].filter((kind) => !memberFaults.has(kind))),
    timing: {
      ...plan.timing,
      linkHeartbeatMs: randomPick(random, [50, 250, 250]),
      linkRetryMs: randomPick(random, [200, 1_000]),
      tombstoneKeepMs: randomPick(random, [100, 100, 1_000, 3_600_000]),
    },
    limits: { ...plan.limits, regionLogBytesMax: randomPick(random, [400, 4_000, 256 * 1_024 * 1_024]) },
    link: { ...plan.link, faults: new Set(linkFaultKinds.filter(() => randomChance(random, 0.2))), evictsAtOnce: true },
    returns: drawReturns(random, { count, safetyMs }),
  };
}

/** Like `withReturns`, but the first region loses all nodes except one, whose disk is seconds out of date. */
export function withSoleSurvivor(drawn: Plan): Plan {
  const plan = withReturns(drawn);
  const random = new SeededRandom(plan.seed + survivorSalt);
  const backupAtMs = randomInt(random, 1_000, plan.safetyMs - 4_000);
  const atMs = randomInt(random, backupAtMs + 500, plan.safetyMs - 1_000);
  return {
    ...plan,
    nodeCount: randomPick(random, [2, 3, 3]),
    types: [...new Set([...plan.types, 'counter' as const])],
    returns: { ...(plan.returns as ReturnsPlan), restore: { region: 0, backupAtMs, atMs, isSurvivor: true } },
  };
}

function drawReturns(random: SeededRandom, { count, safetyMs }: { count: number; safetyMs: number }): ReturnsPlan {
  const regions = [...Array(count).keys()];
  const knowChance = randomPick(random, [1, 1, 1, 0.6, 0.3, 0]);
  const backupAtMs = randomInt(random, 300, safetyMs - 2_000);
  const restore = {
    region: randomPick(random, regions),
    backupAtMs,
    atMs: randomInt(random, backupAtMs, safetyMs - 1),
  };
  return {
    knows: regions.map((one) => regions.filter((other) => other !== one && randomChance(random, knowChance))),
    meetAtMs: randomInt(random, 500, Math.floor(safetyMs / 2)),
    partAtMs: Array.from({ length: randomInt(random, 1, 2) }, () => randomInt(random, 300, safetyMs - 2_000)),
    restore: randomChance(random, 0.5) ? restore : null,
  };
}
