import type { Allocation } from '../../test/bench/experiments/allocation.ts';
import type { Elections } from '../../test/bench/experiments/election.ts';
import { pagingFigures, pagingReport, type PagingData } from '../../test/bench/experiments/paging.ts';
import type { Ramp } from '../../test/bench/experiments/ramp.ts';
import type { Guarded } from '../../test/bench/experiments/secure.ts';
import type { Start } from '../../test/bench/experiments/start.ts';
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
import { isBusy, type Circumstances } from '../../test/bench/lib/machine.ts';
import type { Measurement } from '../../test/bench/lib/measured-system.ts';
import { pageOf, subtitleOf, type Results, type SystemDescription } from '../../test/bench/lib/results.ts';
import type { RegionsData } from '../../test/bench/regions/measure.ts';
import { regionsFigures, regionsReport } from '../../test/bench/regions/report.ts';
import * as reports from '../../test/bench/reports.ts';
import type { Throughput } from '../../test/bench/scaling/throughput.ts';
import type { Files, Page } from './page.ts';

const directory = 'docs/benchmarks';

/** The contents of a JSON file that `npm run bench -- --save` wrote. */
type Saved<Data = unknown> = Circumstances & { readonly systems: readonly SystemDescription[] } & Data;

/** Targets that repeated runs miss, so that one good run does not count as meeting them. `docs/performance.md` has the other runs. */
const unreliableTargets: ReadonlySet<string> = new Set(['ramp-success']);

type PublishedVerdict = Verdict | 'unreliable';

function publishedVerdictOf({ id, verdict }: Figure<string>): PublishedVerdict {
  return unreliableTargets.has(id) && (verdict === 'aim' || verdict === 'reach') ? 'unreliable' : verdict;
}

/** A saved run that has targets. */
interface Run {
  /** Of its files in {@link directory}. */
  readonly name: 'fleet' | 'paging' | 'regions' | 'figures';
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
  const optional = (name: string): Saved | null =>
    files.read(`${directory}/${name}.json`) === null ? null : load(files, name);
  const fleet = optional('fleet') as Saved<FleetData> | null;
  const paging = optional('paging') as Saved<PagingData> | null;
  const regions = optional('regions') as Saved<RegionsData> | null;
  const quick = loadFigures(files);
  const runs: Run[] = [];
  if (fleet !== null)
    runs.push({ name: 'fleet', saved: fleet, figures: withBaselineVersion(fleetFigures(fleet), fleet.systems) });
  if (paging !== null) runs.push({ name: 'paging', saved: paging, figures: pagingFigures(paging) });
  if (regions !== null) runs.push({ name: 'regions', saved: regions, figures: regionsFigures(regions) });
  runs.push({ name: 'figures', saved: quick, figures: quick.figures });
  return { fleet, quick, runs };
}

const fleetHeadline = ['joinCpuMs', 'eventCpuUs', 'lastWatcherMs', 'idleCpuPercent'] as const;

function fleetSection(fleet: Saved<FleetData>): string[] {
  const table = fleetTable(fleet, { rows: fleetHeadline, systems: ['skerry', 'skerry-etcd', 'etcd'] });
  return [`${workloadOf(fleet)} ${legendOf(fleet)}`, table, provenanceOf(fleet)];
}

/** The README's headline figures: those that a reader who compares stores looks for first, whether good or bad. */
export function headlineFigures(files: Files): string {
  const { fleet, quick, runs } = loadPublished(files);
  const figures = runs.flatMap((run) => run.figures);
  const ratios = (...parts: readonly (readonly [id: FigureId, peer: string])[]): string =>
    parts
      .flatMap(([id, peer]) => {
        const value = quick.figures.find((figure) => figure.id === id)?.value ?? null;
        return value === null ? [] : [`${Number(value.toFixed(2))}× ${peer}`];
      })
      .join(', ') || 'not measured';
  const verdicts = figures.filter(({ reach }) => reach !== null).map(publishedVerdictOf);
  const count = (wanted: PublishedVerdict): number => verdicts.filter((verdict) => verdict === wanted).length;
  const unreliable = count('unreliable') === 0 ? '' : `, and meets ${count('unreliable')} more only in some runs`;
  const measured = verdicts.length - count('not measured');
  const throughput = [
    `- Consistent writes: ${ratios(['set-vs-etcd', 'etcd'], ['set-vs-nats-always', 'NATS KV with fsync'])}. Through the etcd port: ${ratios(['etcd-port-set-vs-etcd', 'etcd'])}.`,
    `- Consistent reads: ${ratios(['get-vs-etcd', 'etcd'])}. Through the etcd port: ${ratios(['etcd-port-get-vs-etcd', 'etcd'])}.`,
    `- Quorum-less writes: ${ratios(['weak-set-vs-redis-always', 'Redis with fsync'])}. Local reads: ${ratios(['local-get-vs-redis', 'Redis'])}.`,
  ];
  return [
    ...(fleet === null ? [] : fleetSection(fleet)),
    'Throughput at saturation, through the native protocol unless stated otherwise (higher is better):',
    throughput.join('\n'),
    `Sequential writes have a median latency of ${ratios(['single-set-latency-vs-etcd', 'etcd'])} (lower is better).\n${reports.methodOf(quick)}`,
    provenanceOf(quick),
    `Skerry misses ${count('missed')} of ${measured} measured benchmark targets${unreliable}; [Performance](docs/performance.md) names them.`,
  ].join('\n\n');
}

