import type { Allocation } from '../../test/bench/experiments/allocation.ts';
import type { Elections } from '../../test/bench/experiments/election.ts';
import { globalFigures, globalReport, type GlobalData } from '../../test/bench/experiments/global-report.ts';
import { pagingFigures, pagingReport, type PagingData } from '../../test/bench/experiments/paging.ts';
import type { Ramp } from '../../test/bench/experiments/ramp.ts';
import type { Guarded } from '../../test/bench/experiments/secure.ts';
import type { Start } from '../../test/bench/experiments/start.ts';
import { expiryReport, isExpiryExperiment, type ExpiryData } from '../../test/bench/expiry/report.ts';
import {
  bound,
  shown,
  withBaselineVersion,
  withCurrentTargets,
  type Figure,
  type FigureId,
  type Verdict,
} from '../../test/bench/figures.ts';
import type { FleetData } from '../../test/bench/fleet/measure.ts';
import { fleetFigures, fleetReport, workloadOf } from '../../test/bench/fleet/report.ts';
import { runsOf, type ScenarioRecord } from '../../test/bench/fleet/records.ts';
import type { ScenarioName } from '../../test/bench/fleet/scenarios.ts';
import { isBusy, type Circumstances } from '../../test/bench/lib/machine.ts';
import type { Measurement } from '../../test/bench/lib/measured-system.ts';
import { pageOf, releaseOf, subtitleOf, type Results, type SystemDescription } from '../../test/bench/lib/results.ts';
import type { RegionsData } from '../../test/bench/regions/measure.ts';
import { regionsFigures, regionsReport } from '../../test/bench/regions/report.ts';
import * as reports from '../../test/bench/reports.ts';
import type { Throughput } from '../../test/bench/scaling/throughput.ts';
import { sizingReport, sizingSummary, type SizingData } from '../../test/bench/sizing/report.ts';
import {
  sessionsReport,
  sessionsSummary,
  sessionsTitle,
  type SessionsData,
} from '../../test/bench/two-regions/sessions-report.ts';
import type { Files, Page } from './page.ts';

const directory = 'docs/benchmarks';

/** The contents of a JSON file that `npm run bench -- --save` wrote. */
type Saved<Data = unknown> = Circumstances & { readonly systems: readonly SystemDescription[] } & Data;

/** Targets that repeated runs miss, so that one good run does not count as meeting them. */
const unreliableTargets: ReadonlySet<string> = new Set(['ramp-success']);

type PublishedVerdict = Verdict | 'unreliable';

function publishedVerdictOf({ id, verdict }: Figure<string>): PublishedVerdict {
  return unreliableTargets.has(id) && (verdict === 'aim' || verdict === 'reach') ? 'unreliable' : verdict;
}

/** A saved run that has targets. */
interface Run {
  /** Of its files in {@link directory}. */
  readonly name: 'fleet' | 'paging' | 'regions' | 'global' | 'figures';
  readonly saved: Saved;
  /** Each has its release. */
  readonly figures: readonly Figure<string>[];
}

/** The runs that the README and the performance page quote. A run that was never saved is null, and is not in `runs`. */
interface Published {
  readonly fleet: Saved<FleetData> | null;
  readonly quick: Saved<reports.FiguresData>;
  readonly runs: readonly Run[];
}

function loadPublished(files: Files): Published {
  const fleet = loadOptional(files, 'fleet') as Saved<FleetData> | null;
  const paging = loadOptional(files, 'paging') as Saved<PagingData> | null;
  const regions = loadOptional(files, 'regions') as Saved<RegionsData> | null;
  const global = loadOptional(files, 'global') as Saved<GlobalData> | null;
  const quick = loadFigures(files);
  const runs: Run[] = [];
  if (fleet !== null) runs.push({ name: 'fleet', saved: fleet, figures: fleetFigures(fleet) });
  if (paging !== null) runs.push({ name: 'paging', saved: paging, figures: pagingFigures(paging) });
  if (regions !== null) runs.push({ name: 'regions', saved: regions, figures: regionsFigures(regions) });
  if (global !== null) runs.push({ name: 'global', saved: global, figures: globalFigures(global) });
  runs.push({ name: 'figures', saved: quick, figures: quick.figures });
  const withReleases = (run: Run): Run => ({
    ...run,
    figures: run.figures.map((figure) => ({ ...figure, release: figure.release ?? versionOf(run.saved) })),
  });
  return { fleet, quick, runs: runs.map(withReleases) };
}

