import { partitionId, regionId, replicaId, type ReplicaId } from '@skerry/base';
import type { Answer, Causality } from '@skerry/api';
import { describe, expect, it } from 'vitest';
import { dropRetiredLogs } from '../../offline/session-marks.ts';
import { completeBeat } from '../../regions/beats/beat-copies.ts';
import { encodeLinkFrame } from '../../regions/frames/link-message.ts';
import { isRetired } from '../../state/regions/retired-logs.ts';
import { evictAndRemove, isolate, rebuild, startedWithQuickVoters } from '../../testing/departures.ts';
import { addElement, del, evict, hasRecord, header } from '../../testing/evictions.ts';
import { RegionsWorld, type RegionsOptions } from '../../testing/regions-world.ts';
import { get, set, valueOf } from '../../testing/world.ts';

type Token = Causality['positions'];

const tokenOf = (world: RegionsWorld, at: string): Token =>
  world.world(at).core('n1').status.seen().partitions[0]!.positions;

function readAfter(world: RegionsWorld, at: string, { key, token }: { key: string; token: Token }): Answer {
  const after = { positions: token, dots: [] };
  return world.settle(world.world(at).callAfter('n1', get(key, false), { after, timeoutMs: 2_000 }));
}

function awaitRetirement(world: RegionsWorld, log: ReplicaId, regions: readonly string[]): void {
  world.until(() => regions.every((at) => isRetired(header(world, at), log)), 60_000, 'the retirement');
  world.run(2_000);
}

/** Rebuilds r3, lets it write, and returns its earlier log. */
function rebuildAndWrite(world: RegionsWorld): ReplicaId {
  const { origin } = header(world, 'r3');
  rebuild(world, 'r3');
  world.run(1_500);
  world.ask('r3', set('by-r3', 'again'));
  world.run(1_500);
  return origin;
}

function costsOf(world: RegionsWorld): Record<string, number> {
  const kinds = new Set<string>();
  world.passes = (_from, _to, { kind }) => kinds.add(kind).size > 0;
  world.stopRegion('r1');
  world.startRegion('r1');
  world.run(4_000);
  world.ask('r1', set('first of the term', 'write'));
  world.run(3_000);
  kinds.clear();
  world.sent.clear();
  world.run(4_000);
  expect([...kinds]).toEqual(['beat']);
  const copy = world.world('r2').core('n1').replicasForTests[0]!.links.beats.copies.of(regionId('r1'))!;
  const completeBeatBytes = encodeLinkFrame(partitionId(0), { ...completeBeat(copy), kind: 'beat' }).length;
  const idleBytes = world.sent.get(regionId('r1'))!.bytes;
  // The time until the next beat decides whether the write shares a save with the trimming of its log entry.
  world.run(1_100 - (world.nowMs % 1_000));
  const before = world.world('r1').storedBytes;
  world.ask('r1', set('lone', 'write'));
  world.run(2_500);
  const storedBytes = world.world('r1').storedBytes - before;
  return { idleBytes, completeBeatBytes, storedBytes, tokenLength: tokenOf(world, 'r1').length };
}

