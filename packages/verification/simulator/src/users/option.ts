import { assertPresent, randomChance, randomInt, randomPick } from '@skerry/base';
import type { Drawing, Option, Run, Workload } from '../framework/option.ts';
import { someOf } from '../framework/streams.ts';
import { userFaultKinds, userTaskKinds } from './plan.ts';
import type { Plan } from '../plan.ts';

export const users: Option = {
  name: 'users',
  help: 'the real client library, with its defaults, and the recipes make calls',
  kind: 'workload',
  chance: 0.06,
  usesJournal: true,
  cannotTolerate: {
    regionLoss: 'a region that loses acknowledged writes grants locks, log records and stock a second time',
    lateRegions: 'a session is guaranteed only among regions that know each other',
  },
  shape,
  fit,
  draw,
  create,
};

/** Production settings, usually three regions, and a run long enough for clients to fail over and return. */
function shape(plan: Plan, { random }: Drawing): Plan {
  const regions = randomPick(random, [2, 3, 3, 3]);
  const nodeCount = randomPick(random, [1, 3, 3, 3]);
  const isOneMachine = randomChance(random, 0.5);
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
    clientCount: randomInt(random, 2, 4),
    keyCount: randomInt(random, 1, 3),
    safetyMs: randomInt(random, 12_000, 20_000),
    thinkMsMax: 400,
    callsMax: 600,
    timing: {},
    limits: {},
    faults: new Set(someOf(random, ['crash', 'powerCut', 'pause', 'wipe', 'disksLost'], 0.3)),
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
  };
}

/** Large values and concurrent tasks need the production limits on requests. */
function fit(plan: Plan): Plan {
  const {
    requestsOpenMax: _requests,
    uncommittedBytesMax: _bytes,
    snapshotChunkBytes: _chunk,
    ...limits
  } = plan.limits;
  return { ...plan, limits };
}

function draw(plan: Plan, { random }: Drawing): Plan {
  const nearMs = { min: 0.1, max: 0.4 };
  return {
    ...plan,
    users: {
      tasks: someOf(random, userTaskKinds, 0.7),
      restMsMax: randomPick(random, [2_000, 6_000]),
      faults: new Set(someOf(random, userFaultKinds, 0.5)),
      faultEveryMs: randomPick(random, [500, 3_000]),
      nearMs,
      farMs: plan.link.delayMs.max < 1 ? nearMs : { min: 10, max: 40 },
      bytesPerMs: randomPick(random, [625, 12_500, 125_000]),
    },
  };
}

async function create({ system, journal, counts }: Run): Promise<Workload> {
  const { Users } = await import('./users.ts');
  const all = new Users(system, { journal, counts, plan: assertPresent(system.plan.users, 'a plan for the users') });
  return {
    play: () => all.start(),
    stop: () => all.heal(),
    verify: () => all.finish(),
    get violations() {
      return all.violations;
    },
  };
}
