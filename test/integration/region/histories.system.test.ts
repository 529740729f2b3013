import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { CommandResult } from '../../support/harness/cli.ts';
import { skerry } from '../../support/harness/in-process.ts';
import type { RegionNode } from '../../support/harness/node.ts';
import { Region } from '../../support/harness/region.ts';
import { saveDirectory } from '../../support/harness/snapshots.ts';
import { until } from '../../support/harness/until.ts';

/* Data directories that return from snapshots, with `autoJoin`, which the chart sets, and with access control. */

const token = 'a-bootstrap-token-for-the-tests-of-histories';
let region: Region;

beforeAll(async () => {
  region = await Region.start({ settings: { autoJoin: true, bootstrapToken: token } });
});

afterAll(async () => {
  await region.stop();
  region.remove();
});

function run({ clientUrl }: RegionNode, ...words: string[]): Promise<CommandResult> {
  return skerry(clientUrl, words, { env: { SKERRY_ACCESS_TOKEN: token } });
}

async function write(node: RegionNode, prefix: string, count: number): Promise<void> {
  const db = await region.client([node], { accessToken: token });
  for (let i = 0; i < count; i++) await db.set(`${prefix}${i}`, 'v');
  await db.close();
}

async function countKeys(node: RegionNode, prefix: string): Promise<number> {
  const { code, out } = await run(node, 'kv', 'ls', prefix);
  expect(code).toBe(0);
  return out.split('\n').filter((line) => line.includes(prefix)).length;
}

/** Returns the function that puts the snapshot back. */
function takeSnapshot(node: RegionNode): () => void {
  node.pause();
  const putBack = saveDirectory(node, 'snapshot');
  node.resume();
  return putBack;
}

async function untilNotReady(node: RegionNode, text: string): Promise<void> {
  await until(`${node.name} to report "${text}"`, async () => (await node.readiness()).detail.includes(text));
}

test('snapshots of different moments wait for each other with --restored, and the newest one wins', async () => {
  const [n1, n2, n3] = region.nodes as [RegionNode, RegionNode, RegionNode];
  const snapshots = [n1, n2].map(takeSnapshot);
  await write(n3, 'newest/', 5);
  await region.settled();
  await region.stop();
  for (const putBack of snapshots) putBack();
  for (const node of [n1, n2]) node.start({ args: ['--restored'] });
  await untilNotReady(n1, 'waits for n3 in order');
  await until('the log to name n3', () => n1.log.includes('waits for n3 in order'));
  expect((await run(n1, 'status')).err).toContain('waits for n3 in order');
  expect(await n1.metric('skerry_restore_awaited_nodes')).toBe(1);

  n3.start({ args: ['--restored'] });
  await region.ready();
  expect(await countKeys(n1, 'newest/')).toBe(5);
});

test('I36: the only node with acknowledged writes stands aside, and the manual brings those writes back', async () => {
  const intact = await region.leader();
  const [older, lagging] = region.others(intact) as [RegionNode, RegionNode];
  await lagging.kill();
  const putBack = takeSnapshot(older);
  await write(intact, 'lost/', 20);
  await region.stop();
  putBack();
  for (const node of [older, lagging]) node.start();
  await region.ready();
  await write(older, 'further/', 3);

  intact.start();
  await untilNotReady(intact, 'stands aside');
  await until('the node to have restarted', () => intact.log.split('stands aside, because').length > 2);
  const file = join(region.folder, 'aside.jsonl');
  await until('a backup', async () => (await run(intact, 'backup', 'save', file, '--local')).code === 0);
  expect(await intact.metric('skerry_replicas_conflicting')).toBe(1);
  expect(readdirSync(region.folder).filter((name) => name.includes('.corrupt-'))).toEqual([]);
  expect((await run(older, 'status')).err).toContain(`${intact.name} stands aside`);
  expect(await countKeys(older, 'lost/')).toBe(0);

  expect(await run(older, 'backup', 'restore', file, '--mode', 'merge')).toMatchObject({ code: 0 });
  await intact.stop();
  intact.start({ args: ['--rebuild', '--via', older.clientUrl], env: { SKERRY_ACCESS_TOKEN: token } });
  await region.ready();
  expect([await countKeys(intact, 'lost/'), await countKeys(intact, 'further/')]).toEqual([20, 3]);
});
