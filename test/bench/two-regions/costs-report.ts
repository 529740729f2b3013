import { atMost } from '../expiry/report.ts';
import { judged, type Figure, type FigureKind } from '../figures.ts';
import { ratioByPairs, spreadOf } from '../lib/statistics.ts';
import { textTable } from '../lib/table.ts';

export const costParts = [
  'expiry',
  'stream',
  'logins',
  'life',
  'saturated',
  'majority',
  'catch-up',
  'burst',
  'memory',
] as const;

export type CostPart = (typeof costParts)[number];

type Row = Exclude<CostPart, 'burst'>;

/** The value of each round, by the row and the ID of the build. */
export type CostSamples = Partial<Record<Row, Readonly<Record<string, readonly number[]>>>>;

function ratio(label: string, reach: number | null, aim: number | null): FigureKind {
  return { ...atMost(reach, 'ratio', label), aim };
}

/** A limit of 0.9 or 1.1 means "no slower", because two runs of one build differ by that much. */
const rows: Readonly<Record<Row, { readonly kind: FigureKind; readonly sampleUnit: string }>> = {
  expiry: { kind: ratio('Time until the last of 30,000 expiries of adjacent keys', 0.75, 0.3), sampleUnit: 's' },
  stream: {
    kind: ratio('CPU time of the receiving region, at 500 mixed writes a second', 0.85, 0.5),
    sampleUnit: '% of a core',
  },
  logins: {
    kind: ratio('CPU time of the receiving region, with two majority logins a second in addition', null, 0.5),
    sampleUnit: '% of a core',
  },
  life: {
    kind: ratio("CPU time of both regions for a session's life, at 1,000 a second", null, 0.6),
    sampleUnit: 'µs',
  },
  saturated: {
    kind: { ...ratio('Saturated consistent writes', 0.9, 1.2), lowerIsBetter: false },
    sampleUnit: 'a second',
  },
  majority: { kind: ratio('Time of a majority write and read', 1.1, 1.1), sampleUnit: 'ms' },
  'catch-up': { kind: ratio('Time to catch up on 30,000 writes', 1.1, 1.1), sampleUnit: 's' },
  memory: { kind: { ...atMost(80, 'MiB', 'Memory of an idle node'), aim: 60 }, sampleUnit: 'MiB' },
};

function measuredRows(samples: CostSamples): [Row, Readonly<Record<string, readonly number[]>>][] {
  return Object.entries(samples) as [Row, Record<string, number[]>][];
}

export function costFigures(samples: CostSamples): Figure<string>[] {
  return measuredRows(samples).flatMap(([row, { baseline = [], ...builds }]) =>
    Object.entries(builds).map(([build, values]) => {
      const { kind } = rows[row];
      const spread = row === 'memory' ? spreadOf(values) : ratioByPairs(values, baseline);
      const finding = { value: spread.median, spread };
      if (build === 'skerry') return judged(row, kind, finding);
      const targets = row === 'memory' ? { reach: null, aim: null } : {};
      const label = `${kind.label}, without the \`MALLOC_\` variables`;
      return judged(`${row}-${build}`, { ...kind, ...targets, label }, finding);
    }),
  );
}

export function costTable(samples: CostSamples): string {
  const builds = ['skerry', 'no-variables', 'baseline'];
  const median = (values?: readonly number[]): string =>
    values === undefined ? '' : Number(spreadOf(values).median.toPrecision(3)).toLocaleString('en');
  return textTable(
    ['median', ...builds],
    measuredRows(samples).map(([row, byBuild]) => [
      `${row}, ${rows[row].sampleUnit}`,
      ...builds.map((build) => median(byBuild[build])),
    ]),
  );
}
