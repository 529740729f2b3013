import { join } from 'node:path';
import { pause } from '../../harness/until.ts';
import { createTestDirectory } from '../../lib/directories.mjs';
import type { SystemUnderTest } from '../clusters/cluster.ts';
import { ownMemoryMiB } from '../experiments/memory.ts';
import type { Flags } from '../flags.ts';
import { threadCpuMs } from '../lib/cpu-time.ts';
import { MeasuredSystem } from '../lib/measured-system.ts';
import { spreadOf, sum } from '../lib/statistics.ts';
import { takeTurns, type Turn, type TurnOptions } from '../lib/turns.ts';
import type { FleetLoad, JoinOutcome, PublishOutcome } from './orders.ts';
import { savePhaseProfiles, type Period } from './profiles.ts';

/** A new Skerry cluster finalizes its version, and every system writes the filled keys to its store, in this time. */
const settleMs = 2_000;
const idleMs = 3_000;
const sideBySideMs = 8_000;
/** The rest between the last join and the first write. */
const restMs = 1_000;

/** CPU time and memory are totals of all servers, unless the name has "client". */
export interface FleetResult extends JoinOutcome, Omit<PublishOutcome, 'lastWatcherMs'> {
  readonly joinCpuMs: number;
  readonly joinSeconds: number;
  readonly eventCpuUs: number;
  /** The median over the writes. */
  readonly lastWatcherMs: number;
  readonly memoryKB: number;
  /** In percent of a core, before the instances join. */
  readonly idleCpuPercent: number;
  readonly clientJoinCpuMs: number;
  readonly clientEventCpuUs: number;
}

export interface FleetData {
  readonly load: FleetLoad & { readonly nodes: number };
  readonly rounds: number;
  readonly turns: readonly Turn<FleetResult>[];
  /** For each round, the idle CPU time of Skerry divided by that of the baseline, with both running at once. */
  readonly idleRatios?: readonly number[] | undefined;
}

interface Usage extends Period {
  readonly serverCpuMs: number;
  readonly clientCpuMs: number;
}

export async function measureFleet(
  systems: readonly SystemUnderTest[],
  options: TurnOptions & Pick<Flags, 'instances' | 'starting' | 'writes' | 'nodes' | 'profile'>,
): Promise<FleetData> {
  const { instances, starting, writes, nodes, rounds, profile, say } = options;
  const timing = { pauseMs: 150, joinTimeoutMs: 30_000, deliveryTimeoutMs: 10_000 };
  const load = { prefix: 'app.', keys: 100, valueBytes: 256, instances, starting, writes, nodes, ...timing };
  const turns = await takeTurns(systems, options, async (system, { round, folder }) => {
    const profileFolder = profile !== null && system.runsOnNode === true ? join(folder, 'profiles') : null;
    const measured = await MeasuredSystem.start(system, { nodes, folder, profileFolder });
    const nodeIds = measured.cluster.processIds();
    const { result, phases } = await measured.stopAfter(() => measureTurn(measured, load));
    say(`round ${round}: ${system.id.padEnd(13)} ${describe(result)}`);
    if (profileFolder !== null)
      savePhaseProfiles(profileFolder, { nodeIds, phases, prefix: `${profile}/${system.id}-round-${round}` });
    return result;
  });
  const [own, baseline] = ['skerry', 'baseline'].map((wanted) => systems.find(({ id }) => id === wanted));
  return { load, rounds, turns, idleRatios: own && baseline && (await compareIdle([own, baseline], options)) };
}

