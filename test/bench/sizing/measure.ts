import { execFileSync } from 'node:child_process';
import { randomBytes, randomInt } from 'node:crypto';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Client } from '@skerry/client';
import { inParallel } from '../../scenarios/lib/in-parallel.ts';
import { createTestDirectory } from '../../support/directories.mjs';
import { Cluster, type LinkKind } from '../../support/harness/cluster.ts';
import type { Region } from '../../support/harness/region.ts';
import { pause } from '../../support/harness/until.ts';
import { ownMemoryMiB } from '../experiments/memory.ts';
import type { Flags } from '../flags.ts';
import { threadCpuMs } from '../lib/cpu-time.ts';
import { keyOf } from '../lib/keys.ts';
import type { Call } from '../lib/load.ts';
import { percentilesOf } from '../lib/measured-system.ts';
import { sum } from '../lib/statistics.ts';
import type { ModeContext } from '../modes.ts';
import { longLifetimeMs, sessionKey, steadyLoad } from '../two-regions/pair.ts';
import type { IdleRow, LoadRow, SizingData, StoredRow, Usage } from './report.ts';
import { outsideBytes, socketListArgs } from './traffic.ts';

/** The higher rate comes first, because it warms up the code sooner. */
const rates = [1_000, 100];
const keysPerTransaction = 100;
const memorySampleMs = 200;
/** With the default warm-up, the rest outlasts a burst of work about 30 s after a node's start. */
const warmUpsPerRest = 8;
/** Idle work is periodic, so it needs a longer window than a load. */
const windowsPerIdleWindow = 5;

interface Run extends Pick<ModeContext, 'say'> {
  readonly value: () => string;
  readonly warmUpMs: number;
  readonly windowMs: number;
}

/** All clusters first rest side by side. Three of them then take their loads in turn, and the others stop. */
export async function measureSizing(flags: Flags, { systems, folder, say }: ModeContext): Promise<SizingData> {
  const launch = systems[0]?.launch;
  if (systems.length !== 1 || launch === undefined) throw new Error('--experiment sizing measures only skerry');
  // Without `ss`, fail before the clusters start.
  socketList();
  const { nodes, seconds, warmUpSeconds } = flags;
  const [keyCounts, valueBytes] = [flags.keys.toSorted((a, b) => a - b), flags.valueBytes[0] as number];
  // Equal values would understate the size of the history.
  const value = (): string => randomBytes(valueBytes).toString('base64').slice(0, valueBytes);
  const run = { say, value, warmUpMs: 1_000 * warmUpSeconds, windowMs: 1_000 * seconds };
  const clusters: Cluster[] = [];
  const start = async (count: number, link: LinkKind = 'direct'): Promise<Cluster> => {
    say(`Starting a cluster (regions: ${count}, link: ${link})…`);
    const [sizes, home] = [Array.from({ length: count }, () => nodes), createTestDirectory('sizing', folder)];
    const settings = { unsafeFaultInjection: false };
    const cluster = await Cluster.start({ ...launch, sizes, link, folder: home, settings });
    clusters.push(cluster);
    for (const region of cluster.regions) await region.finalized();
    return cluster;
  };
  try {
    const [ofKeys, ofSessions] = [await start(1), await start(1)];
    const linked: Cluster[] = [];
    for (const link of flags.links) for (const count of flags.regionCounts) linked.push(await start(count, link));
    const [restSeconds, idleSeconds] = [warmUpsPerRest * warmUpSeconds, windowsPerIdleWindow * seconds];
    say('Resting…');
    await pause(1_000 * restSeconds);
    const idle = await Promise.all([ofKeys, ...linked].map((cluster) => idleRow(cluster, 1_000 * idleSeconds)));
    await Promise.all(linked.slice(1).map((cluster) => cluster.stop()));

    const fewest = keyCounts[0] as number;
    const received = await measureReceived(linked[0] as Cluster, fewest, run);
    const sessions = await measureSessions(ofSessions, fewest, run);
    const keys = await measureKeys(ofKeys, keyCounts, run);
    const method = { nodes, valueBytes, seconds, warmUpSeconds, restSeconds, idleSeconds };
    const loads = [...keys.loads, ...sessions.loads, ...received];
    return { method, stored: [...keys.stored, ...sessions.stored], loads, idle };
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.stop()));
  }
}

