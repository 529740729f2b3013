import { regionId, utf8Encode } from '@skerry/base';
import {
  lockRulesMax,
  systemPrefix,
  type Answer,
  type LockRegionRule,
  type Operation,
  type ProgramStep,
} from '@skerry/api';
import { describe, expect, it } from 'vitest';
import { leaseScanMax } from '../../state/regions/lock-regions/leased-keys.ts';
import { evict, healed, connectOnly, started } from '../../testing/evictions.ts';
import { program } from '../../testing/programs.ts';
import { firstPageOnly, RegionsWorld, type RegionsOptions } from '../../testing/regions-world.ts';
import { set } from '../../testing/world.ts';

const value = utf8Encode('v');
const done = { kind: 'done' };
const always = {
  interval: { key: 'k' },
  relation: '>',
  operand: { kind: 'modRevision', number: 0 },
  ifEmpty: true,
} as const;
const guardedPut = (key: string): Operation => program({ kind: 'put', key, value, onlyIf: always });

function cluster(count: number, options: RegionsOptions = {}): RegionsWorld {
  return started(count, { history: true, ...options });
}

function assign(world: RegionsWorld, by: string, [prefix, region]: readonly [string, string | null]): Answer {
  return world.ask(by, { kind: 'setLockRegion', prefix, region: region === null ? null : regionId(region) });
}

/** Three regions, or as many as given, in which the rule is in effect. */
function withRule(rule: readonly [string, string], count = 3, options: RegionsOptions = {}): RegionsWorld {
  const world = cluster(count, options);
  expect(assign(world, 'r1', rule)).toEqual(done);
  world.run(1_500);
  return world;
}

/** The running regions that apply a guarded write of the key. */
function accepting(world: RegionsWorld, key: string): string[] {
  const running = world.regions.filter((region) => world.world(region).isUp('n1'));
  return running.filter((region) => world.ask(region, guardedPut(key)).kind === 'program');
}

/** Returns {@link accepting} after `forMs`, and fails if two regions accept the key at the same time before then. */
function acceptingLater(world: RegionsWorld, key: string, forMs = 2_000): string[] {
  for (const endMs = world.nowMs + forMs; world.nowMs < endMs; world.run(20)) {
    const running = world.regions.filter((region) => world.world(region).isUp('n1'));
    const calls = running.map((region) => world.call(region, guardedPut(key)));
    expect(calls.filter((call) => world.settle(call).kind === 'program').length).toBeLessThan(2);
  }
  return accepting(world, key);
}

function rules(world: RegionsWorld, region: string): readonly LockRegionRule[] {
  const answer = world.ask(region, { kind: 'lockRegions' });
  return answer.kind === 'lockRegions' ? answer.rules : expect.unreachable();
}

function hold(world: RegionsWorld, region: string, key: string): () => void {
  const lease = 'etcd.1';
  world.ask(region, { kind: 'leaseGrant', lease, ttlMs: 600_000, key: '' });
  expect(world.ask(region, program({ kind: 'put', key, value, lease }))).toMatchObject({ outcome: 'applied' });
  return () => void world.ask(region, { kind: 'leaseRevoke', lease, key: '' });
}

/** Stores a system key on a lease, as every running agent and config binding does. */
function report(world: RegionsWorld, region: string): void {
  const key = `${systemPrefix}delivery/report/prod/\u0000${region}`;
  world.ask(region, { kind: 'leaseGrant', lease: 'report', ttlMs: 600_000, key });
  const answer = world.ask(region, { kind: 'set', key, value, consistent: true, lease: 'report' });
  expect(answer).toMatchObject({ outcome: 'applied' });
}

