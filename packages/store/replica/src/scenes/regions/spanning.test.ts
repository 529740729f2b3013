import { describe, expect, it } from 'vitest';
import { regionId } from '@skerry/base';
import { partitionOf, type Operation } from '@skerry/api';
import { evict } from '../../testing/evictions.ts';
import { RegionsWorld, type RegionsOptions } from '../../testing/regions-world.ts';
import { k0, k1, k2, partitionCount, put, read, txn, valuesOf } from '../../testing/spanning.ts';
import { get, set, valueOf } from '../../testing/world.ts';

function regions(options: RegionsOptions = {}): RegionsWorld {
  const world = new RegionsWorld({ nodes: [3, 1], partitionCount, ...options });
  world.awaitLeaders();
  world.run(2_500);
  return world;
}

const local = (prefix: string): Operation => ({
  kind: 'list',
  prefix,
  after: '',
  limit: 10,
  consistent: false,
  keysOnly: false,
});

/** The values of the keys in a region, through each kind of read. */
function shownIn(world: RegionsWorld, region: string, keys: readonly string[]): (string | null)[][] {
  const listed = world.ask(region, local('k'));
  const entries = listed.kind === 'list' ? listed.entries : [];
  return [
    valuesOf(world.ask(region, read(...keys))),
    keys.map((key) => valueOf(world.ask(region, get(key)))),
    keys.map((key) => valueOf(world.ask(region, get(key, false)))),
    keys.map((key) => {
      const value = entries.find((entry) => entry.key === key)?.value ?? null;
      return value === null ? null : new TextDecoder().decode(value);
    }),
  ];
}

const all = (...values: readonly (string | null)[]): (string | null)[][] =>
  Array.from({ length: 4 }, () => [...values]);

/** Blocks the region logs of these partitions between all regions. */
function hold(world: RegionsWorld, ...partitions: readonly number[]): void {
  world.passes = (_, __, { kind }, partition) => kind !== 'entries' || !partitions.includes(partition);
}

function isSettled(world: RegionsWorld): boolean {
  return world.regions.every((region) => {
    const one = world.world(region);
    return one.names.every((name) => one.core(name).replicasForTests.every(({ state }) => state.isSettled));
  });
}

