import type { Client } from '@skerry/client';
import { createTestDirectory } from '../../support/directories.mjs';
import { warmCodeCache } from '../../support/harness/code-cache.ts';
import { Region } from '../../support/harness/region.ts';
import { pause } from '../../support/harness/until.ts';
import type { SystemUnderTest } from '../clusters/cluster.ts';
import { skerrySystem } from '../clusters/skerry.ts';
import { ownMemoryMiB } from '../experiments/memory.ts';
import { fill, measureExpiryBurst } from '../expiry/burst.ts';
import type { ExpiryData } from '../expiry/report.ts';
import type { Figure } from '../figures.ts';
import type { Flags } from '../flags.ts';
import { keyOf } from '../lib/keys.ts';
import { closedLoop, type Call } from '../lib/load.ts';
import { MeasuredSystem, percentilesOf } from '../lib/measured-system.ts';
import { repositoryRoot } from '../lib/programs.ts';
import { alternating } from '../lib/rounds.ts';
import { warmUp } from '../lib/warm-up.ts';
import type { ModeContext } from '../modes.ts';
import { defaultLoad } from '../quick/part.ts';
import { costFigures, costTable, type CostPart, type CostSamples } from './costs-report.ts';
import * as pairs from './pair.ts';
import { startSkerryPair, type SkerryPair } from './skerry.ts';

const expiryKeys = 30_000;
const catchUpWrites = 30_000;
const mixedPerSecond = 500;
/** This outlasts a burst of work about 30 s after a node's start. */
const idleMs = 60_000;
const burstSeconds = 50;

interface Run extends Pick<Flags, 'rounds'>, Pick<ModeContext, 'folder' | 'say'> {
  /** This checkout and the baseline, as their systemd units start them. */
  readonly builds: readonly SystemUnderTest[];
  /** These, and this checkout without the unit's variables. */
  readonly allBuilds: readonly SystemUnderTest[];
  readonly windowMs: number;
  readonly primeMs: number;
}

const parts: Readonly<Record<Exclude<CostPart, 'burst'>, (run: Run) => Promise<CostSamples>>> = {
  expiry: async (run) => ({ expiry: await inTurns(run, run.builds, expiryTimer()) }),
  stream: async (run) => ({ stream: await inTurns(run, run.builds, (pair, ms) => receiverPercent(pair, ms, 0)) }),
  logins: async (run) => ({ logins: await inTurns(run, run.builds, (pair, ms) => receiverPercent(pair, ms, 2)) }),
  life: async (run) => ({
    life: await inTurns({ ...run, lifetimeMs: pairs.shortLifetimeMs }, run.builds, (pair, ms) =>
      pairs.sessionCpuUs(pair, 1_000, ms),
    ),
  }),
  saturated: async (run) => ({ saturated: await saturatedRates(run) }),
  majority: async (run) => ({ majority: await inTurns(run, run.allBuilds, (pair, ms) => majorityMs(pair, ms / 3)) }),
  'catch-up': async (run) => ({
    'catch-up': await inTurns(run, run.allBuilds, (pair) => pairs.catchUpSeconds(pair, catchUpWrites)),
  }),
  memory: async (run) => ({ memory: await idleMemories(run) }),
};

export async function measureSessionCosts(flags: Flags, context: ModeContext): Promise<ExpiryData> {
  const { systems, say } = context;
  const [skerry, baseline] = ['skerry', 'baseline'].map((name) => systems.find(({ id }) => id === name));
  if (skerry === undefined || baseline === undefined)
    throw new Error('--experiment session-costs needs skerry and baseline in --only');
  const plain = skerrySystem('no-variables', repositoryRoot, { partitions: null, env: {} });
  const run = {
    ...context,
    builds: [skerry, baseline],
    allBuilds: [skerry, baseline, plain],
    rounds: flags.rounds,
    windowMs: flags.seconds * 1_000,
    primeMs: flags.primeSeconds * 1_000,
  };
  await warmCodeCache(baseline.launch);
  const samples: CostSamples = {};
  const burst: Figure<string>[] = [];
  for (const part of flags.costParts) {
    const startMs = performance.now();
    say(`Part ${part}…`);
    if (part !== 'burst') Object.assign(samples, await parts[part](run));
    else
      burst.push(...(await measureExpiryBurst({ ...flags, keys: [100_000], seconds: burstSeconds }, context)).figures);
    say(`Part ${part} took ${Math.round((performance.now() - startMs) / 1_000)} s`);
  }
  return {
    method:
      `The builds take turns in ${flags.rounds} rounds, with the variables of their systemd units. Each ratio to the baseline is the median over the rounds, with its quartiles. ` +
      'Saturated writes and the burst of 100,000 expiries, which runs once, have one region of three nodes. The other loads have two regions of one node.',
    figures: [...costFigures(samples), ...burst],
    table: costTable(samples),
  };
}

/** Starts a pair of each build, warms each up with one longer turn, and resolves to the values of each build's rounds. */
function inTurns(
  { lifetimeMs = pairs.longLifetimeMs, ...run }: Run & { readonly lifetimeMs?: number },
  builds: Run['builds'],
  measure: (pair: SkerryPair, durationMs: number) => Promise<number>,
): Promise<Record<string, number[]>> {
  return pairs.withPairs(
    builds,
    ({ launch = {} }) => startSkerryPair(launch, { folder: run.folder, lifetimeMs }),
    async (started) => {
      await Promise.all(started.map((pair) => measure(pair, run.primeMs)));
      return alternating(builds, (at) => measure(started[at] as SkerryPair, run.windowMs), run);
    },
  );
}

