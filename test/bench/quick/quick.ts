import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { measureAllocations, totalKB, type Allocation } from '../experiments/allocation.ts';
import { measureRestarts, secondsToSpeed } from '../experiments/restart.ts';
import type { FigureId } from '../figures.ts';
import { comparisons } from './comparing.ts';
import { closedRun, firstLineOf, type Collected, type QuickOptions, type QuickPart } from './part.ts';
import { measurePeers } from './peers.ts';
import { measureFiveNodes } from './ramp.ts';
import { measureRegions } from './regions.ts';
import { measureSize } from './size.ts';

export interface Part {
  readonly name: string;
  readonly figures: readonly FigureId[];
  /** A generous estimate for two cores and the default flags. */
  readonly seconds: number;
  readonly measure: (options: QuickOptions, collected: Collected) => Promise<void>;
}

const parts: Readonly<Record<QuickPart, Omit<Part, 'name'>>> = {
  peers: {
    figures: [...comparisons.map(({ id }) => id), 'single-set-bytes', 'single-set-syncs'],
    seconds: 300,
    measure: measurePeers,
  },
  ramp: { figures: ['ramp-vs-etcd', 'ramp-success', 'ramp-p99'], seconds: 110, measure: measureFiveNodes },
  allocation: { figures: ['set-allocation'], seconds: 30, measure: measureAllocation },
  size: { figures: ['set-with-size', 'heap', 'idle'], seconds: 130, measure: measureSize },
  regions: { figures: ['two-regions-p50', 'two-regions-p99'], seconds: 30, measure: measureRegions },
  restart: { figures: ['restart'], seconds: 45, measure: measureRestart },
};

export function partNamed(name: QuickPart): Part {
  return { name, ...parts[name] };
}

/**
 * Yields the results so far after each part. A part that fails, or that would end after `deadlineMs` on the clock of
 * `performance.now`, leaves the reason in its figures, and the next part runs.
 */
export async function* measureParts(
  chosen: readonly Part[],
  options: QuickOptions,
  deadlineMs: number,
): AsyncGenerator<Collected, void, undefined> {
  const collected: Collected = { findings: {}, series: {}, ramps: [] };
  for (const { name, figures, seconds, measure } of chosen) {
    const startMs = performance.now();
    try {
      if (startMs + seconds * 1_000 > deadlineMs) throw new Error(`skipped for lack of time; run --part ${name}`);
      const folder = createTestDirectory(name, options.folder);
      const measuring = measure({ ...options, folder }, collected);
      await byDeadline(
        measuring.finally(() => removeTestDirectory(folder)),
        deadlineMs,
      );
      options.say(`Part ${name} took ${Math.round((performance.now() - startMs) / 1_000)} s`);
    } catch (error) {
      options.say(`FAILED: ${name}: ${(error as Error).message}`);
      for (const id of figures) collected.findings[id] ??= { value: null, note: firstLineOf(error) };
    }
    yield collected;
  }
}

/** Abandons `work` at the deadline. No part starts after it, and the servers are killed when this process exits. */
async function byDeadline(work: Promise<void>, deadlineMs: number): Promise<void> {
  if (deadlineMs === Infinity) return work;
  let timer: NodeJS.Timeout | undefined;
  const expired = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error('stopped at the time limit')), deadlineMs - performance.now());
  });
  return Promise.race([work, expired]).finally(() => clearTimeout(timer));
}

async function measureAllocation(options: QuickOptions, { findings }: Collected): Promise<void> {
  const { skerry, folder, primeMs, say } = options;
  say('Sampling allocations…');
  const runs = [closedRun(options, { warmUpMs: primeMs, measureMs: 3_000 })];
  const [allocation] = (await measureAllocations(skerry, { runs, nodes: 3, folder, top: 0 })) as [Allocation];
  const note = `sampled over ${allocation.calls} sets; the client allocates ${(allocation.clientBytes / 1_000).toFixed(1)} KB of this`;
  findings['set-allocation'] = { value: totalKB(allocation), note };
}

async function measureRestart({ folder, say }: QuickOptions, { findings }: Collected): Promise<void> {
  say('Restarting a node…');
  const [life = []] = await measureRestarts({ rounds: 1, folder, say });
  findings.restart = { value: secondsToSpeed(life), note: 'one restart, from process start, with 256 sets in flight' };
}
