import { hasNatsServer } from '../support/harness/nats-broker.ts';
import type { SystemUnderTest } from './clusters/cluster.ts';
import { measureAllocations, type Allocation } from './experiments/allocation.ts';
import { measureElections } from './experiments/election.ts';
import { measureFlames } from './experiments/flame.ts';
import { measureGlobalCalls } from './experiments/global-calls.ts';
import { globalReport } from './experiments/global-report.ts';
import { measurePaging, pagingReport } from './experiments/paging.ts';
import { measureRamp, withFiveNodes, type Ramp } from './experiments/ramp.ts';
import { repositoryRoot } from './lib/programs.ts';
import { measureOverhead, overheadLine, type Feature } from './experiments/overhead.ts';
import { measureSecure } from './experiments/secure.ts';
import { measureStarts } from './experiments/start.ts';
import { figuresOf } from './figures.ts';
import type { Flags } from './flags.ts';
import { runFleet } from './fleet/run.ts';
import type { ClosedRun } from './generator.ts';
import { guardedFigures, regressionsOf } from './guard.ts';
import type { Circumstances } from './lib/machine.ts';
import { descriptionOf, savedResults, type Results } from './lib/results.ts';
import type { WorkloadName } from './lib/workloads.ts';
import { measureMatrix, type Gate } from './matrix.ts';
import { measureScaling } from './scaling/measure.ts';
import { withEarlierFigures } from './quick/earlier.ts';
import { measureParts, partNamed } from './quick/quick.ts';
import { measureManyRegions } from './regions/measure.ts';
import { regionsReport } from './regions/report.ts';
import * as reports from './reports.ts';
import { measureSizing } from './sizing/measure.ts';
import { sizingReport } from './sizing/report.ts';

export interface ModeContext {
  readonly systems: readonly SystemUnderTest[];
  /** For data; removed at the end. */
  readonly folder: string;
  readonly circumstances: Circumstances;
  /** Under the titles of plots. */
  readonly subtitle: string;
  readonly say: (line: string) => void;
}

/** `--quick` ends within twelve minutes of the start of this process. Flags that lengthen the run lift the limit. */
const quickDeadlineMs = 700_000;

/** Yields the figures after each part, so that an interrupted run has saved what it measured. */
export async function* quick(flags: Flags, context: ModeContext): AsyncGenerator<Results, void, undefined> {
  const { systems, subtitle } = context;
  const { rounds, seconds } = flags;
  const skerry = systems.find(({ id }) => id === 'skerry');
  if (skerry === undefined) throw new Error('--quick needs Skerry: add skerry to --only');
  const options = {
    ...context,
    skerry,
    rounds,
    measureMs: seconds * 1_000,
    warmUpMs: flags.warmUpSeconds * 1_000,
    primeMs: flags.primeSeconds * 1_000,
    stepMs: flags.rampSeconds * 1_000,
  };
  const deadlineMs = flags.hasDefaultTimes && flags.quick ? quickDeadlineMs : Infinity;
  const saved = savedResults<reports.FiguresData>(flags.save, 'figures');
  const described = systems.map(descriptionOf);
  let partsLeft = flags.parts.length;
  for await (const { findings, series, ramps } of measureParts(flags.parts.map(partNamed), options, deadlineMs)) {
    // `etcdOwnLoad` is always null, and remains for programs that read the JSON output.
    const data = { figures: figuresOf(findings), method: { rounds, seconds }, etcdOwnLoad: null, series, ramps };
    const fresh = { ...data, systems: described };
    const results = reports.figuresReport(saved === null ? fresh : withEarlierFigures(fresh, saved), subtitle);
    const merged = { results, circumstances: context.circumstances, systems: described };
    const report = reports.figuresReport(fresh, subtitle);
    yield { ...report, data, merged, isPartial: --partsLeft > 0, problems: regressionsOf(data.figures) };
  }
}

/** `gate`: of a long run, which may leave loads out. */
export async function matrix(
  flags: Flags,
  { systems, folder, say }: ModeContext,
  { name, gate = null }: { readonly name: string; readonly gate?: Gate | null },
): Promise<Results> {
  const { results, leftOut } = await measureMatrix(systems, { ...flags, folder: `${folder}/${name}` }, { say, gate });
  const problems = regressionsOf(guardedFigures(results));
  return { ...reports.loadsReport(name, { results, leftOut }, systems), problems };
}

export function fleet(flags: Flags, context: ModeContext): AsyncGenerator<Results, void, undefined> {
  requireGo(context.systems.filter(({ id, runsOnNode }) => runsOnNode !== true && !id.startsWith('redis')));
  return runFleet(context.systems, { ...flags, ...context });
}

export async function paging(flags: Flags, { systems, folder, say }: ModeContext): Promise<Results> {
  if (systems.length === 0) throw new Error('--experiment paging needs Go, and skerry-etcd or etcd in --only');
  requireGo(systems);
  return pagingReport(await measurePaging(systems, { ...flags, keys: flags.keys[0] as number, folder, say }));
}

