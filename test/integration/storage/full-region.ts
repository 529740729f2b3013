import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { expect, onTestFinished, type TestContext } from 'vitest';
import { cleanedUp } from '../../support/harness/cleanup.ts';
import { startCli } from '../../support/harness/cli.ts';
import { Cluster, type LinkKind } from '../../support/harness/cluster.ts';
import type { RegionNode } from '../../support/harness/node.ts';
import { until } from '../../support/harness/until.ts';
import { mountTmpfs } from './processes.ts';

const mebibyte = 1_024 * 1_024;
const diskBytes = 64 * mebibyte;
const valueBytes = 256 * 1_024;
/** Together, the values are larger than the small disk. */
const valueCount = 300;
const timeoutMs = 30_000;
/** The checkpoint that frees a full node's logs can wait for four polls of a second. */
const fullForMs = 6_000;

interface Variant {
  readonly link: LinkKind;
  /** Whether the full node is killed and started again before the keys are deleted. */
  readonly restarts: boolean;
}

/** A writer in a region with a large disk fills the small disk of another. An operator then follows the runbook. */
export async function fillAndFree({ skip }: TestContext, { link, restarts }: Variant): Promise<void> {
  const disk = mountTmpfs(diskBytes) ?? skip('this user may not mount a file system');
  onTestFinished(() => disk.unmount());
  const env = (): Record<string, string> => ({ SKERRY_DATA_FOLDER: join(disk.folder, 'node') });
  const cluster = cleanedUp(
    await Cluster.start({ sizes: [1, 1], link, ofRegion: (name) => (name === 'region-2' ? { env } : {}) }),
  );
  const [big, small] = cluster.nodes as [RegionNode, RegionNode];
  const writer = await cluster.region(0).client([big], { timeoutMs });
  const db = await cluster.region(1).client([small], { failover: false, timeoutMs });
  onTestFinished(async () => void (await Promise.all([writer.close(), db.close()])));
  const run = async (node: RegionNode, line: string): Promise<string> => {
    const command = startCli([...line.split(' '), '--endpoint', node.clientUrl]);
    expect((await command.ended).code, command.output).toBe(0);
    return command.output;
  };
  const lease = await db.lease(restarts ? 30_000 : 9_000, { key: 'holder' });
  await db.set('holder', 'me', { lease: lease.id });

  for (let at = 0; at < valueCount; at++) await writer.set(`junk/${at}`, randomBytes(valueBytes));
  await writer.set('later', 'behind the junk');
  // The node first gives up its logs and pulls again, so it is full for good only once that has stopped.
  let hadSpaceMs = performance.now();
  const staysFull = async (): Promise<boolean> => {
    if ((await small.status())?.storageFull !== true) hadSpaceMs = performance.now();
    return performance.now() - hadSpaceMs > fullForMs;
  };
  await until('the small region to stay full', staysFull, 2 * timeoutMs);
  if (restarts) {
    await small.kill();
    small.start();
    // A node that is full at its start refuses writes even before its election.
    await cluster.region(1).leader();
    // A restart forgets the margin that a full disk needs to have space again, so the node may pull some more.
    hadSpaceMs = performance.now();
    await until('the restarted region to stay full', staysFull, 2 * timeoutMs);
  }
  await until('the region to refuse writes', async () => (await small.readiness()).status === 507, timeoutMs);
  expect(await small.isReady('local')).toBe(true);
  const [status, usage, isRenewed] = await Promise.all([
    run(small, 'status'),
    run(small, 'kv du --limit 1'),
    lease.renewed(),
  ]);
  expect(isRenewed).toBe(true);
  expect(status).toMatch(/has no space on .*skerry kv du/);
  expect(status).toMatch(/The history.* holds [\d.]+ MiB .*skerry history disable/);
  expect(usage).toMatch(/MiB +\d+ +junk\/\n/);

  // An operator who deletes first only moves the values into the history.
  if (!restarts) await db.setHistory(false);
  await run(big, 'kv del junk/ --prefix --yes');
  if (restarts) {
    // Once half of the reserve is used, the history stops growing, and drops its oldest changes so that deletes continue.
    const hasDeleted = async (): Promise<boolean> =>
      (await small.metric('skerry_history_bytes')) > 10 * mebibyte ||
      (await db.list('junk/', { consistent: false, limit: 1 })).entries.length === 0;
    await until('the deletes to fill the history or to finish', hasDeleted, timeoutMs);
    await db.setHistory(false);
  }
  await cluster.level(timeoutMs);
  await until('the region to be ready', () => small.isReady(), timeoutMs);
  await db.set('mine', 'v', { regions: 'all' });
  for (const client of [writer, db])
    expect((await client.list('')).entries.map(({ key }) => key)).toEqual(['holder', 'later', 'mine']);
  expect(small.log).not.toContain('its reserve is used up');
  cluster.region(1).requireNoCrash();
}
