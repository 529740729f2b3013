import { allocationTables, type Allocation } from './experiments/allocation.ts';
import type { Elections } from './experiments/election.ts';
import { electionPlots, electionTable, rampPlots, rampTable } from './experiments/plots.ts';
import type { Ramp } from './experiments/ramp.ts';
import { secureLines, type Guarded } from './experiments/secure.ts';
import { startTable, type Start } from './experiments/start.ts';
import { figureSections, withBaselineVersion, type Figure } from './figures.ts';
import { bottleneckLegend, shortBottleneck } from './lib/bottleneck.ts';
import type { Measurement } from './lib/measured-system.ts';
import { runLineOf, subtitleOf, type Results, type SystemDescription } from './lib/results.ts';
import { describe, describeCpu, type Series } from './lib/rounds.ts';
import { textTable } from './lib/table.ts';
import { matrixTable, type MatrixResult } from './matrix.ts';
import { scalingPlot, scalingTable } from './scaling/measure.ts';
import type { Throughput } from './scaling/throughput.ts';

// These functions turn measured data into a page. They are pure, so `npm run generate` can apply them to saved data.

export interface FiguresData {
  readonly figures: readonly Figure[];
  readonly method: { readonly rounds: number; readonly seconds: number };
  readonly series: Readonly<Record<string, readonly Series[]>>;
  readonly ramps: readonly Ramp[];
  readonly systems: readonly SystemDescription[];
}

/** A figure of the ramp, if that comes from an earlier run. */
export function earlierRampOf({ figures }: Pick<FiguresData, 'figures'>): Figure | undefined {
  return figures.find(({ id, run }) => id.startsWith('ramp-') && run !== undefined);
}

/** The published page is brief: it leaves out the CPU time of each process, which the JSON file still has. */
export function figuresReport(data: FiguresData, subtitle: string, { isBrief = false } = {}): Results {
  const { series, ramps } = data;
  const hasRates = Object.keys(series).length > 0;
  const figures = hasRates ? data.figures.map(withoutRates) : data.figures;
  const earlierRuns = new Set(figures.flatMap(({ run }) => (run === undefined ? [] : runLineOf(run))));
  const { run: rampRun, release: rampRelease } = earlierRampOf(data) ?? {};
  const rampTitle = `## Load ramp on five nodes${rampRelease === undefined ? '' : ` (Skerry ${rampRelease})`}`;
  const page = [
    methodOf(data),
    'Higher is better for throughput and goodput, and lower for all other figures. Quartiles are in parentheses.',
    figureSections(withBaselineVersion(figures, data.systems)),
    ...(earlierRuns.size === 0 ? [] : ['The figures that name a release come from:', [...earlierRuns].join('\n')]),
    ...(hasRates ? ['## Rates', ...(isBrief ? [] : [bottleneckLegend]), seriesTable(series, isBrief)] : []),
    ...(ramps.length === 0 ? [] : [rampTitle, rampTable(ramps)]),
  ].join('\n\n');
  const rampSubtitle = rampRun === undefined ? subtitle : subtitleOf(rampRun);
  const plots = Object.entries(ramps.length === 0 ? {} : rampPlots(ramps, rampSubtitle));
  const named = Object.fromEntries(plots.map(([name, svg]) => [`figures-${name}`, svg]));
  const [title, hasEarlierFigures] = ['Throughput and latency', earlierRuns.size > 0];
  return { name: 'figures', title, page, plots: named, isTimed: true, hasEarlierFigures, data };
}

/** Drops a note that has only the rates or latencies of the two sides, because the table of rates lists them. */
function withoutRates(figure: Figure): Figure {
  const isRate = (part: string): boolean => /^[\w-]+ (?:\d+\/s|[\d.]+ ms)$/.test(part);
  return figure.note.split('; ').every(isRate) ? { ...figure, note: '' } : figure;
}

function peersOf(systems: FiguresData['systems']): SystemDescription[] {
  return systems.filter(({ id }) => id === 'etcd' || id === 'nats-always');
}

/** The warning that must accompany the figures wherever they appear, or null if the comparison was fair. */
export function clientWarningOf({ systems }: Pick<FiguresData, 'systems'>): string | null {
  return peersOf(systems).every(({ client }) => client === 'Go')
    ? null
    : '**These figures flatter Skerry: etcd and NATS were driven through their Node clients, which limit their throughput.**';
}

