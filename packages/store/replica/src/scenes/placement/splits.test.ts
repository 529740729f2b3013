import { hashText, utf8Encode } from '@skerry/base';
import { ticketText, type Answer, type Operation } from '@skerry/api';
import { describe, expect, it } from 'vitest';
import { storedEntries, storedPartitions } from '../../backups/stored-values.ts';
import { storedFacts } from '../../status/stored-facts.ts';
import { put, read, txn, valuesOf } from '../../testing/spanning.ts';
import { filled, goes, isSplit, keysIn, listAll, manyKeys, setOn, split, stays } from '../../testing/splits.ts';
import { get, set, valueOf, type World } from '../../testing/world.ts';

const ask = (
  world: World,
  name: string,
  ...rest: [Parameters<World['call']>[1], Parameters<World['call']>[2]?]
): Answer => world.settle(world.call(name, ...rest));
const add = (key: string, consistent: boolean): Operation => ({
  kind: 'update',
  key,
  change: { type: 'counter', action: 'add', amount: 1 },
  consistent,
});
const totalOf = (world: World, key: string): unknown =>
  ask(world, 'n1', { kind: 'read', key, type: 'counter', consistent: true });

describe('a partition that splits', () => {
  it.each([2, 8])(
    'yields %i partitions, with each key only in the one that its hash selects, also after a restart',
    (count) => {
      const world = filled();
      expect(split(world, count)).toEqual({ kind: 'done' });
      world.until(() => isSplit(world, count));
      world.run(200);
      for (const name of world.names) world.crash(name);
      for (const name of world.names) world.start(name);
      for (const name of world.names) {
        expect(keysIn(ask(world, name, listAll))).toEqual(manyKeys.toSorted());
        for (const { id, state } of world.core(name).replicasForTests) {
          const stored = [...state.store.scan(state.keys.range('k'))].map(({ key }) => key.slice(11));
          expect(stored).toEqual(manyKeys.filter((key) => hashText(key) % count === id).toSorted());
        }
      }
      const { stored } = world.core('n1').status;
      expect(storedFacts(stored, 1 as never)).toMatchObject({ partitionCount: 1, isWhole: true });
      expect(storedPartitions(stored).flatMap((one) => [...storedEntries(stored, one, '')])).toHaveLength(
        manyKeys.length,
      );
    },
  );

  it('completes on followers whose disks have filled, so that the deletes which free them are applied', () => {
    const world = filled();
    const leader = world.awaitLeader();
    for (const name of world.names.filter((one) => one !== leader))
      world.linkEvent(name, (core, now) => core.setStorageFull(true, now, false));
    world.linkEvent(leader, (core) =>
      core.replicasForTests[0]!.proposals.proposeOwn({ kind: 'partitionsWanted', count: 2 }),
    );
    world.until(() => world.core(leader).replicasForTests.length === 2);
    for (const key of [stays, goes])
      expect(ask(world, leader, { kind: 'delete', key, consistent: true })).toMatchObject({ outcome: 'applied' });
    world.until(() => isSplit(world, 2));
  });

  it('applies each concurrent write once, whether consistent or quorum-less', () => {
    const world = filled();
    const [a, b] = [0, 1].map((half) => ['c1', 'c2', 'c3', 'c4', 'c5'].find((key) => hashText(key) % 2 === half)!);
    const done = world.call('n1', { kind: 'splitPartitions', count: 4 }, { client: 'operator' });
    const calls = [];
    while (done.answer === undefined) {
      for (const key of [a!, b!]) calls.push(world.call(`n${(calls.length % 3) + 1}`, add(key, calls.length % 4 < 2)));
      world.run(3);
    }
    for (const call of calls) expect(world.settle(call)).toMatchObject({ valid: true });
    world.until(() => world.names.every((name) => world.core(name).status.metrics()['pending_writes'] === 0));
    for (const key of [a!, b!]) expect(totalOf(world, key)).toMatchObject({ view: { total: `${calls.length / 2}` } });
  });

  it('gives a retry or a ticket the original result, although the key has moved to another partition', () => {
    const world = filled();
    const first = ask(world, 'n1', set(goes, 'first'), { sequence: 1 });
    ask(world, 'n1', set(goes, 'second'), { client: 'b' });
    split(world, 4);
    expect(ask(world, 'n2', set(goes, 'first'), { sequence: 1, retry: true })).toEqual(first);
    const later = ask(world, 'n1', set(goes, 'third'), { sequence: 2 });
    const ticket = (sequence: number): string =>
      ticketText({
        region: world.core('n1').status.regions()[0]!.region,
        partition: 0,
        client: world.clientIdOf('a'),
        sequence,
      });
    expect(ask(world, 'n3', { kind: 'resolve', ticket: ticket(2) })).toEqual(later);
    expect(ask(world, 'n3', { kind: 'resolve', ticket: ticket(3) })).toMatchObject({ outcome: 'notApplied' });
    expect(ask(world, 'n1', set(goes, 'late'), { sequence: 3 })).toMatchObject({ outcome: 'notApplied' });
  });

  it('promotes the writes that a partitioned node accepted before the split, and gives that node both halves', () => {
    const world = filled({ limits: { logKeepEntries: 4 } });
    const away = world.names.find((name) => name !== world.leader())!;
    world.isolate(away);
    const receipts = [stays, goes].map(
      (key) => (ask(world, away, set(key, 'offline', false)) as { receipt: string }).receipt,
    );
    const at = world.awaitLeader();
    world.until(() => world.core(at).status.node().peers.length === 1);
    // A split is refused while a member is down.
    expect(split(world, 2, at)).toMatchObject({ code: 'UPGRADE_FIRST' });
    world.linkEvent(at, (core) =>
      core.replicasForTests[0]!.proposals.proposeOwn({ kind: 'partitionsWanted', count: 2 }),
    );
    world.until(() => world.leader(1) !== null);
    for (let i = 0; i < 30; i++) ask(world, at, set(`later${i}`, ''));
    world.heal();
    for (const receipt of receipts)
      expect(ask(world, at, { kind: 'receipt', receipt, wait: true })).toMatchObject({ state: 'promoted' });
    for (const key of [stays, goes]) expect(valueOf(ask(world, away, get(key)))).toBe('offline');
    for (const { context } of world.core(at).replicasForTests)
      world.until(() => context.prefixEndOf((world.names.indexOf(away) + 1) as never) === 2);
  });

  it('stays available after its leader crashes, although one remaining node has not yet received the new partition', () => {
    const world = filled({ limits: { logKeepEntries: 4 } });
    const leader = world.awaitLeader();
    const [late, other] = world.names.filter((name) => name !== leader) as unknown as [string, string];
    world.passes = (_, to) => to !== late;
    split(world, 2, leader);
    for (let i = 0; i < 40; i++) ask(world, leader, set(stays, `${i}`));
    world.passes = (_, to, message) => to !== late || !('partition' in message) || message.partition !== 1;
    world.until(() => world.core(late).replicasForTests.length === 2);
    expect(world.core(late).replicasForTests[1]!.hasState).toBe(false);
    world.crash(world.awaitLeader(1));
    world.passes = () => true;
    expect(valueOf(ask(world, world.isUp(other) ? other : leader, get(goes)))).toBe(goes);
  });

  it('delivers each change to a watcher once, without a reset, also from a cursor older than the split', () => {
    const world = filled();
    world.run(100);
    const watch = world.call('n2', { kind: 'watch', key: 'k', prefix: true, cursor: null });
    const { cursor: old } = world.settle(watch) as { cursor: string };
    const done = world.call('n1', { kind: 'splitPartitions', count: 4 }, { client: 'operator' });
    let count = 0;
    while (done.answer === undefined) ask(world, 'n1', set(goes, `${count++}`));
    world.run(200);
    const pages = watch.answers.filter((answer) => answer.kind === 'watch');
    expect(pages.filter(({ reset }) => reset !== undefined)).toEqual([]);
    expect(pages.flatMap(({ events }) => events.map(({ value }) => value))).toEqual(
      Array.from({ length: count }, (_, i) => utf8Encode(`${i}`)),
    );
    const again = world.call('n3', { kind: 'watch', key: 'k', prefix: true, cursor: old });
    world.run(100);
    const resumed = again.answers.filter((answer) => answer.kind === 'watch');
    expect(resumed.filter(({ reset }) => reset !== undefined)).toEqual([]);
    expect(resumed.flatMap(({ events }) => events)).toEqual(pages.flatMap(({ events }) => events));
  });

  it('applies transactions atomically although the split separates their keys', () => {
    const world = filled();
    const done = world.call('n1', { kind: 'splitPartitions', count: 8 }, { client: 'operator' });
    const keys = manyKeys.slice(0, 6);
    let round = 0;
    for (; done.answer === undefined; round++) {
      const write = world.call('n2', txn(keys.map((key) => put(key, `${round}`))));
      const seen = world.call('n3', read(...keys), { client: 'b' });
      expect(world.settle(write)).toMatchObject({ outcome: 'applied' });
      if (round > 0) expect(new Set(valuesOf(world.settle(seen))).size).toBe(1);
    }
    expect(valuesOf(ask(world, 'n1', read(...keys)))).toEqual(keys.map(() => `${round - 1}`));
  });

  it("keeps a client's session small when each half sees only every second sequence number, and still deduplicates an old write", () => {
    const world = filled();
    split(world, 2);
    const key = 'counter';
    const write = (name: string, sequence: number, answeredBelow: number) =>
      world.call(name, add(key, false), { sequence, answeredBelow });
    const partition = hashText(key) % 2;
    world.isolate('n3');
    world.settle(write('n3', 2, 0));
    for (let sequence = 2; sequence <= 8_000; sequence += 2) {
      write('n1', sequence, sequence);
      if (sequence % 200 === 0) world.run(20);
    }
    world.heal();
    world.until(() => world.names.every((name) => world.core(name).status.metrics()['pending_writes'] === 0));
    expect(totalOf(world, key)).toMatchObject({ view: { total: '4000' } });
    const { retries } = world.core('n1').replicasForTests[partition]!.state;
    expect(retries.find(world.clientIdOf('a'))!.done.rangeCount).toBeLessThan(1_100);
  });
});