/** The machine's speed changes more between two turns than two releases differ, but idle clusters can share the same seconds. */
async function compareIdle(
  [own, baseline]: readonly [SystemUnderTest, SystemUnderTest],
  { nodes, rounds, folder, say }: TurnOptions & Pick<Flags, 'nodes'>,
): Promise<number[]> {
  const start = (system: SystemUnderTest): Promise<MeasuredSystem> =>
    MeasuredSystem.start(system, { nodes, folder: createTestDirectory('idle', folder), profileFolder: null });
  const ours = await start(own);
  return ours.stopAfter(async () => {
    const theirs = await start(baseline);
    return theirs.stopAfter(async () => {
      await pause(settleMs);
      const ratios: number[] = [];
      for (let round = 1; round <= rounds; round++) {
        const [[, inner], outer] = await usageOf(ours, () => usageOf(theirs, () => pause(sideBySideMs)));
        ratios.push(outer.serverCpuMs / inner.serverCpuMs);
        say(`round ${round}: idle side by side: ${ratios.at(-1)?.toFixed(2)} times the baseline`);
      }
      return ratios;
    });
  });
}

async function measureTurn(
  measured: MeasuredSystem,
  fleet: FleetLoad,
): Promise<{ readonly result: FleetResult; readonly phases: Readonly<Record<string, Period>> }> {
  const { target, processIds } = measured.cluster;
  const memoryKB = (): number => (sum(processIds().map(ownMemoryMiB)) * 2 ** 20) / 1_000;
  await measured.fill(fleet.keys, fleet.valueBytes, fleet.prefix);
  await pause(settleMs);
  const [, idle] = await usageOf(measured, () => pause(idleMs));
  const emptyKB = memoryKB();

  const joinMsMax = fleet.joinTimeoutMs + 60_000 + 10 * fleet.instances;
  const [{ joined }, joining] = await usageOf(measured, () =>
    measured.ask<JoinOutcome>({ order: 'join', target, fleet }, joinMsMax),
  );
  await pause(restMs);
  const joinedKB = memoryKB();

  const publishMsMax = (fleet.writes + 1) * (fleet.deliveryTimeoutMs + fleet.pauseMs);
  const [{ lastWatcherMs, ...counts }, events] = await usageOf(measured, () =>
    measured.ask<PublishOutcome>({ order: 'publish', fleet }, publishMsMax),
  );
  const result = {
    joined,
    ...counts,
    joinCpuMs: joining.serverCpuMs / joined,
    joinSeconds: (joining.endMs - joining.startMs) / 1_000,
    eventCpuUs: (1_000 * events.serverCpuMs) / counts.delivered,
    lastWatcherMs: lastWatcherMs.length === 0 ? Number.NaN : spreadOf(lastWatcherMs).median,
    memoryKB: (joinedKB - emptyKB) / joined,
    idleCpuPercent: (100 * idle.serverCpuMs) / (idle.endMs - idle.startMs),
    clientJoinCpuMs: joining.clientCpuMs / joined,
    clientEventCpuUs: (1_000 * events.clientCpuMs) / counts.delivered,
  };
  return { result, phases: { idle, join: joining, events } };
}

async function usageOf<T>(measured: MeasuredSystem, work: () => Promise<T>): Promise<[T, Usage]> {
  const [client = 0, ...servers] = measured.processIds();
  const sample = (): [number, number, number] => [
    Number(process.hrtime.bigint()) / 1e6,
    threadCpuMs(servers),
    threadCpuMs([client]),
  ];
  const [startMs, serverBefore, clientBefore] = sample();
  const outcome = await work();
  const [endMs, serverAfter, clientAfter] = sample();
  return [
    outcome,
    { startMs, endMs, serverCpuMs: serverAfter - serverBefore, clientCpuMs: clientAfter - clientBefore },
  ];
}

function describe(result: FleetResult): string {
  const { joinCpuMs, joinSeconds, eventCpuUs, lastWatcherMs, idleCpuPercent, failed, missed, firstError } = result;
  return [
    `join ${joinCpuMs.toFixed(2)} ms CPU each (all in ${joinSeconds.toFixed(1)} s)`,
    `event ${eventCpuUs.toFixed(0)} µs CPU`,
    `last watcher ${lastWatcherMs.toFixed(0)} ms`,
    `idle ${idleCpuPercent.toFixed(1)} %`,
    ...(failed + missed === 0 ? [] : [`${failed} FAILED, ${missed} events missed: ${firstError}`]),
  ].join(', ');
}
