import { compareNames, fewRegionsMax } from '@skerry/diagnosis';

/** The fields of a node's `/admin/history` sample that the console reads. Totals count from the node's start. */
export interface Sample {
  readonly atMs: number;
  readonly requests: Readonly<Record<string, number>>;
  readonly latencies: Readonly<Record<string, { readonly medianMs: number; readonly highMs: number }>>;
  /** This total survives a restart. Null means unknown. */
  readonly settled: number | null;
  readonly pending: number;
  readonly conflicts: number;
  readonly errors: Readonly<Record<string, number>>;
  readonly elections: number;
  readonly unconfirmed: Readonly<Record<string, { readonly writes: number | null; readonly seconds: number | null }>>;
  readonly disk: { readonly writtenBytes: number; readonly lastSyncMs: number; readonly usedBytes: number };
}

export interface NodeHistory {
  readonly node: string;
  readonly region: string;
  readonly samples: readonly Sample[];
}

/** One line of a chart. A null value means that there is no data for that step. */
export interface Series {
  readonly label: string;
  readonly values: readonly (number | null)[];
}

export interface ChartData {
  /** Evenly spaced Unix times, in seconds. */
  readonly times: readonly number[];
  readonly series: readonly Series[];
  /** How many further series were left out, because their peaks are lower. */
  readonly omitted: number;
}

const stepMs = 5_000;
const steps = 180;
/**
 * A chart with more than `seriesMax` series shows only the `highestSeries` with the highest peaks, one for each colour.
 */
const seriesMax = 12;
const highestSeries = 8;

/** The chart's names for protocol operations. All others count as "other". */
const calls: Readonly<Record<string, string>> = {
  get: 'get',
  read: 'get',
  set: 'set',
  update: 'set',
  delete: 'delete',
  swap: 'swap',
  txn: 'transaction',
  list: 'list',
  watch: 'watch',
};

interface Look {
  readonly sample: Sample;
  /** Null for the node's first sample. */
  readonly previous: Sample | null;
  readonly from: NodeHistory;
}

type Of = (look: Look) => Iterable<readonly [label: string, value: number | null]>;

/** The newest value of a series, or null if it is unknown. The sample of the current step may not have arrived yet. */
export function latestOf({ values }: Series): number | null {
  return values.slice(-3).findLast((value) => value !== null) ?? null;
}

/** Builds a chart of the 15 minutes before `nowMs`. `join` combines the values of several nodes. */
function chart(
  nodes: readonly NodeHistory[],
  nowMs: number,
  { of, join }: { readonly of: Of; readonly join: (a: number, b: number) => number },
): ChartData {
  const last = Math.floor(nowMs / stepMs);
  const lines = new Map<string, (number | null)[]>();
  for (const from of nodes) {
    from.samples.forEach((sample, i) => {
      const at = Math.floor(sample.atMs / stepMs) - last + steps - 1;
      if (at < 0 || at >= steps) return;
      for (const [label, value] of of({ sample, previous: from.samples[i - 1] ?? null, from })) {
        const line = lines.get(label) ?? Array.from<null>({ length: steps }).fill(null);
        const there = line[at] ?? null;
        line[at] = there === null || value === null ? (there ?? value) : join(there, value);
        lines.set(label, line);
      }
    });
  }
  const all = Array.from(lines, ([label, values]) => ({
    label,
    values,
    peak: Math.max(...values.map((value) => value ?? 0)),
  }));
  const shown = all.length <= seriesMax ? all : all.toSorted((a, b) => b.peak - a.peak).slice(0, highestSeries);
  return {
    omitted: all.length - shown.length,
    times: Array.from({ length: steps }, (_, i) => ((last - steps + 1 + i) * stepMs) / 1_000),
    series: shown.map(({ label, values }) => ({ label, values })).toSorted((a, b) => compareNames(a.label, b.label)),
  };
}

const sum = (a: number, b: number): number => a + b;

