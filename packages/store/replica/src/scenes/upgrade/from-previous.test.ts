import { regionId, type NodeId } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import { storedClusterVersion } from '../../downgrade.ts';
import { clusterVersionLayout, type ClusterVersion } from '../../state/cluster-version.ts';
import { features } from '../../state/features.ts';
import { decoded, encoded, oneOf } from '../../state/record.ts';
import { tagged } from '../../state/tagged.ts';
import { versionKey } from '../../store/keys.ts';
import { MemoryStorage } from '../../store/memory-storage.ts';
import { evict } from '../../testing/evictions.ts';
import type { RegionsOptions, RegionsWorld } from '../../testing/regions-world.ts';
import { finalize, rebuild, started, statusOf, untilFinalized, versionsIn } from '../../testing/upgrades.ts';
import { get, set, valueOf, World } from '../../testing/world.ts';
import { announcementLayout, handshakeFeatures } from '../../messages/announcement.ts';

const handshakeOf06 = [...features, 'release=0.6'];
const handshakeOf07 = [...features, 'release=0.7'];

/** The version record as 0.4 wrote it. */
const layoutOf04 = tagged<{ clusterVersion?: ClusterVersion; lineage?: 'new' | 'upgraded' }>({
  clusterVersion: [1, clusterVersionLayout],
  lineage: [2, oneOf<'new' | 'upgraded'>('lineage', ['new', 'upgraded'])],
});

/** A key's record has its author only from cluster version 0.4. */
function storedAuthor(world: RegionsWorld, region: string): string | undefined {
  const { replicasForTests } = world.world(region).core('n1');
  return replicasForTests.flatMap(({ state }) => state.read('k')?.attributes?.note?.author ?? [])[0];
}

function restart(world: RegionsWorld, regions: readonly string[] = world.regions): void {
  for (const region of regions) world.stopRegion(region);
  for (const region of regions) world.startRegion(region);
  world.run(3_000);
}

/** Regions that finalized 0.7 by themselves, and have restarted with the default settings of this release. */
function createdBy07(options: RegionsOptions = {}): RegionsWorld {
  const upgraded = ['r1', 'r2', 'r3'];
  const world = started({ upgraded, upgradedFrom: 7, history: true, ...options });
  upgraded.length = 0;
  restart(world);
  return world;
}

/** Regions at cluster version 0.3, in which a follower of r2 runs 0.7 and has accepted the operator's command. */
function finalizedBy07(): RegionsWorld {
  const old = new Set<NodeId>();
  const world = started({
    upgraded: ['r1', 'r2', 'r3'],
    history: true,
    featuresOf: (region, node) => (region === 'r2' && old.has(node) ? handshakeOf07 : handshakeFeatures),
  });
  const region = world.world('r2');
  const follower = region.names.find((name) => name !== region.leader()) as NodeId;
  old.add(follower);
  region.crash(follower);
  region.start(follower);
  world.run(1_000);
  const fields = { clusterVersion: { release: 7, isOrdered: true } };
  region.linkEvent(region.leader() as NodeId, (core, now) =>
    core.receive(follower, { kind: 'announcement', fields }, now),
  );
  world.run(3_000);
  expect(versionsIn(world)).toEqual([7]);
  old.clear();
  restart(world);
  return world;
}

describe.each([
  ['that 0.7 created', createdBy07],
  ['that a node of 0.7 finalized during the upgrade', finalizedBy07],
])('a cluster %s', (_, create) => {
  it('keeps version 0.7 and its features until an operator finalizes 0.8', () => {
    const world = create();
    world.ask('r1', set('k', 'v'), { author: 'ann' });
    world.run(5_000);
    expect(versionsIn(world)).toEqual([7]);
    for (const region of world.regions) {
      const status = { state: 'waiting', release: '0.8', clusterVersion: '0.7', obstacles: [] };
      expect(statusOf(world, region)).toMatchObject(status);
      expect(storedAuthor(world, region)).toBe('ann');
    }
    expect(world.ask('r3', finalize)).toEqual({ kind: 'done' });
    untilFinalized(world);
  });

  it('passes its cluster version on to a rebuilt region', () => {
    const world = create();
    world.ask('r1', set('k', 'v'), { author: 'ann' });
    rebuild(world, 'r2');
    world.run(8_000);
    expect([versionsIn(world), statusOf(world, 'r2').state]).toEqual([[7], 'waiting']);
    expect(storedAuthor(world, 'r2')).toBe('ann');
  });
});

