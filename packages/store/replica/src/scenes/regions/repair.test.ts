import { utf8Encode } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import type { Operation, ValueChange } from '@skerry/api';
import type { Replica } from '../../replica.ts';
import { defaultLimits } from '../../node/core-api.ts';
import { get, set, valueOf } from '../../testing/world.ts';
import { RegionsWorld } from '../../testing/regions-world.ts';

const add = (key: string, amount: number, consistent = true): Operation => ({
  kind: 'update',
  key,
  change: { type: 'counter', action: 'add', amount } satisfies ValueChange,
  consistent,
});
const del = (key: string, consistent = true): Operation => ({ kind: 'delete', key, consistent });
const metric = (world: RegionsWorld, region: string, name: string): number =>
  world
    .world(region)
    .names.reduce(
      (sum, node) =>
        sum + (world.world(region).isUp(node) ? (world.world(region).core(node).status.metrics()[name] ?? 0) : 0),
      0,
    );

describe('a region that lags beyond the retention of the region logs', () => {
  it('catches up by state exchange, and only with the keys that differ', () => {
    const limits = { ...defaultLimits, regionLogBytesMax: 2_000 };
    const world = new RegionsWorld({ nodes: [1, 1, 1], limits });
    world.awaitLeaders();
    for (let i = 0; i < 200; i++) world.call('r1', set(`old${i}`, 'same'));
    world.run(2_000);
    world.until(() => world.isConverged());
    const before = metric(world, 'r3', 'region_exchanged_values_total');
    world.cut('r1', 'r3');
    world.cut('r2', 'r3');
    for (let i = 0; i < 150; i++) world.ask('r1', set(`new${i}`, 'x'.repeat(50)));
    world.call('r2', add('n', 4));
    world.call('r3', add('n', 3));
    world.ask('r1', del('old7'));
    world.run(4_000);
    world.heal();
    world.until(() => world.isConverged(), 30_000, 'convergence');
    expect(valueOf(world.ask('r3', get('new149')))).toBe('x'.repeat(50));
    expect(valueOf(world.ask('r3', get('old7')))).toBeNull();
    const exchanged = metric(world, 'r3', 'region_exchanged_values_total') - before;
    expect(exchanged).toBeGreaterThan(100);
    expect(exchanged).toBeLessThan(160);
  });

  it('catches up over links whose round trip exceeds the retry timeout', () => {
    const limits = { ...defaultLimits, regionLogBytesMax: 2_000 };
    const world = new RegionsWorld({
      nodes: [1, 1, 1],
      limits,
      delayMsMax: 5,
      timing: { linkRetryMs: 100 },
      frameDelayMs: 70,
    });
    world.awaitLeaders();
    world.run(2_000);
    world.cut('r1', 'r3');
    world.cut('r2', 'r3');
    for (let i = 0; i < 150; i++) world.ask('r1', set(`new${i}`, 'x'.repeat(50)));
    world.run(4_000);
    world.heal();
    world.until(() => world.isConverged(), 30_000, 'convergence');
    expect(valueOf(world.ask('r3', get('new0')))).toBe('x'.repeat(50));
  });

  it('gets the state by anti-entropy when it joins late, and the other regions learn of the new region', () => {
    const world = new RegionsWorld({ nodes: [1, 1, 1], joined: 2 });
    world.awaitLeaders();
    for (let i = 0; i < 50; i++) world.call('r1', set(`k${i}`, 'v'));
    world.call('r2', set('theirs', '1'));
    world.run(3_000);
    expect(world.ask('r1', { kind: 'addRegion', region: world.regions[2]!, urls: ['ws://r3'] })).toMatchObject({
      kind: 'done',
    });
    expect(world.ask('r3', { kind: 'addRegion', region: world.regions[0]!, urls: ['ws://r1'] })).toMatchObject({
      kind: 'done',
    });
    world.until(() => world.isConverged(), 30_000, 'convergence');
    world.ask('r3', set('from-r3', '1'));
    world.cut('r1', 'r3');
    world.cut('r1', 'r2');
    world.until(() => valueOf(world.ask('r2', get('from-r3'))) === '1', 30_000, 'r2 knows r3 through r1');
  });
});