/** A measured ratio of Skerry to another system, in the words of the README and the performance page. */
interface Comparison {
  /** The ID of a figure of the fleet run or the throughput run. */
  readonly id: string;
  readonly measure: string;
  readonly peer: string;
  /** The ID of the peer's figure, if both are absolute values instead of one ratio. */
  readonly peerId?: string;
}

const writes = { id: 'set-vs-etcd', measure: 'Consistent writes per second', peer: 'etcd' } as const;
const writesVsNats = { ...writes, id: 'set-vs-nats-always', peer: 'NATS KV with fsync' } as const;
const reads = { id: 'get-vs-etcd', measure: 'Consistent reads per second', peer: 'etcd' } as const;
const etcdApiWrites = { id: 'etcd-port-set-vs-etcd', measure: 'Writes per second, etcd API', peer: 'etcd' } as const;

const throughputComparisons: readonly (Comparison & { readonly id: FigureId })[] = [
  writes,
  writesVsNats,
  etcdApiWrites,
  reads,
  { id: 'etcd-port-get-vs-etcd', measure: 'Reads per second, etcd API', peer: 'etcd' },
  { id: 'local-get-vs-redis', measure: 'Local reads per second', peer: 'Redis' },
  {
    id: 'weak-set-vs-redis-always',
    measure: 'Quorum-less writes per second, three nodes',
    peer: 'one Redis server with fsync',
  },
  { id: 'single-set-latency-vs-etcd', measure: 'Latency of back-to-back writes', peer: 'etcd' },
];

const fleetComparisons: readonly Comparison[] = [
  { id: 'event-native', measure: 'Server CPU per watch event', peer: 'etcd' },
  { id: 'join-native', measure: 'Server CPU per starting instance', peer: 'etcd' },
  { id: 'idle-memory', peerId: 'idle-memory-etcd', measure: 'Memory of an idle node', peer: 'etcd' },
  {
    id: 'rare-write',
    peerId: 'rare-write-etcd',
    measure: 'Latency of rare sequential writes, new cluster',
    peer: 'etcd',
  },
  { id: 'one-node-vs-redis', measure: 'Quorum-less writes per second, one node', peer: 'Redis with fsync' },
];

/** The figures that a reader who compares stores looks for first, whether good or bad. */
const headlineComparisons: readonly Comparison[] = [writes, writesVsNats, etcdApiWrites, reads, ...fleetComparisons];

/** The scenarios of registered instances that those figures come from. */
const headlineScenarios: readonly ScenarioName[] = ['empty', 'rare-writes', 'one-node'];

/** Names each release and Node.js version that was measured. */
function buildsOf(runs: readonly Saved[], records: readonly ScenarioRecord[]): string {
  const own = records.filter(({ system }) => system === 'skerry');
  const builds = [
    ...runs.map((saved) => `Skerry ${versionOf(saved)} on Node.js ${saved.node}`),
    ...own.map(({ description, run }) => `${description.split(':')[0]} on Node.js ${run.node}`),
  ];
  return [...new Set(builds)].join(', and ');
}

function versionOf({ systems }: Saved): string | undefined {
  return releaseOf(systems);
}

interface Row {
  readonly measure: string;
  readonly value: string;
  readonly outcome: string;
  readonly release: string | undefined;
}

/** Leaves out a comparison that was not measured. */
function comparisonRows(comparisons: readonly Comparison[], runs: readonly Run[]): Row[] {
  const figures = runs.flatMap((run) => run.figures);
  return comparisons.flatMap(({ id, measure, peer, peerId }) => {
    const figure = figures.find((candidate) => candidate.id === id);
    if (figure === undefined || figure.value === null) return [];
    const [ours, row] = [shown(figure, figure.value), { measure, release: figure.release }];
    if (peerId === undefined) return [{ ...row, value: `${ours} ${peer}`, outcome: outcomeOf(figure.value, figure) }];
    const theirs = figures.find((candidate) => candidate.id === peerId)?.value ?? null;
    if (theirs === null) return [];
    const outcome = outcomeOf(figure.value / theirs, figure);
    return [{ ...row, value: `${ours}; ${peer} ${shown(figure, theirs)}`, outcome }];
  });
}