describe('in a cluster of several regions, a cross-partition transaction', () => {
  it('becomes visible in another region once its writes to all partitions have arrived, in any order', () => {
    const world = regions();
    const keys = [k0, k1, k2];
    for (const late of [0, 1, 2]) {
      expect(world.ask('r1', txn(keys.map((key) => put(key, 'old'))))).toMatchObject({ outcome: 'applied' });
      world.until(() => valueOf(world.ask('r2', get(k2))) === 'old');
      hold(world, late);
      world.ask('r1', txn(keys.map((key) => put(key, 'new'))));
      world.run(500);
      expect(shownIn(world, 'r2', keys)).toEqual(all('old', 'old', 'old'));
      world.passes = () => true;
      world.until(() => valueOf(world.ask('r2', get(keys[late]!))) === 'new');
      expect(valuesOf(world.ask('r2', read(...keys)))).toEqual(['new', 'new', 'new']);
      world.until(() => isSettled(world));
      expect(shownIn(world, 'r2', keys)).toEqual(all('new', 'new', 'new'));
    }
  });

  it('delays later replicated writes to its own keys, but not to other keys', () => {
    const world = regions();
    hold(world, 1);
    world.ask('r1', txn([put(k0, 'x'), put(k1, 'x')]));
    world.ask('r1', set(k0, 'later'));
    const free = Array.from({ length: 50 }, (_, i) => `other${i}`);
    for (const key of free) world.ask('r1', set(key, 'y'));
    world.run(500);
    expect(shownIn(world, 'r2', [k0, k1])).toEqual(all(null, null));
    expect(free.filter((key) => valueOf(world.ask('r2', get(key))) === 'y').length).toBeGreaterThan(20);
    world.passes = () => true;
    world.until(() => isSettled(world) && valueOf(world.ask('r2', get(k1))) === 'x');
    expect(shownIn(world, 'r2', [k0, k1])).toEqual(all('later', 'x'));
  });

  it('does not block local writes in a region that has received only part of it', () => {
    const world = regions();
    hold(world, 1);
    world.ask('r1', txn([put(k0, 'x'), put(k1, 'x')]));
    world.run(300);
    expect(world.ask('r2', txn([put(k0, 'mine'), put(k2, 'mine')]))).toMatchObject({ outcome: 'applied' });
    expect(valueOf(world.ask('r2', get(k0)))).toBe('mine');
    world.passes = () => true;
    world.until(() => isSettled(world) && valueOf(world.ask('r2', get(k1))) === 'x');
    world.until(() => world.isConverged());
  });

  it('is atomic for readers in another region, while many transactions are in flight', () => {
    const world = regions({ nodes: [3, 3], delayMsMax: 40, lossPerMille: 20 });
    const { names } = world.world('r1');
    const keys = [k0, k1, k2];
    const calls = Array.from({ length: 20 }, (_, i) => {
      const some = keys.map((_, j) => keys[(i + j) % 3]!);
      const others = keys.map((key) => put(`${key}/${i}`, `${i}`));
      const then = [...some.map((key) => put(key, `${i}`)), ...others];
      return world.world('r1').call(names[i % 3]!, txn(then), { client: `c${i}` });
    });
    const seen = new Set<string | null>();
    world.until(() => {
      const [a = null, b, c] = valuesOf(world.ask('r2', read(...keys)));
      expect([b, c]).toEqual([a, a]);
      seen.add(a);
      return calls.every(({ answer }) => answer !== undefined) && a === valuesOf(world.ask('r1', read(k0)))[0];
    });
    expect(seen.size).toBeGreaterThan(3);
    world.until(() => isSettled(world) && world.isConverged());
  });

  it("becomes visible in another region although all nodes there crashed after only one partition's writes had arrived", () => {
    const world = regions({ nodes: [1, 3] });
    hold(world, 1);
    world.ask('r1', txn([put(k0, 'x'), put(k1, 'x')]));
    world.run(300);
    const there = world.world('r2');
    for (const name of there.names) there.crash(name);
    for (const name of there.names) there.start(name);
    world.awaitLeaders();
    expect(valuesOf(world.ask('r2', read(k0, k1)))).toEqual([null, null]);
    world.passes = () => true;
    world.until(() => isSettled(world) && world.isConverged());
    expect(shownIn(world, 'r2', [k0, k1])).toEqual(all('x', 'x'));
  });

  it("completes in another region although one partition's writes arrive by the log and the other's by anti-entropy", () => {
    const world = regions({ limits: { regionLogBytesMax: 8_000 } });
    hold(world, 0, 1);
    for (let i = 0; i < 15; i++) world.ask('r1', txn([put(k0, 'y'.repeat(1_000)), put(k1, `${i}`)]));
    world.ask('r1', txn([put(k0, 'x'), put(k1, 'x')]));
    world.passes = () => true;
    world.until(() => isSettled(world) && world.isConverged(), 8_000);
    const exchanges = world.world('r2').core('n1').status.metrics()['region_exchanges_total'];
    expect(exchanges).toBeGreaterThan(0);
    expect(valueOf(world.ask('r2', get(k0)))).toBe('x');
  });

  it('completes through anti-entropy although it deleted a missing key, which another region had just set', () => {
    const world = regions({ nodes: [1, 1], limits: { regionLogBytesMax: 4_000 } });
    world.passes = (_, __, { kind }, partition) => partition !== 1 || (kind !== 'entries' && kind !== 'trimmed');
    world.ask('r2', set(k1, 'unseen'));
    world.run(100);
    world.ask('r1', txn([put(k0, 'x'), { kind: 'delete', key: k1 }]));
    // The log of partition 1 outgrows its limit, so r1 drops the entry of the transaction.
    const filler = Array.from({ length: 50 }, (_, i) => `other${i}`).find(
      (key) => partitionOf(key, partitionCount) === 1,
    )!;
    for (let count = 0; count < 10; count++) world.ask('r1', set(filler, 'x'.repeat(1_000)));
    world.run(2_000);
    expect(shownIn(world, 'r2', [k0, k1])).toEqual(all(null, 'unseen'));
    world.passes = () => true;
    world.until(() => isSettled(world) && world.isConverged(), 30_000);
    for (const region of world.regions) expect(shownIn(world, region, [k0, k1])).toEqual(all('x', 'unseen'));
  });

  it('is relayed by a third region', () => {
    const world = regions({ nodes: [1, 1, 1] });
    world.cut('r1', 'r2');
    world.ask('r1', txn([put(k0, 'x'), put(k1, 'x'), put(k2, 'x')]));
    world.until(() => {
      const values = valuesOf(world.ask('r2', read(k0, k1, k2)));
      expect(new Set(values).size).toBe(1);
      return values[0] === 'x';
    });
  });

  it("completes in a region that had received only one partition's writes when the sender evicted it, or it evicted the sender", () => {
    for (const [by, out] of [
      ['r1', 'r2'],
      ['r2', 'r1'],
    ] as const) {
      const world = regions({ nodes: [1, 1] });
      hold(world, 1);
      world.ask('r1', txn([put(k0, 'x'), put(k1, 'x')]));
      world.run(300);
      world.cut('r1', 'r2');
      expect(world.ask(by, { kind: 'evictRegion', region: regionId(out) })).toMatchObject({ kind: 'done' });
      world.run(500);
      world.passes = () => true;
      world.heal();
      world.until(() => isSettled(world) && world.isConverged(), 60_000);
      for (const region of world.regions) expect(valuesOf(world.ask(region, read(k0, k1)))).toEqual(['x', 'x']);
    }
  });
});

