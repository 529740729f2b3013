import { describe, expect, it } from 'vitest';
import type { Operation } from '@skerry/api';
import { utf8Encode } from '@skerry/base';
import { k0, k1, k2, put, read, region, txn, valuesOf } from '../testing/spanning.ts';
import { get, set, valueOf } from '../testing/world.ts';

describe('a transaction over several partitions', () => {
  it('changes all of its keys, whichever partition coordinates it', () => {
    for (const keys of [
      [k0, k1, k2],
      [k1, k0, k2],
      [k2, k1, k0],
    ]) {
      const world = region();
      const answer = world.settle(world.call('n1', txn(keys.map((key) => put(key, `of ${key}`)))));
      expect(answer).toMatchObject({ kind: 'txn', outcome: 'applied', succeeded: true });
      for (const key of keys) expect(valueOf(world.settle(world.call('n2', get(key))))).toBe(`of ${key}`);
      expect(valuesOf(world.settle(world.call('n3', read(k0, k1, k2))))).toEqual([k0, k1, k2].map((k) => `of ${k}`));
      const { version } = world.settle(world.call('n1', get(keys[1]!))) as { version: string };
      expect(answer).toMatchObject({ results: [{}, { version }, {}] });
    }
  });

  it("responds only once the node's local view includes all its writes and the values that it read", () => {
    const world = region();
    for (const [i, name] of [...world.names, ...world.names].entries()) {
      const keys = [k0, k1, k2].map((_, j, all) => all[(i + j) % 3]!);
      world.settle(world.call(name, txn(keys.map((key) => put(key, `${i}`)))));
      for (const key of keys) expect(valueOf(world.settle(world.call(name, get(key, false))))).toBe(`${i}`);
      const other = world.names[(i + 1) % 3]!;
      world.settle(world.call(other, read(...keys)));
      for (const key of keys) expect(valueOf(world.settle(world.call(other, get(key, false))))).toBe(`${i}`);
    }
  });

  it('has no effect in any partition if a comparison fails or one part would be refused', () => {
    const world = region();
    world.settle(world.call('n1', set(k0, 'old')));
    const compares = [{ kind: 'value' as const, key: k0, equals: utf8Encode('new') }];
    const failed = world.settle(world.call('n1', txn([put(k1, 'x'), put(k2, 'x')], { compares })));
    expect(failed).toMatchObject({ outcome: 'applied', succeeded: false, results: [] });
    const counter: Operation = {
      kind: 'update',
      key: k2,
      change: { type: 'counter', action: 'add', amount: 1 },
      consistent: true,
    };
    world.settle(world.call('n1', counter));
    expect(world.settle(world.call('n1', txn([put(k0, 'x'), put(k1, 'x'), put(k2, 'x')])))).toMatchObject({
      code: 'WRONG_TYPE',
    });
    expect(valuesOf(world.settle(world.call('n1', read(k0, k1))))).toEqual(['old', null]);
  });

  it('returns results as if its operations had run sequentially', () => {
    const world = region();
    const answer = world.settle(
      world.call(
        'n1',
        txn([
          { kind: 'get', key: k1 },
          put(k1, 'a'),
          { kind: 'get', key: k1 },
          put(k0, 'b'),
          { kind: 'delete', key: k1 },
          { kind: 'get', key: k1 },
        ]),
      ),
    );
    expect(valuesOf(answer)).toEqual([null, null, 'a', null, null, null]);
    expect(valuesOf(world.settle(world.call('n1', read(k0, k1))))).toEqual(['b', null]);
  });

  it('completes although the leaders crash after preparing it and before notifying other partitions', () => {
    const world = region();
    let isMute = true;
    // Drop the messages between partitions, so that the transaction can resume only from replicated state.
    world.passes = (_, __, message) => !isMute || message.kind !== 'forward' || message.partition === 0;
    const call = world.call('n1', txn([put(k0, 'x'), put(k1, 'x'), put(k2, 'x')]), { timeoutMs: 20_000 });
    const isPrepared = (): boolean =>
      world.names.some(
        (name) => world.isUp(name) && world.core(name).replicasForTests[0]!.state.crossPartition.prepared.size > 0,
      );
    world.until(isPrepared);
    const leader = world.leader(0)!;
    world.crash(leader);
    isMute = false;
    world.awaitLeader(0);
    world.start(leader);
    if (leader !== 'n1') expect(world.settle(call)).toMatchObject({ outcome: 'applied' });
    const reader = world.names.find((name) => world.isUp(name))!;
    expect(valuesOf(world.settle(world.call(reader, read(k0, k1, k2))))).toEqual(['x', 'x', 'x']);
    world.run(5_000);
    for (const name of world.names)
      for (const { state } of world.core(name).replicasForTests) {
        expect(state.crossPartition.isIdle).toBe(true);
        expect(state.crossPartition.hasNoOpenTxns).toBe(true);
      }
  });

  it('is not applied, and unlocks its keys, if its fence commits first', () => {
    const world = region();
    world.passes = (_, __, message) => message.kind !== 'forward' || message.partition !== 1;
    // The two participants need different leaders, or the second would receive the command locally.
    const [a, b] = [world.leader(0)!, world.leader(1)!];
    if (a === b) {
      world.core(b).replicasForTests[1]!.transferLeadership(world.names.find((name) => name !== a)!);
      world.until(() => world.leader(1) !== null && world.leader(1) !== a);
    }
    const call = world.call(a, txn([put(k0, 'x'), put(k1, 'x')]), { timeoutMs: 200 });
    expect(world.settle(call)).toMatchObject({ timeout: true, outcome: 'notApplied' });
    world.passes = () => true;
    expect(world.settle(world.call('n1', set(k0, 'free')))).toMatchObject({ outcome: 'applied' });
    expect(valuesOf(world.settle(world.call('n1', read(k0, k1))))).toEqual(['free', null]);
  });

  it('takes effect once, however often and wherever its client repeats it', () => {
    const world = region();
    const operation = txn([put(k0, 'x'), put(k1, 'x')]);
    const first = world.settle(world.call('n1', operation, { sequence: 1 }));
    world.settle(world.call('n1', set(k0, 'later'), { client: 'b' }));
    world.settle(world.call('n1', set(k1, 'later'), { client: 'b' }));
    for (const name of world.names)
      expect(world.settle(world.call(name, operation, { sequence: 1, retry: true }))).toEqual(first);
    world.run(3_000);
    expect(valuesOf(world.settle(world.call('n1', read(k0, k1))))).toEqual(['later', 'later']);
  });

  it('does not deadlock with other transactions that lock the same keys in a different order', () => {
    const world = region();
    const calls = Array.from({ length: 60 }, (_, i) => {
      const keys = [k0, k1, k2].map((_, j, all) => all[(i + j) % 3]!);
      return world.call(world.names[i % 3]!, txn(keys.map((key) => put(key, `${i}`))), { client: `c${i}` });
    });
    world.until(() => calls.every(({ answer }) => answer !== undefined));
    for (const { answer } of calls) expect(answer).toMatchObject({ outcome: 'applied' });
    const [a, b, c] = valuesOf(world.settle(world.call('n1', read(k0, k1, k2))));
    expect([b, c]).toEqual([a, a]);
  });
});
