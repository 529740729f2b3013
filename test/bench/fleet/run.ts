import { pause } from '../../support/harness/until.ts';
import { createTestDirectory } from '../../support/directories.mjs';
import type { SystemUnderTest } from '../clusters/cluster.ts';
import { ownMemoryMiB } from '../experiments/memory.ts';
import type { Flags } from '../flags.ts';
import type { Circumstances } from '../lib/machine.ts';
import { descriptionOf, savedResults, type Results, type SystemDescription } from '../lib/results.ts';
import { sum } from '../lib/statistics.ts';
import { takeTurns, type Turn, type TurnOptions } from '../lib/turns.ts';
import { measureWatchers, type FleetData } from './measure.ts';
import { mergeRecords, type ScenarioRecord, type Setup } from './records.ts';
import { fleetReport } from './report.ts';
import { scenarioNames, scenarios, type Metrics, type Scenario, type ScenarioName } from './scenarios.ts';
import { canLimitCpu, noCpuLimits, Stage } from './stage.ts';
import { steps, turnProbeArgs, type StagedName } from './steps.ts';

type Options = Flags & TurnOptions & { readonly circumstances: Circumstances };
type SavedFleet = FleetData & { readonly systems: readonly SystemDescription[] };
type ScenarioTurn = Turn<Metrics> & { readonly scenario: ScenarioName };

/** Yields the results after each group of scenarios, so that an interrupted run has saved what it measured. */
export async function* runFleet(
  systems: readonly SystemUnderTest[],
  options: Options,
): AsyncGenerator<Results, void, undefined> {
  const names = runnableScenarios(options);
  const saved = savedResults<SavedFleet>(options.save, 'fleet');
  const watched = systems.filter(({ id }) => roundsOf('watchers', id, options) > 0);
  const watchersOf = (some: readonly SystemUnderTest[]): Promise<FleetData> =>
    measureWatchers(some, { ...options, instances: setupOf('watchers', options).instances });
  const watchers = await watchersOf(names.includes('watchers') ? watched : []);
  const records: ScenarioRecord[] = [];
  const resultsSoFar = (): Results => {
    // The provenance of the whole page is that of the watchers. Each record has its own.
    const own = { ...options.circumstances, systems: watched.map(descriptionOf), ...watchers };
    const base = watchers.turns.length === 0 && saved !== null ? saved : own;
    const results = fleetReport({ ...base, records: mergeRecords(saved?.records ?? [], records) });
    const merged = { results, circumstances: base, systems: base.systems };
    return { ...fleetReport({ ...watchers, records }), merged };
  };
  for (const group of new Set(names.map((name) => scenarios[name].group))) {
    const members = names.filter((name) => scenarios[name].group === group);
    if (group === 'empty') records.push(...recordsOf(await measureEmpty(systems, options), systems, options));
    else if (group !== 'watchers')
      records.push(...recordsOf(await measureGroup(members as StagedName[], systems, options), systems, options));
    yield { ...resultsSoFar(), isPartial: true };
  }
  yield resultsSoFar();
}

function runnableScenarios({ fleet, say }: Options): ScenarioName[] {
  return scenarioNames.filter((name) => {
    if (!fleet.scenarios.includes(name)) return false;
    const canRun = (name !== 'starved' && name !== 'recovery') || canLimitCpu();
    if (!canRun) say(`Skipping the scenario ${name}: ${noCpuLimits}`);
    return canRun;
  });
}

function setupOf(scenario: ScenarioName, { fleet, ...options }: Options): Setup {
  const { instances, seconds, warmUpSeconds, nodes = options.nodes }: Scenario = scenarios[scenario];
  return {
    scenario,
    nodes,
    instances: instances === 0 ? 0 : (fleet.instances ?? instances),
    seconds: seconds === 0 ? 0 : (fleet.seconds ?? seconds),
    warmUpSeconds: fleet.warmUpSeconds ?? warmUpSeconds,
  };
}

/** 0 if the scenario does not measure the system. */
function roundsOf(name: ScenarioName, system: string, { only, fleet }: Options): number {
  const { rounds, capable = /^(skerry|baseline|etcd)/ }: Scenario = scenarios[name];
  if (!capable.test(system) || (only === null && !(system in rounds))) return 0;
  return fleet.rounds ?? rounds[system] ?? rounds['skerry'] ?? 1;
}

