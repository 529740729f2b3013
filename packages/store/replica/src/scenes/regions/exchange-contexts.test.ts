import { utf8Encode } from '@skerry/base';
import { expect, it } from 'vitest';
import { addElement, del, elements, hasRecord, header, connectOnly, update } from '../../testing/evictions.ts';
import { RegionsWorld } from '../../testing/regions-world.ts';
import { set } from '../../testing/world.ts';

/*
 * The scenario that these tests guard against, with no region evicted: a digest covers a set's live dots and latest
 * timestamp, but not its causal context. Anti-entropy therefore skips a key whose sets match in those respects, and the
 * requesting region adopts the other's positions and context. The removal of b then counts as applied, although the
 * key's record lacks it. Anti-entropy with a third region brings b back, and no log delivers the removal again.
 */

const removeElement = (key: string, element: string): ReturnType<typeof update> =>
  update(key, { type: 'set', action: 'remove', element: utf8Encode(element) });

function applied(world: RegionsWorld, at: string, of: string): number {
  return header(world, at).origins.get(header(world, of).origin)?.applied ?? 0;
}

/** Writes enough to make the region trim its log. */
function writeMuch(world: RegionsWorld, region: string): void {
  for (let count = 0; count < 40; count++) world.ask(region, set(`much-${region}-${count}`, 'x'.repeat(200)));
  world.run(3_000);
}

function skipped(): RegionsWorld {
  const world = new RegionsWorld({
    nodes: [1, 1, 1],
    timing: { tombstoneKeepMs: 100 },
    limits: { regionLogBytesMax: 4_000 },
  });
  world.awaitLeaders();
  world.run(1_000);
  for (const region of world.regions) world.ask(region, set(`by-${region}`, '1'));
  world.ask('r1', addElement('k', 'a'));
  world.until(() => world.isConverged());
  world.run(1_000);
  // Only r3 receives b.
  world.passes = (_from, to, m) => !(m.kind === 'entries' && m.region === 'r1' && to === 'r2');
  world.ask('r1', addElement('k', 'b'));
  world.until(() => elements(world, 'r3')?.join() === 'a,b');
  // No region receives the removal of b. r2 adds c, so that the latest timestamp is the same in all regions.
  world.passes = (_from, _to, m) => m.kind !== 'trimmed' && !(m.kind === 'entries' && m.region === 'r1');
  world.ask('r1', removeElement('k', 'b'));
  world.ask('r2', addElement('k', 'c'));
  world.until(() => elements(world, 'r1')?.join() === 'a,c' && elements(world, 'r3')?.join() === 'a,b,c');
  // r1's log is trimmed, so r2 runs anti-entropy with r1. In both regions, `k` contains a and c.
  writeMuch(world, 'r1');
  connectOnly(world, 'r1r2');
  world.passes = (_from, _to, m) => !(m.kind === 'entries' && m.region === 'r1');
  world.until(() => applied(world, 'r2', 'r1') === applied(world, 'r1', 'r1'), 30_000, 'r2 has the state of r1');
  expect(elements(world, 'r2')).toEqual(['a', 'c']);
  // r3's log is trimmed, so r2 runs anti-entropy with r3.
  connectOnly(world);
  writeMuch(world, 'r3');
  connectOnly(world, 'r2r3');
  world.until(() => applied(world, 'r2', 'r3') === applied(world, 'r3', 'r3'), 30_000, 'r2 has the state of r3');
  return world;
}

it('I11, I13: a state exchange with a third region does not restore a set element whose removal was already applied', () => {
  expect(elements(skipped(), 'r2')).toEqual(['a', 'c']);
});

it('I11: a removed set element does not reappear in any region after a state exchange and a delete of the set', () => {
  const world = skipped();
  // r1, which has removed b, deletes the rest of `k`. Nothing writes to `k` afterwards.
  world.ask('r1', del('k'));
  world.passes = () => true;
  world.heal();
  // Check only every 100 ms, because comparing the regions costs more than simulating that time.
  for (let ms = 0; ms < 30_000 && !world.isConverged(); ms += 100) world.run(100);
  world.run(10_000);
  expect([world.isConverged(), ...world.regions.map((region) => elements(world, region))]).toEqual([
    true,
    null,
    null,
    null,
  ]);
  expect(world.regions.filter((region) => hasRecord(world, region, 'k'))).toEqual([]);
});
