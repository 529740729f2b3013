import { randomBytes } from 'node:crypto';
import type { Client } from '@skerry/client';
import { pause } from '../../../support/harness/until.ts';
import { showsDown, type DistantRegions } from '../../lib/distant-regions.ts';
import { inParallel } from '../../lib/in-parallel.ts';
import { localViews, viewDifferences } from '../../lib/local-views.ts';
import { stateAt, whileDisturbed, type Disturbances } from './schedule.ts';

export interface Transfer {
  /** Infinite if the transfer did not finish. */
  readonly ms: number;
  readonly wireBytes: number;
}

export interface Replication extends Transfer {
  readonly idleBytesPerSecond: number;
  readonly connectionsLost: number;
  /** The samples in which a region was shown as down, other than for a stall. */
  readonly downSamples: number;
}

/** Half of the data is in large values, and half in small ones. */
const valueSizes = [500_000, 500_000, ...Array.from({ length: 250 }, () => 4_000)];
export const dataBytes: number = valueSizes.reduce((sum, size) => sum + size, 0);
export const deletedKeys = 6_000;
/** The far region has this many of the deleted keys when it goes offline. */
const knownKeys = 100;
export const transferMsMax = 120_000;
export const catchUpMsMax = 560_000;
const sampleEveryMs = 500;
/** One period of the stalls, so that the transfer starts at the same point of the schedule as that of plain TCP. */
const idleMs = 20_000;
/** Data that is sent again after everything has arrived counts too. */
const aftermathMs = 5_000;
/** The end of a stall takes time to cross the line, and TCP may have to repeat a packet first. */
const recoveryMs = 1_500;

/** Leaves the link idle, and then replicates {@link dataBytes} from the near region to the far one. */
export async function replicate(regions: DistantRegions, disturbances: Disturbances): Promise<Replication> {
  const { line, cluster, near, far } = regions;
  const client = await cluster.region(0).pinned(near);
  return whileDisturbed(line, disturbances, async (elapsedMs) => {
    let downSamples = 0;
    const sampleUntil = async (endMs: number, isDone?: () => Promise<boolean>): Promise<boolean> => {
      while (elapsedMs() < endMs) {
        await pause(Math.min(sampleEveryMs, endMs - elapsedMs()));
        const isExcused = (): boolean =>
          [elapsedMs(), elapsedMs() - recoveryMs].some((ms) => stateAt(ms, disturbances) === 'stalled');
        if (!isExcused() && ((await showsDown(near)) || (await showsDown(far))) && !isExcused()) downSamples++;
        if ((await isDone?.()) === true) return true;
      }
      return false;
    };
    const [lostBefore, atStart] = [await regions.connectionsLost(), await line.counters()];
    await sampleUntil(idleMs);
    const [writtenMs, afterIdle] = [elapsedMs(), await line.counters()];
    await writeData(client);
    const hasArrived = await sampleUntil(writtenMs + transferMsMax, () => cluster.isLevel());
    const ms = hasArrived ? elapsedMs() - writtenMs : Infinity;
    await sampleUntil(elapsedMs() + aftermathMs);
    return {
      ms,
      wireBytes: (await line.counters()).wireBytes - afterIdle.wireBytes,
      idleBytesPerSecond: (afterIdle.wireBytes - atStart.wireBytes) / (writtenMs / 1_000),
      connectionsLost: (await regions.connectionsLost()) - lostBefore,
      downSamples,
    };
  });
}

/** Takes the far region offline while the near one writes more than its log retains. The line stays down. */
export async function fallBehind({ line, cluster, near, far }: DistantRegions): Promise<void> {
  const client = await cluster.region(0).pinned(near);
  const create = (index: number): Promise<unknown> => client.set(`deleted/${index}`, 'x'.repeat(100));
  await inParallel({ count: knownKeys, open: knownKeys }, create);
  await cluster.level(transferMsMax);
  line.set('down');
  await far.kill();
  await inParallel({ count: deletedKeys, open: 500 }, create);
  await inParallel({ count: deletedKeys, open: 500 }, (index) => client.delete(`deleted/${index}`));
  await writeData(client);
  far.start();
  await cluster.region(1).ready();
}

/** Brings the line up after {@link fallBehind}, and waits until the far region has everything. */
export async function catchUp({ line, cluster }: DistantRegions, disturbances: Disturbances): Promise<Transfer> {
  const before = await line.counters();
  return whileDisturbed(line, disturbances, async (elapsedMs) => {
    let ms = Infinity;
    while (ms === Infinity && elapsedMs() < catchUpMsMax) {
      await pause(2 * sampleEveryMs);
      if (await cluster.isLevel()) ms = elapsedMs();
    }
    return { ms, wireBytes: (await line.counters()).wireBytes - before.wireBytes };
  });
}

/** The keys in which the regions differ (I9, I11). */
export async function differences({ cluster }: DistantRegions): Promise<string[]> {
  const views = [await localViews(cluster, 'data/'), await localViews(cluster, 'deleted/')];
  return views.flatMap((ofPrefix) => viewDifferences(ofPrefix, 3)).map((text) => text.slice(0, 200));
}

/** The values are random, so that no link gains from compression. */
async function writeData(client: Client): Promise<void> {
  await inParallel({ count: valueSizes.length, open: 50 }, (index) =>
    client.set(`data/${index}`, randomBytes(valueSizes[index] ?? 0)),
  );
}