describe('the log of a removed or rebuilt region', () => {
  it('adds little to the size of traffic, full heartbeats, writes and session tokens after eight rebuilds', () => {
    const world = startedWithQuickVoters(3);
    const before = costsOf(world);
    const logs = Array.from({ length: 8 }, () => rebuildAndWrite(world));
    for (const log of [logs[0]!, logs.at(-1)!]) awaitRetirement(world, log, world.regions);
    const after = costsOf(world);
    expect(world.isConverged()).toBe(true);
    expect(after.tokenLength).toBe(3);
    for (const [name, cost] of Object.entries(after)) {
      expect(cost, name).toBeGreaterThan(0);
      // Each rebuild may add 1%.
      expect(cost, name).toBeLessThan(1.08 * before[name]!);
    }
  });

  it("still satisfies old session tokens after a restart, and a token that points beyond the log's end gets `behind` immediately", () => {
    const world = startedWithQuickVoters(3);
    isolate(world, 'r3');
    const token = tokenOf(world, 'r3');
    world.ask('r3', set('lost', 'x'));
    const beyond = tokenOf(world, 'r3');
    evictAndRemove(world, 'r1', 'r3');
    awaitRetirement(world, header(world, 'r3').origin, ['r1', 'r2']);
    const { context, origins } = header(world, 'r1');
    world.stopRegion('r1');
    world.startRegion('r1');
    world.run(1_000);
    expect([header(world, 'r1').context, [...header(world, 'r1').origins]]).toEqual([context, [...origins]]);
    expect(readAfter(world, 'r1', { key: 'by-r3', token })).not.toHaveProperty('behind');
    const startMs = world.nowMs;
    expect(readAfter(world, 'r1', { key: 'lost', token: beyond })).toMatchObject({ behind: true });
    expect(world.nowMs - startMs).toBeLessThan(50);
  });

  it('I13: must be applied before a region serves a newer session token, even though the token no longer lists that log', () => {
    const world = startedWithLateRegion({ linkHasLog: true });
    const log = header(world, 'r3').origin;
    world.stopRegion('r3');
    evictAndRemove(world, 'r1', 'r3');
    awaitRetirement(world, log, ['r1', 'r2']);
    const token = tokenOf(world, 'r1');
    expect(token.map(({ origin }) => origin)).not.toContain(log);
    world.passes = (_, __, { kind }) => kind !== 'digests';
    world.ask('r1', { kind: 'addRegion', region: regionId('r4'), urls: ['ws://r4'] });
    world.ask('r4', { kind: 'addRegion', region: regionId('r1'), urls: ['ws://r1'] });
    world.run(4_000);
    expect(readAfter(world, 'r4', { key: 'by-r3', token })).toMatchObject({ value: null, behind: true });
  });

  it("is tracked again when an evicted region returns with more of the log's entries, and is then retired again", () => {
    const world = startedWithQuickVoters(4);
    const log = header(world, 'r4').origin;
    world.ask('r4', addElement('doomed', 'a'));
    world.run(500);
    for (const a of ['r1', 'r2']) for (const b of ['r3', 'r4']) world.cut(a, b);
    world.ask('r4', set('tail', 'x'));
    world.ask('r4', del('doomed'));
    world.run(500);
    const token = tokenOf(world, 'r4');
    world.stopRegion('r4');
    evict(world, 'r1', 'r3');
    world.ask('r1', { kind: 'forceVoters', region: regionId('r4'), voting: false });
    evictAndRemove(world, 'r1', 'r4');
    awaitRetirement(world, log, ['r1', 'r2']);
    world.heal();
    world.until(() => world.isConverged(), 30_000, 'convergence');
    const remaining = ['r1', 'r2', 'r3'];
    awaitRetirement(world, log, remaining);
    for (const at of remaining) {
      const answer = readAfter(world, at, { key: 'tail', token });
      expect([valueOf(answer), 'behind' in answer, hasRecord(world, at, 'doomed')]).toEqual(['x', false, false]);
      expect(tokenOf(world, at)).toHaveLength(3);
    }
  });

  it('reaches a region that is restored from an older backup, without bringing back a key that the log deleted', () => {
    const world = startedWithQuickVoters(3);
    const backup = world.world('r2').backup('n1');
    world.ask('r3', del('by-r1'));
    world.ask('r3', set('tail', 'x'));
    world.run(500);
    const token = tokenOf(world, 'r3');
    const log = rebuildAndWrite(world);
    awaitRetirement(world, log, world.regions);
    world.stopRegion('r2');
    world.world('r2').restore('n1', backup);
    world.startRegion('r2');
    world.until(() => world.isConverged() && tokenOf(world, 'r2').length === 3, 30_000, 'convergence');
    for (const at of world.regions) {
      const answer = readAfter(world, at, { key: 'tail', token });
      expect([valueOf(answer), 'behind' in answer, hasRecord(world, at, 'by-r1')]).toEqual(['x', false, false]);
    }
  });

  it('reaches a region that is added later, which learns of the removal and retires the log too', () => {
    const world = startedWithLateRegion();
    const [log, token] = [header(world, 'r3').origin, tokenOf(world, 'r3')];
    world.stopRegion('r3');
    evictAndRemove(world, 'r1', 'r3');
    awaitRetirement(world, log, ['r1', 'r2']);
    world.ask('r1', { kind: 'addRegion', region: regionId('r4'), urls: ['ws://r4'] });
    for (const region of ['r3', 'r1']) world.ask('r4', { kind: 'addRegion', region: regionId(region), urls: [] });
    awaitRetirement(world, log, ['r4']);
    expect([...header(world, 'r4').regions.keys()].sort()).toEqual(['r1', 'r2']);
    const answer = readAfter(world, 'r4', { key: 'by-r3', token });
    expect([valueOf(answer), 'behind' in answer]).toEqual(['1', false]);
    expect(world.isConverged()).toBe(true);
  });
});

it('a node that does not host a partition forgets a retired region log only when a replica reports newer positions that omit the log', () => {
  const [live, retired] = [replicaId(1), replicaId(2)];
  const known = new Map([
    [live, 5],
    [retired, 9],
  ]);
  dropRetiredLogs(known, [{ origin: live, sequence: 5 }]);
  expect([...known.keys()]).toEqual([live, retired]);
  dropRetiredLogs(known, [{ origin: live, sequence: 6 }]);
  expect([...known.keys()]).toEqual([live]);
});

/** Three regions of which r3 has written, and r4, which knows none of them. */
function startedWithLateRegion(options: RegionsOptions = {}): RegionsWorld {
  const world = new RegionsWorld({ nodes: [1, 1, 1, 1], joined: 3, timing: { globalLockTtlMsMax: 100 }, ...options });
  world.run(2_000);
  world.ask('r3', set('by-r3', '1'));
  world.run(1_000);
  return world;
}
