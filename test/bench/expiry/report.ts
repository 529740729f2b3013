import { bound, figureSections, measuredText, type Figure, type FigureKind } from '../figures.ts';
import type { Results } from '../lib/results.ts';

const titles = {
  'expiry-writes': 'The cost of deadlines for writes',
  'expiry-steady': 'A steady stream of short sessions',
  'expiry-burst': 'Many keys that expire together',
  'session-costs': 'The cost of sessions, relative to a baseline',
} as const;

export type ExpiryExperiment = keyof typeof titles;

export interface ExpiryData {
  /** Markdown that describes the load. */
  readonly method: string;
  readonly figures: readonly Figure<string>[];
  /** A Markdown table of the measurements behind the figures. */
  readonly table?: string;
}

export function isExpiryExperiment(name: string | null): name is ExpiryExperiment {
  return name !== null && Object.hasOwn(titles, name);
}

/** A figure for which lower is better. With a `limit` of null, it is only reported. */
export function atMost(limit: number | null, unit: FigureKind['unit'], label: string): FigureKind {
  return { label, unit, reach: limit, aim: limit, lowerIsBetter: true };
}

/** A run fails if it misses a target, or cannot measure a figure. */
export function expiryReport(name: ExpiryExperiment, data: ExpiryData): Results {
  const { method, figures, table } = data;
  const page = [method, figureSections(figures), ...(table === undefined ? [] : ['## Measurements', table])];
  const problems = figures
    .filter(({ verdict }) => verdict === 'missed' || verdict === 'not measured')
    .map((figure) => `${figure.label}: ${measuredText(figure)}; target ${bound(figure, figure.reach)}`);
  return { name, title: titles[name], page: page.join('\n\n'), plots: {}, isTimed: true, data, problems };
}
