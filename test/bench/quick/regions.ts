import { Cluster } from '../../faults/lib/cluster.ts';
import { PacedWriter, sharedNowMs } from '../../faults/lib/paced-writers.ts';
import { pause } from '../../faults/lib/until.ts';
import { measureDelays, type Delays } from '../../faults/region-steady.ts';
import { Histogram } from '../lib/histogram.ts';
import type { Collected, QuickOptions } from './part.ts';

/** The replication latency between three regions of three nodes, at half the write rate that saturates them. */
export async function measureRegions(options: QuickOptions, { findings }: Collected): Promise<void> {
  options.say('Three regions…');
  const cluster = await Cluster.start({ settings: { unsafeFaultInjection: false } });
  try {
    const saturation = await saturationOf(cluster, options);
    const delays: Delays = { remote: [], calls: [], loops: [] };
    const plan = { prefix: 'paced/', writesPerSecond: saturation / 2, warmUpMs: 3_000, lengthMs: options.stepMs };
    const { problems, perSecond } = await measureDelays(cluster, plan, delays);
    if (problems.length > 0) throw new Error(problems.join('; '));
    const [remote, calls] = [histogramOf(delays.remote), histogramOf(delays.calls)];
    findings['region-p99'] = {
      value: remote.quantileMs(0.99),
      note:
        `median ${remote.quantileMs(0.5).toFixed(0)} ms at ${Math.round(perSecond)} writes/s, which took ` +
        `${calls.quantileMs(0.99).toFixed(0)} ms at p99 to be acknowledged; saturation is ${Math.round(saturation)} writes/s`,
    };
  } finally {
    await cluster.stop();
    cluster.remove();
  }
}

/** Writes per second in all regions together. The time until every region has applied them counts too. */
async function saturationOf(cluster: Cluster, { primeMs, stepMs }: QuickOptions): Promise<number> {
  // The rate is out of reach, so the limit on open calls makes each writer a closed loop.
  const load = { keyCount: 5_000, perSecond: 1_000_000, openMax: 85 };
  const writers = await Promise.all(
    cluster.regions.map(({ name, nodes }) => PacedWriter.start(nodes, { ...load, prefix: `saturating/${name}/` })),
  );
  // Nine nodes share the CPU while they compile their code.
  await pause(1.5 * primeMs);
  const startMs = sharedNowMs();
  await pause(stepMs);
  await Promise.all(writers.map((writer) => writer.stop()));
  await cluster.level();
  const seconds = (sharedNowMs() - startMs) / 1_000;
  const writes = writers.flatMap(({ done }) => done).filter(([, , , ackMs]) => ackMs >= startMs).length;
  if (writes === 0) throw new Error(`no write succeeded: ${writers.flatMap(({ failures }) => failures)[0]}`);
  return writes / seconds;
}

function histogramOf(delaysMs: readonly number[]): Histogram {
  const histogram = new Histogram();
  for (const ms of delaysMs) histogram.record(ms);
  return histogram;
}