describe('a write that requires a lock region', () => {
  it('is accepted without a lock-region rule in a single-region cluster, and refused without one in a larger cluster', () => {
    expect(accepting(cluster(1), 'k')).toEqual(['r1']);
    const world = cluster(2);
    expect(accepting(world, 'k')).toEqual([]);
    expect(world.ask('r2', guardedPut("it's/k"))).toEqual({
      kind: 'error',
      code: 'WRONG_LOCK_REGION',
      detail: expect.stringContaining(
        String.raw`"it's/k", because the key has no lock region. To assign one, run: skerry lock-region set 'it'\''s/' r2`,
      ),
    });
  });

  it('is accepted only in the lock region of the longest matching prefix, even while regions are disconnected, whereas other writes work everywhere', () => {
    const world = withRule(['', 'r1']);
    assign(world, 'r3', ['a/', 'r2']);
    assign(world, 'r3', ['a/any/', 'any']);
    world.run(1_500);
    connectOnly(world);
    expect(['a', 'a/k', 'a/any/k'].map((key) => accepting(world, key))).toEqual([['r1'], ['r2'], ['r1', 'r2', 'r3']]);
    expect(world.ask('r3', guardedPut('a/k'))).toMatchObject({
      detail: expect.stringMatching(/"a\/k".* its lock region is r2\..* skerry lock-region set a\/ r3 --home r2$/),
    });
    expect(world.ask('r3', program({ kind: 'put', key: 'a/k', value }))).toMatchObject({ outcome: 'applied' });
    expect(world.ask('r3', { kind: 'swap', key: 'a/k', oldValue: value, newValue: null })).toMatchObject({
      valid: true,
    });
  });

  it('over a key range is accepted only if this region is the lock region of every key in it', () => {
    const world = withRule(['b', 'r1'], 2);
    assign(world, 'r1', ['bb', 'r2']);
    world.run(1_500);
    const remove = (key: string, end: string): string =>
      world.ask('r1', program({ kind: 'delete', interval: { key, end }, onlyIf: always })).kind;
    expect([remove('b', 'bb'), remove('bc', 'c')]).toEqual(['program', 'program']);
    expect([remove('b', 'c'), remove('bc', 'c0'), remove('bc', ''), remove('a', 'ba')]).toEqual(Array(4).fill('error'));
  });
});

describe('the first lock-region rule for a prefix', () => {
  it('takes effect only when all regions have it, and the rule for a shorter prefix applies until then', () => {
    const world = withRule(['', 'r1']);
    connectOnly(world, 'r1r2');
    assign(world, 'r2', ['a/', 'r2']);
    expect(acceptingLater(world, 'a/k')).toEqual(['r1']);
    expect(rules(world, 'r2')[1]).toMatchObject({ acceptedIn: ['r1'], pending: 'waiting for r3 to confirm the rule' });
    world.heal();
    expect(acceptingLater(world, 'a/k', 3_000)).toEqual(['r2']);
    expect(rules(world, 'r3')[1]).toEqual({ prefix: 'a/', region: 'r2', acceptedIn: ['r2'], pending: null });
  });

  it('that two regions set at the same time has one winner', () => {
    const world = cluster(2);
    connectOnly(world);
    for (const region of world.regions) expect(assign(world, region, ['', region])).toEqual(done);
    expect(acceptingLater(world, 'k', 500)).toEqual([]);
    world.heal();
    expect(acceptingLater(world, 'k')).toEqual([rules(world, 'r1')[0]?.region]);
    expect(rules(world, 'r2')).toEqual(rules(world, 'r1'));
  });

  it('is refused if a key under the prefix is known to be leased, and waits for a lease that was granted concurrently', () => {
    const world = withRule(['', 'r1'], 2);
    connectOnly(world);
    const release = hold(world, 'r1', 'a/lock');
    expect(assign(world, 'r2', ['a/', 'r2'])).toEqual(done);
    world.heal();
    expect(acceptingLater(world, 'a/k')).toEqual(['r1']);
    expect(rules(world, 'r2')[1]?.pending).toContain('waiting for r1 to give up the prefix');
    expect(assign(world, 'r2', ['a/l', 'any'])).toMatchObject({ code: 'PREFIX_LEASED' });
    release();
    expect(acceptingLater(world, 'a/k')).toEqual(['r2']);
  });

  it('is not delayed by native leases of other regions', () => {
    const world = cluster(2);
    world.ask('r2', { kind: 'leaseGrant', lease: 'native', ttlMs: 600_000, key: 'k' });
    world.ask('r2', { kind: 'set', key: 'k', value, consistent: true, lease: 'native' });
    assign(world, 'r2', ['', 'r1']);
    expect(acceptingLater(world, 'k2')).toEqual(['r1']);
  });

  it("waits for the locks that a region granted while it was the cluster's only region", () => {
    const world = startedApart();
    const release = hold(world, 'r1', 'lock');
    join(world);
    expect(accepting(world, 'k')).toEqual([]);
    assign(world, 'r2', ['', 'r2']);
    expect(acceptingLater(world, 'k', 3_000)).toEqual([]);
    release();
    expect(acceptingLater(world, 'k')).toEqual(['r2']);
  });

  it('stays in effect when a second region is added to a single-region cluster', () => {
    const world = startedApart();
    hold(world, 'r1', 'lock');
    expect(assign(world, 'r1', ['', 'r1'])).toEqual(done);
    connectOnly(world);
    join(world);
    expect(accepting(world, 'k')).toEqual(['r1']);
    world.heal();
    expect(acceptingLater(world, 'k', 3_000)).toEqual(['r1']);
    expect(rules(world, 'r2')).toMatchObject([{ region: 'r1', pending: null }]);
  });

  it('is refused for an unknown region, in a cluster with several partitions, and beyond the limit on rules', () => {
    const world = cluster(1);
    expect(assign(world, 'r1', ['', 'r9'])).toMatchObject({ code: 'REGION_UNKNOWN' });
    expect(assign(world, 'r1', ['x'.repeat(1_025), 'r1'])).toMatchObject({ code: 'KEY_TOO_LONG' });
    for (let at = 0; at < lockRulesMax; at++) assign(world, 'r1', [`${at}/`, 'r1']);
    expect(assign(world, 'r1', ['', 'r1'])).toMatchObject({ code: 'LIMIT_EXCEEDED' });
    expect(assign(cluster(1, { partitionCount: 2 }), 'r1', ['', 'r1'])).toMatchObject({ code: 'BAD_REQUEST' });
  });
});