describe('digests', () => {
  it('reveal that two regions differ although they have applied the same log entries, and anti-entropy repairs the difference', () => {
    const world = new RegionsWorld({ nodes: [1, 1] });
    world.awaitLeaders();
    world.ask('r1', set('a', '1'));
    world.ask('r1', set('b', '1'));
    world.until(() => world.isConverged());
    const before = metric(world, 'r2', 'region_exchanged_values_total');
    // Simulate a bug that drops a key from one region's state without a region-log entry.
    const { state } = [...partitionsOf(world, 'r2')][0]!;
    const record = state.read('a')!;
    state.values.digests.replace('a', record.value, null);
    state.values.records.delete('a');
    expect(valueOf(world.ask('r2', get('a')))).toBeNull();
    world.until(() => world.isConverged(), 30_000, 'repair');
    expect(valueOf(world.ask('r2', get('a')))).toBe('1');
    expect(metric(world, 'r2', 'region_digest_mismatches_total')).toBeGreaterThan(0);
    expect(metric(world, 'r2', 'region_exchanged_values_total') - before).toBe(1);
  });
});

describe('I11: deleted keys stay deleted', () => {
  const timing = { tombstoneKeepMs: 100 };
  const hasRecord = (world: RegionsWorld, region: string, key: string): boolean =>
    [...partitionsOf(world, region)][0]!.state.read(key) !== null;

  it('tombstones are collected once every region has applied the delete, and not before (Cassandra, Riak)', () => {
    const world = new RegionsWorld({ nodes: [1, 1, 1], timing });
    world.awaitLeaders();
    world.ask('r1', set('k', '1'));
    world.until(() => world.isConverged());
    world.cut('r1', 'r3');
    world.cut('r2', 'r3');
    world.ask('r1', del('k'));
    world.run(10_000);
    expect(hasRecord(world, 'r1', 'k')).toBe(true);
    expect(hasRecord(world, 'r2', 'k')).toBe(true);
    world.heal();
    world.until(() => world.regions.every((region) => !hasRecord(world, region, 'k')), 30_000, 'collection');
    for (const region of world.regions) expect(valueOf(world.ask(region, get('k')))).toBeNull();
  });

  it('a concurrent write with an older timestamp does not reappear after the tombstone is collected', () => {
    const world = new RegionsWorld({ nodes: [1, 1, 1], timing });
    world.awaitLeaders();
    world.ask('r2', set('k', '1'));
    world.until(() => world.isConverged());
    world.cut('r1', 'r2');
    world.cut('r2', 'r3');
    // r2 writes and r1 deletes later, so the delete wins in every region that has both.
    world.ask('r2', set('k', '2'));
    world.run(50);
    world.ask('r1', del('k'));
    world.run(10_000);
    expect(hasRecord(world, 'r3', 'k')).toBe(true);
    world.heal();
    world.until(() => world.regions.every((region) => !hasRecord(world, region, 'k')), 30_000, 'collection');
    world.run(5_000);
    for (const region of world.regions) expect(valueOf(world.ask(region, get('k', false)))).toBeNull();
    expect(world.isConverged()).toBe(true);
  });

  it('a tombstone is kept until the writes that a region made before it saw the delete have arrived', () => {
    const world = new RegionsWorld({ nodes: [1, 1, 1], timing });
    world.awaitLeaders();
    world.run(1_000);
    world.ask('r1', set('k', '1'));
    world.until(() => world.isConverged());
    // Heartbeats and deletes reach every region, but r2's earlier write is held back.
    world.passes = (from, _, { kind }) => from !== 'r2' || kind !== 'entries';
    world.cut('r1', 'r2');
    world.ask('r2', set('k', 'older'));
    world.run(50);
    world.ask('r1', del('k'));
    world.heal();
    world.run(10_000);
    expect(valueOf(world.ask('r2', get('k')))).toBeNull();
    expect(hasRecord(world, 'r1', 'k')).toBe(true);
    expect(hasRecord(world, 'r3', 'k')).toBe(true);
    world.passes = () => true;
    world.until(() => world.regions.every((region) => !hasRecord(world, region, 'k')), 30_000, 'collection');
    expect(world.isConverged()).toBe(true);
  });

  it('a state exchange transfers a tombstone even if the receiver lacks the key, because the deleted write may still be in flight', () => {
    const world = new RegionsWorld({
      nodes: [1, 1, 1],
      timing,
      limits: { ...defaultLimits, regionLogBytesMax: 2_000 },
    });
    world.awaitLeaders();
    world.run(1_000);
    // r2's writes reach no region. r3 stays disconnected from r1 until r1 has trimmed its log.
    world.passes = (from, _, { kind }) => from !== 'r2' || kind !== 'entries';
    world.cut('r1', 'r2');
    world.cut('r1', 'r3');
    world.ask('r2', set('k', 'older'));
    world.run(50);
    world.ask('r1', set('k', 'newer'));
    world.ask('r1', del('k'));
    for (let i = 0; i < 100; i++) world.ask('r1', set(`fill${i}`, 'x'.repeat(50)));
    world.run(2_000);
    world.heal();
    world.until(() => valueOf(world.ask('r3', get('fill99'))) !== null, 30_000, 'state exchange');
    world.run(2_000);
    world.passes = () => true;
    world.until(() => world.isConverged(), 30_000, 'convergence');
    for (const region of world.regions) expect(valueOf(world.ask(region, get('k')))).toBeNull();
  });

  it('a write from a node that was partitioned for longer than the tombstone retention does not restore a deleted key', () => {
    const world = new RegionsWorld({ nodes: [3], timing });
    world.awaitLeaders();
    world.ask('r1', set('k', '1'));
    world.run(200);
    const region = world.world('r1');
    region.isolate('n1');
    world.until(() => region.leader() !== null && region.leader() !== 'n1');
    expect(world.ask('r1', set('k', 'stale', false), { node: 'n1' })).toMatchObject({ valid: true });
    expect(world.ask('r1', set('fresh', 'kept', false), { node: 'n1' })).toMatchObject({ valid: true });
    world.run(20);
    world.ask('r1', del('k'), { node: 'n2' });
    world.run(10_000);
    world.ask('r1', set('other', '1'), { node: 'n2' });
    region.heal();
    world.until(() => region.core('n1').status.node().partitions[0]?.pending === 0, 10_000, 'promotion');
    expect(valueOf(world.ask('r1', get('k'), { node: 'n2' }))).toBeNull();
    expect(valueOf(world.ask('r1', get('fresh'), { node: 'n2' }))).toBe('kept');
    const ledger = world.ask('r1', { kind: 'conflicts', prefix: 'k', limit: 10 }, { node: 'n2' });
    expect(ledger.kind === 'conflicts' && ledger.entries.map(({ loser }) => loser)).toEqual([
      { type: 'register', value: utf8Encode('stale') },
    ]);
  });
});

