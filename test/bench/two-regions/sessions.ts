import { performance } from 'node:perf_hooks';
import { pause } from '../../support/harness/until.ts';
import type { SystemUnderTest } from '../clusters/cluster.ts';
import type { Flags } from '../flags.ts';
import { Histogram } from '../lib/histogram.ts';
import { closedLoop, openLoop, withOpenMax } from '../lib/load.ts';
import { alternating } from '../lib/rounds.ts';
import { spreadOf } from '../lib/statistics.ts';
import type { ModeContext } from '../modes.ts';
import * as pairs from './pair.ts';
import type { Pair } from './pair.ts';
import type { SessionsData, SessionsResult } from './sessions-report.ts';
import { highestRate } from './sustained.ts';

/** A prime number, so that the probes meet every phase of a system's batches. */
const probesPerSecond = 23;
/** A sustained rate leaves at most this much work behind. */
const backlogMsMax = 1_000;
/** Above this share of busy time, the load generator may have limited the rate. */
const generatorBusyMax = 0.7;

export async function measureSessions(flags: Flags, { systems, folder, say }: ModeContext): Promise<SessionsData> {
  const other = systems.find(({ startPair }) => startPair === undefined);
  if (other !== undefined) throw new Error(`--experiment sessions cannot run ${other.id} in two regions`);
  const { rounds, seconds, writes, rate } = flags;
  const [perSecond, windowMs] = [rate ?? 1_000, seconds * 1_000];
  const withWarmPairs = <T>(lifetimeMs: number, use: (started: readonly Pair[]) => Promise<T>): Promise<T> =>
    pairs.withPairs(
      systems,
      async (system) => {
        const pair = await (system.startPair as NonNullable<SystemUnderTest['startPair']>)({ folder, lifetimeMs });
        const primeMs = system.runsOnNode === true ? flags.primeSeconds * 1_000 : 1_000;
        await pairs.steadyLoad(() => pair.write(pairs.sessionKey()), perSecond, primeMs);
        await (lifetimeMs === pairs.shortLifetimeMs ? pairs.untilGone(pair) : pairs.untilQuiet(pair));
        return pair;
      },
      use,
    );
  const medians = async (
    what: string,
    started: readonly Pair[],
    measure: (pair: Pair, at: number) => Promise<number>,
  ): Promise<number[]> => {
    say(`${what}…`);
    const values = await alternating(systems, (at) => measure(started[at] as Pair, at), { rounds, say });
    return Object.values(values).map((each) => spreadOf(each).median);
  };

  const sustained: Sustained[] = [];
  const cpuUs = await withWarmPairs(pairs.shortLifetimeMs, async (started) => {
    const found = await medians('CPU time, µs', started, (pair) => pairs.sessionCpuUs(pair, perSecond, windowMs));
    for (const [at, pair] of started.entries())
      sustained.push(await sustainedRate(pair, 2 * windowMs, (line) => say(`${systems[at]?.id}: ${line}`)));
    return found;
  });
  const delays = systems.map(() => new Histogram());
  const catchUpSeconds = await withWarmPairs(pairs.longLifetimeMs, async (started) => {
    await medians('Median delay so far, ms', started, (pair, at) =>
      recordDelays(pair, delays[at] as Histogram, { perSecond, windowMs }),
    );
    say('Catching up…');
    const found: number[] = [];
    for (const pair of started) found.push(await pairs.catchUpSeconds(pair, writes));
    return found;
  });
  const results = systems.map(({ id }, at) => ({
    system: id,
    cpuUs: cpuUs[at] as number,
    delayP50Ms: (delays[at] as Histogram).quantileMs(0.5),
    delayP99Ms: (delays[at] as Histogram).quantileMs(0.99),
    catchUpSeconds: catchUpSeconds[at] as number,
    ...(sustained[at] as Sustained),
  }));
  return { rounds, seconds, perSecond, writes, results };
}

/** Records the time from the response to a write until the second region returns it, during a steady load. Resolves to the median. */
async function recordDelays(
  pair: Pair,
  delays: Histogram,
  { perSecond, windowMs }: { readonly perSecond: number; readonly windowMs: number },
): Promise<number> {
  const probe = async (): Promise<void> => {
    const key = pairs.sessionKey();
    await pair.write(key);
    const startMs = performance.now();
    while (!(await pair.hasArrived(key))) await pause(1);
    delays.record(performance.now() - startMs);
  };
  await Promise.all([
    pairs.steadyLoad(() => pair.write(pairs.sessionKey()), perSecond - probesPerSecond, windowMs),
    pairs.steadyLoad(probe, probesPerSecond, windowMs),
  ]);
  await pairs.untilQuiet(pair);
  return delays.quantileMs(0.5);
}

type Sustained = Pick<SessionsResult, 'sustainedPerSecond' | 'isLowerBound'>;

async function sustainedRate(pair: Pair, durationMs: number, say: ModeContext['say']): Promise<Sustained> {
  const write = (): Promise<unknown> => pair.write(pairs.sessionKey());
  const peak = await closedLoop(write, { inFlight: pairs.inFlight, warmUpMs: 1_000, measureMs: 1_000 });
  await pairs.untilGone(pair);
  // If no rate fails, the result is also only a lower bound.
  let isLowerBound = true;
  // A single second can understate the peak.
  const sustainedPerSecond = await highestRate(1.5 * peak.completed, async (callsPerSecond) => {
    const loop = performance.eventLoopUtilization();
    const endMs = performance.now() + durationMs;
    const load = { callsPerSecond, durationMs, drainMs: backlogMsMax };
    const { failed } = await openLoop(withOpenMax(write, (callsPerSecond * backlogMsMax) / 1_000), load);
    const busy = performance.eventLoopUtilization(loop).utilization;
    const problem = failed > 0 ? `${failed} writes failed or were late` : await backlogOf(pair, endMs);
    if (problem !== null) isLowerBound = busy > generatorBusyMax;
    say(`${Math.round(callsPerSecond)}/s: ${problem ?? 'sustained'}; generator ${Math.round(100 * busy)} % busy`);
    await pairs.untilGone(pair, endMs);
    return problem === null;
  });
  return { sustainedPerSecond, isLowerBound };
}

/** The work that has fallen behind in a load that ended at `endMs`, or null. */
async function backlogOf(pair: Pair, endMs: number): Promise<string | null> {
  const holdsWithin = async (ms: number, condition: () => Promise<boolean>): Promise<boolean> => {
    while (performance.now() < endMs + ms) {
      if (await condition()) return performance.now() < endMs + ms;
      await pause(50);
    }
    return false;
  };
  const last = pairs.sessionKey();
  await pair.write(last);
  if (!(await holdsWithin(backlogMsMax, () => pair.hasArrived(last)))) return 'replication fell behind';
  const keptMs = pairs.shortLifetimeMs + pair.retentionMs;
  await pause(keptMs);
  return (await holdsWithin(keptMs + 2 * backlogMsMax, pair.isEmpty)) ? null : 'deletion fell behind';
}
