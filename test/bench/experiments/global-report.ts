import type { LinkKind } from '../../support/harness/cluster.ts';
import { figureSections, judged, type Figure, type FigureKind } from '../figures.ts';
import type { Results } from '../lib/results.ts';
import { textTable } from '../lib/table.ts';

export const roundTripMs = 80;
export const writerCount = 100;
/** The ballot moves to a region only after more swaps than this. */
export const occasionalCount = 10;
/** A contended key takes only a few writes a second, so it is measured for this many times as long. */
export const contendedFactor = 4;

export interface Latencies {
  /** The median swap while another region holds the ballot, and while this one does. */
  readonly occasionalMs: number;
  readonly writeMs: number;
  readonly readMs: number;
}

export interface LinkResult {
  readonly link: LinkKind;
  /** `togetherRate` is the swaps a second of {@link writerCount} writers. */
  readonly regions: readonly (Latencies & { readonly togetherRate: number; readonly increments: number })[];
  readonly resumeMs: number;
  readonly violations: readonly string[];
}

export interface GlobalData {
  readonly seconds: number;
  /** The measured round trip of the simulated link. */
  readonly linkMs: number;
  readonly links: readonly LinkResult[];
}

/** Each figure is the worst of all regions and links. */
export function globalFigures({ links, linkMs }: GlobalData): Figure<string>[] {
  const regions = links.flatMap((result) => result.regions);
  const worst = (id: string, kind: FigureKind, values: readonly number[]): Figure<string> =>
    judged(`global-${id}`, kind, { value: kind.lowerIsBetter ? Math.max(...values) : Math.min(...values) });
  return [
    worst(
      'write',
      { label: 'round trips of a repeated swap', reach: 1.3, aim: 1, unit: 'count', lowerIsBetter: true },
      regions.map(({ writeMs }) => writeMs / linkMs),
    ),
    worst(
      'occasional',
      { label: 'round trips of an occasional swap', reach: 2.3, aim: 2, unit: 'count', lowerIsBetter: true },
      regions.map(({ occasionalMs }) => occasionalMs / linkMs),
    ),
    worst(
      'read',
      { label: 'round trips of the median read', reach: 1.5, aim: 1, unit: 'count', lowerIsBetter: true },
      regions.map(({ readMs }) => readMs / linkMs),
    ),
    worst(
      'writers',
      { label: `swaps a second of ${writerCount} writers`, reach: 250, aim: 500, unit: 'count', lowerIsBetter: false },
      regions.map(({ togetherRate }) => togetherRate),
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

export function globalReport({ seconds, linkMs, links }: GlobalData): Results {
  const figures = globalFigures({ seconds, linkMs, links });
  const header = [
    'link',
    'region',
    'occasional swap, ms',
    'repeated swap, ms',
    'read, ms',
    `swaps/s of ${writerCount}`,
    'increments',
    'resumed, s',
  ];
  const rows = links.flatMap(({ link, regions, resumeMs }) =>
    regions.map(({ occasionalMs, writeMs, readMs, togetherRate, increments }, at) => [
      link === 'nats' ? 'NATS' : link,
      String(at + 1),
      ...[occasionalMs, writeMs, readMs, togetherRate, increments].map((value) => value.toFixed(0)),
      at === 0 ? (resumeMs / 1_000).toFixed(1) : '',
    ]),
  );
  const method = [
    `Three regions of one node and one partition are ${roundTripMs} ms apart per round trip, which a bare echo measures as ${linkMs.toFixed(1)} ms. Each in turn makes ${occasionalCount} default swaps while another region holds the ballot, and then swaps until the ballot has followed.`,
    `It then makes swaps and global reads alone, for ${seconds} s each. The times are medians. Next, each region in turn swaps with ${writerCount} writers, wherever the ballot is.`,
    `All then increment one key by \`get\` and \`swap\` for ${contendedFactor * seconds} s. Finally, the region that holds the ballot is cut off and destroyed, once. The targets apply to the worst region and link.`,
  ];
  const page = [method.join('\n'), textTable(header, rows), figureSections(figures)].join('\n\n');
  const missed = figures.filter(({ verdict }) => verdict === 'missed').map(({ label }) => `${label}: target missed`);
  const problems = [...links.flatMap(({ violations }) => violations), ...missed];
  const data = { seconds, linkMs, links, figures };
  return { name: 'global', title: 'Global calls', page, plots: {}, isTimed: true, data, problems };
}