export function methodOf({ method, systems }: Pick<FiguresData, 'method' | 'systems'>): string {
  const clients =
    clientWarningOf({ systems }) ?? 'etcd and NATS are driven through their Go clients, and Redis through ioredis.';
  return [
    `All systems share one machine and take turns in windows of ${method.seconds} s. A ratio is the median of ${method.rounds} rounds.`,
    'Unless stated otherwise, the load is 256 calls in flight on three nodes, with 10,000 keys and 256-byte values.',
    ...(peersOf(systems).length === 0 ? [] : [clients]),
  ].join('\n');
}

function seriesTable(byLoad: FiguresData['series'], isBrief: boolean): string {
  const header = ['load', 'system', 'calls/s', 'p50 ms', 'p99 ms', 'CPU µs per call (client + servers)', 'CPU use'];
  const rows = Object.entries(byLoad).flatMap(([load, series]) =>
    series.map(({ system, perSecond, p50Ms, p99Ms, rounds, bottleneck }) => [
      load.replace(/-256$/, '').replace(/-(\d+)$/, ', $1 in flight'),
      system,
      Math.round(perSecond.median).toLocaleString('en'),
      p50Ms.median.toFixed(2),
      p99Ms.median.toFixed(2),
      describeCpu(rounds),
      shortBottleneck(bottleneck),
    ]),
  );
  const columnsOf = (row: string[]): string[] => (isBrief ? row.slice(0, -2) : row);
  return textTable(columnsOf(header), rows.map(columnsOf));
}

export interface LoadsData {
  readonly results: readonly MatrixResult[];
  readonly leftOut: readonly string[];
}

export function loadsReport(name: string, data: LoadsData, systems: readonly SystemDescription[]): Results {
  const { results, leftOut } = data;
  const absent =
    leftOut.length === 0 ? '' : `\n\nSkipped (for lack of time, unless a reason is given): ${leftOut.join('; ')}.`;
  const title = `Loads: ${name.replace('loads-', '').replaceAll('-', ' ')}`;
  return { name, title, page: `${matrixTable(results, systems)}${absent}`, plots: {}, isTimed: true, data };
}

export function allocationReport(allocations: readonly Allocation[]): Results {
  const [title, page] = ['Heap allocated per call', allocationTables(allocations)];
  return { name: 'allocation', title, page, plots: {}, isTimed: false, data: { allocations } };
}

export function flameReport(workload: string, measurement: Measurement, plots: Results['plots']): Results {
  return {
    name: `flame-${workload}`,
    title: `CPU flame graphs: ${workload}`,
    page: `${describe(measurement)}\n\nThe graphs cover the whole life of each process, include the profiler's overhead and exclude idle time.`,
    plots,
    isTimed: true,
    data: { measurement },
  };
}

export function rampReport(ramps: readonly Ramp[], subtitle: string): Results {
  const plots = rampPlots(ramps, subtitle);
  return {
    name: 'ramp',
    title: 'Load ramp on five nodes',
    page: rampTable(ramps),
    plots,
    isTimed: true,
    data: { ramps },
  };
}

export function startReport(starts: readonly Start[]): Results {
  const title = 'Throughput after startup';
  return { name: 'start', title, page: startTable(starts), plots: {}, isTimed: true, data: { starts } };
}

export function secureReport(results: readonly Guarded[]): Results {
  const title = 'Overhead of TLS and access rules';
  return { name: 'secure', title, page: secureLines(results), plots: {}, isTimed: true, data: { results } };
}

export function scalingReport(found: readonly Throughput[]): Results {
  const plots = { scaling: scalingPlot(found) };
  return {
    name: 'scaling',
    title: 'Scaling out',
    page: scalingTable(found),
    plots,
    isTimed: false,
    data: { found },
  };
}

export function electionsReport(elections: readonly Elections[], subtitle: string): Results {
  // Messages are counted only under virtual time.
  const isTimed = elections.some(({ messages }) => messages === null);
  const plots = electionPlots(elections, subtitle);
  return { name: 'elections', title: 'Elections', page: electionTable(elections), plots, isTimed, data: { elections } };
}
