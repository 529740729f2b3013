import type { NodeId } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { storedClusterVersion } from '../../upgrades/downgrade.ts';
import { clusterVersionLayout, type ClusterVersion } from '../../state/upgrades/cluster-version.ts';
import { decoded, encoded, oneOf } from '../../state/encoding/record.ts';
import { tagged } from '../../state/encoding/tagged.ts';
import { versionKey } from '../../store/keys.ts';
import { MemoryStorage } from '../../store/memory-storage.ts';
import { evict } from '../../testing/evictions.ts';
import type { RegionsOptions, RegionsWorld } from '../../testing/regions-world.ts';
import { finalize, rebuild, started, statusOf, untilFinalized, versionsIn } from '../../testing/upgrades.ts';
import { get, set, valueOf, World } from '../../testing/world.ts';
import { announcementLayout, handshakeFeatures } from '../../messages/announcement.ts';

const handshakeOf08 = ['release=0.8'];

/** The version record as 0.4 wrote it. */
const layoutOf04 = tagged<{ clusterVersion?: ClusterVersion; lineage?: 'new' | 'upgraded' }>({
  clusterVersion: [1, clusterVersionLayout],
  lineage: [2, oneOf<'new' | 'upgraded'>('lineage', ['new', 'upgraded'])],
});

function restart(world: RegionsWorld, regions: readonly string[] = world.regions): void {
  for (const region of regions) world.stopRegion(region);
  for (const region of regions) world.startRegion(region);
  world.run(3_000);
}

/** Regions that finalized 0.8 by themselves, and have restarted with the default settings of this release. */
function createdBy08(options: RegionsOptions = {}): RegionsWorld {
  const upgraded = ['r1', 'r2', 'r3'];
  const world = started({ upgraded, ...options });
  upgraded.length = 0;
  restart(world);
  return world;
}

describe('a cluster that 0.8 created', () => {
  it('keeps version 0.8 until an operator finalizes 0.9', () => {
    const world = createdBy08();
    world.run(5_000);
    expect(versionsIn(world)).toEqual([8]);
    for (const region of world.regions) {
      const status = { state: 'waiting', release: '0.9', clusterVersion: '0.8', obstacles: [] };
      expect(statusOf(world, region)).toMatchObject(status);
    }
    expect(world.ask('r3', finalize)).toEqual({ kind: 'done' });
    untilFinalized(world);
  });

  it('passes its cluster version on to a rebuilt region', () => {
    const world = createdBy08();
    rebuild(world, 'r2');
    world.run(8_000);
    expect([versionsIn(world), statusOf(world, 'r2').state]).toEqual([[8], 'waiting']);
  });
});

describe('a cluster of version 0.8', () => {
  it.each([false, true])('gives its version to a node with an empty disk (started with --join: %s)', (join) => {
    const world = createdBy08({ nodes: [3] });
    const region = world.world('r1');
    // All nodes restart, so that no leader remembers what the lost disk had acknowledged.
    world.stopRegion('r1');
    region.wipe('n3');
    region.start('n3', { join });
    for (const node of ['n1', 'n2']) region.start(node);
    world.run(5_000);
    expect(region.names.map((node) => region.core(node).status.clusterVersion)).toEqual([8, 8, 8]);
    expect(region.core('n3').status.upgradeStatus().state).toBe('waiting');
  });

  it('rules out a downgrade as soon as a follower has the finalization in its log', () => {
    const world = new World({ initialRelease: 8 });
    const leader = world.awaitLeader();
    world.run(500);
    const follower = world.names.find((name) => name !== leader) as NodeId;
    const storedVersion = (): number => {
      const storage = new MemoryStorage();
      storage.enqueue(world.backup(follower));
      storage.flushOne();
      return storedClusterVersion(storage);
    };
    expect(storedVersion()).toBe(8);
    world.call(leader, finalize);
    world.until(() => world.core(leader).status.clusterVersion === 9);
    // The leader receives no acknowledgement, so the entry is not committed.
    world.passes = (_, to) => to !== leader;
    world.run(50);
    expect([world.core(follower).status.upgradeStatus().clusterVersion, storedVersion()]).toEqual(['0.8', 9]);
  });
});

