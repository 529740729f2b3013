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
import { fleetFigures, fleetReport, fleetTable, legendOf, workloadOf } from '../../test/bench/fleet/report.ts';
import { runsOf, type ScenarioRecord } from '../../test/bench/fleet/records.ts';
import type { ScenarioName } from '../../test/bench/fleet/scenarios.ts';
import { isBusy, type Circumstances } from '../../test/bench/lib/machine.ts';
import type { Measurement } from '../../test/bench/lib/measured-system.ts';
import { pageOf, subtitleOf, type Results, type SystemDescription } from '../../test/bench/lib/results.ts';
import type { RegionsData } from '../../test/bench/regions/measure.ts';
import { regionsFigures, regionsReport } from '../../test/bench/regions/report.ts';
import * as reports from '../../test/bench/reports.ts';
import type { Throughput } from '../../test/bench/scaling/throughput.ts';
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
  if (fleet !== null)
    runs.push({ name: 'fleet', saved: fleet, figures: withBaselineVersion(fleetFigures(fleet), fleet.systems) });
  if (paging !== null) runs.push({ name: 'paging', saved: paging, figures: pagingFigures(paging) });
  if (regions !== null) runs.push({ name: 'regions', saved: regions, figures: regionsFigures(regions) });
  if (global !== null) runs.push({ name: 'global', saved: global, figures: globalFigures(global) });
  runs.push({ name: 'figures', saved: quick, figures: quick.figures });
  return { fleet, quick, runs };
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

/** The figures that a reader who compares stores looks for first, whether good or bad. */
const headlineComparisons: readonly Comparison[] = [
  writes,
  writesVsNats,
  etcdApiWrites,
  reads,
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
  return systems.find(({ id }) => id.startsWith('skerry'))?.version;
}

