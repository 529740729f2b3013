import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { skerryBin } from '../../support/harness/cli.ts';
import type { RegionNode } from '../../support/harness/node.ts';
import { withRegion, type Region } from '../../support/harness/region.ts';
import { until } from '../../support/harness/until.ts';
import { removeTestDirectory } from '../../support/directories.mjs';
import { binOf, loadConnect, whyNoBuilds } from '../../support/harness/builds.ts';
import { missingPrograms } from '../lib/disks.ts';
import { dyingAtSyncs } from '../lib/dying-at-syncs.ts';
import { inParallel } from '../lib/in-parallel.ts';
import { addLeaseAndConflict, leaseProblems, lostKey } from '../lib/kept-extras.ts';
import { fill, missing, type Kept } from '../lib/kept.ts';
import { keyOf, valueOf } from '../lib/many-keys.ts';
import { report, type Report, type Scenario, type ScenarioContext } from '../lib/scenario.ts';

/** So many that it takes several transactions to put them in their places. */
const keyCount = 5_000;

/** Faults F1 and F13: data directories of 0.1 are converted to the current format, and a crash may come at any step. */
export const migration: Scenario = {
  name: 'migration',
  summary: 'data directories of 0.1 are converted, and the nodes are killed before and after each sync',
  trials: 100,
  run: async (context) => {
    const skipped = missingPrograms(['cc']).length > 0 ? 'there is no C compiler' : whyNoBuilds('0.1', '0.5');
    if (skipped !== null) return { figures: [], violations: [], skipped };
    // The client of 0.5 is the last that works with nodes of 0.1.
    return withRegion(
      { bin: await binOf('0.1'), connect: await loadConnect('0.5'), settings: { partitions: 3 } },
      (region) => run(region, context),
    );
  },
};

async function run(region: Region, { trials, say }: ScenarioContext): Promise<Report> {
  await fillMore(region);
  const kept = await fill(region);
  await region.stop();
  for (const { dataFolder } of region.nodes) cpSync(dataFolder, `${dataFolder}.kept`, { recursive: true });
  const dyingAt = dyingAtSyncs(region.folder);
  const violations: string[] = [];
  const left = { 7: 0, 9: 0 };
  for (let step = 1; step <= trials; step++) {
    resetDirectories(region);
    const killed = await Promise.all(region.nodes.map((node) => isKilled(node, dyingAt(step))));
    if (!killed.includes(true)) break;
    const format = formatOf(region.nodes[0] as RegionNode);
    left[format]++;
    for (const node of region.nodes) node.start({ bin: skerryBin });
    violations.push(...(await whatIsMissing(region, kept)).map((problem) => `step ${step}: ${problem}`));
    say(`killed at step ${step}, with format ${format}: ${violations.length} violations so far`);
  }
  // A run with few trials ends before the conversion does.
  if (left[7] === 0 || (left[9] === 0 && left[7] < trials))
    violations.push('no kill came before the new format, or none after it');
  return report(
    [
      { name: 'kills that left format 7', value: left[7], unit: 'count' },
      { name: 'kills that left format 9', value: left[9], unit: 'count' },
    ],
    violations.slice(0, 20),
  );
}

/** Restores the data directories to the state in which version 0.1 left them. */
function resetDirectories({ nodes }: Region): void {
  for (const { dataFolder } of nodes) {
    removeTestDirectory(dataFolder);
    cpSync(`${dataFolder}.kept`, dataFolder, { recursive: true });
  }
}

/** False: the node came up before that step. It does not run afterwards. */
async function isKilled(node: RegionNode, env: Readonly<Record<string, string>>): Promise<boolean> {
  node.start({ bin: skerryBin, env });
  await until(`${node.name} to die or come up`, async () => !node.isRunning || (await node.isUp()));
  if (node.isRunning) {
    await node.kill();
    return false;
  }
  const code = await node.ended;
  if (code !== null) throw new Error(`${node.name} ended with ${code}: ${node.log.slice(-300)}`);
  return true;
}

function formatOf({ dataFolder }: RegionNode): 7 | 9 {
  return (JSON.parse(readFileSync(join(dataFolder, 'SKERRY'), 'utf8')) as { formatVersion: 7 | 9 }).formatVersion;
}

/** Beyond what `fill` writes: many keys, a key on a lease, and a write that lost. */
async function fillMore(region: Region): Promise<void> {
  const db = await region.client();
  await inParallel({ count: keyCount, open: 64 }, (index) => db.set(keyOf(index), valueOf(index)));
  await addLeaseAndConflict(region);
}

/** Of nodes that were started; they are stopped afterwards. */
async function whatIsMissing(region: Region, kept: Kept): Promise<string[]> {
  await region.ready();
  await region.settled();
  const problems = await missing(region, kept);
  await region.settled();
  // Node by node: two that have all would hide what the third one lacks.
  for (const node of region.nodes) {
    const db = await region.pinned(node);
    let index = 0;
    for await (const { key, value } of db.entries('key/', { consistent: false, limit: 1_000 }))
      if (key === keyOf(index) && value === valueOf(index)) index++;
    if (index !== keyCount) problems.push(`${node.name} lacks ${keyOf(index)}`);
    if ((await db.conflicts(lostKey)).entries.length !== 1) problems.push(`${node.name} lacks the ledger's record`);
  }
  problems.push(...(await leaseProblems(region)));
  await region.stop();
  return problems;
}