/** If the rows come from several releases, each names its own. */
function comparisonTable(rows: readonly Row[]): string {
  const isMixed = new Set(rows.map(({ release }) => release)).size > 1;
  const lines = rows.map(
    ({ measure, value, outcome, release }) => `| ${measure} | ${value}${isMixed ? ` (${release})` : ''} | ${outcome} |`,
  );
  return ['| Measure | Skerry | Result |', '| --- | --- | --- |', ...lines].join('\n');
}

/** Repeated runs differ by more than 5%, so a smaller difference says nothing about which system is ahead. */
function outcomeOf(ratio: number, { lowerIsBetter }: Pick<Figure<string>, 'lowerIsBetter'>): string {
  if (Math.abs(ratio - 1) <= 0.05) return 'about equal';
  return ratio < 1 === lowerIsBetter ? 'better' : '**worse**';
}

/** The provenance of a run, if it has a warning that must accompany the run's figures. */
function doubtsAbout(saved: Saved): string[] {
  return saved.changed || isBusy(saved) ? [provenanceOf(saved)] : [];
}

function clientWarningsOf(quick: Published['quick']): string[] {
  const warning = reports.clientWarningOf(quick);
  return warning === null ? [] : [warning];
}

function sessionsRow(sessions: Saved<SessionsData> | null): Row[] {
  const [ours, redis] = ['skerry', 'redis-always'].map((id) => sessions?.results.find(({ system }) => system === id));
  if (sessions === null || ours === undefined || redis === undefined) return [];
  const ratio = ours.cpuUs / redis.cpuUs;
  const outcome = outcomeOf(ratio, { lowerIsBetter: true });
  const value = `${ratio.toFixed(1)}× Redis with a replica`;
  return [{ measure: 'Server CPU per session, two regions', value, outcome, release: versionOf(sessions) }];
}

function headlineRecordsOf(fleet: FleetData | null): ScenarioRecord[] {
  return (fleet?.records ?? []).filter(({ setup }) => headlineScenarios.includes(setup.scenario));
}

/** The README's section: one table, and a link to the performance page. */
export function headlineFigures(files: Files): string {
  const { fleet, quick, runs } = loadPublished(files);
  const records = headlineRecordsOf(fleet);
  const sessions = loadOptional(files, 'sessions') as Saved<SessionsData> | null;
  const saved = [quick, fleet, sessions].filter((run) => run !== null);
  return [
    comparisonTable([...comparisonRows(headlineComparisons, runs), ...sessionsRow(sessions)]),
    `Measured with ${buildsOf(saved, records)}.\n` +
      `All processes shared one machine with ${quick.cores} cores. [Performance](docs/performance.md) has the workloads, more figures, and tables for sizing.`,
    ...clientWarningsOf(quick),
    ...saved.flatMap(doubtsAbout),
    ...doubtsAboutScenarios(records),
  ].join('\n\n');
}

/** The generated sections of the performance page. They have measurements only; {@link targetSections} has the targets. */
export function performanceSections(files: Files): string {
  const sizing = loadOptional(files, 'sizing') as Saved<SizingData> | null;
  const sessions = loadOptional(files, 'sessions') as Saved<SessionsData> | null;
  const links = Object.entries(furtherResults).flatMap(([name, text]) => {
    const saved = loadOptional(files, name);
    return saved === null ? [] : [`- [${text}](benchmarks/${name}.md) (Skerry ${versionOf(saved)})`];
  });
  return [
    ...(sizing === null ? [] : [sizingSummary(sizing), provenanceOf(sizing)]),
    ...comparisonSection(loadPublished(files)),
    ...(sessions === null ? [] : sessionsSection(sessions)),
    ...(links.length === 0 ? [] : ['## More results', links.join('\n')]),
  ].join('\n\n');
}