describe('the region log', () => {
  it('is kept until every region has applied it, and is then trimmed', () => {
    const world = new RegionsWorld({ nodes: [1, 1, 1] });
    world.awaitLeaders();
    world.cut('r1', 'r3');
    world.cut('r2', 'r3');
    for (let i = 0; i < 20; i++) world.ask('r1', set(`k${i}`, 'v'));
    world.run(3_000);
    expect(metric(world, 'r1', 'region_log_bytes')).toBeGreaterThan(500);
    world.heal();
    world.until(
      () => world.regions.every((region) => metric(world, region, 'region_log_bytes') === 0),
      30_000,
      'trimming',
    );
    expect(world.isConverged()).toBe(true);
  });
});

describe('sessions across regions (I13)', () => {
  it('wait until the node has applied the writes that they saw in another region, or report `behind`', () => {
    const world = new RegionsWorld({ nodes: [1, 1] });
    world.awaitLeaders();
    world.ask('r1', set('k', 'old'));
    world.until(() => world.isConverged());
    world.cut('r1', 'r2');
    world.ask('r1', set('k', 'new'));
    const seen = world.world('r1').core('n1').status.seen().partitions[0]!;
    const after = { positions: seen.positions, dots: [] };
    const late = world.world('r2').callAfter('n1', get('k', false), { after, timeoutMs: 300 });
    expect(world.settle(late)).toMatchObject({ valid: true, behind: true, value: utf8Encode('old') });
    const waiting = world.world('r2').callAfter('n1', get('k', false), { after, timeoutMs: null });
    const consistent = world.world('r2').callAfter('n1', get('k', true), { after, timeoutMs: null });
    world.run(500);
    expect(waiting.answer).toBeUndefined();
    world.heal();
    expect(world.settle(waiting)).toMatchObject({ valid: true, value: utf8Encode('new') });
    expect(world.settle(consistent)).toMatchObject({ valid: true, value: utf8Encode('new') });
    expect(world.settle(waiting)).not.toHaveProperty('behind');
  });
});

