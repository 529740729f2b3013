import type { Client } from '@skerry/client';
import { ballotHolderDuring } from '../../scenarios/lib/ballot-holder.ts';
import { withDatacenters, type Datacenters } from '../../scenarios/lib/datacenters.ts';
import type { LinkKind } from '../../support/harness/cluster.ts';
import { figureSections, judged, type Figure, type FigureKind } from '../figures.ts';
import type { Flags } from '../flags.ts';
import type { Results } from '../lib/results.ts';
import { spreadOf, sum } from '../lib/statistics.ts';
import { textTable } from '../lib/table.ts';

const global = { regions: 'global' } as const;
const roundTripMs = 80;
const writerCount = 100;
/** A contended key takes only a few writes a second, so it is measured for this many times as long. */
const contendedFactor = 4;
/** The run fails if writes have not resumed by then. */
const resumeMsMax = 60_000;

interface RegionResult {
  readonly writeMs: number;
  readonly readMs: number;
  /** The writes a second of one writer, and of {@link writerCount} writers. */
  readonly aloneRate: number;
  readonly togetherRate: number;
}

interface LinkResult {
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

type Options = Pick<Flags, 'links' | 'seconds' | 'primeSeconds'> & { readonly say: (line: string) => void };

export async function measureGlobalCalls(options: Options): Promise<GlobalData> {
  const links: LinkResult[] = [];
  for (const link of options.links) {
    options.say(`Global calls over the link ${link}…`);
    const setup = { link, roundTripMs, sizes: [1, 1, 1] };
    links.push({ link, ...(await withDatacenters(setup, (datacenters) => measureLink(datacenters, options))) });
  }
  return { seconds: options.seconds, links };
}

async function measureLink(datacenters: Datacenters, options: Options): Promise<Omit<LinkResult, 'link'>> {
  const { cluster } = datacenters;
  const { seconds, primeSeconds } = options;
  for (const region of cluster.regions) await region.finalized();
  const warming = await Promise.all(cluster.regions.map((region) => datacenters.client(region)));
  const holder = await ballotHolderDuring(cluster, () =>
    Promise.all(warming.map((db) => writeRate(db, writerCount, primeSeconds))),
  );
  const ordered = [holder, ...cluster.others(holder)];
  const clients = await Promise.all(ordered.map((region) => datacenters.client(region)));
  const results: RegionResult[] = [];
  for (const db of clients) results.push(await measureRegion(db, seconds));

  let counts: number[] = [];
  const lastHolder = await ballotHolderDuring(cluster, async () => {
    counts = await Promise.all(clients.map((db) => countIncrements(db, contendedFactor * seconds)));
  });
  const total = Number((await warming[0]?.get('number', global))?.value);
  const violations = total === sum(counts) ? [] : [`${sum(counts)} increments have left the number ${total}`];
  if (lastHolder !== holder) options.say(`The ballot has moved from ${holder.name} to ${lastHolder.name}.`);

  const survivors = clients.filter((_, at) => ordered[at] !== lastHolder);
  const bounded = { ...global, signal: AbortSignal.timeout(resumeMsMax) };
  const startMs = performance.now();
  datacenters.isolate(lastHolder);
  await Promise.all([datacenters.destroy(lastHolder), ...survivors.map((db) => db.set('after', 'v', bounded))]);
  const regions = results.map((result, at) => ({ increments: counts[at] ?? 0, ...result }));
  return { regions, violations, resumeMs: performance.now() - startMs };
}

async function measureRegion(db: Client, seconds: number): Promise<RegionResult> {
  const writesMs = await repeat(seconds, () => db.set('alone', 'v', global));
  const readsMs = await repeat(seconds, () => db.get('alone', global));
  return {
    writeMs: spreadOf(writesMs).median,
    readMs: spreadOf(readsMs).median,
    aloneRate: rateOf(writesMs),
    togetherRate: await writeRate(db, writerCount, seconds),
  };
}

async function writeRate(db: Client, count: number, seconds: number): Promise<number> {
  const writers = Array.from({ length: count }, (_, at) => repeat(seconds, () => db.set(`key/${at}`, 'v', global)));
  return sum((await Promise.all(writers)).map(rateOf));
}

async function countIncrements(db: Client, seconds: number): Promise<number> {
  const endMs = performance.now() + 1_000 * seconds;
  let count = 0;
  while (performance.now() < endMs) {
    const { value } = await db.get('number', global);
    const { outcome } = await db.swap('number', String(Number(value) + 1), value, global);
    if (outcome === 'applied') count++;
  }
  return count;
}

/** Makes one call after another, and returns their durations. */
async function repeat(seconds: number, call: () => Promise<unknown>): Promise<number[]> {
  const durationsMs: number[] = [];
  const endMs = performance.now() + 1_000 * seconds;
  do {
    const startMs = performance.now();
    await call();
    durationsMs.push(performance.now() - startMs);
  } while (performance.now() < endMs);
  return durationsMs;
}

function rateOf(durationsMs: readonly number[]): number {
  return (1_000 * durationsMs.length) / sum(durationsMs);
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