/** The saved runs that the performance page only links to. */
const furtherResults = {
  global: 'Latency and throughput of global calls',
  regions: 'Dozens of regions',
  paging: 'Ranges and paging through the etcd API',
  elections: 'The duration of elections',
  scaling: 'Scaling out to 12 nodes, simulated',
};

const titles: Readonly<Record<Run['name'], string>> = {
  fleet: 'A fleet',
  paging: 'The etcd API',
  regions: 'Many regions',
  global: 'Global calls',
  figures: 'Throughput and latency',
};

function sessionsSection(saved: Saved<SessionsData>): string[] {
  return [
    `### ${sessionsTitle}`,
    sessionsSummary(saved),
    `${provenanceOf(saved)} See the [method](benchmarks/sessions.md).`,
  ];
}

/** The scenarios of a fleet may come from several runs, which the full results list. */
function doubtsAboutScenarios(records: readonly ScenarioRecord[]): string[] {
  return runsOf(records).some((run) => run.changed || isBusy(run))
    ? ['**Some figures of registered instances are hints: the machine was busy, or the code had uncommitted changes.**']
    : [];
}

function comparisonSection({ fleet, quick, runs }: Published): string[] {
  return [
    '## Comparison with other systems',
    reports.methodOf(quick),
    comparisonTable(comparisonRows(throughputComparisons, runs)),
    `${provenanceOf(quick)} See the [full results](benchmarks/figures.md).`,
    ...(fleet === null ? [] : fleetSection(fleet, runs)),
  ];
}

function fleetSection(fleet: Saved<FleetData>, runs: readonly Run[]): string[] {
  const records = headlineRecordsOf(fleet);
  return [
    '### Many clients, idle nodes and one node',
    `For the first two rows, ${workloadOf(fleet)}`,
    comparisonTable(comparisonRows(fleetComparisons, runs)),
    `Measured with ${buildsOf([fleet], records)}. The [full results](benchmarks/fleet.md) have the commands, and also cover leases during faults.`,
    ...doubtsAbout(fleet),
    ...doubtsAboutScenarios(records),
  ];
}

/** The generated sections of the page of targets. Each links to the figures of one run, and lists the targets that it did not meet. */
export function targetSections(files: Files): string {
  const { quick, runs } = loadPublished(files);
  return [...runs.flatMap(summaryOf), ...clientWarningsOf(quick)].join('\n\n');
}

function summaryOf({ name, saved, figures }: Run): string[] {
  const targets = figures.filter(({ reach }) => reach !== null);
  const having = (...verdicts: readonly PublishedVerdict[]): Figure<string>[] =>
    targets.filter((figure) => verdicts.includes(publishedVerdictOf(figure)));
  const list = (title: string, verdict: PublishedVerdict): string[] =>
    having(verdict).length === 0 ? [] : [title, having(verdict).map(lineOf).join('\n')];
  const releases = new Set(targets.flatMap(({ value, release }) => (value === null ? [] : (release ?? []))));
  return [
    `## ${titles[name]}`,
    `Skerry meets ${having('aim', 'reach').length} of ${targets.length} targets in [these results](../benchmarks/${name}.md) of ${[...releases].toSorted((a, b) => a.localeCompare(b, 'en', { numeric: true })).join(' and ')}.`,
    ...list('Targets missed:', 'missed'),
    ...list('Targets met only in some runs:', 'unreliable'),
    ...list('Not measured:', 'not measured'),
    ...doubtsAbout(saved),
  ];
}

function lineOf(figure: Figure<string>): string {
  const { label, value, note, reach, release } = figure;
  return `- ${label}: ${value === null ? note : `${shown(figure, value)} in ${release}`}; target ${bound(figure, reach)}`;
}

function provenanceOf(saved: Saved): string {
  const { command, commit, changed, startedAt, node, processor, cores, loadBefore } = saved;
  const hint = isBusy(saved) ? ` **A hint, not a result: the machine was busy (load ${loadBefore}).**` : '';
  const version = versionOf(saved);
  const code = `commit ${commit}${changed ? ', **with uncommitted changes**' : ''}`;
  const build = version === undefined ? code : `Skerry ${version} (${code})`;
  return `Measured on ${startedAt.slice(0, 10)} with ${build} and Node.js ${node} on ${cores} cores (\`${processor}\`): \`${command}\`.${hint}`;
}

