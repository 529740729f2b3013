import { expect, it } from 'vitest';
import { addElement, del, elements, hasRecord, header, connectOnly } from '../../testing/evictions.ts';
import { RegionsWorld } from '../../testing/regions-world.ts';
import { set } from '../../testing/world.ts';

/*
 * r2 adds a and r3 concurrently adds b; r1 and r4 receive both. r2 and r3 then each delete the key, which removes only
 * their own element. r1 receives both deletes, and r4 only that of r3. If r1's tombstone waited only for the last
 * delete, it would be collected while r4 still shows a. When r4 then exceeds `regionLogBytesMax` during a network
 * partition, anti-entropy would bring a back to r1. No region is evicted.
 */
it('I11: a key that was removed by two concurrent deletes keeps its tombstone until both are replicated', () => {
  const world = new RegionsWorld({
    nodes: [1, 1, 1, 1],
    timing: { tombstoneKeepMs: 100 },
    limits: { regionLogBytesMax: 4_000 },
  });
  world.awaitLeaders();
  world.run(1_000);
  for (const region of world.regions) world.ask(region, set(`by-${region}`, '1'));
  world.until(() => world.isConverged());
  world.run(1_000);
  // r2 and r3 create the key concurrently. r1 and r4 receive both writes.
  const noneOf = (...late: string[]): void => {
    world.passes = (_from, to, m) => !(m.kind === 'entries' && late.includes(`${to}${m.region}`));
  };
  noneOf('r2r3', 'r3r2');
  world.ask('r2', addElement('k', 'a'));
  world.ask('r3', addElement('k', 'b'));
  world.until(() => ['r1', 'r4'].every((region) => elements(world, region)?.length === 2), 10_000, 'both');
  world.run(1_000);
  // Each deletes the element that it has seen. r4 does not receive r2's delete.
  noneOf('r2r3', 'r3r2', 'r4r2');
  world.ask('r2', del('k'));
  world.ask('r3', del('k'));
  world.until(() => elements(world, 'r1') === null, 10_000, 'deleted');
  noneOf('r4r2');
  world.run(20_000);
  expect([hasRecord(world, 'r1', 'k'), elements(world, 'r4')]).toEqual([true, ['a']]);
  // r4 is partitioned and overflows its log, so r1 needs anti-entropy.
  connectOnly(world, 'r1r2', 'r1r3', 'r2r3');
  world.run(1_000);
  for (let count = 0; count < 40; count++) world.ask('r4', set(`x${count}`, 'x'.repeat(200)));
  world.run(3_000);
  const { origin } = header(world, 'r4');
  const { applied } = header(world, 'r4').origins.get(origin)!;
  connectOnly(world, 'r1r2', 'r1r3', 'r2r3', 'r1r4');
  world.until(() => header(world, 'r1').origins.get(origin)!.applied >= applied, 30_000, 'r1 has its state');
  const then = elements(world, 'r1');
  world.passes = () => true;
  world.heal();
  world.until(() => world.regions.every((region) => !hasRecord(world, region, 'k')), 30_000, 'collected');
  expect([then, ...world.regions.map((region) => elements(world, region))]).toEqual([null, null, null, null, null]);
});