describe('a cluster of version 0.7', () => {
  it.each([false, true])('gives its version to a node with an empty disk (started with --join: %s)', (join) => {
    const world = createdBy07({ nodes: [3] });
    const region = world.world('r1');
    // All nodes restart, so that no leader remembers what the lost disk had acknowledged.
    world.stopRegion('r1');
    region.wipe('n3');
    region.start('n3', { join });
    for (const node of ['n1', 'n2']) region.start(node);
    world.run(5_000);
    expect(region.names.map((node) => region.core(node).status.clusterVersion)).toEqual([7, 7, 7]);
    expect(region.core('n3').status.upgradeStatus().state).toBe('waiting');
  });

  it('is not finalized while a node runs 0.7', () => {
    const featuresOf = (_: string, node: string) => (node === 'n3' ? handshakeOf07 : handshakeFeatures);
    const world = createdBy07({ nodes: [3], featuresOf });
    const detail = expect.stringContaining('must run 0.8, but node n3 of r1 runs 0.7');
    expect(world.ask('r1', finalize, { node: 'n1' })).toMatchObject({ code: 'UPGRADE_FIRST', detail });
    expect(versionsIn(world)).toEqual([7]);
  });

  it('does not replicate with a region that finalized 0.8 by itself, and names the setting', () => {
    const world = started({ nodes: [1, 1], joined: 0, upgraded: ['r1'], upgradedFrom: 7 });
    world.ask('r2', set('k', 'v'));
    world.ask('r1', { kind: 'addRegion', region: regionId('r2'), urls: ['ws://r2'] });
    world.ask('r2', { kind: 'addRegion', region: regionId('r1'), urls: ['ws://r1'] });
    world.run(5_000);
    expect([versionsIn(world, ['r1']), valueOf(world.ask('r1', get('k')))]).toEqual([[7], null]);
    for (const region of world.regions)
      expect(statusOf(world, region).regions[1]?.rejection).toMatch(/clusterVersion=0\.7$/);
    expect(world.ask('r1', finalize)).toEqual({ kind: 'done' });
    world.until(() => valueOf(world.ask('r1', get('k'))) === 'v');
  });

  it('rules out a downgrade as soon as a follower has the finalization in its log', () => {
    const world = new World({ initialRelease: 7 });
    const leader = world.awaitLeader();
    world.run(500);
    const follower = world.names.find((name) => name !== leader) as NodeId;
    const storedVersion = (): number => {
      const storage = new MemoryStorage();
      storage.enqueue(world.backup(follower));
      storage.flushOne();
      return storedClusterVersion(storage);
    };
    expect(storedVersion()).toBe(7);
    world.call(leader, finalize);
    world.until(() => world.core(leader).status.clusterVersion === 8);
    // The leader receives no acknowledgement, so the entry is not committed.
    world.passes = (_, to) => to !== leader;
    world.run(50);
    expect([world.core(follower).status.upgradeStatus().clusterVersion, storedVersion()]).toEqual(['0.7', 8]);
  });
});

describe('new regions', () => {
  it.each([
    ['one of them is held at 0.7', { upgraded: ['r3'], upgradedFrom: 7 }],
    [
      'a node runs 0.7',
      { featuresOf: (_: string, node: string) => (node === 'n3' ? handshakeOf07 : handshakeFeatures) },
    ],
  ])('finalize only 0.7 by themselves if %s', (_, options) => {
    const world = started(options);
    world.run(3_000);
    expect(versionsIn(world)).toEqual([7]);
  });
});

describe('a cluster of version 0.8', () => {
  it('rejects a returning region whose nodes run 0.7, until they are upgraded', () => {
    const old = new Set(['n1', 'n2', 'n3']);
    const featuresOf = (_: string, node: string) => (old.has(node) ? handshakeOf07 : handshakeFeatures);
    const world = createdBy07({ nodes: [1, 3], featuresOf });
    world.stopRegion('r2');
    evict(world, 'r1', 'r2');
    expect(world.ask('r1', finalize)).toEqual({ kind: 'done' });
    world.startRegion('r2');
    world.ask('r2', set('k', 'v'));
    world.run(5_000);
    expect(statusOf(world, 'r1').regions[1]?.rejection).toMatch(/upgrade all of its nodes to 0\.8$/);
    expect([versionsIn(world, ['r2']), valueOf(world.ask('r1', get('k')))]).toEqual([[7], null]);
    old.clear();
    restart(world, ['r2']);
    untilFinalized(world);
    world.until(() => valueOf(world.ask('r1', get('k'))) === 'v');
  });
});