describe('a split combined with other faults', () => {
  it("recovers the new half from another node's log if the only node that had it loses its disk", () => {
    const world = filled({ limits: { logKeepEntries: 4 } });
    const a = world.awaitLeader();
    const [b, c] = world.names.filter((name) => name !== a) as unknown as [string, string];
    const hasSplit = (name: string): boolean => world.core(name).replicasForTests.length === 2;
    // Node c lags. Node b acknowledges the split entry, and then receives nothing more.
    world.passes = (_, to) => to !== c;
    for (let i = 0; i < 30; i++) ask(world, a, set(stays, `${i}`));
    world.call(a, { kind: 'splitPartitions', count: 2 }, { client: 'operator' });
    world.passes = (_, to) => to !== c && !(to === b && hasSplit(a));
    world.until(() => hasSplit(a));
    world.isolate(b);
    expect(hasSplit(b)).toBe(false);
    world.passes = (_, __, message) => !(message.kind === 'chunk' && message.partition === 1);
    for (let i = 0; i < 60; i++) ask(world, a, set(stays, `${i}`));
    world.run(500);
    world.wipe(a);
    world.passes = () => true;
    world.heal();
    expect([stays, goes].map((key) => valueOf(ask(world, b, get(key))))).toEqual(['59', goes]);
  });

  it('carries out the first transaction over both halves while a node is down', () => {
    const world = filled();
    split(world, 2);
    world.crash('n3');
    expect(ask(world, 'n1', txn([put(stays, 'x'), put(goes, 'x')]))).toMatchObject({ outcome: 'applied' });
  });

  it('serves leases and transactions over both halves to a client that is older than the session retention', () => {
    const world = filled({ timing: { sessionIdleMs: 120_000 }, nodeCount: 1 });
    split(world, 2);
    for (let i = 0; i < 14; i++) {
      ask(world, 'n1', set(stays, 'v'));
      world.run(20_000);
    }
    const applied = { outcome: 'applied' };
    expect(ask(world, 'n1', { kind: 'leaseGrant', lease: 'l', key: stays, ttlMs: 60_000 })).toMatchObject(applied);
    const onLease = { kind: 'set', key: goes, value: utf8Encode('x'), lease: 'l' } as const;
    expect(ask(world, 'n1', txn([put(stays, 'x'), onLease]))).toMatchObject({ ...applied, succeeded: true });
    expect(ask(world, 'n1', { kind: 'leaseRevoke', lease: 'l', key: stays })).toMatchObject(applied);
    expect(valueOf(ask(world, 'n1', get(goes)))).toBeNull();
  });
});

