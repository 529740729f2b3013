import { describe, expect, it } from 'vitest';
import { header } from '../../testing/evictions.ts';
import type { RegionsWorld } from '../../testing/regions-world.ts';
import { put, txn } from '../../testing/spanning.ts';
import { isSplit } from '../../testing/splits.ts';
import {
  add,
  alone,
  blockLog,
  contentsAt,
  expectEverywhere,
  shownIn,
  delayDecisions,
  gather,
  hasVoted,
  keyIn,
  readAs,
  shownBy,
  supply,
  take,
  twoPartitions,
} from '../../testing/typed-steps.ts';
import { set } from '../../testing/world.ts';

const [stock, sold] = [keyIn(0, 'stock'), keyIn(1, 'sold')];
const [order, buyers] = [keyIn(0, 'order'), keyIn(1, 'buyers')];

function expectSold(world: RegionsWorld): void {
  world.until(() => world.isConverged());
  for (const region of world.regions)
    expect(shownBy(world.ask(region, txn([readAs(stock, 'boundedCounter'), readAs(sold, 'counter')])))).toEqual([
      '6',
      '4',
    ]);
}

describe('the share that a vote has reserved', () => {
  it('stays on a replica that gets the vote in a snapshot', () => {
    const world = twoPartitions({ nodes: [3, 1], limits: { logKeepEntries: 10 } });
    const home = world.world('r1');
    world.ask('r1', alone(supply(stock, 10)));
    home.crash('n3');
    world.awaitLeaders();
    world.run(3_000);
    const resume = delayDecisions();
    const call = world.call('r1', txn([take(stock, 4), add(sold, 4)]), { client: 'seller' });
    world.until(() => hasVoted(home));
    const votedAt = header(world, 'r1').applied;
    for (let count = 0; count < 40; count++) world.ask('r1', set(keyIn(0, 'filler'), 'x'));
    world.run(3_000);
    home.start('n3');
    world.until(() => hasVoted(home, 'n3'));
    expect(home.core('n3').replicasForTests[0]!.state.header.feedFirst).toBeGreaterThan(votedAt);
    world.ask('r2', alone(gather(stock, 10)));
    world.run(500);
    resume();
    expect(world.settle(call)).toMatchObject({ succeeded: true });
    expectSold(world);
    expect(contentsAt(home, [stock], 'n3')).toEqual(['6']);
  });

  it('stays while its partition waits to split', () => {
    const world = twoPartitions();
    world.ask('r1', alone(supply(stock, 10)));
    world.run(200);
    const resume = delayDecisions();
    const call = world.call('r1', txn([take(stock, 4), add(sold, 4)]), { client: 'seller' });
    world.until(() => hasVoted(world.world('r1')));
    world.ask('r2', alone(gather(stock, 10)));
    world.call('r1', { kind: 'splitPartitions', count: 4 }, { client: 'operator' });
    world.until(() => header(world, 'r1').split.stage === 'closes');
    world.run(500);
    resume();
    expect(world.settle(call)).toMatchObject({ succeeded: true });
    world.until(() => world.regions.every((region) => isSplit(world.world(region), 4)), 60_000);
    expectSold(world);
  });
});

describe('another region', () => {
  it('accepts a newer register for a missing one, and applies that part when it arrives', () => {
    const world = twoPartitions();
    blockLog(world, 0);
    world.ask('r1', txn([put(order, 'paid'), add(sold, 1)]));
    world.ask('r2', set(order, 'newer'));
    world.run(500);
    expect(shownIn(world, 'r2', [order, sold])).toEqual(['newer', '1']);
    expectEverywhere(world, [order, sold], ['newer', '1']);
    world.until(
      () =>
        world
          .world('r2')
          .core('n1')
          .replicasForTests.every(({ state }) => state.isSettled),
      3_000,
    );
  });

  it('accepts anti-entropy for a missing part', () => {
    const world = twoPartitions({ limits: { regionLogBytesMax: 2_000 } });
    blockLog(world, 1);
    world.ask('r1', txn([put(order, 'paid'), add(sold, 1)]));
    for (let count = 0; count < 6; count++) world.ask('r1', set(buyers, 'x'.repeat(1_000)));
    world.run(1_500);
    expect(shownIn(world, 'r2', [order, sold])).toEqual([null, null]);
    expectEverywhere(world, [order, sold], ['paid', '1']);
    expect(world.world('r2').core('n1').status.metrics()['region_exchanges_total']).toBeGreaterThan(0);
  });

  it('has all steps when a call with the option regions returns', () => {
    const world = twoPartitions();
    blockLog(world, 1);
    const call = world.call('r1', txn([add(order, 1), add(sold, 1)]), { regions: 'all' });
    world.run(300);
    expect(call.answer).toBeUndefined();
    world.passes = () => true;
    expect(world.settle(call)).toMatchObject({ succeeded: true, replicatedTo: ['r1', 'r2'] });
    expectEverywhere(world, [order, sold], ['1', '1']);
  });
});

it('transactions in three regions never oversell, and each region always shows whole sales', () => {
  const world = twoPartitions({ nodes: [1, 1, 1], delayMsMax: 30, lossPerMille: 20 });
  world.ask('r1', alone(supply(stock, 60)));
  const read = txn([readAs(stock, 'boundedCounter'), readAs(sold, 'counter'), readAs(keyIn(0, 'orders'), 'counter')]);
  let total = 0;
  for (let round = 0; round < 30; round++) {
    const sales = world.regions.map((region, i) => {
      const amount = 1 + ((round + i) % 3);
      const steps = [take(stock, amount), add(sold, amount), add(keyIn(0, 'orders'), amount)];
      return {
        amount,
        call: world.call(region, txn(round % 2 === 0 ? steps : steps.toReversed()), { client: `seller ${region}` }),
      };
    });
    for (const { amount, call } of sales) {
      const answer = world.settle(call);
      if (answer.kind === 'txn' && answer.succeeded) total += amount;
    }
    for (const region of world.regions) {
      const [, counted, ordered] = shownBy(world.ask(region, read));
      expect(counted).toBe(ordered);
    }
    world.run(50);
  }
  world.until(() => world.isConverged());
  expect(total).toBeGreaterThan(50);
  expect(shownBy(world.ask('r3', read))).toEqual([60 - total, total, total].map(String));
});
