import { partitionId, regionId, type NodeId } from '@skerry/base';
import { expect, it } from 'vitest';
import type { Operation } from '@skerry/api';
import { completeBeat } from '../../regions/beats/beat-copies.ts';
import { encodeLinkFrame, type Heartbeat, type LinkMessage } from '../../regions/frames/link-message.ts';
import { del, evict, hasRecord, header, healed, connectOnly, started } from '../../testing/evictions.ts';
import { RegionsWorld } from '../../testing/regions-world.ts';
import { get, set, valueOf } from '../../testing/world.ts';

const isEvicted = (world: RegionsWorld, at: string, region: string): boolean =>
  header(world, at).regions.get(regionId(region))!.evicted;

const partitionOf = (world: RegionsWorld, region: string) => world.world(region).core('n1').replicasForTests[0]!;

function deliver(world: RegionsWorld, { from, to }: { from: string; to: string }, message: LinkMessage): void {
  const frame = encodeLinkFrame(partitionId(0), message);
  world.world(to).linkEvent('n1', (core, now) => core.receiveFrame(regionId(from), frame, now));
}

function lock(world: RegionsWorld, region: string): void {
  world.ask(region, { kind: 'leaseGrant', lease: 'l', ttlMs: 60_000, key: 'lock' });
  world.ask(region, { ...set('lock', 'held'), lease: 'l' } as Operation);
  world.until(() => world.regions.every((at) => hasRecord(world, at, 'lock')));
}

it.each(['heartbeat', 'beat'])(
  'delayed %ss that a region sent before it was rebuilt do not end the leases that it granted afterwards',
  (kind) => {
    const world = new RegionsWorld({ nodes: [1, 1] });
    world.awaitLeaders();
    world.ask('r1', set('k', '1'));
    world.run(3_000);
    const copy = partitionOf(world, 'r1').links.beats.copies.of(regionId('r2'))!;
    world.world('r2').wipe('n1');
    world.startRegion('r2');
    world.run(6_000);
    lock(world, 'r2');
    world.run(2_000);
    connectOnly(world);
    for (let i = 0; i < 2; i++) {
      const beat = { ...completeBeat(copy), kind: 'beat', sequence: copy.beat.sequence + i } as const;
      deliver(world, { from: 'r2', to: 'r1' }, kind === 'beat' ? beat : copy.heartbeat);
      world.run(1_200);
    }
    healed(world);
    expect(valueOf(world.ask('r2', get('lock')))).toBe('held');
  },
);

/** The whole heartbeat that a region of 0.8 would send now. */
function heartbeatOf({ state, nodeContext }: ReturnType<typeof partitionOf>): Heartbeat {
  const { origin, regions } = state.header;
  const [positions, digest] = [state.regions.list(), { ...state.values.digests.root }];
  const wallMs = Math.floor(nodeContext.clocks.wallMs());
  return {
    kind: 'heartbeat',
    origin,
    positions,
    digest,
    wallMs,
    nodes: nodeContext.nodes,
    regions: [...regions.values()],
  };
}

it('a late heartbeat that reports an eviction does not end leases granted after the region returned', () => {
  const world = started(3);
  connectOnly(world, 'r1r2', 'r2r3');
  evict(world, 'r1', 'r2');
  const late = heartbeatOf(partitionOf(world, 'r1'));
  expect(late.regions.filter(({ evicted }) => evicted)).toHaveLength(1);
  world.until(() => !isEvicted(world, 'r1', 'r2'), 10_000, 'it is back');
  world.run(3_000);
  lock(world, 'r2');
  deliver(world, { from: 'r1', to: 'r3' }, late);
  world.run(500);
  healed(world);
  expect(valueOf(world.ask('r2', get('lock')))).toBe('held');
});

it("an acknowledged eviction is not undone by late news of the region's earlier return", () => {
  const world = started(3);
  connectOnly(world, 'r1r3');
  evict(world, 'r1', 'r2');
  world.until(() => isEvicted(world, 'r3', 'r2'));
  connectOnly(world, 'r2r3');
  world.until(() => !isEvicted(world, 'r3', 'r2'), 10_000, 'it is back at r3');
  world.stopRegion('r2');
  world.run(2_000);
  expect(world.ask('r1', { kind: 'evictRegion', region: regionId('r2') })).toEqual({ kind: 'done' });
  world.heal();
  world.run(5_000);
  expect(['r1', 'r3'].map((at) => isEvicted(world, at, 'r2'))).toEqual([true, true]);
});

it("tombstone collection does not wait for an evicted region's log of which no entry was applied", () => {
  const world = new RegionsWorld({ nodes: [1, 1], timing: { tombstoneKeepMs: 100 }, limits: { regionLogBytesMax: 1 } });
  world.awaitLeaders();
  world.run(1_000);
  connectOnly(world);
  world.ask('r2', set('k', 'x'));
  world.ask('r2', del('k'));
  // These values do not fit into one response.
  for (let i = 0; i < 8; i++) world.ask('r2', set(`large${i}`, 'v'.repeat(200_000)));
  world.run(2_000);
  world.passes = (_from, _to, message) => message.kind !== 'values' || message.values[0]?.key === 'k';
  world.heal();
  world.until(() => hasRecord(world, 'r1', 'k'), 20_000, 'the tombstone comes');
  world.stopRegion('r2');
  evict(world, 'r1', 'r2');
  world.run(20_000);
  expect(hasRecord(world, 'r1', 'k')).toBe(false);
});

it('a deposed leader that resumes from a pause does not make its healthy region start a new region log', () => {
  const world = started(2, { nodes: [3, 1] });
  const r1 = world.world('r1');
  const { origin } = header(world, 'r1');
  const stale = r1.leader() as NodeId;
  const other = r1.names.find((name) => name !== stale)!;
  const leads = (name: string): boolean => r1.isUp(name) && r1.core(name).replicasForTests[0]!.isLeader;
  r1.pause(stale);
  world.until(() => r1.names.some((name) => name !== stale && leads(name)));
  world.ask('r1', set('k', 'x'), { node: other });
  world.run(2_000);
  const frame = encodeLinkFrame(partitionId(0), heartbeatOf(partitionOf(world, 'r2')));
  r1.linkEvent(stale, (core, now) => core.receiveFrame(regionId('r2'), frame, now));
  r1.resume(stale);
  world.run(2_000);
  // Leaders restart until that node leads again.
  for (let left = 20; !leads(stale); left--) {
    expect(left).toBeGreaterThan(0);
    const leader = r1.leader() as NodeId;
    r1.crash(leader);
    world.until(() => r1.names.some(leads));
    r1.start(leader);
    world.run(2_000);
  }
  world.run(3_000);
  expect(header(world, 'r1').origin).toBe(origin);
});
