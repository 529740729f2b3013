import { partitionOf } from '@skerry/api';
import { utf8Encode } from '@skerry/base';
import { VirtualRegion, type VirtualRegionOptions } from './virtual-region.ts';

/** Whom clients ask: the one node that they are connected to, or the leader of each key's partition. */
export type Way = 'one node' | 'straight';

export interface Throughput {
  readonly nodes: number;
  readonly way: Way;
  readonly setsPerSecond: number;
  /** The CPU utilization of the least busy and of the busiest node. */
  readonly busy: readonly [number, number];
  /** Partitions that a node leads: fewest and most. */
  readonly led: readonly [number, number];
}

/** Leaders are elected, and then share the work out. */
const settleMs = 6_000;
const shareMsMax = 120_000;
const warmUpMs = 300;
const measureMs = 700;
const keyCount = 10_000;

/** Consistent sets a second of a region whose clients always have `inFlight` under way for each node. */
export function measureThroughput(
  options: VirtualRegionOptions,
  { inFlight, way }: { readonly inFlight: number; readonly way: Way },
): Throughput {
  const region = new VirtualRegion(options);
  region.run(settleMs);
  while (!isShared(region) && region.queue.nowMs < shareMsMax) region.run(1_000);
  const leaders = way === 'straight' ? region.leaders() : [];
  let answered = 0;
  const value = utf8Encode('v'.repeat(256));
  let calls = 0;
  for (const [i, name] of region.names.entries()) {
    for (let lane = 0; lane < inFlight; lane++) {
      const id = `${'0'.repeat(12)}${(i * inFlight + lane).toString(16).padStart(20, '0')}`;
      // As clients count: for each partition.
      const sequences: number[] = [];
      const next = (): void => {
        const key = `k${(calls++ * 7_919) % keyCount}`;
        const partition = partitionOf(key, options.partitions);
        const sequence = (sequences[partition] ?? 0) + 1;
        sequences[partition] = sequence;
        region
          .machine(leaders[partition] ?? name)
          .call({ kind: 'set', key, value, consistent: true }, { id, sequence }, () => {
            answered++;
            next();
          });
      };
      next();
    }
  }
  region.run(warmUpMs);
  const before = { answered, busyMs: region.names.map((name) => region.machine(name).busyMs) };
  region.run(measureMs);
  const busy = region.names.map((name, i) => (region.machine(name).busyMs - (before.busyMs[i] ?? 0)) / measureMs);
  const led = region.led();
  return {
    nodes: options.nodes,
    way,
    setsPerSecond: ((answered - before.answered) * 1_000) / measureMs,
    busy: [Math.min(...busy), Math.max(...busy)],
    led: [Math.min(...led), Math.max(...led)],
  };
}

/** No node leads two partitions more than another one. */
function isShared(region: VirtualRegion): boolean {
  const led = region.led();
  return Math.max(...led) - Math.min(...led) <= 1;
}
