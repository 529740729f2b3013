import { randomChance, randomInt, randomPick, type SeededRandom } from '@skerry/base';
import type { Drawing, Option } from '../framework/option.ts';
import { someOf } from '../framework/streams.ts';
import { dayMs, hourMs, minuteMs, type Cycle, type IdleStep } from './plan.ts';
import { userTaskKinds } from '../users/plan.ts';
import { operationKinds, type Plan } from '../plan.ts';

const seasonsMin = 4;
const seasonsMax = 8;
const nodeFaults = ['crash', 'powerCut', 'pause', 'cut', 'crashInTurn', 'transfer'] as const;
const linkFaults = ['linkLoss', 'linkDuplicates', 'linkCut', 'regionCutOff'] as const;
/** `create` would fill its keys over the whole run, which looks like a leak, and `large` costs too much CPU time. */
const tasks = userTaskKinds.filter((kind) => kind !== 'create' && kind !== 'large');

/** The choices of a seed that all of its cycles share. */
interface Character {
  readonly keepsLeaders: boolean;
  readonly regionCount: number;
  readonly evicts: boolean;
  /** Most bursts write only to this partition. */
  readonly busyPartition: number | null;
}

export const age: Option = {
  name: 'age',
  help: 'bursts of load alternate with skipped idle periods of up to 40 days; leases must expire and state must not grow',
  kind: 'scenario',
  chance: 0.01,
  accepts: ['upgrade'],
  shape,
  create: async (run) => new (await import('./run.ts')).AgeRun(run),
};

/** A small cluster that lives through at least four seasons of more than a month each, with the default retention periods. */
function shape(drawn: Plan, { random }: Drawing): Plan {
  const keepsLeaders = randomChance(random, 0.35);
  const regionCount = randomPick(random, [1, 1, 1, 1, 2, 2, 2, 2, 2, 3]);
  const layout = drawLayout(random, { keepsLeaders, regionCount });
  const finalCount = layout.splits?.count ?? layout.partitionCount;
  const character: Character = {
    keepsLeaders,
    regionCount,
    evicts: !keepsLeaders && regionCount > 1 && randomChance(random, 0.4),
    busyPartition: finalCount > 1 && randomChance(random, 0.7) ? randomInt(random, 1, finalCount) % finalCount : null,
  };
  const seasons = Array.from({ length: seasonsMax }, (_, season) => drawSeason(random, character, season));
  if (character.busyPartition !== null && !keepsLeaders && randomChance(random, 0.7))
    seasons[1]?.unshift(gapCycle(character.busyPartition));
  return {
    ...drawn,
    ...layout,
    ...drawWorkload(random),
    accounts: layout.partitionCount > 1 && regionCount === 1 ? 3 : 0,
    spareCount: 0,
    others: Array.from({ length: regionCount - 1 }, () => ({ nodeCount: 1, spareCount: 0, clientCount: 1 })),
    history: { enableAtMs: null, purgeEveryMs: null },
    faults: new Set(keepsLeaders ? [] : someOf(random, nodeFaults, 0.2)),
    faultEveryMs: 400,
    delayMs: { min: 0.1, max: 1 },
    syncMs: { min: 0.1, max: 3 },
    turnMsMax: 0.35,
    timing: { tickMs: 100, heartbeatTicks: 2, electionTicksMin: 5, electionTicksMax: 10, linkHeartbeatMs: 400 },
    // The Raft log is limited by its length, not by age. A short one fills in the first burst, and so cannot look like a leak.
    limits: { logKeepEntries: 10 },
    link: {
      delayMs: { min: 0.5, max: randomPick(random, [3, 20]) },
      hasLog: randomChance(random, 0.2),
      faults: new Set(someOf(random, linkFaults, 0.3)),
      faultEveryMs: 300,
      frameFaultChance: 0.1,
    },
    age: { keepsLeaders, seasons, seasonsMin, splitCycle: randomInt(random, 0, 2) },
  };
}

function drawLayout(
  random: SeededRandom,
  { keepsLeaders, regionCount }: Pick<Character, 'keepsLeaders' | 'regionCount'>,
): Pick<Plan, 'nodeCount' | 'partitionCount' | 'splits' | 'replication'> {
  const nodeCount = randomChance(random, [0.6, 0.25][regionCount - 1] ?? 0) ? 3 : 1;
  // With several nodes and partitions, the balancer would move leaders.
  if (keepsLeaders) return { nodeCount, partitionCount: nodeCount === 1 ? randomPick(random, [1, 2]) : 1 };
  const count = regionCount === 1 ? randomPick(random, [2, 2, 2, 4]) : 2;
  return {
    nodeCount,
    ...(nodeCount > 1 && randomChance(random, 0.6) ? { replication: randomPick(random, [1, 2]) } : {}),
    ...randomPick<Pick<Plan, 'partitionCount' | 'splits'>>(random, [
      { partitionCount: 1 },
      { partitionCount: count },
      { partitionCount: count },
      { partitionCount: count / 2, splits: { count, atMs: 0 } },
      { partitionCount: count / 2, splits: { count, atMs: 0 } },
    ]),
  };
}