describe("a cross-partition transaction whose region was lost after replicating only one partition's writes", () => {
  /** r1 wrote `old` and then `new` to both keys. Each other region got the second write of one partition only. */
  function lost(nodes: readonly number[], missing: Readonly<Record<string, number>>): RegionsWorld {
    const world = regions({ nodes });
    world.ask('r1', txn([put(k0, 'old'), put(k1, 'old')]));
    world.until(() => isSettled(world) && world.isConverged());
    world.passes = (_, to, { kind }, partition) => kind !== 'entries' || partition !== missing[to];
    world.ask('r1', txn([put(k0, 'new'), put(k1, 'new')]));
    world.run(300);
    for (const other of world.regions.slice(1)) world.cut('r1', other);
    world.passes = () => true;
    evict(world, 'r2', 'r1');
    world.run(1_000);
    return world;
  }

  it("stays invisible after that region's eviction, and becomes visible as a whole when the region returns", () => {
    const world = lost([1, 1], { r2: 1 });
    expect(shownIn(world, 'r2', [k0, k1])).toEqual(all('old', 'old'));
    world.heal();
    world.until(() => isSettled(world) && world.isConverged());
    expect(shownIn(world, 'r2', [k0, k1])).toEqual(all('new', 'new'));
  });

  it('stays invisible when a key of the missing partition is overwritten', () => {
    const world = lost([1, 1], { r2: 1 });
    world.ask('r2', txn([put(k1, 'mine'), put(k2, 'mine')]));
    world.run(1_000);
    expect(shownIn(world, 'r2', [k0, k1])).toEqual(all('old', 'mine'));
  });

  it('becomes visible as a whole if the remaining regions together have the writes of all partitions', () => {
    const world = lost([1, 1, 1], { r2: 1, r3: 0 });
    world.run(5_000);
    for (const region of ['r2', 'r3']) expect(shownIn(world, region, [k0, k1])).toEqual(all('new', 'new'));
  });

  it('becomes visible as a whole if another region has applied it, and the missing writes arrive by anti-entropy', () => {
    const world = regions({ nodes: [1, 1, 1], limits: { regionLogBytesMax: 4_000 } });
    world.passes = (_, to, { kind }, partition) =>
      to !== 'r3' || partition !== 1 || (kind !== 'entries' && kind !== 'trimmed');
    world.ask('r1', txn([put(k0, 'new'), put(k1, 'new')]));
    // The log of partition 1 outgrows its limit, so no region keeps the entry of the transaction.
    for (let count = 0; count < 10; count++) world.ask('r1', set(k1, 'x'.repeat(1_000)));
    world.ask('r1', set(k1, 'last'));
    world.run(2_000);
    for (const other of ['r2', 'r3']) world.cut('r1', other);
    world.run(4_000);
    world.passes = () => true;
    world.run(10_000);
    expect(shownIn(world, 'r3', [k0, k1])).toEqual(all('new', 'last'));
  });

  it("goes to the conflict ledger without becoming visible once the lost region is removed, and session tokens then omit that region's log", () => {
    const world = lost([1, 1], { r2: 1 });
    world.stopRegion('r1');
    world.ask('r2', { kind: 'forceVoters', region: regionId('r1'), voting: false });
    expect(world.ask('r2', { kind: 'removeRegion', region: regionId('r1') })).toEqual({ kind: 'done' });
    const node = world.world('r2').core('n1');
    world.until(() => node.status.seen().partitions.every(({ positions }) => positions.length === 1), 45_000);
    expect(shownIn(world, 'r2', [k0, k1])).toEqual(all('old', 'old'));
    const ledger = world.ask('r2', { kind: 'conflicts', prefix: '', limit: 10 });
    expect(ledger).toMatchObject({ entries: [{ key: k0, reason: 'rejected' }] });
  });

  it('goes to the conflict ledger without becoming visible once the lost region is rebuilt', () => {
    const world = lost([1, 1], { r2: 1 });
    world.stopRegion('r1');
    world.world('r1').wipe('n1');
    world.startRegion('r1');
    world.heal();
    world.until(() => valueOf(world.ask('r1', get(k0))) !== null && valueOf(world.ask('r1', get(k1))) !== null);
    world.run(5_000);
    for (const region of world.regions) expect(shownIn(world, region, [k0, k1])).toEqual(all('old', 'old'));
    world.until(() => isSettled(world) && world.isConverged(), 40_000);
    for (const region of world.regions) expect(shownIn(world, region, [k0, k1])).toEqual(all('old', 'old'));
    const ledger = world.ask('r2', { kind: 'conflicts', prefix: '', limit: 10 });
    expect(ledger).toMatchObject({ entries: [{ key: k0, reason: 'rejected' }] });
  });
});
