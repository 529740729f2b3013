import { randomUUID } from 'node:crypto';
import type { Client } from '@skerry/client';
import { Cluster } from '../../support/harness/cluster.ts';
import type { RegionNode } from '../../support/harness/node.ts';
import { pause } from '../../support/harness/until.ts';
import { ownMemoryMiB } from '../experiments/memory.ts';
import { judged } from '../figures.ts';
import type { Flags } from '../flags.ts';
import { openLoop, withOpenMax } from '../lib/load.ts';
import { percentilesOf } from '../lib/measured-system.ts';
import { sum } from '../lib/statistics.ts';
import { textTable } from '../lib/table.ts';
import type { ModeContext } from '../modes.ts';
import { atMost, type ExpiryData } from './report.ts';

const lifetimeMs = 5_000;
const retentionMs = 10_000;
/** The time that the reports of other regions and the sweep may add to the retention. */
const deletionDelayMsMax = 15_000;
const sampleCount = 100;
/** Steady growth from zero would give 1.8. */
const growthMax = 1.1;

interface NodeReading {
  readonly pid: number;
  readonly metric: (name: string) => number;
}

const metricMiB = (name: string) => (node: NodeReading) => node.metric(`skerry_${name}_bytes`) / 2 ** 20;
const gauges = [
  { id: 'stored', label: 'stored bytes', isJudged: true, read: metricMiB('storage_used') },
  { id: 'memory', label: 'memory', isJudged: true, read: ({ pid }: NodeReading) => ownMemoryMiB(pid) },
  { id: 'file', label: 'database file', isJudged: false, read: metricMiB('storage_file') },
  { id: 'history', label: 'history', isJudged: false, read: metricMiB('history') },
  { id: 'raft', label: 'Raft log', isJudged: false, read: metricMiB('raft_log') },
  { id: 'regions', label: 'region logs', isJudged: false, read: metricMiB('region_log') },
] as const;

/** The mean of the last fifth of the samples, divided by that of the middle fifth. Means smooth out checkpoints and garbage collection. */
function growthOf(samples: readonly number[]): number {
  const fifth = Math.floor(samples.length / 5);
  return sum(samples.slice(-fifth)) / sum(samples.slice(2 * fifth, 3 * fifth));
}

/** A second region makes the deletions wait for reports, and fills the region logs. */
export async function measureSteadyExpiry(flags: Flags, { folder, say }: ModeContext): Promise<ExpiryData> {
  const [callsPerSecond, durationMs, valueBytes] = [
    flags.rate ?? 1_000,
    flags.seconds * 1_000,
    flags.valueBytes[0] ?? 256,
  ];
  const settings = { timing: { tombstoneKeepMs: retentionMs }, limits: { historyAgeMs: retentionMs } };
  const cluster = await Cluster.start({ sizes: [flags.nodes, 1], folder, settings });
  try {
    await cluster.region(0).finalized();
    const db = await cluster.region(0).client();
    const value = 'v'.repeat(valueBytes);
    const write = async (): Promise<void> => {
      const response = await db.set(`session/${randomUUID()}`, value, { expiresInMs: lifetimeMs, consistent: false });
      if (!response.valid) throw new Error(`a write ended as ${response.outcome}`);
    };
    const [load, samples] = await Promise.all([
      openLoop(withOpenMax(write, 10 * callsPerSecond), { callsPerSecond, durationMs, drainMs: 10_000 }),
      sample(cluster.nodes, durationMs, say),
    ]);
    const left = await Promise.all(cluster.regions.map(async (region) => storedSessions(await region.client())));
    const leftMax = (callsPerSecond * (lifetimeMs + retentionMs + deletionDelayMsMax)) / 1_000;
    const rows = samples.map((sizes, at) =>
      [(flags.seconds * (at + 1)) / sampleCount, ...sizes].map((cell) => cell.toFixed(0)),
    );
    return {
      method:
        `For ${flags.seconds} s, a region of ${flags.nodes} nodes receives ${callsPerSecond} quorum-less writes a second, and replicates them to a region of one node. ` +
        `Each creates a session of ${valueBytes} bytes under a random key, which expires in ${lifetimeMs / 1_000} s. \`timing.tombstoneKeepMs\` and \`limits.historyAgeMs\` are ${retentionMs / 1_000} s. ` +
        'Each size is that of the largest node, and memory excludes mapped files. Growth compares the mean of the last fifth of the run with that of the middle fifth.',
      figures: [
        ...gauges.flatMap(({ id, label, isJudged }, at) => {
          const growth = growthOf(samples.map((sizes) => sizes[at] as number));
          return isJudged ? [judged(id, atMost(growthMax, 'ratio', `Growth of ${label}`), { value: growth })] : [];
        }),
        judged('left', atMost(leftMax, 'count', 'Sessions that are still stored at the end'), {
          value: Math.max(...left),
        }),
        judged('failed', atMost(0, 'count', 'Failed writes'), { value: load.failed, note: load.firstError ?? '' }),
        judged('latency', atMost(null, 'ms', 'Latency of a write, p99'), { value: percentilesOf(load).p99Ms }),
      ],
      table: textTable(
        ['seconds', ...gauges.map(({ label }) => `${label}, MiB`)],
        rows.filter((_, at) => at % 10 === 9),
      ),
    };
  } finally {
    await cluster.stop();
  }
}

/** Each sample has the highest value of each gauge among the nodes. */
async function sample(nodes: readonly RegionNode[], durationMs: number, say: ModeContext['say']): Promise<number[][]> {
  const startMs = performance.now();
  const samples: number[][] = [];
  for (let count = 1; count <= sampleCount; count++) {
    const atMs = (durationMs * count) / sampleCount;
    await pause(Math.max(0, startMs + atMs - performance.now()));
    const readings = await Promise.all(
      nodes.map(async (node) => ({ pid: node.pid ?? 0, metric: await node.scrape() })),
    );
    const sizes = gauges.map(({ read }) => Math.max(...readings.map(read)));
    samples.push(sizes);
    if (count % 5 === 0)
      say(`${atMs / 1_000} s: ${gauges.map(({ label }, at) => `${label} ${sizes[at]?.toFixed(1)} MiB`).join(', ')}`);
  }
  return samples;
}

async function storedSessions(db: Client): Promise<number> {
  let count = 0;
  for await (const _ of db.entries('session/', { keysOnly: true, withExpired: true, consistent: false })) count++;
  return count;
}
