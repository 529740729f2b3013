import type { Circumstances } from './lib/machine.ts';
import { filledTable } from './lib/table.ts';
import type { Spread } from './lib/statistics.ts';

/** A figure and its targets. */
export interface FigureKind {
  readonly label: string;
  /** The target, or null if the figure is only reported. */
  readonly reach: number | null;
  /** The stretch target. It equals `reach` where there is none. */
  readonly aim: number | null;
  readonly unit: 'ratio' | 'share' | 'ms' | 's' | 'KB' | 'syncs' | 'count' | 'MiB' | '% of a core';
  readonly lowerIsBetter: boolean;
}

const higher = { unit: 'ratio', lowerIsBetter: false } as const;
/** For figures that are published, but whose changes a user of a configuration store would rarely notice. */
const noTarget = { reach: null, aim: null } as const;

export const figureKinds = {
  'set-vs-etcd': { label: 'consistent set throughput, relative to etcd', ...noTarget, ...higher },
  'etcd-port-set-vs-etcd': { label: 'put throughput of the etcd port, relative to etcd', ...noTarget, ...higher },
  'etcd-port-get-vs-etcd': {
    label: 'linearizable get throughput of the etcd port, relative to etcd',
    ...noTarget,
    ...higher,
  },
  'set-vs-nats-always': {
    label: 'consistent set throughput, relative to NATS KV with 3 replicas, both syncing',
    ...noTarget,
    ...higher,
  },
  'get-vs-etcd': {
    label: 'consistent get throughput, relative to etcd linearizable get',
    ...noTarget,
    ...higher,
  },
  'weak-set-vs-redis-always': {
    label: 'quorum-less set throughput of three nodes, relative to one Redis server with `appendfsync always`',
    ...noTarget,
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
    ...noTarget,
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
  'set-allocation': {
    label: 'heap allocated per consistent set, total of the client and three nodes',
    reach: 12,
    aim: 12,
    unit: 'KB',
    lowerIsBetter: true,
  },
  'single-set-bytes': {
    label: 'disk writes per sequential set, total of three nodes',
    ...noTarget,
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
    ...noTarget,
    ...higher,
  },
  'two-regions-p50': {
    label: 'median replication latency between two regions of one node, at 100 writes/s',
    ...noTarget,
    unit: 'ms',
    lowerIsBetter: true,
  },
  'two-regions-p99': {
    label: 'p99 replication latency between two regions of one node, at 100 writes/s',
    reach: 70,
    aim: 35,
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
    ...noTarget,
    unit: 'MiB',
    lowerIsBetter: true,
  },
  idle: { label: 'CPU use of an idle node', reach: 2, aim: 0.5, unit: '% of a core', lowerIsBetter: true },
} as const satisfies Readonly<Record<string, FigureKind>>;

export type FigureId = keyof typeof figureKinds;

const figureIds = Object.keys(figureKinds) as FigureId[];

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
export interface Figure<Id extends string = FigureId> extends FigureKind {
  readonly id: Id;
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
  /** The release of Skerry and the run that measured it, where a page has figures of several runs. */
  readonly release?: string | undefined;
  readonly run?: Circumstances;
}

export const notRequested = 'not requested';

export type Verdict = 'aim' | 'reach' | 'missed' | 'no target' | 'not measured';

/** All figures in the order of the table, those that were not found too. */
export function figuresOf(findings: Findings): Figure[] {
  return figureIds.map((id) => judged(id, figureKinds[id], findings[id] ?? { value: null, note: notRequested }));
}

export function judged<Id extends string>(id: Id, kind: FigureKind, finding: Finding): Figure<Id> {
  const { value, spread, cold, note = '' } = finding;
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
}

/** The figures of a saved run with the current labels and targets. Figures that no longer exist are dropped. */
export function withCurrentTargets(saved: readonly Figure<string>[]): Figure[] {
  return figureIds.map((id) => {
    const kind: FigureKind = figureKinds[id];
    const figure =
      saved.find((one) => one.id === id) ?? judged(id, kind, { value: null, note: 'not in the saved run' });
    return { ...figure, ...kind, id, verdict: verdictOf(kind, figure.value) };
  });
}

/** Replaces "the previous release" in the labels with the version that a run measured, because the phrase changes meaning with each release. */
export function withBaselineVersion<Id extends string>(
  figures: readonly Figure<Id>[],
  systems: readonly { readonly id: string; readonly version: string }[],
): readonly Figure<Id>[] {
  const baseline = systems.find(({ id }) => id === 'baseline');
  if (baseline === undefined) return figures;
  return figures.map((figure) => ({
    ...figure,
    label:
      figure.release === undefined
        ? figure.label.replace('the previous release', `Skerry ${baseline.version}`)
        : figure.label,
  }));
}

function verdictOf({ reach, aim, lowerIsBetter }: FigureKind, value: number | null): Verdict {
  if (value === null) return 'not measured';
  const meets = (bound: number): boolean => (lowerIsBetter ? value <= bound : value >= bound);
  if (aim !== null && aim !== reach && meets(aim)) return 'aim';
  if (reach === null) return 'no target';
  return meets(reach) ? 'reach' : 'missed';
}

const verdictSections: readonly (readonly [title: string, verdicts: readonly Verdict[]])[] = [
  ['Targets missed', ['missed']],
  ['Targets met', ['aim', 'reach']],
  ['Without a target', ['no target']],
  ['Not measured', ['not measured']],
];

/** Markdown: one section for each verdict, beginning with the missed targets. */
export function figureSections(figures: readonly Figure<string>[]): string {
  return verdictSections
    .flatMap(([title, verdicts]) => {
      const rows = figures.filter(({ verdict }) => verdicts.includes(verdict)).map(cellsOf);
      return rows.length === 0 ? [] : [`## ${title}`, filledTable(['figure', 'measured', 'target', 'notes'], rows)];
    })
    .join('\n\n');
}

function cellsOf(figure: Figure<string>): string[] {
  const { label, value, reach, aim, cold, verdict, note, release } = figure;
  const stretch = aim === null || aim === reach ? '' : `stretch ${bound(figure, aim)}`;
  const notes = [
    release === undefined ? '' : `Skerry ${release}`,
    verdict === 'aim' ? 'stretch target met' : '',
    cold === null ? '' : `${shown(figure, cold)} before warm-up`,
    note,
  ];
  const joined = (parts: readonly string[]): string => parts.filter((part) => part !== '').join('; ');
  return [label, value === null ? '' : measuredText(figure), joined([bound(figure, reach), stretch]), joined(notes)];
}

/** The value with its unit, and its quartiles if it has any. */
export function measuredText(figure: Figure<string>): string {
  const { value, q1, q3 } = figure;
  if (value === null) return '–';
  return shown(figure, value) + (q1 === null || q3 === null ? '' : ` (${shown(figure, q1)} to ${shown(figure, q3)})`);
}

export function bound(figure: FigureKind, value: number | null): string {
  if (value === null) return '';
  const mark = value === 0 || (value === 1 && figure.unit === 'share') ? '' : figure.lowerIsBetter ? '≤ ' : '≥ ';
  return mark + shown(figure, value);
}

export function shown({ unit }: Pick<FigureKind, 'unit'>, value: number): string {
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
    case 'count':
      return `${Number(value.toFixed(2))}`;
    case 'MiB':
      return `${Math.round(value)} MiB`;
    case '% of a core':
      return `${Number(value.toFixed(2))} %`;
  }
}
