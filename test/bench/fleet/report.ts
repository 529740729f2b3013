import { figureSections, judged, type Figure, type FigureKind, type Finding } from '../figures.ts';
import type { Results } from '../lib/results.ts';
import { sum } from '../lib/statistics.ts';
import { textTable } from '../lib/table.ts';
import { medianText, ratioByRound, systemName, systemsOf, valuesByRound, type Turn } from '../lib/turns.ts';
import type { FleetData, FleetResult } from './measure.ts';
import { scenarioFigures, scenarioProblems, scenarioSections } from './scenario-report.ts';

// These functions are pure, so `npm run generate` can apply them to saved data.

const metrics = {
  joinCpuMs: 'server CPU per joining instance, ms',
  eventCpuUs: 'server CPU per delivered event, µs',
  lastWatcherMs: 'median time from a write to the last watcher, ms',
  memoryKB: 'server memory per instance, KB',
  joinSeconds: 'time until all instances have joined, s',
  clientJoinCpuMs: 'client CPU per joining instance, ms',
  clientEventCpuUs: 'client CPU per delivered event, µs',
} as const;

type FleetMetric = keyof typeof metrics;

const allMetrics = Object.keys(metrics) as FleetMetric[];
const briefMetrics = allMetrics.filter((metric) => !metric.startsWith('client'));

interface Target {
  readonly metric: FleetMetric;
  readonly system: string;
  readonly reach: number | null;
  readonly aim: number;
}

const targets: Readonly<Record<string, Target>> = {
  'join-native': { metric: 'joinCpuMs', system: 'skerry', reach: 1.3, aim: 0.9 },
  'join-etcd-port': { metric: 'joinCpuMs', system: 'skerry-etcd', reach: 1.3, aim: 0.8 },
  'event-native': { metric: 'eventCpuUs', system: 'skerry', reach: 0.7, aim: 0.4 },
  'event-etcd-port': { metric: 'eventCpuUs', system: 'skerry-etcd', reach: 0.9, aim: 0.5 },
  'last-watcher-etcd-port': { metric: 'lastWatcherMs', system: 'skerry-etcd', reach: 1, aim: 0.7 },
};

const failureKind: FigureKind = {
  label: 'failed calls and missed events of Skerry',
  reach: 0,
  aim: 0,
  unit: 'count',
  lowerIsBetter: true,
};

export function fleetFigures(data: FleetData): Figure<string>[] {
  return [...watcherFigures(data), ...scenarioFigures(data.records ?? [])];
}

function watcherFigures(data: FleetData): Figure<string>[] {
  const ratios = Object.entries(targets).map(([id, { metric, system, reach, aim }]) => {
    const name = `${metrics[metric].replace(/, [^,]+$/, '')} (${systemName(system).replace('Skerry, ', '')})`;
    const label = `${name}, relative to etcd`;
    const kind: FigureKind = { label, reach, aim, unit: 'ratio', lowerIsBetter: true };
    return judged(id, kind, ratioOf(data, metric, [system, 'etcd']));
  });
  const own = data.turns.filter(isOwn);
  const failures = own.length === 0 ? { value: null, note: 'not requested' } : { value: sum(own.map(failuresOf)) };
  return [...ratios, judged('failures', failureKind, failures)];
}

/** A turn with a failure has no ratio, because the two systems did not do the same work. */
function ratioOf({ turns }: FleetData, metric: FleetMetric, [system, peer]: readonly [string, string]): Finding {
  const clean = turns.filter((turn) => failuresOf(turn) === 0);
  const valuesOf = (id: string): Map<number, number> => valuesByRound(clean, id, (result) => result[metric]);
  const finding = ratioByRound(valuesOf(system), valuesOf(peer));
  const failing = turns.some((turn) => [system, peer].includes(turn.system) && failuresOf(turn) > 0);
  return failing ? { ...finding, note: `${finding.note}; rounds with failures are excluded` } : finding;
}

function isOwn({ system }: Turn<FleetResult>): boolean {
  return system.startsWith('skerry');
}

function failuresOf(turn: Turn<FleetResult>): number {
  return 'error' in turn ? 1 : turn.result.failed + turn.result.missed;
}

export function workloadOf({ load }: FleetData): string {
  const [instances, starting] = [load.instances, load.starting].map((count) => count.toLocaleString('en'));
  return (
    `${instances} instances connect to ${load.nodes} nodes, ${starting} at a time. Each loads ${load.keys} values of ` +
    `${load.valueBytes} bytes and watches their prefix.\nThen ${load.writes} single writes follow.`
  );
}

function legendOf({ rounds }: FleetData): string {
  return `Lower is better. Each figure is the median of ${rounds} ${rounds === 1 ? 'round' : 'rounds'}, with its ratio to etcd in parentheses.`;
}

/** The last row counts the failures of all rounds. */
function fleetTable(data: FleetData, rows: readonly FleetMetric[]): string {
  const shown = systemsOf(data.turns);
  const cell = (metric: FleetMetric, system: string): string => {
    const median = medianText(valuesByRound(data.turns, system, (result) => result[metric]));
    const ratio = system === 'etcd' ? null : ratioOf(data, metric, [system, 'etcd']).value;
    return ratio === null ? median : `${median} (${ratio.toFixed(2)}×)`;
  };
  const failures = shown.map((id) => sum(data.turns.filter(({ system }) => system === id).map(failuresOf)));
  return textTable(
    ['figure', ...shown.map(systemName)],
    [
      ...rows.map((metric) => [metrics[metric], ...shown.map((system) => cell(metric, system))]),
      ['failed calls and missed events', ...failures.map((count) => count.toLocaleString('en'))],
    ],
  );
}

function failureLines(turns: FleetData['turns']): string[] {
  return turns
    .filter((turn) => failuresOf(turn) > 0)
    .map((turn) => {
      const place = `${systemName(turn.system)}, round ${turn.round}`;
      if ('error' in turn) return `${place}: \`${turn.error}\``;
      const { joined, failed, missed, firstError } = turn.result;
      return `${place}: ${joined} instances joined, ${failed} calls failed, ${missed} events were missed: \`${firstError}\``;
    });
}

function watcherSections(data: FleetData, rows: readonly FleetMetric[]): string[] {
  const failures = failureLines(data.turns).map((line) => `- ${line}`);
  return [
    `${workloadOf(data)} ${legendOf(data)}`,
    fleetTable(data, rows),
    figureSections(watcherFigures(data)),
    ...(failures.length === 0 ? [] : ['## Failures', failures.join('\n')]),
  ];
}

export function fleetReport({ load, rounds, turns, records = [] }: FleetData, { isBrief = false } = {}): Results {
  const data = { load, rounds, turns, records };
  const watchers = turns.length === 0 ? [] : watcherSections(data, isBrief ? briefMetrics : allMetrics);
  const page = [...watchers, ...scenarioSections(records, { isBrief })].join('\n\n');
  const problems = [...failureLines(turns.filter(isOwn)), ...scenarioProblems(records)];
  const figures = fleetFigures(data);
  const heading = { name: 'fleet', title: 'A fleet', isTimed: true, hasEarlierFigures: records.length > 0 };
  return { ...heading, page, plots: {}, data: { ...data, figures }, problems };
}
