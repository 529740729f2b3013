import type { Operation, TxnOperation } from '@skerry/api';
import { describe, expect, it } from 'vitest';
import { expiring } from '../../testing/deadlines.ts';
import type { RegionsWorld } from '../../testing/regions-world.ts';
import { k0, k1, k2, put, txn } from '../../testing/spanning.ts';
import {
  add,
  alone,
  blockLog,
  expectEverywhere,
  shownIn,
  delayDecisions,
  element,
  gather,
  hasVoted,
  keyIn,
  supply,
  take,
  twoPartitions,
} from '../../testing/typed-steps.ts';
import { set } from '../../testing/world.ts';

const [stock, order] = [keyIn(0, 'stock'), keyIn(0, 'order')];
const [sold, buyers] = [keyIn(1, 'sold'), keyIn(1, 'buyers')];

/** Each of the two regions has a share of 5. */
function stocked(options: Parameters<typeof twoPartitions>[0] = {}): RegionsWorld {
  const world = twoPartitions(options);
  world.ask('r1', alone(supply(stock, 10)));
  world.run(200);
  return world;
}

/** Runs the steps in r1, and calls `between` after all votes. */
function around(world: RegionsWorld, steps: readonly TxnOperation[], between: () => void): void {
  const resume = delayDecisions();
  const call = world.call('r1', txn(steps), { client: 'seller' });
  world.until(() => hasVoted(world.world('r1')));
  between();
  world.run(100);
  resume();
  expect(world.settle(call)).toMatchObject({ succeeded: true });
}

describe('a transaction that takes from a bounded counter', () => {
  it.each([order, sold])(
    'asks the other regions for the sum of its takes if its share is short (with a step on %s)',
    (key) => {
      const world = stocked();
      const sale = txn([take(stock, 4), take(stock, 4), add(key, 8)]);
      expect(world.ask('r1', sale)).toMatchObject({ succeeded: false, short: [stock] });
      world.run(200);
      expect(world.ask('r1', sale)).toMatchObject({ succeeded: true });
      expectEverywhere(world, [stock, key], ['2', '8']);
    },
  );

  it('gives no share away between its steps', () => {
    const world = stocked();
    expect(world.ask('r1', txn([supply(stock, 100), take(stock, 104)]))).toMatchObject({ succeeded: true });
    expectEverywhere(world, [stock], ['6']);
  });

  it("keeps its share from the vote on, against local takes and another region's demand", () => {
    const world = stocked();
    let local = world.call('r1', set(keyIn(0, 'free'), 'x'));
    around(world, [take(stock, 4), add(sold, 4)], () => {
      local = world.call('r1', alone(take(stock, 2)), { client: 'local' });
      world.ask('r2', alone(gather(stock, 10)));
      world.run(200);
      expect(world.ask('r2', alone(take(stock, 7)))).toMatchObject({ outcome: 'refused' });
    });
    expect(world.settle(local)).toMatchObject({ outcome: 'refused' });
    expectEverywhere(world, [stock, sold], ['6', '4']);
  });

  it('gives the share that another region has asked for once it aborts', () => {
    const world = stocked();
    delayDecisions();
    const call = world.call('r1', txn([take(stock, 4), add(sold, 4)]), { client: 'seller', timeoutMs: 300 });
    world.until(() => hasVoted(world.world('r1')));
    world.ask('r2', alone(gather(stock, 10)));
    expect(world.settle(call)).toMatchObject({ outcome: 'notApplied' });
    world.until(() => world.world('r1').core('n1').replicasForTests[0]!.state.isSettled);
    world.run(200);
    expect(world.ask('r2', alone(take(stock, 10)))).toMatchObject({ outcome: 'applied' });
  });
});

describe("a decided step takes effect despite another region's", () => {
  const remove = (key: string): Operation => alone({ kind: 'delete', key });

  it('delete, keeps the deadline that it saw, and invents no stock', () => {
    const world = stocked();
    world.ask('r1', alone(expiring(60_000, add(sold, 1))));
    world.run(100);
    around(world, [supply(stock, 1), take(stock, 3), add(sold, 3)], () => {
      for (const key of [stock, sold]) world.ask('r2', remove(key));
    });
    expectEverywhere(world, [stock, sold], ['0', '3']);
    expect(world.ask('r2', { kind: 'read', key: sold, type: 'counter', consistent: true })).toHaveProperty(
      'expiresAtMs',
    );
  });

  it('value of another type, which goes to the conflict ledger', () => {
    const world = twoPartitions();
    around(world, [put(order, 'paid'), add(sold, 3)], () => {
      for (const write of [set(sold, 'text'), alone(add(order, 1))]) world.ask('r2', write);
    });
    expectEverywhere(world, [order, sold], ['paid', '3']);
    expect(world.ask('r1', { kind: 'conflicts', prefix: sold, limit: 10 })).toMatchObject({
      entries: [{ reason: 'otherType' }],
    });
  });

  it('write that fills the value', () => {
    const world = twoPartitions({ limits: { valueBytesMax: 100 } });
    const [x, y] = ['x'.repeat(60), 'y'.repeat(60)];
    around(world, [put(order, 'paid'), element(buyers, 'add', x)], () =>
      world.ask('r2', alone(element(buyers, 'add', y))),
    );
    expectEverywhere(world, [order, buyers], ['paid', `${x},${y}`]);
  });
});

describe('another region', () => {
  it.each([
    ['an increment', add(sold, 1), '16'],
    ['the delete of a counter', { kind: 'delete', key: sold } as const, '10'],
  ])('does not take its own newer write for %s that is missing', (_, step, final) => {
    const world = twoPartitions();
    world.ask('r1', alone(add(sold, 5)));
    world.run(100);
    blockLog(world, 1);
    world.ask('r1', txn([put(order, 'paid'), step]));
    world.ask('r2', alone(add(sold, 10)));
    world.run(500);
    expect(shownIn(world, 'r2', [order, sold])).toEqual([null, '15']);
    expectEverywhere(world, [order, sold], ['paid', final]);
  });

  it('does not wait for a step that changes nothing', () => {
    const world = twoPartitions();
    blockLog(world, 1);
    world.ask('r1', txn([put(order, 'paid'), element(buyers, 'remove', 'absent'), { kind: 'delete', key: sold }]));
    world.run(100);
    expect(shownIn(world, 'r2', [order])).toEqual(['paid']);
  });

  it('holds nothing back in a partition whose steps change nothing', () => {
    const world = twoPartitions({ partitionCount: 3 });
    world.ask('r1', txn([add(k0, 1), add(k1, 1), element(k2, 'remove', 'absent')]));
    world.run(300);
    const { replicasForTests } = world.world('r2').core('n1');
    expect(replicasForTests.map(({ state }) => state.isSettled)).toEqual([true, true, true]);
  });
});
