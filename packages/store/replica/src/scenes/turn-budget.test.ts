import { partitionId, regionId, utf8Encode } from '@skerry/base';
import { describe, expect, it } from 'vitest';
import type { Operation } from '@skerry/api';
import { encodeLinkFrame, type LinkMessage } from '../regions/frames/link-message.ts';
import { RegionsWorld } from '../testing/regions-world.ts';
import { get, set, valueOf, World } from '../testing/world.ts';

describe('a turn (event-loop iteration) whose work exceeds its time budget', () => {
  it.each([1, 3])('applies %i entries, and leaves the rest to later turns', (pieces) => {
    const world = new World({ limits: { batchCommandsMax: 1 } });
    const leader = world.awaitLeader();
    world.run(100);
    const applied = (name: string): number => world.core(name).status.node().partitions[0]?.applied ?? 0;
    const end = applied(leader) + 30;
    world.piecesPerTurn = pieces;
    for (let i = 0; i < 30; i++) world.call(leader, set(`k${i}`, String(i)));
    let most = 0;
    let wasBehind = false;
    while (world.names.some((name) => applied(name) < end)) {
      const before = world.names.map(applied);
      world.step();
      most = Math.max(most, ...world.names.map((name, i) => applied(name) - before[i]!));
      wasBehind ||= world.core(leader).isBehind;
    }
    expect(most).toBe(pieces);
    expect(wasBehind).toBe(true);
    world.until(() => world.names.every((name) => !world.core(name).isBehind));
    expect(valueOf(world.settle(world.call(leader, get('k29'))))).toBe('29');
  });

  it('shares its time among the partitions, however many there are', () => {
    const partitionCount = 8;
    const world = new World({ nodeCount: 1, partitionCount, limits: { batchCommandsMax: 1 } });
    for (let i = 0; i < partitionCount; i++) world.awaitLeader(i);
    world.run(100);
    const applied = (): number[] =>
      world
        .core('n1')
        .status.node()
        .partitions.map((partition) => partition.applied);
    const sum = (numbers: readonly number[]): number => numbers.reduce((all, one) => all + one, 0);
    const before = applied();
    world.piecesPerTurn = 2;
    const calls = Array.from({ length: 200 }, (_, i) => world.call('n1', set(`k${i}`, 'v')));
    let most = 0;
    for (let i = 0; i < 40; i++) {
      const then = sum(applied());
      world.step();
      most = Math.max(most, sum(applied()) - then);
    }
    expect(most).toBeLessThanOrEqual(2);
    // Every partition makes progress; none waits for another to finish.
    expect(applied().every((index, i) => index > (before[i] ?? 0))).toBe(true);
    world.until(() => calls.every(({ answer }) => answer !== undefined));
  });

  it('still sends heartbeats, so no election starts', () => {
    const world = new World({ limits: { batchCommandsMax: 1 } });
    const leader = world.awaitLeader();
    world.piecesPerTurn = 1;
    const term = world.core(leader).status.node().partitions[0]?.term;
    for (let i = 0; i < 700; i++) world.call(leader, set('k', String(i)));
    world.run(600);
    expect(world.core(leader).isBehind).toBe(true);
    expect(world.core(leader).status.node().partitions[0]?.term).toBe(term);
  });

  it('responds to as many new watches as it has time for, and leaves the rest to later turns', () => {
    const world = new World({ nodeCount: 1 });
    const leader = world.awaitLeader();
    world.run(100);
    world.piecesPerTurn = 5;
    const watch = (i: number) => ({ kind: 'watch', key: `k${i}`, prefix: false, cursor: '' }) as const;
    const watches = Array.from({ length: 50 }, (_, i) => world.call(leader, watch(i)));
    const answered = (): number => watches.filter(({ answer }) => answer !== undefined).length;
    world.step();
    expect(answered()).toBe(5);
    expect(world.core(leader).isBehind).toBe(true);
    world.run(10);
    expect(answered()).toBe(50);
    expect(world.core(leader).isBehind).toBe(false);
  });

  it('responds to as many watches while it is behind with applying its log (I29)', () => {
    const world = new World({ nodeCount: 1, limits: { batchCommandsMax: 1 } });
    const leader = world.awaitLeader();
    world.piecesPerTurn = 5;
    const writes = Array.from({ length: 300 }, (_, i) => world.call(leader, set('k', String(i))));
    world.settle(writes[0]!);
    const watches = Array.from({ length: 50 }, (_, i) =>
      world.call(leader, { kind: 'watch', key: `w${i}`, prefix: false, cursor: '' }),
    );
    world.run(10);
    expect(watches.filter(({ answer }) => answer !== undefined)).toHaveLength(50);
    expect(writes.at(-1)!.answer).toBeUndefined();
  });
});

const keys = Array.from({ length: 20 }, (_, i) => `set ${i}`);
const add = (key: string, element: string): Operation => ({
  kind: 'update',
  key,
  change: { type: 'set', action: 'add', element: utf8Encode(element) },
  consistent: true,
});

