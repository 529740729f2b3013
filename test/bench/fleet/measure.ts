import { join } from 'node:path';
import { pause } from '../../support/harness/until.ts';
import type { SystemUnderTest } from '../clusters/cluster.ts';
import { ownMemoryMiB } from '../experiments/memory.ts';
import type { Flags } from '../flags.ts';
import { MeasuredSystem } from '../lib/measured-system.ts';
import { spreadOf, sum } from '../lib/statistics.ts';
import { takeTurns, type Turn, type TurnOptions } from '../lib/turns.ts';
import type { FleetLoad, JoinOutcome, PublishOutcome } from './orders.ts';
import { savePhaseProfiles, type Period } from './profiles.ts';
import type { ScenarioRecord } from './records.ts';
import { usageOf } from './usage.ts';

/** A new Skerry cluster finalizes its version, and every system writes the filled keys to its store, in this time. */
const settleMs = 2_000;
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
  readonly clientJoinCpuMs: number;
  readonly clientEventCpuUs: number;
}

/** `load`, `rounds` and `turns` belong to the scenario `watchers`. */
export interface FleetData {
  readonly load: FleetLoad & { readonly nodes: number };
  readonly rounds: number;
  readonly turns: readonly Turn<FleetResult>[];
  /** The results of all other scenarios. */
  readonly records?: readonly ScenarioRecord[];
}

/** The scenario `watchers`. */
export async function measureWatchers(
  systems: readonly SystemUnderTest[],
  options: TurnOptions & Pick<Flags, 'starting' | 'writes' | 'nodes' | 'profile'> & { readonly instances: number },
): Promise<FleetData> {
  const { instances, starting, writes, nodes, rounds, profile, say } = options;
  const timing = { pauseMs: 150, joinTimeoutMs: 30_000, deliveryTimeoutMs: 10_000 };
  const load = { prefix: 'app.', keys: 100, valueBytes: 256, instances, starting, writes, nodes, ...timing };
  const turns = await takeTurns(systems, options, async (system, { round, folder }) => {
    const profileFolder = profile !== null && system.runsOnNode === true ? join(folder, 'profiles') : null;
    const measured = await MeasuredSystem.start(system, { nodes, folder, profileFolder });
    const [clientId = 0, ...nodeIds] = measured.processIds();
    const { result, phases } = await measured.stopAfter(() => measureTurn(measured, load));
    say(`round ${round}: ${system.id.padEnd(13)} ${describe(result)}`);
    if (profileFolder !== null)
      savePhaseProfiles(profileFolder, { nodeIds, clientId, phases, prefix: `${profile}/${system.id}-round-${round}` });
    return result;
  });
  return { load, rounds, turns };
}

async function measureTurn(
  measured: MeasuredSystem,
  fleet: FleetLoad,
): Promise<{ readonly result: FleetResult; readonly phases: Readonly<Record<string, Period>> }> {
  const { target, processIds } = measured.cluster;
  const processes = { servers: processIds(), clients: measured.processIds().slice(0, 1) };
  const memoryKB = (): number => (sum(processIds().map(ownMemoryMiB)) * 2 ** 20) / 1_000;
  await measured.fill(fleet.keys, fleet.valueBytes, fleet.prefix);
  await pause(settleMs);
  const emptyKB = memoryKB();

  const joinMsMax = fleet.joinTimeoutMs + 60_000 + 10 * fleet.instances;
  const [{ joined }, joining] = await usageOf(processes, () =>
    measured.ask<JoinOutcome>({ order: 'join', target, fleet }, joinMsMax),
  );
  await pause(restMs);
  const joinedKB = memoryKB();

  const publishMsMax = (fleet.writes + 1) * (fleet.deliveryTimeoutMs + fleet.pauseMs);
  const [{ lastWatcherMs, ...counts }, events] = await usageOf(processes, () =>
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
    clientJoinCpuMs: joining.clientCpuMs / joined,
    clientEventCpuUs: (1_000 * events.clientCpuMs) / counts.delivered,
  };
  return { result, phases: { join: joining, events } };
}

function describe(result: FleetResult): string {
  const { joinCpuMs, joinSeconds, eventCpuUs, lastWatcherMs, failed, missed, firstError } = result;
  return [
    `join ${joinCpuMs.toFixed(2)} ms CPU each (all in ${joinSeconds.toFixed(1)} s)`,
    `event ${eventCpuUs.toFixed(0)} µs CPU`,
    `last watcher ${lastWatcherMs.toFixed(0)} ms`,
    ...(failed + missed === 0 ? [] : [`${failed} FAILED, ${missed} events missed: ${firstError}`]),
  ].join(', ');
}