/** How much a total grew. A restarted node counts from 0. */
function growth(now: number, before: number): number {
  return now >= before ? now - before : now;
}

/** The samples around a restart can be only milliseconds apart, and their rates are then added up in one step. */
function rate(now: number, before: number, [sample, previous]: readonly [Sample, Sample]): number {
  return growth(now, before) / (Math.max(stepMs, sample.atMs - previous.atMs) / 1_000);
}

export function callsPerSecond(nodes: readonly NodeHistory[], nowMs: number): ChartData {
  const of: Of = function* ({ sample, previous }) {
    if (previous === null) return;
    const rates = new Map<string, number>();
    for (const [operation, count] of Object.entries(sample.requests)) {
      const label = calls[operation] ?? 'other';
      rates.set(label, (rates.get(label) ?? 0) + rate(count, previous.requests[operation] ?? 0, [sample, previous]));
    }
    yield* rates;
  };
  return chart(nodes, nowMs, { of, join: sum });
}

/** The p99 latency of each kind of call, on the slowest node. */
export function slowCalls(nodes: readonly NodeHistory[], nowMs: number): ChartData {
  const of: Of = ({ sample }) => Object.entries(sample.latencies).map(([kind, { highMs }]) => [kind, highMs] as const);
  return chart(nodes, nowMs, { of, join: Math.max });
}

/** Error responses per second, by code. */
export function errorsPerSecond(nodes: readonly NodeHistory[], nowMs: number): ChartData {
  const of: Of = ({ sample, previous }) => {
    if (previous === null) return [];
    const rates = Object.entries(sample.errors).map(
      ([code, count]) => [code, rate(count, previous.errors[code] ?? 0, [sample, previous])] as const,
    );
    return [['all errors', rates.reduce((total, [, value]) => total + value, 0)], ...rates];
  };
  return chart(nodes, nowMs, { of, join: sum });
}

/** Leader elections in each step, by region. */
export function elections(nodes: readonly NodeHistory[], nowMs: number): ChartData {
  const of: Of = ({ sample, previous, from }) =>
    previous === null ? [] : [[from.region, growth(sample.elections, previous.elections)]];
  return chart(nodes, nowMs, { of, join: sum });
}

/**
 * Charts the number of unconfirmed writes, or the age of the oldest, by pair of regions. With many regions, each source
 * shows only its slowest destination.
 */
export function unconfirmed(figure: 'writes' | 'seconds'): (nodes: readonly NodeHistory[], nowMs: number) => ChartData {
  return (nodes, nowMs) => {
    const isByPair = new Set(nodes.map(({ region }) => region)).size <= fewRegionsMax;
    const of: Of = ({ sample, from }) =>
      Object.entries(sample.unconfirmed).map(
        ([to, figures]) => [`${from.region} → ${isByPair ? to : 'slowest'}`, figures[figure]] as const,
      );
    return chart(nodes, nowMs, { of, join: Math.max });
  };
}

/** Quorum-less writes that were settled, and those that are pending. */
export function promotions(nodes: readonly NodeHistory[], nowMs: number): ChartData {
  const of: Of = function* ({ sample, previous }) {
    yield ['pending', sample.pending];
    if (sample.settled === null || previous?.settled == null) return;
    // The total falls when the node gives up a replica.
    yield [
      'settled per second',
      rate(Math.max(sample.settled, previous.settled), previous.settled, [sample, previous]),
    ];
  };
  // Every node of a region settles the same writes.
  return chart(nodes, nowMs, { of, join: Math.max });
}

/** Charts each node's disk writes, in KiB per second. */
export function diskWrites(nodes: readonly NodeHistory[], nowMs: number): ChartData {
  const of: Of = ({ sample, previous, from }) => {
    if (previous === null) return [];
    const bytes = rate(sample.disk.writtenBytes, previous.disk.writtenBytes, [sample, previous]);
    return [[from.node, bytes / 1_024] as const];
  };
  return chart(nodes, nowMs, { of, join: sum });
}