describe('a lease in a partition that has split', () => {
  const onLease = (world: World): (string | null)[] => [stays, goes].map((key) => valueOf(ask(world, 'n2', get(key))));
  function leased(isBefore: boolean): World {
    const world = filled();
    if (!isBefore) split(world, 4);
    ask(world, 'n1', { kind: 'leaseGrant', lease: 'l', key: stays, ttlMs: 3_000 });
    for (const key of [stays, goes]) expect(ask(world, 'n1', setOn('l', key))).toMatchObject({ valid: true });
    if (isBefore) split(world, 4);
    return world;
  }

  it.each([true, false])(
    'keeps its keys in all partitions while it is renewed, and no longer (granted before the split: %s)',
    (isBefore) => {
      const world = leased(isBefore);
      for (let i = 0; i < 6; i++) {
        const renewal =
          i % 2 === 0
            ? ({ kind: 'leaseKeepAlive', lease: 'l' } as const)
            : ({ kind: 'renewLeases', leases: ['l'] } as const);
        expect(ask(world, 'n3', { ...renewal, key: stays })).toMatchObject({ timeout: false });
        world.run(2_000);
        expect(onLease(world)).toEqual(['l', 'l']);
      }
      world.run(2_000);
      expect(onLease(world)).toEqual([null, null]);
    },
  );

  it('is revoked in the remaining partitions by a second call, if the node of the first call crashed midway', () => {
    const world = leased(false);
    const at = world.names.find((name) => name !== world.leader(hashText(goes) % 4))!;
    world.passes = (_, __, message) => message.kind !== 'forward' || message.partition === 3;
    world.call(at, { kind: 'leaseRevoke', lease: 'l', key: stays });
    world.run(100);
    world.crash(at);
    world.passes = () => true;
    world.start(at);
    expect(valueOf(ask(world, at, get(goes)))).toBe('l');
    expect(ask(world, at, { kind: 'leaseRevoke', lease: 'l', key: stays }, { client: 'b' })).toMatchObject({
      code: 'LEASE_NOT_FOUND',
    });
    expect(onLease(world)).toEqual([null, null]);
  });

  it('is not ended by a late retry that revokes an earlier lease of the same name', () => {
    const world = leased(false);
    ask(world, 'n1', { kind: 'leaseRevoke', lease: 'l', key: stays }, { client: 'b', sequence: 1 });
    ask(world, 'n1', { kind: 'leaseGrant', lease: 'l', key: stays, ttlMs: 3_000 });
    ask(world, 'n1', setOn('l', goes));
    ask(world, 'n2', { kind: 'leaseRevoke', lease: 'l', key: stays }, { client: 'b', sequence: 1, retry: true });
    expect(valueOf(ask(world, 'n2', get(goes)))).toBe('l');
  });

  it('is revoked in all partitions before the revocation is confirmed, also through a ticket', () => {
    const world = leased(false);
    world.passes = (_, __, message) => !(message.kind === 'raft' && message.partition === hashText(goes) % 4);
    const revoked = ask(world, 'n1', { kind: 'leaseRevoke', lease: 'l', key: stays }, { timeoutMs: 100 });
    expect(revoked).toMatchObject({ outcome: 'undecided' });
    world.crash('n1');
    world.passes = () => true;
    const { ticket } = revoked as { ticket: string };
    expect(ask(world, 'n2', { kind: 'resolve', ticket })).toEqual({
      kind: 'lease',
      timeout: false,
      outcome: 'applied',
      ttlMs: 0,
    });
    expect(onLease(world)).toEqual([null, null]);
  });
});

