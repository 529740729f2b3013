import type { LinkKind } from '../../support/harness/cluster.ts';
import { figureSections, judged, type Figure, type FigureKind } from '../figures.ts';
import type { Results } from '../lib/results.ts';
import { textTable } from '../lib/table.ts';

export const roundTripMs = 80;
export const writerCount = 100;
/** A contended key takes only a few writes a second, so it is measured for this many times as long. */
export const contendedFactor = 4;

export interface RegionResult {
  readonly writeMs: number;
  readonly readMs: number;
  /** The writes a second of one writer, and of {@link writerCount} writers. */
  readonly aloneRate: number;
  readonly togetherRate: number;
}

export interface LinkResult {
  readonly link: LinkKind;
  /** The holder's region is the first. */
  readonly regions: readonly (RegionResult & { readonly increments: number })[];
  readonly resumeMs: number;
  readonly violations: readonly string[];
}

export interface GlobalData {
  readonly seconds: number;
  readonly links: readonly LinkResult[];
}

/** Each figure is the worst of all regions and links. */
export function globalFigures({ links }: GlobalData): Figure<string>[] {
  const regions = links.flatMap((result) => result.regions);
  const worst = (id: string, kind: FigureKind, values: readonly number[]): Figure<string> =>
    judged(`global-${id}`, kind, { value: kind.lowerIsBetter ? Math.max(...values) : Math.min(...values) });
  return [
    worst(
      'write',
      { label: 'round trips of the median write', reach: 4, aim: 3, unit: 'count', lowerIsBetter: true },
      regions.map(({ writeMs }) => writeMs / roundTripMs),
    ),
    worst(
      'read',
      { label: 'round trips of the median read', reach: 1.5, aim: 1, unit: 'count', lowerIsBetter: true },
      regions.map(({ readMs }) => readMs / roundTripMs),
    ),
    worst(
      'writers',
      { label: `${writerCount} writers, relative to one`, reach: 40, aim: 40, unit: 'ratio', lowerIsBetter: false },
      regions.map(({ togetherRate, aloneRate }) => togetherRate / aloneRate),
    ),
    worst(
      'contended',
      { label: 'increments of a region', reach: 2, aim: 2, unit: 'count', lowerIsBetter: false },
      regions.map(({ increments }) => increments),
    ),
    worst(
      'resume',
      { label: 'time until writes resume', reach: 5, aim: 5, unit: 's', lowerIsBetter: true },
      links.map(({ resumeMs }) => resumeMs / 1_000),
    ),
  ];
}

export function globalReport({ seconds, links }: GlobalData): Results {
  const figures = globalFigures({ seconds, links });
  const header = ['link', 'region', 'write, ms', 'read, ms', `writes/s of ${writerCount}`, 'increments', 'resumed, s'];
  const rows = links.flatMap(({ link, regions, resumeMs }) =>
    regions.map(({ writeMs, readMs, togetherRate, increments }, at) => [
      link === 'nats' ? 'NATS' : link,
      at === 0 ? 'holder' : 'other',
      ...[writeMs, readMs, togetherRate, increments].map((value) => value.toFixed(0)),
      at === 0 ? (resumeMs / 1_000).toFixed(1) : '',
    ]),
  );
  const method = [
    `Three regions of one node and one partition are ${roundTripMs} ms apart per round trip. Each in turn writes and reads alone, and then with ${writerCount} writers, for ${seconds} s each.`,
    `All then increment one key by \`get\` and \`swap\` for ${contendedFactor * seconds} s. Finally, the region that holds the ballot is cut off and destroyed, once. The targets apply to the worst region and link.`,
  ];
  const page = [method.join('\n'), textTable(header, rows), figureSections(figures)].join('\n\n');
  const missed = figures.filter(({ verdict }) => verdict === 'missed').map(({ label }) => `${label}: target missed`);
  const problems = [...links.flatMap(({ violations }) => violations), ...missed];
  const data = { seconds, links, figures };
  return { name: 'global', title: 'Global calls', page, plots: {}, isTimed: true, data, problems };
}
