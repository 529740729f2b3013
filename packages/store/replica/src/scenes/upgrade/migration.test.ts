import { partitionId, regionId, type NodeId } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { decodeLogRecord } from '../../group/stored-log.ts';
import { encodeLinkFrame } from '../../regions/frames/link-message.ts';
import { decodeBatch } from '../../state/batch.ts';
import { awaitsFloor } from '../../state/legacy/migration.ts';
import { writeOlderData } from '../../testing/older-data.ts';
import { RegionsWorld } from '../../testing/regions-world.ts';
import { goes, stays } from '../../testing/splits.ts';
import { finalize, started, statusOf, untilFinalized, versionsIn } from '../../testing/upgrades.ts';
import { get, set, valueOf, World } from '../../testing/world.ts';

/** A stopped region of two partitions, with one key in each. */
function stoppedWithOlderData(release: number): World {
  const end = writeOlderData(release);
  const world = new World({ partitionCount: 2, initialRelease: 8 });
  for (const key of [stays, goes]) world.settle(world.call(world.awaitLeader(), set(key, 'old')));
  world.run(2_000);
  for (const name of world.names) world.crash(name);
  end();
  return world;
}

const awaitsFloorAt = (world: World, node: string): boolean[] =>
  world.core(node).replicasForTests.map(({ state }) => awaitsFloor(state.header));

it('a new partition commits the floor before a write that was waiting for its first leader', () => {
  const world = new World();
  const call = world.call('n1', set('k', 'v'));
  world.until(() => call.answer !== undefined);
  const entries = world.backup('n1').flatMap(({ key, value }) => (key.startsWith('l/') ? decodeLogRecord(value) : []));
  const commands = entries.flatMap(({ kind, data }) => (kind === 'normal' ? decodeBatch(data).commands : []));
  expect(commands.slice(0, 2)).toMatchObject([{ kind: 'enableCausalMerge' }, { version: { release: 8 } }]);
  expect(commands.slice(2)).toContainEqual(expect.objectContaining({ kind: 'set' }));
});

describe.each([1, 3, 4, 5, 6, 7])('data of 0.%i', (release) => {
  it('serves local reads and quorum-less writes without a quorum, and is migrated by a majority', () => {
    const world = stoppedWithOlderData(release);
    world.start('n1');
    world.run(1_000);
    const { status } = world.core('n1');
    expect(valueOf(world.settle(world.call('n1', get(goes, false))))).toBe('old');
    expect(world.settle(world.call('n1', set(stays, 'pending', false)))).toMatchObject({ valid: true });
    expect([awaitsFloorAt(world, 'n1'), status.migratedFrom]).toEqual([[true, true], null]);
    expect(status.upgradeStatus().obstacles[0]).toMatch(/the migration of .* waits for a majority/);

    world.start('n2');
    const read = (node: string): unknown =>
      [stays, goes].map((key) => valueOf(world.settle(world.call(node, get(key)))));
    world.run(2_000);
    expect([read('n1'), awaitsFloorAt(world, 'n1')]).toEqual([
      ['pending', 'old'],
      [false, false],
    ]);
    expect(status.migratedFrom).toBe(Math.max(release, 3));
    expect(status.upgradeStatus()).toMatchObject({ clusterVersion: '0.8', state: 'waiting' });

    world.start('n3');
    expect([read('n3'), awaitsFloorAt(world, 'n3')]).toEqual([
      ['pending', 'old'],
      [false, false],
    ]);
  });
});

it('a migration completes although its leader crashes at any moment of it', () => {
  for (let delayMs = 0; delayMs < 12; delayMs++) {
    const world = stoppedWithOlderData(1);
    for (const name of world.names) world.start(name);
    world.until(() => world.leader() !== null);
    const leader = world.leader() as NodeId;
    world.run(delayMs);
    world.crash(leader);
    world.start(leader);
    for (const name of world.names) {
      for (const key of [stays, goes]) expect(valueOf(world.settle(world.call(name, get(key))))).toBe('old');
      expect(awaitsFloorAt(world, name)).toEqual([false, false]);
    }
  }
});

it('a consistent read waits for the migration', () => {
  const world = stoppedWithOlderData(7);
  writeOlderData(7);
  for (const name of world.names) world.start(name);
  world.awaitLeader();
  expect(world.settle(world.call('n1', get(stays), { timeoutMs: 1_000 }))).toMatchObject({ timeout: true });
});

it.each([false, true])('two regions migrate at different times, and then merge (link with a log: %s)', (linkHasLog) => {
  const end = writeOlderData(5);
  const world = new RegionsWorld({ nodes: [1, 3], linkHasLog, upgraded: ['r1', 'r2'] });
  world.awaitLeaders();
  for (const region of world.regions) world.ask(region, set(`old-${region}`, 'v'));
  world.run(2_000);
  expect(valueOf(world.ask('r1', get('old-r2', false)))).toBeNull();
  for (const region of world.regions) world.stopRegion(region);
  end();
  world.startRegion('r1');
  world.ask('r1', set('new', 'v'));
  expect(versionsIn(world, ['r1'])).toEqual([8]);
  world.run(60_000);
  world.startRegion('r2');
  world.until(() => world.isConverged());
  world.run(3_000);
  for (const region of world.regions)
    expect(['old-r1', 'old-r2', 'new'].map((key) => valueOf(world.ask(region, get(key))))).toEqual(['v', 'v', 'v']);
  expect(versionsIn(world)).toEqual([8]);
  expect(world.ask('r2', finalize)).toEqual({ kind: 'done' });
  untilFinalized(world);
});

describe('a region that announces a version below the floor', () => {
  it.each([
    ['is rejected, with both ways out', 7, expect.stringMatching(/version 0\.7: finalize it on 0\.8, or stop all/)],
    ['is not rejected if it is new, and so adopts the floor', 8, null],
  ])('gets no writes, and %s', (_, lineage, rejection) => {
    const world = started({ nodes: [1, 1], partitionCount: 1, upgraded: ['r1', 'r2'] });
    const kinds = new Set<string>();
    world.passes = (from, _to, { kind }) => from === 'r1' && kinds.add(kind).size < 0;
    world.run(100);
    const fields = { clusterVersion: { release: 7, isOrdered: false }, lineage, members: [] };
    const frame = encodeLinkFrame(partitionId(0), { kind: 'announcement', fields });
    world.world('r1').linkEvent('n1', (core, now) => core.receiveFrame(regionId('r2'), frame, now));
    world.run(10);
    kinds.clear();
    world.ask('r1', set('k', 'v'));
    world.run(5_000);
    expect([statusOf(world, 'r1').regions[1]?.rejection, [...kinds]]).toEqual([rejection, ['announcement']]);
  });
});
