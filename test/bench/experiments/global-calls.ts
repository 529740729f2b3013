import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import type { Client } from '@skerry/client';
import { ballotHolderDuring, logGrowthsDuring } from '../../scenarios/lib/ballot-holder.ts';
import { withDatacenters, type Datacenters } from '../../scenarios/lib/datacenters.ts';
import type { Flags } from '../flags.ts';
import { spreadOf, sum } from '../lib/statistics.ts';
import {
  contendedFactor,
  occasionalCount,
  roundTripMs,
  writerCount,
  type GlobalData,
  type LinkResult,
  type Latencies,
} from './global-report.ts';
import type { Region } from '../../support/harness/region.ts';
import { Line } from '../../support/line.ts';

const global = { regions: 'global' } as const;
/** The run fails if writes have not resumed, or the ballot has not moved, by then. */
const resumeMsMax = 60_000;

type Options = Pick<Flags, 'links' | 'seconds' | 'primeSeconds'> & { readonly say: (line: string) => void };

export async function measureGlobalCalls(options: Options): Promise<GlobalData> {
  const links: LinkResult[] = [];
  for (const link of options.links) {
    options.say(`Global calls over the link ${link}…`);
    const setup = { link, roundTripMs, sizes: [1, 1, 1] };
    links.push({ link, ...(await withDatacenters(setup, (datacenters) => measureLink(datacenters, options))) });
  }
  return { seconds: options.seconds, linkMs: await measureRoundTripMs(), links };
}

/** The timers of the simulated link make it a little slower than requested. */
async function measureRoundTripMs(): Promise<number> {
  const echo = createServer({ noDelay: true }, (peer) => peer.on('error', () => {}).pipe(peer)).listen(0, '127.0.0.1');
  await once(echo, 'listening');
  const line = await Line.to(`tcp://127.0.0.1:${(echo.address() as AddressInfo).port}`, { roundTripMs });
  const socket = connect({ host: '127.0.0.1', port: line.port, noDelay: true });
  const durationsMs = await repeat(2, () => (socket.write('x'), once(socket, 'data')));
  socket.destroy();
  await line.close();
  echo.close();
  return spreadOf(durationsMs).median;
}

async function measureLink(datacenters: Datacenters, options: Options): Promise<Omit<LinkResult, 'link'>> {
  const { cluster } = datacenters;
  const { seconds, primeSeconds } = options;
  for (const region of cluster.regions) await region.finalized();
  const warming = await Promise.all(cluster.regions.map((region) => datacenters.client(region)));
  await Promise.all(warming.map((db) => writeRate(db, writerCount, primeSeconds)));
  const clients = await Promise.all(cluster.regions.map((region) => datacenters.client(region)));
  const takeBallot = async (region: Region): Promise<void> => {
    const swap = swapper(clients[cluster.regions.indexOf(region)] as Client, 'ballot');
    const endMs = performance.now() + resumeMsMax;
    // Once this region holds the ballot, no other logs anything for its swaps.
    const holds = (growths: number[]): boolean => (growths[cluster.regions.indexOf(region)] ?? 0) > 0.9 * sum(growths);
    while (!holds(await logGrowthsDuring(cluster, () => repeat(1, swap))))
      if (performance.now() > endMs) throw new Error(`the ballot has not followed the swaps of ${region.name}`);
  };
  const latencies: Latencies[] = [];
  await takeBallot(cluster.regions.at(-1) as Region);
  for (const [at, db] of clients.entries())
    latencies.push(await measureLatencies(db, seconds, () => takeBallot(cluster.region(at))));
  const rates: number[] = [];
  for (const db of clients) rates.push(await writeRate(db, writerCount, seconds));

  let counts: number[] = [];
  const lastHolder = await ballotHolderDuring(cluster, async () => {
    counts = await Promise.all(clients.map((db) => countIncrements(db, contendedFactor * seconds)));
  });
  const total = Number((await warming[0]?.get('number', global))?.value);
  const violations = total === sum(counts) ? [] : [`${sum(counts)} increments have left the number ${total}`];
  const survivors = clients.filter((_, at) => cluster.regions[at] !== lastHolder);
  const bounded = { ...global, signal: AbortSignal.timeout(resumeMsMax) };
  const startMs = performance.now();
  datacenters.isolate(lastHolder);
  await Promise.all([datacenters.destroy(lastHolder), ...survivors.map((db) => db.set('after', 'v', bounded))]);
  const regions = latencies.map((one, at) => ({ ...one, togetherRate: rates[at] ?? 0, increments: counts[at] ?? 0 }));
  return { regions, violations, resumeMs: performance.now() - startMs };
}

/** Another region holds the ballot at first. */
async function measureLatencies(db: Client, seconds: number, takeBallot: () => Promise<void>): Promise<Latencies> {
  const key = `alone/${db.home}`;
  const swap = swapper(db, key);
  const occasionalMs: number[] = [];
  for (let left = occasionalCount; left > 0; left--) occasionalMs.push(...(await repeat(0, swap)));
  await takeBallot();
  const writesMs = await repeat(seconds, swap);
  const readsMs = await repeat(seconds, () => db.get(key, global));
  return {
    occasionalMs: spreadOf(occasionalMs).median,
    writeMs: spreadOf(writesMs).median,
    readMs: spreadOf(readsMs).median,
  };
}

async function writeRate(db: Client, count: number, seconds: number): Promise<number> {
  const writers = Array.from({ length: count }, (_, at) => repeat(seconds, swapper(db, `key/${at}`)));
  return sum((await Promise.all(writers)).map(rateOf));
}

/** Returns a function that makes one default swap of the key. Only its first one can be refused. */
function swapper(db: Client, key: string): () => Promise<void> {
  let current: string | null = null;
  return async () => {
    const next = String(Number(current) + 1);
    const { outcome, value } = await db.swap(key, next, current);
    current = outcome === 'applied' ? next : value;
  };
}

async function countIncrements(db: Client, seconds: number): Promise<number> {
  const endMs = performance.now() + 1_000 * seconds;
  let count = 0;
  while (performance.now() < endMs) {
    const { value } = await db.get('number', global);
    const { outcome } = await db.swap('number', String(Number(value) + 1), value);
    if (outcome === 'applied') count++;
  }
  return count;
}

/** Makes one call after another, at least one, and returns their durations. */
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
