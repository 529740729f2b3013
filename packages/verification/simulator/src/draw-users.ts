import { randomChance, randomInt, randomPick, SeededRandom } from '@skerry/base';
import { userFaultKinds, userTaskKinds } from './plan-users.ts';
import { drawPlan, type Plan } from './plan.ts';

const salt = 41 * 2 ** 33;
/** This salt was chosen so that the seeds pinned in tests still generate the same plans. */
const shareSalt = 833 * 2 ** 33;
const stockSalt = 47 * 2 ** 33;
const orderSalt = 61 * 2 ** 33;
const share = 0.1;
/** This salt also preserves the plans of the pinned seeds. */
const bankSalt = 21_773 * 2 ** 33;
const accountsSalt = 53 * 2 ** 33;
const bankShare = 0.15;
/** This salt also preserves the plans of the pinned seeds. */
const otherRegionsSalt = 61 * 2 ** 33;
/** A quiet start that is long enough for the regions to agree on the features that their nodes support. */
const calmMs = 2_500;

/** Draws the plan for a seed. A fraction of the plans use real clients, and another fraction run the bank test. */
export function drawWorld(seed: number, random: SeededRandom): Plan {
  const plan = drawPlan(seed, random);
  if (randomChance(new SeededRandom(seed + shareSalt), share)) return withUsers(plan);
  return randomChance(new SeededRandom(seed + bankSalt), bankShare) ? withBank(plan) : plan;
}

/**
 * Adds the bank test to a plan, with accounts in all partitions. The first region makes the transfers, and other
 * regions only read.
 */
export function withBank(plan: Plan): Plan {
  const random = new SeededRandom(plan.seed + accountsSalt);
  const partitionCount = randomPick(random, [2, 3, 4]);
  const bank = { ...plan, accounts: randomInt(random, 2, 8), partitionCount, moveChance: 0 };
  const regionRandom = new SeededRandom(plan.seed + otherRegionsSalt);
  if (plan.others.length === 0 || !randomChance(regionRandom, 0.7)) return { ...bank, others: [] };
  // A short region log forces the regions to use anti-entropy.
  const regionLogBytesMax = randomPick(regionRandom, [4_000, 256 * 1_024 * 1_024, 256 * 1_024 * 1_024]);
  return {
    ...bank,
    calmMs,
    safetyMs: plan.safetyMs + calmMs,
    limits: { ...plan.limits, regionLogBytesMax },
  };
}

/**
 * Changes a plan to use real clients. It has production settings, usually three regions, and a run long enough for
 * clients to fail over and return.
 */
export function withUsers(plan: Plan): Plan {
  const random = new SeededRandom(plan.seed + salt);
  const regions = randomPick(random, [2, 3, 3, 3]);
  const nodeCount = randomPick(random, [1, 3, 3, 3]);
  const isOneMachine = randomChance(random, 0.5);
  const faults = userFaultKinds.filter(() => randomChance(random, 0.5));
  const nodeFaults = (['crash', 'powerCut', 'pause', 'wipe', 'disksLost'] as const).filter(() =>
    randomChance(random, 0.3),
  );
  return {
    ...plan,
    nodeCount,
    spareCount: 0,
    partitionCount: randomPick(random, [1, 1, 2]),
    others: Array.from({ length: regions - 1 }, () => ({
      nodeCount,
      spareCount: 0,
      clientCount: randomInt(random, 0, 1),
    })),
    types: [],
    moveChance: 0,
    clientCount: randomInt(random, 2, 4),
    keyCount: randomInt(random, 1, 3),
    safetyMs: randomInt(random, 12_000, 20_000),
    callsMax: 600,
    operations: ['get', 'set', 'swap', 'lease'],
    timing: {},
    limits: {},
    faults: new Set(nodeFaults),
    faultEveryMs: randomPick(random, [2_000, 5_000]),
    delayMs: { min: 0.1, max: 0.5 },
    syncMs: { min: 0.1, max: randomPick(random, [0.5, 3]) },
    link: {
      delayMs: isOneMachine ? { min: 0.1, max: 0.5 } : { min: 10, max: randomPick(random, [15, 80]) },
      bytesPerMs: randomPick(random, [625, 6_250, 125_000]),
      hasLog: false,
      faults: new Set(randomChance(random, 0.3) ? ['regionCrash'] : []),
      faultEveryMs: 8_000,
      frameFaultChance: 0,
    },
    users: {
      tasks: [
        ...userTaskKinds.filter((kind) => kind !== 'stock' && kind !== 'order' && randomChance(random, 0.7)),
        ...(randomChance(new SeededRandom(plan.seed + stockSalt), 0.7) ? (['stock'] as const) : []),
        ...(randomChance(new SeededRandom(plan.seed + orderSalt), 0.5) ? (['order'] as const) : []),
      ],
      restMsMax: randomPick(random, [2_000, 6_000]),
      faults: new Set(faults),
      faultEveryMs: randomPick(random, [500, 3_000]),
      nearMs: { min: 0.1, max: 0.4 },
      farMs: isOneMachine ? { min: 0.1, max: 0.4 } : { min: 10, max: 40 },
      bytesPerMs: randomPick(random, [625, 12_500, 125_000]),
    },
  };
}
