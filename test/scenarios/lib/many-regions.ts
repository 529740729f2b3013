import { lock } from '@skerry/recipes';
import { skerryBin } from '../../support/harness/cli.ts';
import { Cluster, type ClusterOptions } from '../../support/harness/cluster.ts';
import type { Region } from '../../support/harness/region.ts';
import { pause, until } from '../../support/harness/until.ts';
import { runAs, writeRelease } from './delivery.ts';
import { OpenRollout } from './open-rollout.ts';
import { changeOf, PacedWriter, ViewWatcher } from './paced-writers.ts';

export interface ManyRegionsOptions extends Pick<ClusterOptions, 'link' | 'bin' | 'folder' | 'nodeArgs'> {
  readonly count: number;
  /** The first regions vote, and the others do not. */
  readonly voterCount: number;
}

/** Two dozen regions saturate two cores, so the time that they take to form follows the speed of the machine. */
const formMsMax = 180_000;
const callMsMax = 60_000;
/** Faster polling of dozens of nodes would take the CPU that they need. */
const pollMs = 250;

/** Runs `use` with regions of one node each, on default timers, once they have formed one cluster. */
export async function withManyRegions<T>(
  { count, voterCount, ...options }: ManyRegionsOptions,
  use: (cluster: Cluster) => Promise<T>,
): Promise<T> {
  const cluster = await Cluster.plan({
    ...options,
    sizes: Array.from({ length: count }, () => 1),
    settings: { unsafeFaultInjection: false },
    ofRegion: (name) => (Number(name.slice('region-'.length)) > voterCount ? { settings: { voting: false } } : {}),
  });
  try {
    for (const node of cluster.nodes) node.start();
    await formed(cluster, voterCount);
    const result = await use(cluster);
    for (const region of cluster.regions) region.requireNoCrash();
    return result;
  } finally {
    await cluster.stop();
    if (options.folder === undefined) cluster.remove();
  }
}

/** Waits until every region sees all others as up, has finalized its release, and counts `voterCount` voters. */
export async function formed({ regions }: Pick<Cluster, 'regions'>, voterCount: number): Promise<void> {
  const deadlineMs = performance.now() + formMsMax;
  const waitFor = (what: string, holds: () => Promise<boolean>): Promise<unknown> =>
    until(what, async () => (await holds()) || pause(pollMs), Math.round(deadlineMs - performance.now()));
  for (const region of regions) {
    await waitFor(`${region.name} to see ${regions.length} regions and finalize`, async () => {
      region.requireNoCrash();
      const status = await region.nodes[0]?.status(10_000);
      const live = status?.regions.filter(({ state }) => state === 'up' || state === 'self');
      return live?.length === regions.length && status?.upgrade?.state === 'finalized';
    });
    const db = await region.client(region.nodes, { discover: false });
    await waitFor(`${region.name} to count ${voterCount} voters`, async () => {
      const { version, voters } = await db.voters();
      return version > 0 && voters.length === voterCount && voters.every(({ counts }) => counts);
    });
    await db.close();
  }
}

/** Writes in the first region. Resolves to the milliseconds from when each write was due until a watch in the last region had it. */
export async function delaysToLastRegion(
  cluster: Cluster,
  { writes, perSecond }: { readonly writes: number; readonly perSecond: number },
): Promise<number[]> {
  const load = { prefix: 'paced/', keyCount: 5_000, perSecond, openMax: 1_000 };
  const watcher = await ViewWatcher.start(cluster.nodes, load.prefix);
  let writer: PacedWriter;
  try {
    writer = await PacedWriter.start(cluster.region(0).nodes, load);
    await pause((1_000 * writes) / perSecond);
    await writer.stop();
    await watcher.sawAll(writer.done.length);
  } finally {
    await watcher.stop();
  }
  const [failure] = [...writer.failures, ...watcher.failures];
  if (failure !== undefined) throw new Error(failure);
  return writer.done.map(([number, dueMs, , , version]) => {
    const change = changeOf(writer.keyOf(number, load), version);
    const seenMs = watcher.seen.map((changes, index) => {
      const atMs = changes.get(change);
      if (atMs === undefined) throw new Error(`${change} did not reach ${cluster.region(index).name}`);
      return atMs;
    });
    return Math.max(...seenMs) - dueMs;
  });
}

/** The last region writes to a majority, and a majority read in the first region must return the value. */
async function checkMajorityWrite(cluster: Cluster): Promise<void> {
  const [reader, writer] = await Promise.all([cluster.region(0).client(), lastOf(cluster).client()]);
  const options = { regions: 'majority', blocking: false, timeoutMs: callMsMax } as const;
  const written = await writer.set('majority', 'written', options);
  if (!written.valid) throw new Error(`the majority write returned ${JSON.stringify(written)}`);
  const read = await reader.get('majority', options);
  if (!read.valid || read.value !== 'written') throw new Error(`the majority read returned ${JSON.stringify(read)}`);
  await Promise.all([reader.close(), writer.close()]);
}

/** A lock that the last region holds must exclude the first region, which then gets it with a higher token. */
async function checkGlobalLock(cluster: Cluster): Promise<void> {
  const [first, last] = await Promise.all([cluster.region(0).client(), lastOf(cluster).client()]);
  const options = { scope: 'global', signal: AbortSignal.timeout(callMsMax) } as const;
  const hold = await lock(last, 'many-regions', options);
  if ((await lock(first, 'many-regions', { ...options, wait: false })) !== null)
    throw new Error('the global lock has two holders');
  if (!(await hold.release())) throw new Error('the holder lost the global lock before it released it');
  const next = await lock(first, 'many-regions', options);
  if (next.token <= hold.token) throw new Error(`the fencing token went from ${hold.token} to ${next.token}`);
  await next.release();
  await Promise.all([first.close(), last.close()]);
}

/** A staged rollout from the first region must switch one agent in every region, each exactly once. */
async function checkRollout(cluster: Cluster): Promise<void> {
  const [home, operator] = [cluster.region(0), { bin: skerryBin, accessToken: 'unused' }];
  writeRelease(home, 1);
  await runAs(home, operator, 'apply config --prefix shop/ -m first');
  const rollout = new OpenRollout(cluster, operator);
  try {
    await rollout.open();
    const problems = await rollout.complete();
    if (problems.length > 0) throw new Error(problems.join('; '));
  } finally {
    await rollout.close();
  }
}

/** The features that need other regions. Each check throws if its feature does not work. */
export const crossRegionChecks = {
  'majority write': checkMajorityWrite,
  'global lock': checkGlobalLock,
  rollout: checkRollout,
} as const;

function lastOf(cluster: Cluster): Region {
  return cluster.region(cluster.regions.length - 1);
}
