// The fixture `release-VERSION-local`: the local backups of two regions that were cut off from each other. The first has lost its quorum.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { programsOf, type Release } from '../../support/harness/builds.ts';
import { cleanedUp } from '../../support/harness/cleanup.ts';
import { Cluster } from '../../support/harness/cluster.ts';
import { fixturePath, runCli } from './folders.ts';

export async function recordLocalBackups(fixture: string, release: Release): Promise<void> {
  mkdirSync(fixturePath(fixture));
  const programs = await programsOf(release);
  const cluster = cleanedUp(await Cluster.start({ ...programs, sizes: [3, 1], settings: { partitions: 2 } }));
  const [first, second] = [cluster.region(0), cluster.region(1)];
  for (const region of cluster.regions) await region.finalized();
  const [near, far] = [await first.pinned(first.nodes[0]!), await second.pinned(second.nodes[0]!)];
  for (const key of ['deleted', 'shared']) await near.set(key, 'old', { regions: 'all' });
  await cluster.level();
  await cluster.cut(first, second);
  await far.set('unreplicated', 'new');
  await far.delete('deleted');
  await far.counter('orders').add(2);
  await far.map('cart').update({ tea: 2 });
  await Promise.all(first.nodes.slice(1).map((node) => node.kill()));
  const local = { consistent: false };
  await near.set('pending', 'new', local);
  await near.counter('orders').add(1, local);
  await near.map('cart').update({ milk: 1 }, local);
  for (const region of cluster.regions)
    await runCli(programs.bin, region, [
      'backup',
      'save',
      join(fixturePath(fixture), `${region.name}.jsonl`),
      '--local',
    ]);
}