function startedApart(): RegionsWorld {
  const world = new RegionsWorld({ nodes: [1, 1], joined: 1, history: true });
  world.awaitLeaders();
  world.run(500);
  return world;
}

function join(world: RegionsWorld): void {
  world.ask('r1', { kind: 'addRegion', region: regionId('r2'), urls: ['ws://r2'] });
  world.ask('r2', { kind: 'addRegion', region: regionId('r1'), urls: ['ws://r1'] });
}

describe('a change of a lock-region rule', () => {
  it('must be made in the current lock region while no key under the prefix is leased, and needs no third region', () => {
    const world = withRule(['a/', 'r1']);
    connectOnly(world, 'r1r2');
    expect(assign(world, 'r2', ['a/', 'r2'])).toMatchObject({ code: 'WRONG_LOCK_REGION' });
    const release = hold(world, 'r1', 'a/lock');
    expect(assign(world, 'r1', ['a/', 'r2'])).toMatchObject({
      code: 'PREFIX_LEASED',
      detail: expect.stringContaining('a/lock'),
    });
    release();
    expect(assign(world, 'r1', ['a/', 'r2'])).toEqual(done);
    expect(acceptingLater(world, 'a/k')).toEqual(['r2']);
    expect(assign(world, 'r1', ['a/', 'r2'])).toEqual(done);
  });

  it('ignores leases on keys that a rule for a longer prefix covers', () => {
    const world = withRule(['', 'r1'], 2);
    assign(world, 'r1', ['a/', 'r1']);
    hold(world, 'r1', 'a/lock');
    expect(assign(world, 'r1', ['', 'r2'])).toEqual(done);
    expect([acceptingLater(world, 'k'), accepting(world, 'a/k')]).toEqual([['r2'], ['r1']]);
  });

  it.each(['r2', 'any'])('to %s ignores the leased reports of running instances', (region) => {
    const world = withRule(['', 'any'], 2);
    for (const name of world.regions) report(world, name);
    world.run(1_000);
    expect(assign(world, 'r1', ['', 'r1'])).toEqual(done);
    world.run(2_000);
    expect(accepting(world, 'k')).toEqual(['r1']);
    expect(assign(world, 'r1', ['', region])).toEqual(done);
    world.run(2_000);
    expect(accepting(world, 'k')).toEqual(region === 'any' ? ['r1', 'r2'] : ['r2']);
  });

  it('is refused for a lease under the prefix, even if there are more leased keys than one command scans', () => {
    const world = withRule(['z/', 'r1'], 1);
    world.ask('r1', { kind: 'leaseGrant', lease: 'etcd.0', ttlMs: 600_000, key: '' });
    const put = (at: number): ProgramStep => ({ kind: 'put', key: `a/${at}`, value, lease: 'etcd.0' });
    for (let from = 0; from <= leaseScanMax; from += 1_000)
      world.ask('r1', program(...Array.from({ length: 1_000 }, (_, at) => put(from + at))));
    const release = hold(world, 'r1', 'z/lock');
    expect(assign(world, 'r1', ['z/', 'any'])).toMatchObject({ code: 'PREFIX_LEASED' });
    release();
    expect(assign(world, 'r1', ['z/', 'any'])).toEqual(done);
  });

  it('from `any` to one region waits for the leases of every region', () => {
    const world = withRule(['', 'any'], 2);
    connectOnly(world);
    const release = hold(world, 'r2', 'lock');
    expect(assign(world, 'r1', ['', 'r1'])).toEqual(done);
    world.heal();
    world.run(2_000);
    expect(rules(world, 'r1')).toMatchObject([{ acceptedIn: ['r1', 'r2'], pending: expect.stringContaining('r2') }]);
    release();
    world.run(1_000);
    expect(rules(world, 'r1')).toMatchObject([{ acceptedIn: ['r1'], pending: null }]);
    expect(accepting(world, 'k')).toEqual(['r1']);
  });

  it('that arrives by state exchange takes effect only when the earlier writes have arrived too', () => {
    const world = withRule(['', 'r1'], 2, { limits: { regionLogBytesMax: 400 } });
    connectOnly(world);
    for (let at = 0; at < 6; at++) world.ask('r1', set(`z${at}`, 'x'.repeat(400_000)));
    assign(world, 'r1', ['', 'r2']);
    world.run(2_000);
    world.passes = firstPageOnly('r2');
    world.heal();
    world.until(() => rules(world, 'r2')[0]?.region === 'r2');
    // An operator's command makes the region take a step, which its leader would otherwise postpone.
    assign(world, 'r2', ['other/', 'r2']);
    expect(acceptingLater(world, 'z5')).toEqual([]);
    healed(world);
    expect(accepting(world, 'z5')).toEqual(['r2']);
  });

  it('can remove the rule, so that the rule for a shorter prefix applies again', () => {
    const world = withRule(['', 'r1'], 2);
    assign(world, 'r2', ['a/', 'r2']);
    expect(acceptingLater(world, 'a/k')).toEqual(['r2']);
    expect(assign(world, 'r1', ['a/', null])).toMatchObject({ code: 'WRONG_LOCK_REGION' });
    expect(assign(world, 'r2', ['a/', null])).toEqual(done);
    expect(acceptingLater(world, 'a/k')).toEqual(['r1']);
    assign(world, 'r1', ['', null]);
    expect(acceptingLater(world, 'a/k')).toEqual([]);
    expect(rules(world, 'r2')).toEqual([]);
  });
});

