import { changeOf, PacedWriter, ViewWatcher } from '../../scenarios/lib/paced-writers.ts';
import { Cluster } from '../../support/harness/cluster.ts';
import { pause } from '../../support/harness/until.ts';
import { Histogram } from '../lib/histogram.ts';
import type { Collected, QuickOptions } from './part.ts';

const load = { prefix: 'paced/', keyCount: 5_000, perSecond: 100, openMax: 1_000 };

/** Two regions of one node, at a low write rate. A larger setup would measure the competition of its processes for the CPU. */
export async function measureRegions(options: QuickOptions, { findings }: Collected): Promise<void> {
  options.say('Two regions…');
  const cluster = await Cluster.start({ sizes: [1, 1], settings: { unsafeFaultInjection: false } });
  try {
    const { replication, calls } = await delaysOf(cluster, options);
    const noteOf = (quantile: number): string =>
      `from the acknowledgement to a watch in the other region; the write itself took ${calls.quantileMs(quantile).toFixed(1)} ms`;
    findings['two-regions-p50'] = { value: replication.quantileMs(0.5), note: noteOf(0.5) };
    findings['two-regions-p99'] = { value: replication.quantileMs(0.99), note: noteOf(0.99) };
  } finally {
    await cluster.stop();
    cluster.remove();
  }
}

async function delaysOf(
  cluster: Cluster,
  { stepMs }: QuickOptions,
): Promise<Readonly<Record<'replication' | 'calls', Histogram>>> {
  const watcher = await ViewWatcher.start(cluster.region(1).nodes, load.prefix);
  let writer: PacedWriter;
  try {
    writer = await PacedWriter.start(cluster.region(0).nodes, load);
    // The first of four steps is the warm-up.
    await pause(4 * stepMs);
    await writer.stop();
    await watcher.sawAll(writer.done.length);
  } finally {
    await watcher.stop();
  }
  const [failure] = [...writer.failures, ...watcher.failures];
  if (failure !== undefined) throw new Error(failure);
  const [replication, calls] = [new Histogram(), new Histogram()];
  const startMs = (writer.done[0]?.[1] ?? 0) + stepMs;
  for (const [number, dueMs, , ackMs, version] of writer.done) {
    const change = changeOf(writer.keyOf(number, load), version);
    const seenMs = watcher.seen[0]?.get(change);
    if (seenMs === undefined) throw new Error(`${change} did not reach the other region`);
    if (dueMs < startMs) continue;
    // The watcher can receive a write before the writer receives its acknowledgement.
    replication.record(Math.max(0, seenMs - ackMs));
    calls.record(ackMs - dueMs);
  }
  return { replication, calls };
}