describe.each([3, 4, 5, 6, 7])('a cluster of version 0.%i', (upgradedFrom) => {
  it('keeps that version while a node goes back to 0.7 and forward again, and is then finalized in one step', () => {
    const old = new Set<string>();
    const featuresOf = (name: string, node: string) =>
      name === 'r2' && old.has(node) ? handshakeOf07 : handshakeFeatures;
    const world = createdBy07({ nodes: [1, 3], upgradedFrom, featuresOf });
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
    expect(statusOf(world, 'r1').obstacles).toEqual([`node ${follower} of r2 runs 0.7`]);
    old.clear();
    restartFollower();
    expect(versionsIn(world)).toEqual([upgradedFrom]);
    expect(world.ask('r1', finalize)).toEqual({ kind: 'done' });
    untilFinalized(world);
  });
});

it.each([3, 5, 6])(
  'a cluster of version 0.%i rejects a region with a node of 0.6, until it is upgraded',
  (upgradedFrom) => {
    const old = new Set(['n2', 'n3']);
    const featuresOf = (_: string, node: string) => (old.has(node) ? handshakeOf06 : handshakeFeatures);
    const world = createdBy07({ nodes: [1, 3], upgradedFrom, featuresOf });
    world.ask('r2', set('k', 'v'));
    world.run(3_000);
    expect(statusOf(world, 'r1').regions[1]?.rejection).toBe(
      'the region has a node of 0.6, which 0.8 does not support: upgrade all of its nodes',
    );
    expect(valueOf(world.ask('r1', get('k')))).toBeNull();
    old.clear();
    restart(world, ['r2']);
    world.until(() => valueOf(world.ask('r1', get('k'))) === 'v');
  },
);

describe.each([3, 5, 7, 8])('at cluster version 0.%i, a caller of 0.5 or earlier', (upgradedFrom) => {
  const detail = 'the region has a node of 0.5 or earlier, which 0.8 does not support: upgrade all of its nodes';
  const start = (): RegionsWorld => started({ nodes: [1, 1], upgraded: ['r1', 'r2'], upgradedFrom, linkHasLog: true });
  const rejectionIn = (world: RegionsWorld): unknown => statusOf(world, 'r1').regions[1]?.rejection;

  function verdictIn(world: RegionsWorld): unknown {
    const caller = { region: regionId('r2'), introduction: null, address: '', remembersUs: true };
    let verdict: unknown;
    world.world('r1').linkEvent('n1', (core, now) => void (verdict = core.admit(caller, now)));
    return verdict;
  }

  it('is refused, and nothing from the stream of its region is applied until that region is upgraded', () => {
    const world = start();
    world.passes = () => false;
    restart(world, ['r1']);
    expect(verdictIn(world)).toEqual({ code: 'PROTOCOL_VERSION', detail });
    world.ask('r2', set('k', 'v'));
    world.run(3_000);
    expect([rejectionIn(world), valueOf(world.ask('r1', get('k')))]).toEqual([detail, null]);
    expect(statusOf(world, 'r1').obstacles).toEqual(upgradedFrom === 8 ? [] : ['a node of r2 runs 0.5 or earlier']);
    world.passes = () => true;
    world.until(() => valueOf(world.ask('r1', get('k'))) === 'v');
    expect(rejectionIn(world)).toBeNull();
  });

  it('does not stop the replication with a running region of the same name', () => {
    const world = start();
    expect([verdictIn(world), rejectionIn(world)]).toEqual([{ code: 'PROTOCOL_VERSION', detail }, null]);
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

  it.each([5, 6, 7, 8])('keeps the lineage 0.%i', (lineage) => {
    expect(decoded(announcementLayout, encoded(announcementLayout, { lineage }))).toEqual({ lineage });
  });

  it('is absent from data of 0.3, which stays at cluster version 0.3', () => {
    const options = { nodeCount: 1, initialRelease: 3 };
    const world = new World(options);
    world.settle(world.call(world.awaitLeader(), set('k', 'v')));
    world.crash('n1');
    const records = world.backup('n1').filter(({ key }) => key !== versionKey);
    world.restore('n1', records);
    options.initialRelease = 8;
    world.start('n1');
    world.run(3_000);
    expect(world.core('n1').status.upgradeStatus()).toMatchObject({ state: 'waiting', clusterVersion: '0.3' });
  });

  it('stops a node from starting if it names a later version than the node supports, even before any partition has applied that version', () => {
    const world = new World({ nodeCount: 1 });
    world.crash('n1');
    const value = encoded(announcementLayout, { clusterVersion: { release: 9, isOrdered: true } });
    world.restore('n1', [{ key: versionKey, value }]);
    expect(() => world.start('n1')).toThrow('the data has the cluster version 0.9');
  });
});
