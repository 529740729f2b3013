import { regionId, type NodeId } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { evict } from '../../testing/evictions.ts';
import { RegionsWorld } from '../../testing/regions-world.ts';
import { finalize, rebuild, started, statusOf, untilFinalized, versionsIn } from '../../testing/upgrades.ts';
import { get, set, valueOf, World } from '../../testing/world.ts';
import { handshakeFeatures } from '../../messages/announcement.ts';

const all = ['r1', 'r2', 'r3'];
const handshakeOf08 = ['release=0.8'];

describe('a new cluster', () => {
  it('of one node finalizes its cluster version by itself', () => {
    const world = new World({ nodeCount: 1 });
    world.awaitLeader();
    world.run(100);
    expect(world.core('n1').status.upgradeStatus()).toMatchObject({ state: 'finalized', clusterVersion: '0.9' });
  });

  it('of several regions finalizes its cluster version by itself, once all of them have started', () => {
    const world = new RegionsWorld({ nodes: [1, 3, 1] });
    world.stopRegion('r3');
    world.run(3_000);
    expect(statusOf(world, 'r1')).toMatchObject({ state: 'starting', obstacles: ['region r3 is unreachable'] });
    world.startRegion('r3');
    untilFinalized(world);
  });

  it('starts at this release without its other regions, if its settings say that all are new', () => {
    const world = new World({ initialRelease: 9, regions: [{ region: regionId('absent'), urls: [] }] });
    world.awaitLeader();
    world.run(100);
    expect(world.core('n1').status.upgradeStatus()).toMatchObject({ state: 'finalized', clusterVersion: '0.9' });
  });

  it('does not replicate with an older cluster until an operator finalizes the older one, and its status names the `clusterVersion` setting', () => {
    const world = started({ nodes: [1, 1], joined: 0, upgraded: ['r1'] });
    world.ask('r2', set('k', 'v'), { author: 'ann' });
    world.ask('r1', { kind: 'addRegion', region: regionId('r2'), urls: ['ws://r2'] });
    world.ask('r2', { kind: 'addRegion', region: regionId('r1'), urls: ['ws://r1'] });
    world.run(5_000);
    expect([versionsIn(world, ['r1']), valueOf(world.ask('r1', get('k')))]).toEqual([[8], null]);
    for (const region of world.regions)
      expect(statusOf(world, region).regions[1]?.rejection).toMatch(/clusterVersion=0\.8/);
    expect(world.ask('r1', finalize)).toEqual({ kind: 'done' });
    world.until(() => valueOf(world.ask('r1', get('k'))) === 'v');
  });
});

describe('an upgraded cluster', () => {
  it.each([false, true])(
    'keeps its cluster version until one finalize command, which reaches all partitions of all regions (NATS: %s)',
    (linkHasLog) => {
      const world = started({ upgraded: all, linkHasLog });
      world.run(3_000);
      expect(versionsIn(world)).toEqual([8]);
      expect(statusOf(world, 'r1')).toMatchObject({
        state: 'waiting',
        obstacles: [],
        regions: [{ state: 'self' }, { state: 'up', nodes: [1, 2, 3].map(() => ({ release: '0.9' })) }, {}],
      });
      expect(world.ask('r2', finalize, { node: 'n2' })).toEqual({ kind: 'done' });
      untilFinalized(world);
      expect(world.ask('r3', finalize)).toEqual({ kind: 'done' });
    },
  );

  it.each<[string, (world: RegionsWorld) => void]>([
    ['node n3 of r2 is unreachable', (world) => world.world('r2').crash('n3')],
    ['region r3 is unreachable', (world) => world.stopRegion('r3')],
  ])('is not finalized if, a moment before the command, %s', (obstacle, breakIt) => {
    const world = started({ upgraded: all });
    breakIt(world);
    world.run(10);
    expect(world.ask('r1', finalize)).toMatchObject({
      code: 'UPGRADE_FIRST',
      detail: expect.stringContaining(obstacle),
    });
    world.run(2_000);
    expect(versionsIn(world)).toEqual([8]);
  });

  it('is not finalized while a node runs 0.8', () => {
    const world = started({
      upgraded: all,
      featuresOf: (_, node) => (node === 'n3' ? handshakeOf08 : handshakeFeatures),
    });
    world.world('r2').pause('n3');
    world.until(() => ![null, 'n3'].includes(world.world('r2').leader()));
    world.world('r2').resume('n3');
    const detail = expect.stringContaining('node n3 of r2 runs 0.8');
    expect(world.ask('r1', finalize)).toMatchObject({ code: 'UPGRADE_FIRST', detail });
  });

  it('is finalized without an evicted region, which follows when it returns', () => {
    const world = started({ upgraded: all });
    world.stopRegion('r3');
    evict(world, 'r1', 'r3');
    world.run(2_000);
    expect(world.ask('r1', finalize)).toEqual({ kind: 'done' });
    world.ask('r1', set('k', 'v'), { author: 'ann' });
    world.startRegion('r3');
    untilFinalized(world);
    world.until(() => world.isConverged());
  });

  it('keeps its cluster version when a region is rebuilt, both before and after finalization', () => {
    const world = started({ nodes: [1, 1], upgraded: ['r1'] });
    rebuild(world, 'r2');
    world.run(5_000);
    expect([versionsIn(world), statusOf(world, 'r2').state]).toEqual([[8], 'waiting']);
    world.ask('r1', finalize);
    untilFinalized(world);
    world.ask('r1', set('k', 'v'), { author: 'ann' });
    rebuild(world, 'r2');
    untilFinalized(world);
    world.until(() => world.isConverged());
  });
});

describe('a finalized cluster', () => {
  it('sends nothing to a node that was downgraded, until it is upgraded again', () => {
    let old: NodeId | null = null;
    const world = new World({
      initialRelease: 8,
      featuresOf: (node) => (node === old ? handshakeOf08 : handshakeFeatures),
    });
    const leader = world.awaitLeader();
    world.run(500);
    const follower = world.names.find((name) => name !== leader) as NodeId;
    world.settle(world.call(leader, finalize));
    const restart = (): void => {
      world.crash(follower);
      world.start(follower);
      world.settle(world.call(leader, set('k', 'v')));
      world.run(1_000);
    };
    old = follower;
    restart();
    expect(valueOf(world.settle(world.call(follower, get('k', false))))).toBeNull();
    old = null;
    restart();
    expect(valueOf(world.settle(world.call(follower, get('k', false))))).toBe('v');
  });
});