describe('new regions', () => {
  it.each([
    ['one of them is held at 0.8', { upgraded: ['r3'] }],
    [
      'a node runs 0.8',
      { featuresOf: (_: string, node: string) => (node === 'n3' ? handshakeOf08 : handshakeFeatures) },
    ],
  ])('stay at 0.8 if %s', (_, options) => {
    const world = started(options);
    world.run(3_000);
    expect(versionsIn(world)).toEqual([8]);
  });
});

describe('a cluster of version 0.9', () => {
  it('rejects a returning region whose nodes run 0.8, until they are upgraded', () => {
    const old = new Set(['n1', 'n2', 'n3']);
    const featuresOf = (_: string, node: string) => (old.has(node) ? handshakeOf08 : handshakeFeatures);
    const world = createdBy08({ nodes: [1, 3], featuresOf });
    world.stopRegion('r2');
    evict(world, 'r1', 'r2');
    expect(world.ask('r1', finalize)).toEqual({ kind: 'done' });
    world.startRegion('r2');
    world.ask('r2', set('k', 'v'));
    world.run(5_000);
    expect(statusOf(world, 'r1').regions[1]?.rejection).toMatch(/upgrade all of its nodes to 0\.9$/);
    expect([versionsIn(world, ['r2']), valueOf(world.ask('r1', get('k')))]).toEqual([[8], null]);
    old.clear();
    restart(world, ['r2']);
    untilFinalized(world);
    world.until(() => valueOf(world.ask('r1', get('k'))) === 'v');
  });
});

describe('an upgraded cluster', () => {
  it('keeps its version while a node goes back to 0.8 and forward again, and is then finalized', () => {
    const old = new Set<string>();
    const featuresOf = (name: string, node: string) =>
      name === 'r2' && old.has(node) ? handshakeOf08 : handshakeFeatures;
    const world = createdBy08({ nodes: [1, 3], featuresOf });
    // A simulated node takes itself for the current release, so the old one must not lead.
    const region = world.world('r2');
    const follower = region.names.find((name) => name !== region.leader()) as NodeId;
    const restartFollower = (): void => {
      region.crash(follower);
      region.start(follower);
      world.run(2_000);
    };
    old.add(follower);
    restartFollower();
    world.ask('r2', set('k', 'v'));
    world.until(() => valueOf(world.ask('r1', get('k'))) === 'v');
    expect(statusOf(world, 'r1').obstacles).toEqual([`node ${follower} of r2 runs 0.8`]);
    old.clear();
    restartFollower();
    expect(versionsIn(world)).toEqual([8]);
    expect(world.ask('r1', finalize)).toEqual({ kind: 'done' });
    untilFinalized(world);
  });
});

describe('the stored record of the cluster version', () => {
  it.each([
    [3, 'upgraded'],
    [4, 'new'],
  ] as const)('of lineage 0.%i has the bytes that 0.4 writes', (lineage, name) => {
    const clusterVersion = { release: 4, isOrdered: true };
    const bytes = encoded(layoutOf04, { clusterVersion, lineage: name });
    expect(encoded(announcementLayout, { clusterVersion, lineage })).toEqual(bytes);
    expect(decoded(announcementLayout, bytes)).toEqual({ clusterVersion, lineage });
  });

  it.each([5, 6, 7, 8, 9])('keeps the lineage 0.%i', (lineage) => {
    expect(decoded(announcementLayout, encoded(announcementLayout, { lineage }))).toEqual({ lineage });
  });

  it('stops a node from starting if it names a later version than the node supports, even before any partition has applied that version', () => {
    const world = new World({ nodeCount: 1 });
    world.crash('n1');
    const value = encoded(announcementLayout, { clusterVersion: { release: 10, isOrdered: true } });
    world.restore('n1', [{ key: versionKey, value }]);
    expect(() => world.start('n1')).toThrow('the data has the cluster version 0.10');
  });
});