/** Leaves out a comparison that was not measured. */
function comparisonTable(comparisons: readonly Comparison[], figures: readonly Figure<string>[]): string {
  const rows = comparisons.flatMap(({ id, measure, peer, peerId }) => {
    const figure = figures.find((candidate) => candidate.id === id);
    if (figure === undefined || figure.value === null) return [];
    const ours = shown(figure, figure.value);
    if (peerId === undefined) return [`| ${measure} | ${ours} ${peer} | ${outcomeOf(figure.value, figure)} |`];
    const theirs = figures.find((candidate) => candidate.id === peerId)?.value ?? null;
    if (theirs === null) return [];
    return [`| ${measure} | ${ours}; ${peer} ${shown(figure, theirs)} | ${outcomeOf(figure.value / theirs, figure)} |`];
  });
  return ['| Measure | Skerry | Result |', '| --- | --- | --- |', ...rows].join('\n');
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

function sessionsRow(sessions: SessionsData | null): string[] {
  const [ours, redis] = ['skerry', 'redis-always'].map((id) => sessions?.results.find(({ system }) => system === id));
  if (ours === undefined || redis === undefined) return [];
  const ratio = ours.cpuUs / redis.cpuUs;
  const outcome = outcomeOf(ratio, { lowerIsBetter: true });
  return [`| Server CPU per session, two regions | ${ratio.toFixed(1)}× Redis with a replica | ${outcome} |`];
}

/** The README's section: one table, and a link to the performance page. */
export function headlineFigures(files: Files): string {
  const { fleet, quick, runs } = loadPublished(files);
  const figures = runs.flatMap((run) => run.figures);
  const records = (fleet?.records ?? []).filter(({ setup }) => headlineScenarios.includes(setup.scenario));
  const sessions = loadOptional(files, 'sessions') as Saved<SessionsData> | null;
  const saved = [quick, fleet, sessions].filter((run) => run !== null);
  return [
    [comparisonTable(headlineComparisons, figures), ...sessionsRow(sessions)].join('\n'),
    `Measured with ${buildsOf(saved, records)}.\n` +
      `All processes shared one machine with ${quick.cores} cores. [Performance](docs/performance.md) has the workloads, the commands and more figures.`,
    ...clientWarningsOf(quick),
    ...saved.flatMap(doubtsAbout),
    ...doubtsAboutScenarios(records),
  ].join('\n\n');
}

/** The generated sections of the performance page. They have measurements only; {@link targetSections} has the targets. */
export function performanceSections(files: Files): string {
  const { fleet, quick, runs } = loadPublished(files);
  const elections = loadOptional(files, 'elections') as Saved<{ elections: Elections[] }> | null;
  const sessions = loadOptional(files, 'sessions') as Saved<SessionsData> | null;
  const linkTo = (name: Run['name'], text: string): string[] =>
    runs
      .filter((run) => run.name === name)
      .flatMap(({ saved }) => [
        `## ${titles[name]}`,
        `${text} They were measured with Skerry ${versionOf(saved)}.`,
        ...doubtsAbout(saved),
      ]);
  return [
    ...(sessions === null ? [] : sessionsSection(sessions)),
    ...(fleet === null ? [] : fleetSection(fleet)),
    ...throughputSection(quick),
    ...linkTo('paging', '[These results](benchmarks/paging.md) compare ranges and paging with etcd.'),
    ...linkTo(
      'regions',
      '[These results](benchmarks/regions.md) show what idle regions cost as their number grows, and how long a write takes to reach all of them.',
    ),
    ...linkTo('global', '[These results](benchmarks/global.md) show their latency, throughput and failover.'),
    ...(elections === null ? [] : electionSection(elections)),
  ].join('\n\n');
}

const titles: Readonly<Record<Run['name'], string>> = {
  fleet: 'A fleet',
  paging: 'The etcd API',
  regions: 'Many regions',
  global: 'Global calls',
  figures: 'Throughput and latency',
};

function sessionsSection(saved: Saved<SessionsData>): string[] {
  return [
    `## ${sessionsTitle}`,
    sessionsSummary(saved),
    `${provenanceOf(saved)} See the [method](benchmarks/sessions.md).`,
  ];
}

const fleetRows = ['joinCpuMs', 'eventCpuUs', 'lastWatcherMs'] as const;

function fleetSection(fleet: Saved<FleetData>): string[] {
  return [
    `## ${titles.fleet}`,
    `${workloadOf(fleet)} ${legendOf(fleet)}`,
    fleetTable(fleet, { rows: fleetRows, systems: ['skerry', 'skerry-etcd', 'etcd'] }),
    `${provenanceOf(fleet)} The [full results](benchmarks/fleet.md) also cover instances with leases, pauses and CPU quotas.`,
  ];
}

/** The scenarios of a fleet may come from several runs, which the full results list. */
function doubtsAboutScenarios(records: readonly ScenarioRecord[]): string[] {
  return runsOf(records).some((run) => run.changed || isBusy(run))
    ? ['**Some figures of registered instances are hints: the machine was busy, or the code had uncommitted changes.**']
    : [];
}

function throughputSection(quick: Published['quick']): string[] {
  return [
    `## ${titles.figures}`,
    reports.methodOf(quick),
    comparisonTable(throughputComparisons, quick.figures),
    `${provenanceOf(quick)} See the [full results](benchmarks/figures.md).`,
  ];
}

function electionSection(saved: Saved<{ elections: Elections[] }>): string[] {
  const { plots, isTimed } = reports.electionsReport(saved.elections, subtitleOf(saved));
  const image = (name: string, text: string): string[] => (name in plots ? [`![${text}](benchmarks/${name}.svg)`] : []);
  return [
    '## Elections',
    'The leader of five nodes crashes. The plots show how long the election takes and how many packets it needs, for several ranges of election timeouts.\n' +
      'The trials are simulated, with 2 to 7 ms of network delay, except for the curve of real processes. Those notice a killed leader sooner, because its connections close.\n' +
      'The [full results](benchmarks/elections.md) compare them with Raft without pre-vote.',
    ...image('elections-skerry', 'The time from the crash of a leader to a new leader'),
    ...image('elections-packets-skerry', 'The packets that an election needs'),
    ...(isTimed ? doubtsAbout(saved) : []),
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
  return [
    `## ${titles[name]}`,
    `Skerry meets ${having('aim', 'reach').length} of ${targets.length} targets in [these results](../benchmarks/${name}.md).`,
    ...list('Targets missed:', 'missed'),
    ...list('Targets met only in some runs:', 'unreliable'),
    ...list('Not measured:', 'not measured'),
    ...doubtsAbout(saved),
  ];
}

function lineOf(figure: Figure<string>): string {
  const { label, value, note, reach } = figure;
  return `- ${label}: ${value === null ? note : shown(figure, value)}; target ${bound(figure, reach)}`;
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
      return reports.figuresReport(loadFigures(files), subtitleOf(saved));
    case 'fleet':
      return fleetReport(saved as Saved<FleetData>);
    case 'paging':
      return pagingReport(saved as Saved<PagingData>);
    case 'regions':
      return regionsReport(saved as Saved<RegionsData>);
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

/** The saved flame graphs of a run, in the order of the benchmark: the nodes, then the client. */
function flameGraphsOf(name: string, files: Files): Results['plots'] {
  const graphs = ['node-', 'client'].flatMap((part) =>
    files.list(directory).filter((file) => file.startsWith(`${name}-${part}`) && file.endsWith('.svg')),
  );
  return Object.fromEntries(
    graphs.map((file) => [file.slice(0, -'.svg'.length), files.read(`${directory}/${file}`) ?? '']),
  );
}