export async function regions(flags: Flags, { systems, folder, say }: ModeContext): Promise<Results> {
  const other = systems.find(({ binOf, goGenerator }) => binOf === undefined || goGenerator !== undefined);
  if (other !== undefined) throw new Error(`--experiment regions measures skerry and baseline, not ${other.id}`);
  requireLinks(flags);
  return regionsReport(await measureManyRegions(systems, { ...flags, folder, say }));
}

export async function globalCalls(flags: Flags, { say }: ModeContext): Promise<Results> {
  requireLinks(flags);
  return globalReport(await measureGlobalCalls({ ...flags, say }));
}

export async function sizing(flags: Flags, context: ModeContext): Promise<Results> {
  requireLinks(flags);
  return sizingReport(await measureSizing(flags, context));
}

function requireLinks({ links }: Flags): void {
  if (links.includes('nats') && !hasNatsServer)
    throw new Error('nats-server is not on PATH. Install it, or pass --link direct');
}

function requireGo(systems: readonly SystemUnderTest[]): void {
  const other = systems.find(({ goGenerator }) => goGenerator === undefined);
  if (other !== undefined) throw new Error(`this experiment needs a Go client, and ${other.id} has none here`);
}

export async function allocation(flags: Flags, { systems, folder, say }: ModeContext): Promise<Results> {
  const runs = flags.workloads.map((workload): ClosedRun => ({
    kind: 'closed',
    workload,
    inFlight: flags.inFlight[0] as number,
    keys: flags.keys[0] as number,
    valueBytes: flags.valueBytes[0] as number,
    distribution: 'uniform',
    seed: 1,
    warmUpMs: flags.primeSeconds * 1_000,
    measureMs: flags.seconds * 1_000,
  }));
  const allocations: Allocation[] = [];
  for (const system of systems) {
    say(`Sampling the allocations of ${system.id}…`);
    allocations.push(...(await measureAllocations(system, { runs, nodes: flags.nodes, folder, top: flags.top })));
  }
  return reports.allocationReport(allocations);
}

export async function flames(
  { seconds }: Pick<Flags, 'seconds'>,
  { systems, folder, subtitle }: ModeContext,
  workload: WorkloadName,
): Promise<Results> {
  const skerry = systems.find(({ id }) => id === 'skerry');
  if (skerry === undefined) throw new Error('flame graphs need Skerry: add skerry to --only');
  const { measurement, plots } = await measureFlames(skerry, { workload, seconds, folder, subtitle });
  return reports.flameReport(workload, measurement, plots);
}

/** The steps last 30 s each unless `--seconds` says otherwise. */
export async function ramp(flags: Flags, { systems, folder, subtitle, say }: ModeContext): Promise<Results> {
  const ramps: Ramp[] = [];
  const options = { folder, primeMs: flags.primeSeconds * 1_000 };
  for (const system of systems) {
    say(`Ramp: ${system.label} on five nodes…`);
    ramps.push(await withFiveNodes(system, options, (measured) => measureRamp(measured, flags.seconds * 1_000)));
  }
  return reports.rampReport(ramps, subtitle);
}

export async function start({ nodes, rounds, seconds }: Flags, { folder, say }: ModeContext): Promise<Results> {
  const starts = await measureStarts({ nodes, rounds, seconds, folder, say });
  return reports.startReport(starts);
}

export async function overhead(feature: Feature, flags: Flags, { folder, say }: ModeContext): Promise<Results> {
  const cost = await measureOverhead(feature, flags, { directory: repositoryRoot, folder, say });
  return {
    name: feature,
    title: `Overhead of ${feature}`,
    page: overheadLine(feature, cost),
    plots: {},
    isTimed: true,
    data: { cost },
  };
}

export async function secure(flags: Flags, { systems, folder, say }: ModeContext): Promise<Results> {
  const { seconds, warmUpSeconds, valueBytes, profile } = flags;
  const results = await measureSecure({
    ...flags,
    version: systems.find(({ id }) => id === 'skerry')?.version ?? '',
    valueBytes: valueBytes[0] ?? 256,
    warmUpMs: warmUpSeconds * 1_000,
    measureMs: seconds * 1_000,
    profileFolder: profile,
    folder,
    say,
  });
  return reports.secureReport(results);
}

export function scaling({ say }: ModeContext): Results {
  return reports.scalingReport(measureScaling(say));
}

export async function election(
  flags: Pick<Flags, 'trials' | 'realTrials'>,
  { folder, say, ...context }: ModeContext,
): Promise<Results> {
  const { trials, realTrials } = flags;
  const subtitle = realTrials > 0 ? context.subtitle : `production code under virtual time; ${trials} trials each`;
  const elections = await measureElections({
    trials,
    trialsOfEqual: Math.ceil(trials / 10),
    realTrials,
    folder,
    say,
  });
  return reports.electionsReport(elections, subtitle);
}