/** In each turn, the scenarios share a stage for as long as they leave it reusable. */
async function measureGroup(
  names: readonly StagedName[],
  systems: readonly SystemUnderTest[],
  options: Options,
): Promise<ScenarioTurn[]> {
  const { profile, starting } = options;
  const rounds = Math.max(0, ...names.flatMap((name) => systems.map(({ id }) => roundsOf(name, id, options))));
  const turns: ScenarioTurn[] = [];
  await takeTurns(systems, { ...options, rounds }, async (system, { round, folder: parent }) => {
    const start = (scenario: StagedName): Promise<Stage> => {
      const folder = createTestDirectory('stage', parent);
      const profilePrefix = profile === null ? null : `${profile}/${system.id}-round-${round}`;
      const nodeArgs = scenario === 'expiry' ? turnProbeArgs(folder) : [];
      return Stage.start(system, { nodes: setupOf(scenario, options).nodes, folder, nodeArgs, profilePrefix });
    };
    let stage: Stage | null = null;
    for (const scenario of names.filter((name) => round <= roundsOf(name, system.id, options))) {
      const place = { scenario, system: system.id, round };
      try {
        stage ??= await start(scenario);
        const result = await steps[scenario](stage, { ...setupOf(scenario, options), starting });
        turns.push(announced({ ...place, result }, options));
      } catch (error) {
        turns.push(announced({ ...place, error: (error as Error).message.split('\n')[0] ?? '' }, options));
        if (stage !== null) stage.isReusable = false;
      }
      if (stage?.isReusable !== false) continue;
      await stage.stop();
      stage = null;
    }
    await stage?.stop();
  });
  return turns;
}

/** The machine's speed changes more between two turns than two releases differ, but idle clusters can share the same seconds. */
async function measureEmpty(systems: readonly SystemUnderTest[], options: Options): Promise<ScenarioTurn[]> {
  const { scenario, nodes, seconds, warmUpSeconds } = setupOf('empty', options);
  const stages: Stage[] = [];
  const turns: ScenarioTurn[] = [];
  try {
    for (const system of systems.filter(({ id }) => roundsOf(scenario, id, options) > 0)) {
      const folder = createTestDirectory('stage', options.folder);
      const profilePrefix = options.profile === null ? null : `${options.profile}/${system.id}`;
      stages.push(await Stage.start(system, { nodes, folder, nodeArgs: [], profilePrefix }));
    }
    for (const { measured } of stages) await measured.disconnect();
    await pause(1_000 * warmUpSeconds);
    for (let round = 1; round <= options.rounds; round++) {
      const window = pause(1_000 * seconds).then(() => ({}));
      const measuring = stages.map(async (stage) => {
        const cpu = await stage.phase(`${scenario}-${round}`, () => window);
        const result = { ...cpu, memoryMiB: sum(stage.nodeIds.map(ownMemoryMiB)) / stage.nodeIds.length };
        return { scenario, system: stage.measured.system.id, round, result };
      });
      for (const turn of await Promise.all(measuring)) turns.push(announced(turn, options));
    }
    return turns;
  } finally {
    await Promise.all(stages.map((stage) => stage.stop()));
  }
}

function announced(turn: ScenarioTurn, { say }: Options): ScenarioTurn {
  const figures = Object.entries('result' in turn ? turn.result : {})
    .filter(([, value]) => Number.isFinite(value))
    .map(([metric, value]) => `${metric} ${Number(value?.toFixed(2))}`);
  const outcome = 'error' in turn ? `FAILED: ${turn.error}` : figures.join(', ');
  say(`round ${turn.round}: ${turn.scenario}: ${turn.system}: ${outcome}`);
  return turn;
}

function recordsOf(
  all: readonly ScenarioTurn[],
  systems: readonly SystemUnderTest[],
  options: Options,
): ScenarioRecord[] {
  return scenarioNames.flatMap((scenario) =>
    systems.flatMap(({ id, label, version, settings }) => {
      const turns = all.filter((turn) => turn.scenario === scenario && turn.system === id);
      const description = `${label} ${version}: ${settings}`;
      const record = { setup: setupOf(scenario, options), system: id, description, run: options.circumstances, turns };
      return turns.length === 0 ? [] : [record];
    }),
  );
}
