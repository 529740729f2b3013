import { regionId } from '@skerry/base';
import { expect, it } from 'vitest';
import { del, hasRecord } from '../../testing/evictions.ts';
import { RegionsWorld } from '../../testing/regions-world.ts';
import { get, set, valueOf } from '../../testing/world.ts';

it("I11: a newly added region that reads an old write from the link's log does not restore a deleted key whose tombstone was collected", () => {
  const world = new RegionsWorld({ nodes: [1, 1, 1], joined: 2, linkHasLog: true, timing: { tombstoneKeepMs: 100 } });
  world.awaitLeaders();
  world.run(1_000);
  world.ask('r1', set('k', 'x'));
  world.run(1_000);
  const kept = new Map(Array.from(world.logs, ([log, batches]) => [log, [...batches]]));
  world.ask('r1', del('k'));
  world.until(() => !hasRecord(world, 'r1', 'k') && !hasRecord(world, 'r2', 'k'));
  // Restore the link's logs to their earlier contents, which lack the delete.
  for (const [log, batches] of kept) world.logs.set(log, batches);
  world.ask('r3', set('own', '1'));
  world.passes = (_from, to, { kind }) => to !== 'r3' || kind !== 'trimmed' || hasRecord(world, 'r3', 'k');
  world.ask('r1', { kind: 'addRegion', region: regionId('r3'), urls: ['ws://r3'] });
  world.ask('r3', { kind: 'addRegion', region: regionId('r1'), urls: ['ws://r1'] });
  world.until(() => hasRecord(world, 'r3', 'k'), 20_000, 'r3 has read the set');
  world.passes = () => true;
  world.run(20_000);
  expect(world.isConverged()).toBe(true);
  expect(world.regions.map((region) => valueOf(world.ask(region, get('k'))))).toEqual([null, null, null]);
});