/** One page for each saved run. Plots are not redrawn: flame graphs need profiles, which are not committed. */
export function benchmarkPages(files: Files): Page[] {
  return files
    .list(directory)
    .filter((file) => file.endsWith('.json'))
    .map((file) => file.slice(0, -'.json'.length))
    .map((name) => ({
      path: `${directory}/${name}.md`,
      render: () => {
        const saved = load(files, name);
        return pageOf(reportOf(name, saved, files), saved, saved.systems);
      },
    }));
}

function load(files: Files, name: string): Saved {
  const text = files.read(`${directory}/${name}.json`);
  if (text === null) throw new Error(`${directory}/${name}.json does not exist`);
  return JSON.parse(text) as Saved;
}

function loadOptional(files: Files, name: string): Saved | null {
  return files.read(`${directory}/${name}.json`) === null ? null : load(files, name);
}

function loadFigures(files: Files): Saved<reports.FiguresData> {
  const saved = load(files, 'figures') as Saved<reports.FiguresData>;
  return { ...saved, figures: withBaselineVersion(withCurrentTargets(saved.figures), saved.systems) };
}

function reportOf(name: string, saved: Saved, files: Files): Results {
  if (name.startsWith('loads-')) return reports.loadsReport(name, saved as Saved<reports.LoadsData>, saved.systems);
  if (isExpiryExperiment(name)) return expiryReport(name, saved as Saved<ExpiryData>);
  if (name.startsWith('flame-')) {
    const { measurement } = saved as Saved<{ measurement: Measurement }>;
    return reports.flameReport(name.slice('flame-'.length), measurement, flameGraphsOf(name, files));
  }
  switch (name) {
    case 'figures':
      return reports.figuresReport(loadFigures(files), subtitleOf(saved), { isBrief: true });
    case 'fleet':
      return fleetReport(saved as Saved<FleetData>, { isBrief: true });
    case 'sizing':
      return {
        ...sizingReport(saved as Saved<SizingData>),
        page: '[Performance](../performance.md#sizing) has the tables.',
      };
    case 'paging':
      return pagingReport(saved as Saved<PagingData>);
    case 'regions':
      return regionsReport(withoutBaseline(saved as Saved<RegionsData>));
    case 'global':
      return globalReport(saved as Saved<GlobalData>);
    case 'sessions':
      return sessionsReport(saved as Saved<SessionsData>);
    case 'allocation':
      return reports.allocationReport((saved as Saved<{ allocations: Allocation[] }>).allocations);
    case 'ramp':
      return reports.rampReport((saved as Saved<{ ramps: Ramp[] }>).ramps, subtitleOf(saved));
    case 'start':
      return reports.startReport((saved as Saved<{ starts: Start[] }>).starts);
    case 'secure':
      return reports.secureReport((saved as Saved<{ results: Guarded[] }>).results);
    case 'scaling':
      return reports.scalingReport((saved as Saved<{ found: Throughput[] }>).found);
    case 'elections':
      return reports.electionsReport((saved as Saved<{ elections: Elections[] }>).elections, subtitleOf(saved));
    default:
      throw new Error(`no benchmark is named "${name}". Add it to infra/generate/benchmarks.ts.`);
  }
}

/** No target of many regions is relative to the previous release, so its rows stay in the JSON file. */
function withoutBaseline(data: RegionsData): RegionsData {
  const isOwn = ({ system }: { readonly system: string }): boolean => system === 'skerry';
  return { ...data, setups: data.setups.map((setup) => ({ ...setup, turns: setup.turns.filter(isOwn) })) };
}

/** The saved flame graphs of a run, in the order of the benchmark: the nodes, then the client. */
function flameGraphsOf(name: string, files: Files): Results['plots'] {
  const graphs = ['node-', 'client'].flatMap((part) =>
    files.list(directory).filter((file) => file.startsWith(`${name}-${part}`) && file.endsWith('.svg')),
  );
  return Object.fromEntries(
    graphs.map((file) => [file.slice(0, -'.svg'.length), files.read(`${directory}/${file}`) ?? '']),
  );
}
