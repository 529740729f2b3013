import { partitionOf, type Operation } from '@skerry/api';
import { nodeId } from '@skerry/base';
import { expect, it } from 'vitest';
import {
  addElement,
  del,
  elements,
  evict,
  hasRecord,
  header,
  healed,
  connectOnly,
  started,
} from '../../testing/evictions.ts';
import { RegionsWorld } from '../../testing/regions-world.ts';
import { goes, isSplit, manyKeys } from '../../testing/splits.ts';
import { get, set, swap, valueOf } from '../../testing/world.ts';

// Tests of regions with several nodes or partitions that start with `--restored`.

/** Takes a backup of r1. The returned function restores and starts it, partitioned from all other regions. */
function backUp(world: RegionsWorld): () => void {
  const r1 = world.world('r1');
  const disks = r1.names.map((node) => [node, r1.backup(node)] as const);
  return () => {
    world.stopRegion('r1');
    connectOnly(world);
    for (const [at, [node, records]] of disks.entries()) {
      r1.restore(node, records);
      r1.start(node, { restoredAs: 70 + at });
    }
    world.run(3_000);
  };
}

it('I11: after --restored, a key that one half of a split had deleted and collected stays deleted', () => {
  const world = started(2);
  world.run(2_000);
  world.ask('r1', { kind: 'splitPartitions', count: 2 });
  world.until(() => world.regions.every((region) => isSplit(world.world(region), 2)));
  for (let i = 0; i < 5; i++) world.ask('r1', set(goes, `x${i}`));
  world.run(2_000);
  connectOnly(world);
  evict(world, 'r1', 'r2');
  world.ask('r1', del(goes));
  world.until(() => !hasRecord(world, 'r1', goes));
  world.run(2_000);
  backUp(world)();
  healed(world);
  expect(world.regions.map((region) => valueOf(world.ask(region, get(goes))))).toEqual([null, null]);
});

// Found by the simulator: `--voters`, seed 22.
it("I12: restoring a backup taken just after an earlier restore does not continue that restore's region log", () => {
  const world = started(2);
  const r1 = world.world('r1');
  const { origin } = header(world, 'r1');
  world.stopRegion('r1');
  r1.start('n1', { restoredAs: 60 });
  world.until(() => header(world, 'r1').origin !== origin);
  // The Raft log has the change of the region log, and the saved state does not yet.
  const restore = backUp(world);
  for (let i = 0; i < 3; i++) world.ask('r1', set('before', `${i}`));
  world.until(() => world.isConverged());
  const continued = header(world, 'r1').origin;
  restore();
  expect(header(world, 'r1').origin).not.toBe(continued);
  world.ask('r1', set('after', 'v'));
  healed(world);
  expect(world.regions.map((region) => valueOf(world.ask(region, get('after'))))).toEqual(['v', 'v']);
});

it('after --restored, a lease from the backup is reported as ended and its lock is free', () => {
  const world = started(2);
  world.ask('r1', { kind: 'leaseGrant', lease: 'l', ttlMs: 600_000, key: 'lock' });
  world.ask('r1', { ...swap('lock', 'holder', null), lease: 'l' } as Operation);
  world.run(2_000);
  backUp(world)();
  expect(world.ask('r1', swap('lock', 'second', null))).toMatchObject({ outcome: 'applied' });
  expect(world.ask('r1', { kind: 'renewLeases', leases: ['l'], key: 'lock' })).toMatchObject({ ended: ['l'] });
});

it('I12: a restored region that loses a node after its first election accepts writes, and reuses no dots even if partitions move', () => {
  const partitionCount = 4;
  const world = new RegionsWorld({ nodes: [5, 1], partitionCount, replication: 3 });
  world.awaitLeaders();
  world.run(15_000);
  const keys = [0, 1, 2, 3].map((one) => manyKeys.find((key) => partitionOf(key, partitionCount) === one)!);
  const restore = backUp(world);
  for (const key of keys) world.ask('r1', addElement(key, 'b'));
  world.run(2_000);
  restore();
  world.world('r1').crash('n5');
  world.call('r1', { kind: 'changeMembers', add: [], remove: [nodeId('n4')], force: true }, { client: 'operator' });
  world.run(20_000);
  for (const key of keys)
    expect(world.ask('r1', addElement(key, 'c'), { client: key })).toMatchObject({ outcome: 'applied' });
  world.heal();
  world.run(15_000);
  expect(keys.map((key) => elements(world, 'r2', key)?.join())).toEqual(keys.map(() => 'b,c'));
});