describe('a lost lock region', () => {
  it('keeps its prefixes until it is evicted and an operator reassigns them, and only one of two concurrent reassignments wins', () => {
    const world = withRule(['', 'r1']);
    world.stopRegion('r1');
    expect(assign(world, 'r2', ['', 'r2'])).toMatchObject({ code: 'WRONG_LOCK_REGION' });
    for (const by of ['r2', 'r3']) evict(world, by, 'r1');
    expect(acceptingLater(world, 'k', 1_000)).toEqual([]);
    expect(rules(world, 'r2')[0]?.pending).toContain('r1 is evicted');
    for (const by of ['r2', 'r3']) expect(assign(world, by, ['', by])).toEqual(done);
    expect(acceptingLater(world, 'k')).toHaveLength(1);
  });

  it('that was evicted while running gives up its prefixes when it returns, although it has leases', () => {
    const world = withRule(['', 'r1'], 2);
    connectOnly(world);
    hold(world, 'r1', 'lock');
    evict(world, 'r2', 'r1');
    assign(world, 'r2', ['', 'r2']);
    expect(accepting(world, 'k')).toEqual(['r1', 'r2']);
    healed(world);
    expect(accepting(world, 'k')).toEqual(['r2']);
  });

  it('that is rebuilt takes its prefixes again once all regions know of it', () => {
    const world = withRule(['', 'r1']);
    connectOnly(world, 'r1r2', 'r2r3');
    world.stopRegion('r3');
    world.world('r1').wipe('n1');
    world.startRegion('r1');
    expect(acceptingLater(world, 'k', 5_000)).toEqual([]);
    world.startRegion('r3');
    world.heal();
    expect(acceptingLater(world, 'k', 5_000)).toEqual(['r1']);
  });

  it('that is restored does not use a prefix that it has handed over since the backup', () => {
    const world = withRule(['', 'r1'], 2);
    const r1 = world.world('r1');
    const backup = r1.backup('n1');
    assign(world, 'r1', ['', 'r2']);
    world.run(1_500);
    connectOnly(world);
    r1.crash('n1');
    r1.restore('n1', backup);
    r1.start('n1', { restoredAs: 77 });
    world.run(1_000);
    expect(acceptingLater(world, 'k')).toEqual(['r2']);
    world.heal();
    expect(acceptingLater(world, 'k', 5_000)).toEqual(['r2']);
  });
});

it('an etcd or Consul front end blocks splits in every region, and disabling history in its own, until it is turned off', () => {
  const world = cluster(2);
  const restart = (hasFrontEnd: boolean): void => {
    world.stopRegion('r1');
    world.world('r1').start('n1', { hasFrontEnd });
    world.run(3_000);
  };
  restart(true);
  const refusal = {
    code: 'BAD_REQUEST',
    detail: expect.stringContaining('node n1 of r1 serves the etcd or Consul API'),
  };
  for (const region of world.regions)
    expect(world.ask(region, { kind: 'splitPartitions', count: 2 })).toMatchObject(refusal);
  expect(world.ask('r1', { kind: 'setHistory', enabled: false })).toMatchObject(refusal);
  expect(world.ask('r2', { kind: 'setHistory', enabled: false })).toMatchObject({ kind: 'historyStatus' });
  restart(false);
  expect(world.ask('r2', { kind: 'splitPartitions', count: 2 })).toEqual(done);
});
