import { withRegion, type Region } from '../../support/harness/region.ts';
import { until } from '../../support/harness/until.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { termOf } from '../lib/fault-run.ts';
import { HangingDisks } from '../lib/hanging-disk.ts';
import { spread, type Report, type Scenario, type ScenarioContext } from '../lib/scenario.ts';

const syncMs = 1_000;
/** The candidate's write, the voters' writes and the first entries of the term each wait for one or two syncs. */
const failoverMsMax = 15 * syncMs;

/** Fault F7 at all nodes, beyond the time after which a leader looks for a faster voter. */
export const allDisksSlow: Scenario = {
  name: 'all-disks-slow',
  summary: 'every sync takes 1 s: writes complete without an election, and a killed leader is replaced',
  trials: 15,
  run: async (context) => {
    const folder = createTestDirectory('hang');
    try {
      const disks = HangingDisks.build(folder);
      if (disks === null) return { figures: [], violations: [], skipped: 'there is no C compiler' };
      return await withRegion({ env: (node) => disks.env(node) }, async (region) => {
        try {
          return await writeSlowly(region, disks, context);
        } finally {
          for (const { name } of region.nodes) disks.heal(name);
        }
      });
    } finally {
      removeTestDirectory(folder);
    }
  },
};

async function writeSlowly(region: Region, disks: HangingDisks, { trials, say }: ScenarioContext): Promise<Report> {
  const leader = await region.leader();
  const db = await region.client();
  const violations: string[] = [];
  const timedWrite = async (): Promise<number> => {
    const startMs = performance.now();
    await db.set('key', 'value');
    return performance.now() - startMs;
  };
  await timedWrite();
  const firstTerm = await termOf(region);
  for (const { name } of region.nodes) disks.slow(name, syncMs);
  const writes: number[] = [];
  for (let trial = 1; trial <= trials; trial++) {
    writes.push(await timedWrite());
    say(`trial ${trial}: the write took ${writes.at(-1)?.toFixed(0)} ms`);
  }
  const term = await termOf(region);
  if (term !== firstTerm) violations.push(`the term rose from ${firstTerm} to ${term} while the leader was running`);
  await until('the leader to log its slow disk', () => leader.log.includes('slow disk'));

  await leader.kill();
  const failoverMs = await timedWrite();
  const elections = (await termOf(region)) - term;
  if (elections > 2) violations.push(`replacing the leader took ${elections} terms`);
  return {
    figures: [
      ...spread('a write', writes, { max: 3 * syncMs }),
      { name: 'a write after the leader was killed', value: failoverMs, unit: 'ms', max: failoverMsMax },
    ],
    violations,
  };
}
