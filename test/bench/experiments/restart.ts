import type { RegionNode } from '../../support/harness/node.ts';
import { Region } from '../../support/harness/region.ts';
import { pause, until } from '../../support/harness/until.ts';
import { spreadOf } from '../lib/statistics.ts';

const inFlight = 256;
const keys = 10_000;
const value = 'x'.repeat(256);
const lifeSeconds = 17;
/** The last seconds of a life, of which the median is its full speed. */
const hotSeconds = 5;

export interface RestartOptions {
  readonly rounds: number;
  readonly folder: string;
  readonly say: (line: string) => void;
}

/**
 * Kills a node of a region under load, restarts it, and makes it the leader as soon as possible. Returns, for each
 * round, the number of sets in each second since the process started. Sets that another leader served are not counted.
 */
export async function measureRestarts({ rounds, folder, say }: RestartOptions): Promise<number[][]> {
  const region = await Region.start({ folder, settings: { unsafeFaultInjection: false } });
  try {
    const db = await region.client();
    let count = 0;
    let isOver = false;
    let answered = (): void => {};
    const call = async (): Promise<void> => {
      while (!isOver) {
        await db.set(`key-${count++ % keys}`, value);
        answered();
      }
    };
    const calls = Promise.all(Array.from({ length: inFlight }, call));
    // A failure surfaces where `calls` is awaited below.
    calls.catch(() => {});
    await pause(lifeSeconds * 1_000);
    const lives: number[][] = [];
    for (let round = 0; round < rounds; round++) {
      const node = region.others(await region.leader())[0] as RegionNode;
      const seconds = Array.from({ length: lifeSeconds }, () => 0);
      await node.kill();
      const startMs = performance.now();
      node.start();
      await until(`${node.name} to respond`, () => node.isReady());
      await until(`${node.name} to lead`, async () => {
        await db.transferLeadership({ partition: 0, to: node.name, blocking: false }).catch(() => {});
        return (await region.leader()) === node;
      });
      answered = (): void => {
        const second = Math.floor((performance.now() - startMs) / 1_000);
        if (second < lifeSeconds) seconds[second] = (seconds[second] as number) + 1;
      };
      await pause(Math.max(0, startMs + lifeSeconds * 1_000 - performance.now()));
      say(`restart ${round + 1}: ${seconds.join(' ')} sets per second`);
      lives.push(seconds);
    }
    isOver = true;
    await calls;
    return lives;
  } finally {
    await region.stop();
  }
}

/** After how many seconds a life has the first two in a row with 80 % of its full speed. */
export function secondsToSpeed(seconds: readonly number[]): number {
  const wanted = 0.8 * spreadOf(seconds.slice(-hotSeconds)).median;
  const found = seconds.findIndex((sets, at) => sets > 0 && sets >= wanted && (seconds[at + 1] ?? sets) >= wanted);
  return found < 0 ? seconds.length : found;
}
