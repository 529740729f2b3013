import { expect, it } from 'vitest';
import type { Answer } from '@skerry/api';
import { utf8Encode } from '@skerry/base';
import { addElement, del, elements, evict, hasRecord, header, healed, connectOnly } from '../../testing/evictions.ts';
import { firstPageOnly, RegionsWorld } from '../../testing/regions-world.ts';
import { set } from '../../testing/world.ts';

/*
 * While a region merges another region's values page by page, its state is ahead of its log positions.
 */

function applied(world: RegionsWorld, at: string, of: string): number {
  return header(world, at).origins.get(header(world, of).origin)?.applied ?? 0;
}

function writeMuch(world: RegionsWorld, region: string): void {
  for (let count = 0; count < 40; count++) world.ask(region, set(`much-${region}-${count}`, 'x'.repeat(200)));
  world.run(3_000);
}

/** r2 has merged the first page of r1's state, with the delete of k, when their link fails. */
function half(writeInR1 = (world: RegionsWorld) => world.ask('r1', del('k'))): RegionsWorld {
  const world = new RegionsWorld({
    nodes: [1, 1, 1, 1],
    timing: { tombstoneKeepMs: 100 },
    limits: { regionLogBytesMax: 4_000 },
  });
  world.awaitLeaders();
  world.run(1_000);
  for (const region of world.regions) world.ask(region, set(`by-${region}`, '1'));
  world.ask('r1', addElement('k', 'a'));
  world.until(() => world.isConverged());
  world.run(1_000);
  // r1 and r4 receive r2's whole log, whereas r3 needs anti-entropy for it. These are r2's last writes.
  world.passes = (_from, to, m) =>
    !(to === 'r3' && (m.kind === 'trimmed' || (m.kind === 'entries' && m.region === 'r2')));
  writeMuch(world, 'r2');
  expect(['r1', 'r4'].map((at) => applied(world, at, 'r2'))).toEqual([41, 41]);
  // r1 deletes `k`, and then writes more than fits into its log or into one page.
  connectOnly(world, 'r2r3', 'r2r4', 'r3r4');
  writeInR1(world);
  for (let count = 0; count < 15; count++) world.ask('r1', set(`x${count}`, 'x'.repeat(100_000)));
  world.run(3_000);
  world.passes = firstPageOnly('r2');
  connectOnly(world, 'r1r2');
  world.until(() => elements(world, 'r2') === null, 30_000, 'r2 has the first page');
  world.run(500);
  connectOnly(world);
  return world;
}

it('I11: a tombstone that arrived by an interrupted anti-entropy run is kept until the delete itself has been replicated', () => {
  const world = half();
  world.passes = () => true;
  connectOnly(world, 'r2r3');
  world.until(() => applied(world, 'r3', 'r2') === 41, 30_000, 'r3 has the state of r2');
  world.run(3_000);
  expect(elements(world, 'r3')).toBeNull();
  // r4 has not received the delete. r3 runs anti-entropy with r4.
  connectOnly(world);
  writeMuch(world, 'r4');
  connectOnly(world, 'r3r4');
  world.until(() => applied(world, 'r3', 'r4') === applied(world, 'r4', 'r4'), 30_000, 'r3 has the state of r4');
  expect([hasRecord(world, 'r3', 'k'), elements(world, 'r3')]).toEqual([true, null]);
});

it('I11: a value that arrived by an interrupted anti-entropy run and lost to a concurrent delete stays deleted when its evicted region returns', () => {
  const world = half((one) => {
    one.ask('r1', set('j', 'old'));
    return one.ask('r1', del('k'));
  });
  const valueInR2 = (): Answer => world.ask('r2', { kind: 'get', key: 'j', consistent: true });
  expect(valueInR2()).toMatchObject({ value: utf8Encode('old') });
  world.ask('r3', set('j', 'new'));
  world.ask('r3', del('j'));
  world.passes = () => true;
  connectOnly(world, 'r2r3', 'r2r4', 'r3r4');
  evict(world, 'r2', 'r1');
  world.until(() => !hasRecord(world, 'r2', 'j'), 60_000, 'r2 has collected the tombstone');
  healed(world);
  expect(valueInR2()).toMatchObject({ value: null });
  world.run(10_000);
  expect(world.regions.filter((region) => hasRecord(world, region, 'j'))).toEqual([]);
});

const read = { kind: 'read', key: 'k', type: 'set', consistent: true } as const;

/** Returns a function that reads `k` in a session that has seen the current state of `region`. */
function sessionAt(world: RegionsWorld, region: string): (at: string) => Answer {
  expect(elements(world, region)).toBeNull();
  const { positions } = world.world(region).core('n1').status.seen().partitions[0]!;
  return (at) =>
    world.settle(world.world(at).callAfter('n1', read, { after: { positions, dots: [] }, timeoutMs: 300 }));
}

it('I13: a session that read data from an interrupted anti-entropy run gets `behind` in a region that lacks that data', () => {
  const world = half();
  world.stopRegion('r2');
  world.startRegion('r2');
  const readAt = sessionAt(world, 'r2');
  expect(readAt('r4')).toMatchObject({ view: { type: 'set' }, behind: true });
  for (const region of ['r1', 'r2']) expect(readAt(region)).not.toHaveProperty('behind');
  healed(world);
  for (const region of world.regions) expect(readAt(region)).not.toHaveProperty('behind');
});

it("I13: a session that read a region's complete state gets `behind` in a region that has merged only part of that state", () => {
  const world = half();
  expect(sessionAt(world, 'r1')('r2')).toMatchObject({ behind: true });
});

it('I13: a session gets `behind` in a lagging region even if its data came from an interrupted anti-entropy run by way of a third region', () => {
  const world = half();
  world.passes = () => true;
  connectOnly(world, 'r2r3');
  world.until(() => applied(world, 'r3', 'r2') === 41, 30_000, 'r3 has the state of r2');
  const readAt = sessionAt(world, 'r3');
  expect(readAt('r4')).toMatchObject({ view: { type: 'set' }, behind: true });
  expect(readAt('r3')).not.toHaveProperty('behind');
});

it('I13: new sessions do not get `behind` forever if the source region of an interrupted anti-entropy run is lost', () => {
  const world = half();
  world.passes = () => true;
  world.stopRegion('r1');
  connectOnly(world, 'r2r3', 'r2r4', 'r3r4');
  evict(world, 'r2', 'r1');
  world.until(() => world.isConverged(), 30_000, 'the other regions agree');
  expect(sessionAt(world, 'r2')('r4')).not.toHaveProperty('behind');
});