/** Returns a function that measures the seconds from the common deadline of adjacent keys until their last event. */
function expiryTimer(): (pair: SkerryPair) => Promise<number> {
  let [turn, leadMs] = [0, 10_000];
  const measure = async (pair: SkerryPair): Promise<number> => {
    const prefix = `expiring/${turn++}/`;
    const startMs = Date.now();
    const expiresAtMs = startMs + leadMs;
    const keys = Array.from({ length: expiryKeys }, (_, at) => prefix + keyOf(at));
    await fill(pair.db, keys, { valueBytes: pairs.sessionValue.length, expiresAtMs });
    await pair.cluster.level();
    leadMs = 1.3 * (Date.now() - startMs) + 500;
    const isLate = Date.now() > expiresAtMs - 100;
    if (!isLate) await untilExpired(pair.db, prefix);
    const seconds = (Date.now() - expiresAtMs) / 1_000;
    await pair.cluster.level();
    await pairs.untilQuiet(pair);
    // The writes must end before the deadline, or they would compete with the expiries.
    return isLate ? measure(pair) : seconds;
  };
  return measure;
}

async function untilExpired(db: Client, prefix: string): Promise<void> {
  let count = 0;
  for await (const { events } of db.watch(prefix, {
    prefix: true,
    fromNow: true,
    signal: AbortSignal.timeout(180_000),
  })) {
    count += events.filter(({ expired }) => expired === true).length;
    if (count >= expiryKeys) return;
  }
}

/** Each session is created, renewed twice and deleted, and every fifth write adds to a counter. */
function mixedWrites(db: Client): Call {
  const [prefix, expiresInMs] = [pairs.sessionKey(), pairs.longLifetimeMs];
  let count = 0;
  return () => {
    const [session, step] = [Math.floor(count / 5), count++ % 5];
    const older = session - 5 * step;
    if (step === 4) return db.counter(`count/${session % 100}`).add(1);
    if (step === 0 || older < 0) return db.set(`${prefix}/${session}`, pairs.sessionValue, { expiresInMs });
    return step === 3 ? db.delete(`${prefix}/${older}`) : db.expire(`${prefix}/${older}`, expiresInMs);
  };
}

/** The CPU use of the second region, in percent of a core. */
async function receiverPercent({ db, processIds }: SkerryPair, ms: number, loginsPerSecond: number): Promise<number> {
  const options = { expiresInMs: pairs.longLifetimeMs, regions: 'majority' } as const;
  const login = (): Promise<unknown> => db.set(pairs.sessionKey(), pairs.sessionValue, options);
  const cpuMs = await pairs.cpuMsOf(processIds.slice(1), () =>
    Promise.all([
      pairs.steadyLoad(mixedWrites(db), mixedPerSecond, ms),
      loginsPerSecond > 0 && pairs.steadyLoad(login, loginsPerSecond, ms),
    ]),
  );
  return (100 * cpuMs) / ms;
}

/** The median time of a majority write and the majority read that follows it. */
async function majorityMs({ db }: SkerryPair, measureMs: number): Promise<number> {
  const call = async (): Promise<void> => {
    await db.set('majority', pairs.sessionValue, { regions: 'majority' });
    await db.get('majority', { regions: 'majority' });
  };
  const result = await closedLoop(call, { inFlight: 1, warmUpMs: 0, measureMs });
  if (result.failed > 0) throw new Error(`a majority call failed: ${result.firstError}`);
  return percentilesOf(result).p50Ms;
}

async function saturatedRates(run: Run): Promise<Record<string, number[]>> {
  const times = { warmUpMs: 200, measureMs: run.windowMs / 2 };
  const load = { ...defaultLoad, ...times, kind: 'closed', workload: 'set', inFlight: pairs.inFlight } as const;
  const running: MeasuredSystem[] = [];
  try {
    for (const build of run.allBuilds)
      running.push(await MeasuredSystem.startFilled(build, { ...defaultLoad, nodes: 3, folder: run.folder }));
    await warmUp(running, load, { ms: run.primeMs });
    let { seed }: { seed: number } = load;
    const rateOf = async (at: number): Promise<number> =>
      (await running[at]?.measure({ ...load, seed: ++seed }))?.perSecond ?? Number.NaN;
    return await alternating(run.allBuilds, rateOf, run);
  } finally {
    await Promise.all(running.map((measured) => measured.stop()));
  }
}

/** Memory does not depend on the machine's speed, so the nodes of all rounds rest side by side. */
async function idleMemories(run: Run): Promise<Record<string, number[]>> {
  const regions: Region[] = [];
  const start = async (at: number): Promise<number> => {
    const folder = createTestDirectory('idle', run.folder);
    const region = await Region.start({ ...run.allBuilds[at]?.launch, folder, nodes: 1 });
    regions.push(region);
    return region.nodes[0]?.pid as number;
  };
  try {
    const processIds = await alternating(run.allBuilds, start, { ...run, say: () => {} });
    await pause(idleMs);
    return Object.fromEntries(Object.entries(processIds).map(([id, pids]) => [id, pids.map(ownMemoryMiB)]));
  } finally {
    await Promise.all(regions.map((region) => region.stop()));
  }
}
