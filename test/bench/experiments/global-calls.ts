import type { Client } from '@skerry/client';
import { ballotHolderDuring } from '../../scenarios/lib/ballot-holder.ts';
import { withDatacenters, type Datacenters } from '../../scenarios/lib/datacenters.ts';
import type { Flags } from '../flags.ts';
import { spreadOf, sum } from '../lib/statistics.ts';
import {
  contendedFactor,
  roundTripMs,
  writerCount,
  type GlobalData,
  type LinkResult,
  type RegionResult,
} from './global-report.ts';

const global = { regions: 'global' } as const;
/** The run fails if writes have not resumed by then. */
const resumeMsMax = 60_000;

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