type Rows = { readonly stored: StoredRow[]; readonly loads: LoadRow[] };

async function measureKeys(cluster: Cluster, counts: readonly number[], run: Run): Promise<Rows> {
  const region = cluster.region(0);
  const db = await region.client();
  const rows: Rows = { stored: [], loads: [] };
  for (const [at, count] of counts.entries()) {
    const from = counts[at - 1] ?? 0;
    const [usage] = await usageOf(region, () => fill(cluster, { from, count, key: keyOf }, run));
    rows.stored.push({ kind: 'keys', count, memoryMiB: usage.memoryMiB, ...(await diskOf(region)) });
    const write = (): Promise<void> => set(db, keyOf(randomInt(count)), run);
    rows.loads.push(...(await loadRows(region, { kind: 'writes', count, write }, run)));
  }
  return rows;
}

/** The sessions of the loads last as long as the warm-up, so that as many expire during a window as are written. */
async function measureSessions(cluster: Cluster, count: number, run: Run): Promise<Rows> {
  const region = cluster.region(0);
  const db = await region.client();
  const lasting = { from: 0, count, key: sessionKey, expiresInMs: longLifetimeMs };
  const [{ memoryMiB }] = await usageOf(region, () => fill(cluster, lasting, run));
  const stored = [{ kind: 'sessions', count, memoryMiB, ...(await diskOf(region)) } as const];
  const write = (): Promise<void> => set(db, sessionKey(), { ...run, expiresInMs: Math.max(1, run.warmUpMs) });
  const loads = await loadRows(region, { kind: 'sessions', count, write }, run);
  await cluster.stop();
  return { stored, loads };
}

async function measureReceived(cluster: Cluster, count: number, run: Run): Promise<LoadRow[]> {
  const db = await cluster.region(0).client();
  await fill(cluster, { from: 0, count, key: keyOf }, run);
  const write = (): Promise<void> => set(db, keyOf(randomInt(count)), run);
  // The work that a lagging region has put off also counts.
  const finish = (): Promise<void> => cluster.level();
  const rows = await loadRows(cluster.region(1), { kind: 'received', count, write, finish }, run);
  await cluster.stop();
  return rows;
}

async function set(
  db: Client,
  key: string,
  { value, expiresInMs }: Run & { readonly expiresInMs?: number },
): Promise<void> {
  const { valid, outcome } = await db.set(key, value(), expiresInMs === undefined ? {} : { expiresInMs });
  if (!valid) throw new Error(`a write ended as ${outcome}`);
}

interface Fill {
  readonly from: number;
  readonly count: number;
  readonly key: (index: number) => string;
  readonly expiresInMs?: number;
}

/** Writes the keys from `from` up to `count` as fast as the first region takes them. */
async function fill(cluster: Cluster, { from, count, key, ...expiry }: Fill, { value, say }: Run): Promise<void> {
  const startMs = performance.now();
  const db = await cluster.region(0).client();
  await inParallel({ count: Math.ceil((count - from) / keysPerTransaction), open: 8 }, async (batch) => {
    const first = from + batch * keysPerTransaction;
    const length = Math.min(keysPerTransaction, count - first);
    await db.txn({ then: Array.from({ length }, (_, at) => ({ set: key(first + at), value: value(), ...expiry })) });
  });
  await db.close();
  await cluster.level(300_000);
  say(`Filled up to ${count} keys in ${Math.round((performance.now() - startMs) / 1_000)} s`);
}