describe('the partition count of a region', () => {
  it.each([
    [3, 'BAD_REQUEST', 'each split doubles the partition count: 2 can become 4, then 8'],
    [1, 'BAD_REQUEST', 'the cluster already has 2 partitions, and partitions cannot be merged'],
    [
      64,
      'LIMIT_EXCEEDED',
      'a cluster with 1 region and an initial partition count of 1 can have at most 32 partitions',
    ],
  ])('cannot go from 2 to %i', (count, code, detail) => {
    const world = filled();
    split(world, 2);
    expect(split(world, count)).toEqual({ kind: 'error', code, detail });
  });

  it('doubles automatically until no partition is too large', () => {
    const world = filled({ limits: { splitAboveBytes: 30_000 } });
    world.run(70_000);
    expect(isSplit(world, 1)).toBe(true);
    for (let i = 0; i < 80; i++) ask(world, 'n1', set(`large${i}`, 'x'.repeat(1_000)));
    world.until(() => isSplit(world, 4), 80_000);
    world.run(70_000);
    expect(isSplit(world, 4)).toBe(true);
  });

  it('doubles automatically under sustained load, but not for a burst', () => {
    const world = filled({ limits: { splitAboveWritesPerSecond: 4 } });
    const load = (seconds: number): void => {
      for (let i = 0; i < seconds * 6; i++) {
        world.call('n1', set(manyKeys[i % manyKeys.length]!, ''));
        world.run(166);
      }
    };
    load(10);
    world.run(55_000);
    expect(isSplit(world, 1)).toBe(true);
    load(62);
    expect(isSplit(world, 2)).toBe(true);
  });
});
