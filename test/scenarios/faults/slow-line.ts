import { Region } from '../../support/harness/region.ts';
import { until } from '../../support/harness/until.ts';
import { Line } from '../../support/line.ts';
import { inParallel } from '../lib/in-parallel.ts';
import { freePorts } from '../../support/ports.ts';
import type { Report, Scenario, ScenarioContext } from '../lib/scenario.ts';

const line = { mbitPerSecond: 5, roundTripMs: 250 };
const shareMin = 0.7;
const valueBytes = 4_000;
const megabytes = 50;
const shortMegabytes = 2;
const partitions = 4;
/**
 * The maximum ratio of transferred bytes to value bytes. The overhead is keys, timestamps, heartbeats and
 * retransmissions.
 */
const passedMax = 1.2;

/** Fault F4: what the regions say to each other takes its time, and fills the line. */
export const slowLine: Scenario = {
  name: 'slow-line',
  summary: `two regions over ${line.mbitPerSecond} Mbit/s and ${line.roundTripMs} ms, one ${megabytes} MB behind: how much of the line it catches up with`,
  trials: 1,
  run: async (context) => {
    const [ports, lines] = [await freePorts(6), [] as Line[]];
    for (const port of [ports[1], ports[4]]) lines.push(await Line.to(`ws://127.0.0.1:${port}`, line));
    const regions = await Promise.all(
      lines.map((own, index) =>
        Region.plan({
          name: `region-${index + 1}`,
          nodes: 1,
          ports: ports.slice(3 * index, 3 * index + 3),
          advertise: (_node, { clientUrl }) => ({ clientUrl, peerUrl: own.url }),
          settings: {
            partitions,
            regions: [{ region: `region-${2 - index}`, urls: [(lines[1 - index] as Line).url] }],
          },
        }),
      ),
    );
    let isGood = false;
    try {
      const report = await run(regions as [Region, Region], lines, context);
      isGood = report.violations.length === 0;
      return report;
    } finally {
      for (const region of regions) await region.stop();
      for (const each of lines) await each.close();
      for (const region of regions) {
        if (isGood) region.remove();
        else process.stderr.write(`  logs: ${region.folder}\n`);
      }
    }
  },
};

async function run(
  [ahead, behind]: readonly [Region, Region],
  lines: readonly Line[],
  { short = false, say }: ScenarioContext,
): Promise<Report> {
  for (const { nodes } of [ahead, behind]) nodes[0]?.start();
  await Promise.all([ahead.ready(), behind.ready()]);
  await until('the regions to hear of each other', async () => (await lacks(ahead, behind)) === 0);
  for (const each of lines) each.cut();
  const client = await ahead.client(ahead.nodes, { discover: false });
  const count = Math.ceil(((short ? shortMegabytes : megabytes) * 1e6) / valueBytes);
  await inParallel({ count, open: 200 }, (index) => client.set(`k${index}`, String(index).padEnd(valueBytes, 'x')));
  say(`${count} values of ${valueBytes} bytes written while the line is cut`);

  const [passedBefore, madeBefore] = [passedOn(lines), madeOn(lines)];
  for (const each of lines) each.heal();
  const fromMs = performance.now();
  await until('the first to arrive', async () => (await lacks(ahead, behind)) < count, 30_000);
  await until('the region to have caught up', async () => (await lacks(ahead, behind)) === 0, 300_000);
  const seconds = (performance.now() - fromMs) / 1_000;
  const share = (count * valueBytes * 8) / 1e6 / seconds / line.mbitPerSecond;
  const passed = (passedOn(lines) - passedBefore) / (count * valueBytes);
  const made = madeOn(lines) - madeBefore;

  const violations: string[] = [];
  if (!short && share < shareMin)
    violations.push(`caught up with ${percent(share)} of the line, at least ${percent(shareMin)} are promised`);
  if (passed > passedMax) violations.push(`${passed.toFixed(2)} times the bytes of the values passed`);
  return {
    figures: [
      { name: 'time to catch up', value: seconds * 1_000, unit: 'ms' },
      { name: 'speed against that of the line', value: share, unit: 'times' },
      { name: 'bytes that passed, against those of the values', value: passed, unit: 'times' },
      // The partition closed the existing connections, so each side opens one new connection.
      { name: 'connections made meanwhile', value: made, unit: 'count' },
    ],
    violations,
  };
}

/** Entries of the log of `ahead` that `behind` has not applied. */
async function lacks(ahead: Region, behind: Region): Promise<number> {
  const [there, here] = await Promise.all([ahead, behind].map(async ({ nodes }) => (await nodes[0]?.status()) ?? null));
  const own = there?.regions.find(({ region }) => region === ahead.name);
  const known = here?.regions.find(({ region }) => region === ahead.name);
  if (own === undefined || known === undefined || known.state !== 'up') return Number.POSITIVE_INFINITY;
  return own.partitions.reduce((sum, { applied }, p) => sum + applied - (known.partitions[p]?.applied ?? 0), 0);
}

function passedOn(lines: readonly Line[]): number {
  return lines.reduce((sum, { passed }) => sum + passed.there + passed.back, 0);
}

function madeOn(lines: readonly Line[]): number {
  return lines.reduce((sum, { connectionsMade }) => sum + connectionsMade, 0);
}

function percent(share: number): string {
  return `${(100 * share).toFixed(0)} %`;
}
