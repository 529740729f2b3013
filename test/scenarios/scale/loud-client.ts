import { withRegion, type Region } from '../../support/harness/region.ts';
import { pause } from '../../support/harness/until.ts';
import { LoudCaller, loudRows } from '../lib/loud-caller.ts';
import { memoryMiB } from '../lib/memory.ts';
import { PacedWriter, sharedNowMs } from '../lib/paced-writers.ts';
import { percentiles, type Figure, type Report, type Scenario } from '../lib/scenario.ts';

const perSecond = 100;
const p99MsMax = 100;
/** Before it counts: a process runs cold code at first. */
const warmUpMs = 3_000;
/** A loud client that is not done by then is ended; how far it came is a figure. */
const loudMsMax = 30_000;
/**
 * How long to keep measuring after the loud client stops, because its effects last: leases expire, and a log is
 * ingested.
 */
const afterMs = 6_000;

/** One trial is one call of the loud client. */
export const loudClient: Scenario = {
  name: 'loud-client',
  summary:
    'one client does one thing so many times at once, another one sets its keys steadily: nobody is delayed, nobody elected',
  trials: 10_000,
  run: async ({ trials, only = '', short = false, say }) => {
    const figures: Figure[] = [];
    const violations: string[] = [];
    const rows = loudRows.filter((name) => name.includes(only));
    // Each row gets a region, so that its leftovers do not delay the next. The short variant judges no delay.
    for (const group of short ? [rows] : rows.map((row) => [row]))
      await withRegion({}, async (region) => {
        for (const row of group) {
          const found = await runRow(region, row, { count: trials, share: short ? 0.1 : 1 });
          figures.push(...found.figures);
          violations.push(...found.violations);
          say(
            `${row}: ${found.figures.map(({ name, value }) => `${name.split(', ').at(-1)} ${value.toFixed(0)}`).join(', ')}`,
          );
        }
        return { figures, violations };
      });
    return { figures, violations };
  },
};

/** `share` shortens every wait. */
async function runRow(
  region: Region,
  row: string,
  { count, share }: { count: number; share: number },
): Promise<Report> {
  const leader = await region.leader();
  const endpoints = [leader, ...region.others(leader)].map(({ clientUrl }) => clientUrl);
  const loud = await LoudCaller.prepare({ endpoints, row, count });
  const quiet = await PacedWriter.start(region.nodes, { prefix: 'quiet/', keyCount: 100, perSecond, openMax: 10_000 });
  await pause(share * warmUpMs);
  const termBefore = await region.term();
  let memoryMax = 0;
  const sampling = setInterval(() => {
    memoryMax = Math.max(memoryMax, ...region.running.map(memoryMiB));
  }, 200);
  const fromMs = sharedNowMs();
  loud.begin();
  await Promise.race([loud.ended, pause(share * loudMsMax)]);
  const lengthMs = sharedNowMs() - fromMs;
  const { done, failed } = loud;
  await loud.stop();
  await pause(share * afterMs);
  clearInterval(sampling);
  await quiet.stop();
  const termAfter = await region.term();
  // Measure from when the write was due, so that a write that was sent late because responses stalled also counts as
  // late.
  const delays = quiet.done.filter(([, dueMs]) => dueMs >= fromMs).map(([, dueMs, , ackMs]) => ackMs - dueMs);
  const failures = Object.entries(failed).map(([code, times]) => `${times} ended with ${code}`);
  return {
    figures: [
      ...percentiles(`${row}: another client's set`, delays, { p99: p99MsMax }),
      { name: `${row}: elections`, value: termAfter - termBefore, unit: 'count', max: 0 },
      { name: `${row}: memory of a node`, value: memoryMax, unit: 'MiB' },
      { name: `${row}: answered`, value: done, unit: 'count' },
      ...(failures.length === 0 ? [] : [{ name: `${row}: ${failures.join(', ')}`, value: 0, unit: 'count' } as const]),
      { name: `${row}: in`, value: lengthMs, unit: 'ms' },
    ],
    violations: quiet.failures.slice(0, 3).map((failure) => `${row}: a set of the other client failed: ${failure}`),
  };
}