const introductions: Readonly<Record<Run['name'], string>> = {
  fleet:
    '## A fleet\n\n[These results](benchmarks/fleet.md) compare the cost of many instances that load and watch a prefix.',
  paging:
    '## The etcd API\n\n[These results](benchmarks/paging.md) compare ranges and paging with etcd. The next section covers throughput.',
  regions:
    '## Many regions\n\n[These results](benchmarks/regions.md) show what idle regions cost as their number grows, and how long a write takes to reach all of them.',
  figures:
    '## Throughput and latency\n\n[These results](benchmarks/figures.md) compare the native protocol and the etcd port with etcd, NATS KV, Redis and an earlier release.',
};

/** The generated sections of the performance page. Each links to the figures of one run, and repeats only the targets that it did not meet. */
export function performanceSections(files: Files): string {
  const { quick, runs } = loadPublished(files);
  const warning = reports.clientWarningOf(quick);
  return [...runs.flatMap(summaryOf), ...(warning === null ? [] : [warning])].join('\n\n');
}

function summaryOf({ name, saved, figures }: Run): string[] {
  const targets = figures.filter(({ reach }) => reach !== null);
  const having = (...verdicts: readonly PublishedVerdict[]): Figure<string>[] =>
    targets.filter((figure) => verdicts.includes(publishedVerdictOf(figure)));
  const list = (title: string, verdict: PublishedVerdict): string[] =>
    having(verdict).length === 0 ? [] : [title, having(verdict).map(lineOf).join('\n')];
  return [
    `${introductions[name]}\nSkerry meets ${having('aim', 'reach').length} of ${targets.length} targets.`,
    ...list('Targets missed:', 'missed'),
    ...list('Targets met only in some runs:', 'unreliable'),
    ...list('Not measured:', 'not measured'),
    // The linked page has the provenance. A doubtful run shows it here too, for its warning.
    ...(saved.changed || isBusy(saved) ? [provenanceOf(saved)] : []),
  ];
}

function lineOf(figure: Figure<string>): string {
  const { label, value, note, reach } = figure;
  return `- ${label}: ${value === null ? note : shown(figure, value)}; target ${bound(figure, reach)}`;
}

function provenanceOf(saved: Saved): string {
  const { command, commit, changed, startedAt, processor, cores, loadBefore } = saved;
  const hint = isBusy(saved) ? ` **A hint, not a result: the machine was busy (load ${loadBefore}).**` : '';
  const version = saved.systems.find(({ id }) => id.startsWith('skerry'))?.version;
  const code = `commit ${commit}${changed ? ', **with uncommitted changes**' : ''}`;
  const build = version === undefined ? code : `Skerry ${version} (${code})`;
  return `Measured on ${startedAt.slice(0, 10)} with ${build} on ${cores} cores (\`${processor}\`): \`${command}\`.${hint}`;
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

function loadFigures(files: Files): Saved<reports.FiguresData> {
  const saved = load(files, 'figures') as Saved<reports.FiguresData>;
  return { ...saved, figures: withBaselineVersion(withCurrentTargets(saved.figures), saved.systems) };
}

function reportOf(name: string, saved: Saved, files: Files): Results {
  if (name.startsWith('loads-')) return reports.loadsReport(name, saved as Saved<reports.LoadsData>, saved.systems);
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