interface Load extends Pick<LoadRow, 'kind' | 'count'> {
  readonly write: Call;
  readonly finish?: () => Promise<void>;
}

/** The usage of `region` at each rate. */
async function loadRows(region: Region, { kind, count, write, finish }: Load, run: Run): Promise<LoadRow[]> {
  const rows: LoadRow[] = [];
  for (const offered of rates) {
    await steadyLoad(write, offered, run.warmUpMs);
    const [usage, result, elapsedMs] = await usageOf(region, async () => {
      const load = await steadyLoad(write, offered, run.windowMs);
      await finish?.();
      return load;
    });
    const reached = (1_000 * result.completed) / Math.max(run.windowMs, elapsedMs);
    const p99Ms = percentilesOf(result).p99Ms;
    rows.push({ kind, count, offered, reached, p99Ms, ...usage, ...(await diskOf(region)) });
    run.say(`${kind}, ${count} keys, ${reached.toFixed(0)}/s: ${usage.cpuPercent.toFixed(1)} % of a core`);
  }
  return rows;
}

async function idleRow(cluster: Cluster, windowMs: number): Promise<IdleRow> {
  const region = cluster.region(0);
  const traffic = (): Map<string, number> => outsideBytes(socketList(), processIdsOf(region));
  const before = traffic();
  const [usage, , elapsedMs] = await usageOf(region, () => pause(windowMs));
  const bytes = sum([...traffic()].map(([connection, total]) => total - (before.get(connection) ?? 0)));
  const link = cluster.broker === null ? 'direct' : 'nats';
  return { regions: cluster.regions.length, link, bytesPerSecond: (1_000 * bytes) / elapsedMs, ...usage };
}

async function usageOf<Result>(
  region: Region,
  work: () => Promise<Result>,
): Promise<[usage: Usage, result: Result, elapsedMs: number]> {
  const processIds = processIdsOf(region);
  let memoryMiB = 0;
  const sample = (): void => void (memoryMiB = Math.max(memoryMiB, ...processIds.map(ownMemoryMiB)));
  const [startMs, before] = [performance.now(), processIds.map((pid) => threadCpuMs([pid]))];
  const sampler = setInterval(sample, memorySampleMs);
  const result = await work().finally(() => clearInterval(sampler));
  sample();
  const elapsedMs = performance.now() - startMs;
  const cpuMs = Math.max(...processIds.map((pid, at) => threadCpuMs([pid]) - (before[at] as number)));
  region.requireNoCrash();
  return [{ cpuPercent: (100 * cpuMs) / elapsedMs, memoryMiB }, result, elapsedMs];
}

/** The sizes on the node with the largest data directory. */
async function diskOf({ nodes }: Region): Promise<Pick<StoredRow, 'diskMiB' | 'historyMiB' | 'logMiB'>> {
  const sizes = await Promise.all(
    nodes.map(async (node) => {
      const metric = await node.scrape();
      const mebibytes = (name: string): number => metric(`skerry_${name}_bytes`) / 2 ** 20;
      const logMiB = mebibytes('raft_log') + mebibytes('region_log');
      return { diskMiB: allocatedBytes(node.dataFolder) / 2 ** 20, historyMiB: mebibytes('history'), logMiB };
    }),
  );
  return sizes.reduce((largest, one) => (one.diskMiB > largest.diskMiB ? one : largest));
}

function allocatedBytes(directory: string): number {
  const files = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  return 512 * sum(files.map((file) => statSync(join(directory, file), { throwIfNoEntry: false })?.blocks ?? 0));
}

function processIdsOf({ nodes }: Region): number[] {
  return nodes.map(({ pid }) => pid as number);
}

function socketList(): string {
  try {
    return execFileSync('ss', socketListArgs, { encoding: 'utf8', maxBuffer: 2 ** 26 });
  } catch (error) {
    throw new Error(`--experiment sizing needs ss (Debian package iproute2): ${(error as Error).message}`, {
      cause: error,
    });
  }
}
