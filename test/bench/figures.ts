import { textTable } from './lib/table.ts';
import type { Spread } from './lib/statistics.ts';

/** What is wanted of the speed. */
interface FigureKind {
  readonly label: string;
  readonly reach: number;
  /** The stretch target. It equals `reach` where there is none. */
  readonly aim: number;
  readonly unit: 'ratio' | 'share' | 'ms' | 's' | 'KB' | 'syncs' | 'MiB' | '% of a core';
  readonly lowerIsBetter: boolean;
}

const higher = { unit: 'ratio', lowerIsBetter: false } as const;

export const figureKinds = {
  'set-vs-etcd': { label: 'consistent set throughput, relative to etcd', reach: 3, aim: 5, ...higher },
  'set-vs-nats-always': {
    label: 'consistent set throughput, relative to NATS KV with 3 replicas, both syncing',
    reach: 1.2,
    aim: 1.7,
    ...higher,
  },
  'get-vs-etcd': {
    label: 'consistent get throughput, relative to etcd linearizable get',
    reach: 8,
    aim: 20,
    ...higher,
  },
  'weak-set-vs-redis-always': {
    label: 'quorum-less set throughput, relative to one Redis server with `appendfsync always`',
    reach: 0.33,
    aim: 0.5,
    ...higher,
  },
  'local-get-vs-redis': {
    label: 'local get throughput, relative to Redis GET',
    reach: 1.2,
    aim: 2,
    ...higher,
  },
  'single-set-latency-vs-etcd': {
    label: 'median latency of sequential consistent sets, relative to etcd',
    reach: 1.2,
    aim: 0.8,
    unit: 'ratio',
    lowerIsBetter: true,
  },
  'set-vs-previous': {
    label: 'consistent set throughput, relative to the previous release',
    reach: 0.9,
    aim: 0.9,
    ...higher,
  },
  'weak-set-vs-previous': {
    label: 'quorum-less set throughput, relative to the previous release',
    reach: 0.9,
    aim: 0.9,
    ...higher,
  },
  'local-get-vs-previous': {
    label: 'local get throughput, relative to the previous release',
    reach: 0.9,
    aim: 0.9,
    ...higher,
  },
  'set-vs-prototype': {
    label: 'consistent set throughput, relative to a minimal prototype in Node',
    reach: 0.5,
    aim: 0.7,
    ...higher,
  },
  'set-allocation': {
    label: 'heap allocated per consistent set, total of the client and three nodes',
    reach: 12,
    aim: 12,
    unit: 'KB',
    lowerIsBetter: true,
  },
  'single-set-bytes': {
    label: 'disk writes per sequential set, total of three nodes',
    reach: 25,
    aim: 16,
    unit: 'KB',
    lowerIsBetter: true,
  },
  'single-set-syncs': {
    label: 'disk syncs per sequential set, total of three nodes',
    reach: 3.2,
    aim: 3,
    unit: 'syncs',
    lowerIsBetter: true,
  },
  'ramp-vs-etcd': {
    label: 'goodput of five nodes at 10,000 offered sets/s, relative to etcd',
    reach: 1,
    aim: 1,
    ...higher,
  },
  'ramp-success': {
    label: 'goodput of five nodes at 2 and 4 times saturation, as a share of the peak',
    reach: 0.9,
    aim: 1,
    unit: 'share',
    lowerIsBetter: false,
  },
  'ramp-p99': {
    label: 'p99 latency of successful sets on five nodes at 2 and 4 times saturation',
    reach: 500,
    aim: 500,
    unit: 'ms',
    lowerIsBetter: true,
  },
  'set-with-size': {
    label: 'set throughput with 1,000,000 keys, relative to 10,000 keys',
    reach: 0.8,
    aim: 0.9,
    ...higher,
  },
  'region-p99': {
    label: 'cross-region replication latency, p99 at half the saturation rate of three regions',
    reach: 30,
    aim: 15,
    unit: 'ms',
    lowerIsBetter: true,
  },
  restart: {
    label: 'time for a restarted leader to reach 80 % of its throughput',
    reach: 3,
    aim: 1,
    unit: 's',
    lowerIsBetter: true,
  },
  heap: {
    label: 'node memory with 1,000,000 keys, excluding the memory map',
    reach: 200,
    aim: 100,
    unit: 'MiB',
    lowerIsBetter: true,
  },
  idle: { label: 'CPU use of an idle node', reach: 2, aim: 0.5, unit: '% of a core', lowerIsBetter: true },
} as const satisfies Readonly<Record<string, FigureKind>>;

