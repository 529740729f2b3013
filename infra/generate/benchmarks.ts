import type { Allocation } from '../../test/bench/experiments/allocation.ts';
import type { Elections } from '../../test/bench/experiments/election.ts';
import type { Ramp } from '../../test/bench/experiments/ramp.ts';
import type { Guarded } from '../../test/bench/experiments/secure.ts';
import type { Start } from '../../test/bench/experiments/start.ts';
import {
  bound,
  measuredText,
  withBaselineVersion,
  type Figure,
  type FigureId,
  type Verdict,
} from '../../test/bench/figures.ts';
import { isBusy, type Circumstances } from '../../test/bench/lib/machine.ts';
import type { Measurement } from '../../test/bench/lib/measured-system.ts';
import { pageOf, subtitleOf, type Results, type SystemDescription } from '../../test/bench/lib/results.ts';
import * as reports from '../../test/bench/reports.ts';
import type { Throughput } from '../../test/bench/scaling/throughput.ts';
import type { Files, Page } from './page.ts';

const directory = 'docs/benchmarks';

/** The contents of a JSON file that `npm run bench -- --save` wrote. */
type Saved<Data = unknown> = Circumstances & { readonly systems: readonly SystemDescription[] } & Data;

/** Targets that repeated runs miss, so that one good run does not count as meeting them. `docs/performance.md` has the other runs. */
const unreliableTargets: ReadonlySet<FigureId> = new Set(['ramp-success']);

type PublishedVerdict = Verdict | 'unreliable';

function publishedVerdictOf({ id, verdict }: Figure): PublishedVerdict {
  return unreliableTargets.has(id) && (verdict === 'aim' || verdict === 'reach') ? 'unreliable' : verdict;
}

/** The README's headline figures: those that a reader who compares stores looks for first, whether good or bad. */
export function headlineFigures(files: Files): string {
  const saved = loadFigures(files);
  const ratio = (id: FigureId): string => {
    const value = saved.figures.find((figure) => figure.id === id)?.value ?? null;
    return value === null ? 'not measured against' : `${Number(value.toFixed(2))}×`;
  };
  const count = (verdict: PublishedVerdict): number =>
    saved.figures.filter((figure) => publishedVerdictOf(figure) === verdict).length;
  const unreliable = count('unreliable') === 0 ? '' : `, and meets ${count('unreliable')} more only in some runs`;
  return [
    `- Consistent write throughput (higher is better): ${ratio('set-vs-etcd')} etcd, ${ratio('set-vs-nats-always')} NATS KV with fsync.`,
    `- Consistent read throughput (higher is better): ${ratio('get-vs-etcd')} etcd.`,
    `- Quorum-less write throughput (higher is better): ${ratio('weak-set-vs-redis-always')} Redis with fsync.`,
    `- Local read throughput (higher is better): ${ratio('local-get-vs-redis')} Redis.`,
    `- Median latency of sequential writes (lower is better): ${ratio('single-set-latency-vs-etcd')} etcd.`,
    '',
    reports.methodOf(saved),
    `Skerry misses ${count('missed')} of its ${saved.figures.length} benchmark targets${unreliable}; [Performance](docs/performance.md) names them.`,
    '',
    provenanceOf(saved),
  ].join('\n');
}

/** The figures of the performance page, grouped by whether they meet their targets. */
export function targetLists(files: Files): string {
  const saved = loadFigures(files);
  const list = (title: string, ...verdicts: readonly PublishedVerdict[]): string[] => {
    const lines = saved.figures
      .filter((figure) => verdicts.includes(publishedVerdictOf(figure)))
      .map((figure) => {
        const result = figure.value === null ? figure.note : measuredText(figure);
        return `- ${figure.label}: ${result}; target ${bound(figure, figure.reach)}`;
      });
    return lines.length === 0 ? [] : [title, lines.join('\n')];
  };
  return [
    `${reports.methodOf(saved)}\nQuartiles are in parentheses.`,
    ...list('Targets met:', 'aim', 'reach'),
    ...list('Targets met only in some runs:', 'unreliable'),
    ...list('Targets missed:', 'missed'),
    ...list('Not measured:', 'not measured'),
    provenanceOf(saved),
  ].join('\n\n');
}

function provenanceOf(saved: Saved): string {
  const { command, commit, startedAt, processor, cores, loadBefore } = saved;
  const hint = isBusy(saved) ? ` **A hint, not a result: the machine was busy (load ${loadBefore}).**` : '';
  const version = saved.systems.find(({ id }) => id === 'skerry')?.version;
  const build = version === undefined ? `commit ${commit}` : `Skerry ${version} (commit ${commit})`;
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
  return { ...saved, figures: withBaselineVersion(saved.figures, saved.systems) };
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
