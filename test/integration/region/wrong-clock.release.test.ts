import { renameSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { Clocks, hasFaketime } from '../../scenarios/lib/clocks.ts';
import { temporaryDirectory } from '../../support/harness/cleanup.ts';
import { Cluster } from '../../support/harness/cluster.ts';
import { skerry } from '../../support/harness/in-process.ts';
import type { RegionNode } from '../../support/harness/node.ts';

const yearSeconds = 365 * 24 * 3_600;
const patience = { timeout: 30_000 };

const run = (node: RegionNode, line: string, input = ''): ReturnType<typeof skerry> =>
  skerry(node.clientUrl, line.split(' '), { input });
const warnings = async (node: RegionNode): Promise<string> => (await run(node, 'status')).err;

/** Writes a key, and returns how many years its version is ahead. */
async function yearsAhead(node: RegionNode): Promise<number> {
  const { version } = JSON.parse((await run(node, 'set k v -o json')).out) as { version: string };
  return Math.abs(Math.round((Number.parseInt(version.slice(0, 12), 16) - Date.now()) / 1_000 / yearSeconds));
}

// Skipped where faketime is not installed.
test.skipIf(!hasFaketime)(
  'a jump of a clock is ignored, a start with a wrong clock is limited, and a restore resets the timestamps after a wrong confirmation (skipped without faketime)',
  async () => {
    const clocks = new Clocks(temporaryDirectory());
    const cluster = await Cluster.start({ sizes: [1, 1], env: (node) => clocks.env(node) });
    onTestFinished(() => cluster.stop().then(() => cluster.remove()));
    const [north, south] = cluster.nodes as [RegionNode, RegionNode];
    clocks.set(north.name, yearSeconds);
    await expect.poll(() => warnings(north), patience).toContain('has jumped ahead');
    expect(await yearsAhead(north)).toBe(0);

    await north.stop();
    north.start();
    await cluster.joined();
    expect(await yearsAhead(north)).toBe(0);
    expect(await warnings(north)).toContain('skerry region confirm-clock');
    expect(await run(north, 'region confirm-clock')).toMatchObject({
      code: 1,
      err: expect.stringContaining('correct the wrong clock'),
    });
    // The operator's machine has the same wrong clock.
    const body = JSON.stringify({ confirmTimeMs: Date.now() + 1_000 * yearSeconds });
    await fetch(`${north.adminUrl}/admin/regions`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body,
    });
    expect(await yearsAhead(north)).toBe(1);
    clocks.set(north.name, 0);
    for (const node of [north, south]) {
      // The status also has the warnings of the other region, so only the metric shows that this node has noticed.
      await expect
        .poll(() => node.metric('skerry_timestamps_ahead_seconds'), patience)
        .toBeGreaterThan(yearSeconds - 600);
      expect(await warnings(node)).toContain('Timestamps are in the future');
    }

    // The steps of the runbook SkerryTimestampsAhead.
    await expect.poll(async () => (await run(north, 'check convergence')).out, patience).toContain('equal');
    const { out: backup } = await run(north, 'backup save -');
    for (const node of cluster.nodes) await node.stop();
    for (const { dataFolder } of cluster.nodes) renameSync(dataFolder, `${dataFolder}.old`);
    north.start({ args: ['--bootstrap', north.name, '--regions', ''] });
    await cluster.region(0).ready();
    expect(await run(north, 'backup restore - --as new', backup)).toMatchObject({ code: 0 });
    await north.stop();
    north.start();
    cluster.region(1).found();
    await cluster.joined();
    await expect.poll(async () => (await run(south, 'get k')).out, patience).toContain('v');
    for (const node of [north, south]) {
      expect(await yearsAhead(node)).toBe(0);
      expect(await warnings(node)).not.toContain('Timestamps');
    }
  },
  120_000,
);