/** Gives direct access to a node's partitions, because no operation can corrupt the state. */
function* partitionsOf(world: RegionsWorld, region: string): Generator<Replica> {
  yield* world.world(region).core('n1').replicasForTests;
}

describe('an evicted region', () => {
  const timing = { tombstoneKeepMs: 100 };

  it.each([1, 2])(
    'delivers its unsent writes when it returns, and restores no deleted key (%i partitions)',
    (partitionCount) => {
      const world = new RegionsWorld({ nodes: [1, 1, 3], timing, partitionCount });
      world.awaitLeaders();
      world.run(1_000);
      for (const key of ['deleted', 'kept', 'overwritten']) world.ask('r1', set(key, 'before'));
      world.ask('r1', add('n', 1));
      world.until(() => world.isConverged());
      world.cut('r1', 'r3');
      world.cut('r2', 'r3');
      // r3 is evicted before it can replicate these writes.
      world.ask('r3', set('own', 'unsent'));
      world.ask('r3', add('n', 10));
      world.ask('r3', set('overwritten', 'unsent'));
      world.run(100);
      world.ask('r1', del('deleted'));
      world.ask('r1', del('overwritten'));
      expect(world.ask('r1', { kind: 'evictRegion', region: world.regions[2]! })).toMatchObject({ kind: 'done' });
      const records = (region: string, key: string): boolean =>
        [...partitionsOf(world, region)].some(({ state }) => state.read(key) !== null);
      world.until(
        () => ['r1', 'r2'].every((region) => !records(region, 'deleted') && !records(region, 'overwritten')),
        30_000,
        'collection without r3',
      );
      world.run(2_000);
      world.heal();
      world.until(() => world.isConverged(), 60_000, 'convergence');
      world.run(5_000);
      expect(world.isConverged()).toBe(true);
      for (const region of world.regions) {
        expect(valueOf(world.ask(region, get('deleted')))).toBeNull();
        expect(valueOf(world.ask(region, get('kept')))).toBe('before');
        expect(valueOf(world.ask(region, get('own')))).toBe('unsent');
        expect(world.ask(region, { kind: 'read', key: 'n', type: 'counter', consistent: true })).toMatchObject({
          view: { total: '11' },
        });
        // The delete is later than this write, and wins although its tombstone has been collected.
        expect(valueOf(world.ask(region, get('overwritten')))).toBeNull();
      }
      // r3 replicates normally again.
      world.ask('r3', set('again', '1'));
      world.until(() => valueOf(world.ask('r1', get('again'))) === '1', 10_000, 'what it writes arrives');
      world.ask('r1', set('and back', '1'));
      world.until(() => valueOf(world.ask('r3', get('and back'))) === '1', 10_000, 'and the other way');
    },
  );
});

describe('an evicted region whose log was truncated at its size limit', () => {
  it('delivers all its writes when it returns', () => {
    const world = new RegionsWorld({ nodes: [1, 1, 1], limits: { ...defaultLimits, regionLogBytesMax: 2_000 } });
    world.awaitLeaders();
    world.run(1_000);
    world.ask('r1', set('both', 'before'));
    world.until(() => world.isConverged());
    world.cut('r1', 'r3');
    world.cut('r2', 'r3');
    world.ask('r3', set('both', 'unsent'));
    world.ask('r3', set('own', 'unsent'));
    for (let i = 0; i < 100; i++) world.ask('r3', set(`fill${i}`, 'x'.repeat(50)));
    world.run(2_000);
    expect(world.ask('r1', { kind: 'evictRegion', region: world.regions[2]! })).toMatchObject({ kind: 'done' });
    world.heal();
    world.until(() => world.isConverged(), 60_000, 'convergence');
    for (const region of world.regions) {
      const shown = ['both', 'own', 'fill99'].map((key) => valueOf(world.ask(region, get(key))));
      expect(shown).toEqual(['unsent', 'unsent', 'x'.repeat(50)]);
    }
  });
});