export type FigureId = keyof typeof figureKinds;

/** What a run found. `spread`: over its rounds; `note`: what a reader must know, above all why there is no value. */
export interface Finding {
  readonly value: number | null;
  readonly spread?: Spread;
  /** The same in the first seconds of the load. */
  readonly cold?: number;
  readonly note?: string;
}

export type Findings = Partial<Record<FigureId, Finding>>;

/** A line of `-o json`. */
export interface Figure extends FigureKind {
  readonly id: FigureId;
  /** null: not measured; `note` says why. */
  readonly value: number | null;
  readonly min: number | null;
  readonly max: number | null;
  /** The quartiles over the rounds. */
  readonly q1: number | null;
  readonly q3: number | null;
  readonly cold: number | null;
  readonly verdict: Verdict;
  readonly note: string;
}

export type Verdict = 'aim' | 'reach' | 'missed' | 'not measured';

/** All figures in the order of the table, those that were not found too. */
export function figuresOf(findings: Findings): Figure[] {
  return (Object.keys(figureKinds) as FigureId[]).map((id) => {
    const kind: FigureKind = figureKinds[id];
    const { value, spread, cold, note = '' } = findings[id] ?? { value: null, note: 'not requested' };
    return {
      id,
      ...kind,
      value,
      min: spread?.min ?? null,
      max: spread?.max ?? null,
      q1: spread?.q1 ?? null,
      q3: spread?.q3 ?? null,
      cold: cold ?? null,
      verdict: verdictOf(kind, value),
      note,
    };
  });
}

/** Replaces "the previous release" in the labels with the version that a run measured, because the phrase changes meaning with each release. */
export function withBaselineVersion(
  figures: readonly Figure[],
  systems: readonly { readonly id: string; readonly version: string }[],
): readonly Figure[] {
  const baseline = systems.find(({ id }) => id === 'baseline');
  if (baseline === undefined) return figures;
  return figures.map((figure) => ({
    ...figure,
    label: figure.label.replace('the previous release', `Skerry ${baseline.version}`),
  }));
}

function verdictOf({ reach, aim, lowerIsBetter }: FigureKind, value: number | null): Verdict {
  if (value === null) return 'not measured';
  const meets = (bound: number): boolean => (lowerIsBetter ? value <= bound : value >= bound);
  if (aim !== reach && meets(aim)) return 'aim';
  return meets(reach) ? 'reach' : 'missed';
}

const verdictLabels: Readonly<Record<Verdict, string>> = {
  aim: 'stretch target met',
  reach: 'target met',
  missed: 'missed',
  'not measured': 'not measured',
};

/** Markdown. */
export function figureTable(figures: readonly Figure[]): string {
  const rows = figures.map((figure) => {
    const { label, cold, verdict, note } = figure;
    return [
      label,
      bound(figure, figure.reach),
      figure.aim === figure.reach ? '' : bound(figure, figure.aim),
      measuredText(figure),
      verdictLabels[verdict],
      cold === null ? '' : shown(figure, cold),
      note,
    ];
  });
  return textTable(['figure', 'target', 'stretch target', 'measured', 'result', 'before warm-up', 'notes'], rows);
}

/** The value with its unit, and its quartiles if it has any. */
export function measuredText(figure: Figure): string {
  const { value, q1, q3 } = figure;
  if (value === null) return '–';
  return shown(figure, value) + (q1 === null || q3 === null ? '' : ` (${shown(figure, q1)} to ${shown(figure, q3)})`);
}

export function bound(figure: FigureKind, value: number): string {
  const mark = value === 1 && figure.unit === 'share' ? '' : figure.lowerIsBetter ? '≤ ' : '≥ ';
  return mark + shown(figure, value);
}

function shown({ unit }: FigureKind, value: number): string {
  switch (unit) {
    case 'ratio':
      return `${Number(value.toFixed(2))}×`;
    case 'share':
      return `${(Math.floor(value * 10_000) / 100).toFixed(Number.isInteger(value * 10) ? 0 : 2)} %`;
    case 'ms':
    case 's':
    case 'KB':
      return `${Number(value.toFixed(1))} ${unit}`;
    case 'syncs':
      return `${Number(value.toFixed(2))}`;
    case 'MiB':
      return `${Math.round(value)} MiB`;
    case '% of a core':
      return `${Number(value.toFixed(2))} %`;
  }
}