function drawWorkload(random: SeededRandom): Partial<Plan> {
  return {
    safetyMs: 400,
    clientCount: 1,
    keyCount: 2,
    thinkMsMax: 50,
    pipelineMax: 2,
    callsMax: 5_000,
    moveChance: 0,
    operations: operationKinds,
    types: ['multiRegister', 'counter', 'set', 'flag'],
    users: {
      tasks: someOf(random, tasks, 0.4),
      restMsMax: 400,
      faults: new Set(),
      faultEveryMs: 1_000,
      nearMs: { min: 0.1, max: 0.4 },
      farMs: { min: 0.1, max: 0.4 },
      bytesPerMs: 125_000,
    },
  };
}

/**
 * Draws a season: one or two cycles with short idle periods, then a cycle whose idle period outlasts every retention
 * period.
 */
function drawSeason(random: SeededRandom, character: Character, season: number): Cycle[] {
  const { keepsLeaders, regionCount, evicts, busyPartition } = character;
  const count = season === 0 ? 2 : randomPick(random, [2, 2, 2, 3]);
  const endsWithoutLeases = randomChance(random, 0.5);
  return Array.from({ length: count }, (_, index): Cycle => {
    const drains = index === count - 1;
    // The first burst has the largest load, so that it shows which sizes are normal.
    const isFirst = season === 0 && index === 0;
    // Use a large lease right after the first idle month, when the same leader reuses its internal client sessions from
    // before that month.
    const isLarge = isFirst || (keepsLeaders && season === 1 && index === 0) || randomChance(random, 0.1);
    const hasLeases = !drains || !endsWithoutLeases;
    const hasLongLease = !isFirst && hasLeases && randomChance(random, drains ? 0.15 : 0.5);
    return {
      // The last burst of each season is the same, so that seasons end with comparable live data.
      partition: isFirst || drains ? null : busyPartition,
      hasLeases,
      largeLease: hasLeases && isLarge ? randomPick(random, ['expires', 'revoked'] as const) : null,
      longTtlMs: hasLongLease ? randomPick(random, [20 * hourMs, 20 * hourMs, 3 * dayMs, 26 * dayMs]) : null,
      evicted: evicts && randomChance(random, 0.25) ? randomInt(random, 0, regionCount - 1) : null,
      idle: drains ? drawDrain(random, character) : drawIdle(random, character, { hasLongLease, isFirst }),
    };
  });
}

/**
 * A cycle that makes the partitions' cluster times diverge. Only one partition records two idle days in its log, and
 * the others lose them in a restart.
 */
function gapCycle(partition: number): Cycle {
  const idle = [{ ms: 2 * dayMs, restart: 'losingIdleTime' } as const];
  return { partition, hasLeases: true, largeLease: null, longTtlMs: null, evicted: null, idle };
}

function drawIdle(
  random: SeededRandom,
  character: Character,
  { hasLongLease, isFirst }: { readonly hasLongLease: boolean; readonly isFirst: boolean },
): IdleStep[] {
  if (isFirst) return [{ ms: randomInt(random, 3, 30) * minuteMs, restart: null }];
  // Restart the nodes at intervals shorter than any long lease. First wait until the short leases have expired and
  // their tombstones are collected, because those commits would record the idle time.
  if (hasLongLease && !character.keepsLeaders)
    return [
      { ms: 3 * minuteMs, restart: null },
      { ms: 2 * hourMs, restart: null },
      { ms: 8 * hourMs, restart: drawRestart(random, character, 1) },
      { ms: 8 * hourMs, restart: drawRestart(random, character, 1) },
    ];
  const ms = randomPick(random, [10 * minuteMs, 2 * hourMs, 25 * hourMs, 25 * hourMs, 2 * dayMs, 8 * dayMs]);
  return [{ ms: ms + randomInt(random, 0, ms / 10), restart: drawRestart(random, character, 0.5) }];
}

/**
 * Draws an idle period of up to 40 days. Leases expire in the first step, the resulting records expire in the second,
 * and the third has nothing left to expire.
 */
function drawDrain(random: SeededRandom, character: Character): IdleStep[] {
  return [
    { ms: randomInt(random, 3, 30) * minuteMs, restart: null },
    { ms: 31 * dayMs, restart: drawRestart(random, character, 0.8) },
    ...(randomChance(random, 0.5) ? [{ ms: randomInt(random, hourMs, 8 * dayMs), restart: null }] : []),
  ];
}

function drawRestart(random: SeededRandom, { keepsLeaders }: Character, chance: number): IdleStep['restart'] {
  return !keepsLeaders && randomChance(random, chance)
    ? randomPick(random, ['allAtOnce', 'oneAtATime'] as const)
    : null;
}