/** A node must decode a set before it can change it, which takes about 1 ms per 8 KiB. */
describe('work on many large values', () => {
  it('is spread over several log entries, unless the values (CRDT sets) are already decoded in memory', () => {
    const world = new World({ nodeCount: 1, ticksIdleNodes: true });
    const applied = (): number => world.core('n1').status.node().partitions[0]?.applied ?? 0;
    /** Adds `element` to every set, and returns how many log entries that took. */
    const entries = (element: string): number => {
      const before = applied();
      const calls = keys.map((key) => world.call('n1', add(key, element)));
      world.until(() => calls.every(({ answer }) => answer !== undefined));
      return applied() - before;
    };
    world.awaitLeader();
    for (let i = 0; i < 40; i++) entries(`${i}`.padEnd(1_000));
    world.run(200);
    world.crash('n1');
    world.start('n1');
    world.awaitLeader();
    // A set is decoded only once, however many elements are added to it.
    const before = applied();
    const calls = Array.from({ length: 100 }, (_, i) => world.call('n1', add(keys[0]!, `more ${i}`)));
    world.until(() => calls.every(({ answer }) => answer !== undefined));
    expect(applied() - before).toBeLessThan(5);
    expect(entries('first')).toBeGreaterThanOrEqual(keys.length - 1);
    expect(entries('second')).toBeLessThan(5);
  });

  it('is also spread over several log entries in a region that replicates the changes', () => {
    const world = new RegionsWorld({ nodes: [1, 1] });
    world.awaitLeaders();
    const addAll = (element: string): void => {
      for (const call of keys.map((key) => world.call('r1', add(key, element))))
        expect(world.settle(call)).toMatchObject({ outcome: 'applied' });
    };
    for (let i = 0; i < 40; i++) addAll(`${i}`.padEnd(1_000));
    world.until(() => world.isConverged());
    world.cut('r1', 'r2');
    addAll('last');
    // Let the node save its state, which takes up to 2 s, because a replay at the restart would decode the sets.
    world.run(2_200);
    world.stopRegion('r2');
    world.startRegion('r2');
    world.awaitLeaders();
    const applied = (): number => world.world('r2').core('n1').status.node().partitions[0]?.applied ?? 0;
    const before = applied();
    world.heal();
    // Wait without reading the values, because a read would decode them.
    world.run(2_000);
    expect(applied() - before).toBeGreaterThanOrEqual(keys.length);
    expect(world.isConverged()).toBe(true);
  });

  const deletes: readonly (readonly [string, (key: string) => Operation])[] = [
    ['one by one', (key) => ({ kind: 'delete', key, consistent: true })],
    ['in transactions', (key) => ({ kind: 'txn', compares: [], then: [{ kind: 'delete', key }], otherwise: [] })],
  ];
  it.each(deletes)(
    'is spread over several event-loop iterations for a listing, and over several log entries for deletes: %s',
    (_, remove) => {
      const world = new World({ nodeCount: 1, ticksIdleNodes: true });
      const applied = (): number => world.core('n1').status.node().partitions[0]?.applied ?? 0;
      world.awaitLeader();
      for (let i = 0; i < 40; i++)
        for (const call of keys.map((key) => world.call('n1', add(key, `${i}`.padEnd(1_000))))) world.settle(call);
      world.run(200);
      world.crash('n1');
      world.start('n1');
      world.awaitLeader();
      world.run(100);

      world.piecesPerTurn = 1;
      world.step();
      const list = { kind: 'list', prefix: '', after: '', limit: 1_000, consistent: false, keysOnly: true } as const;
      const listing = world.call('n1', list);
      let turns = 0;
      for (; listing.answer === undefined; turns++) world.step();
      expect(turns).toBeGreaterThan(keys.length / 2);
      expect(listing.answer).toMatchObject({ entries: { length: keys.length } });

      const before = applied();
      for (const call of keys.map((key) => world.call('n1', remove(key)))) world.settle(call);
      expect(applied() - before).toBeGreaterThanOrEqual(keys.length);
    },
  );

  it('is spread over several event-loop iterations for many concurrent reads', () => {
    const world = new World();
    world.awaitLeader();
    world.settle(world.call('n1', set('k', 'large'.repeat(10_000))));
    world.piecesPerTurn = 4;
    const reads = Array.from({ length: 100 }, () => world.call('n1', get('k')));
    const answered = (): number => reads.filter(({ answer }) => answer !== undefined).length;
    while (answered() === 0) world.step();
    expect(answered()).toBeLessThan(50);
    for (const read of reads) expect(world.settle(read)).toMatchObject({ valid: true });
  });

  it('is spread over several pages when another region requests their digests', () => {
    const world = new RegionsWorld({ nodes: [1, 1] });
    world.awaitLeaders();
    for (let i = 0; i < 40; i++)
      for (const call of keys.map((key) => world.call('r1', add(key, `${i}`.padEnd(1_000))))) world.settle(call);
    world.until(() => world.isConverged());
    let page: Extract<LinkMessage, { kind: 'keys' }> | null = null;
    world.passes = (from, _, message) => {
      if (from === 'r1' && message.kind === 'keys') page = message;
      return true;
    };
    const buckets = Array.from({ length: 4_096 }, (_, i) => i);
    const ask = encodeLinkFrame(partitionId(0), { kind: 'keysAsk', exchange: 1, after: '', buckets });
    world.world('r1').linkEvent('n1', (core, now) => core.receiveFrame(regionId('r2'), ask, now));
    world.until(() => page !== null);
    expect(page).toMatchObject({ next: expect.stringContaining('set') as string });
  });
});
