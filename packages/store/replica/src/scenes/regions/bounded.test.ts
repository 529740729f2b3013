import { regionId, SeededRandom } from '@skerry/base';
import { expect, it } from 'vitest';
import type { Answer, KeyAnswer, Operation } from '@skerry/api';
import { connectOnly, del, evict, healed, syncPair } from '../../testing/evictions.ts';
import { RegionsWorld, type RegionsOptions } from '../../testing/regions-world.ts';
import { set } from '../../testing/world.ts';

const key = 'tickets';
const change = (action: 'add' | 'take' | 'gather', amount: number, consistent = true): Operation => ({
  kind: 'update',
  key,
  change: { type: 'boundedCounter', action, amount },
  consistent,
});
const read: Operation = { kind: 'read', key, type: 'boundedCounter', consistent: true };

class Shop {
  readonly world: RegionsWorld;

  constructor(options: RegionsOptions = {}) {
    this.world = new RegionsWorld(options);
    this.world.awaitLeaders();
    // Let the regions exchange their features.
    this.world.run(2_500);
  }

  ask(region: string, operation: Operation): KeyAnswer {
    const answer: Answer = this.world.ask(region, operation);
    if (answer.kind !== 'key') throw new Error(`not a key answer: ${JSON.stringify(answer)}`);
    return answer;
  }

  left(region: string): { here: number; total: number } {
    const { view } = this.ask(region, read);
    if (view?.type !== 'boundedCounter') return { here: 0, total: 0 };
    return { here: Number(view.regions.find((one) => one.region === region)?.left ?? 0), total: Number(view.total) };
  }

  /** Tries `attempts` times to take 1 from the counter, and returns the number of successes. */
  sell(region: string, attempts: number): number {
    let sold = 0;
    for (let i = 0; i < attempts; i++) if (this.ask(region, change('take', 1)).outcome === 'applied') sold++;
    return sold;
  }
}

it('partitioned regions can each take their share of a bounded counter, and together never more than the total', () => {
  const shop = new Shop({ nodes: [1, 1] });
  shop.ask('r1', change('add', 20));
  shop.world.until(() => shop.left('r2').here >= 5, 5_000, 'a share of r2');
  shop.world.cut('r1', 'r2');
  const sold = [shop.sell('r1', 25), shop.sell('r2', 25)];
  expect(sold[0]! + sold[1]!).toBe(20);
  expect(Math.min(...sold)).toBeGreaterThan(0);
  shop.world.heal();
  shop.world.until(() => shop.world.isConverged(), 10_000, 'convergence');
  expect([shop.left('r1').total, shop.left('r2').total]).toEqual([0, 0]);
});

it('a region that refused a take from a bounded counter acquires the missing amount shortly afterwards', () => {
  const shop = new Shop();
  shop.ask('r1', change('add', 10));
  shop.world.until(() => shop.left('r2').total === 10, 5_000, 'arrival');
  expect(shop.ask('r2', change('take', 9))).toMatchObject({ valid: false, outcome: 'refused', timeout: false });
  shop.world.until(() => shop.left('r2').here >= 9, 5_000, 'the rest');
  expect(shop.ask('r2', change('take', 9))).toMatchObject({ valid: true, outcome: 'applied' });
  shop.world.until(() => shop.left('r1').total === 1, 5_000, 'word of the sale');
});

it('a retried take from a bounded counter is applied once', () => {
  const shop = new Shop({ nodes: [3, 1] });
  shop.ask('r1', change('add', 4));
  const once = { client: 'seller', sequence: 1, retry: true };
  const answers = ['n1', 'n2', 'n3'].map((node) => shop.world.ask('r1', change('take', 2), { ...once, node }));
  for (const answer of answers) expect(answer).toMatchObject({ outcome: 'applied' });
  shop.world.until(() => shop.left('r2').total === 2, 5_000, 'word of the sale');
});

it('a bounded counter rejects quorum-less writes and an amount of zero', () => {
  const shop = new Shop({ nodes: [1] });
  expect(shop.world.ask('r1', change('add', 1, false))).toMatchObject({ kind: 'error', code: 'BAD_REQUEST' });
  expect(shop.world.ask('r1', change('take', 0))).toMatchObject({ kind: 'error', code: 'BAD_REQUEST' });
});

it('a bounded counter accepts its first write while a node of each region is down', () => {
  const shop = new Shop({ nodes: [3, 3] });
  for (const region of ['r1', 'r2']) shop.world.world(region).crash('n3');
  shop.world.run(2_000);
  expect(shop.world.ask('r1', change('add', 1))).toMatchObject({ outcome: 'applied' });
});

it('a bounded counter accepts its first write after a restart while another region is down', () => {
  const shop = new Shop({ nodes: [1, 1] });
  for (const region of ['r2', 'r1']) shop.world.stopRegion(region);
  shop.world.startRegion('r1');
  shop.world.run(1_000);
  expect(shop.world.ask('r1', change('add', 1))).toMatchObject({ outcome: 'applied' });
});

it("no other region takes an evicted region's share of a bounded counter, and the share is available when it returns", () => {
  const shop = new Shop({ nodes: [1, 1, 1] });
  shop.ask('r1', change('add', 30));
  shop.world.until(() => shop.left('r3').here >= 3, 5_000, 'a share of r3');
  shop.world.until(() => shop.world.isConverged(), 10_000, 'convergence');
  const lost = shop.left('r3').here;
  shop.world.cut('r1', 'r3');
  shop.world.cut('r2', 'r3');
  expect(shop.world.ask('r1', { kind: 'evictRegion', region: regionId('r3') })).toEqual({ kind: 'done' });
  shop.world.run(1_000);
  const sold = shop.sell('r1', 40);
  shop.world.run(1_000);
  const soldByOthers = sold + shop.sell('r1', 40) + shop.sell('r2', 40);
  expect(soldByOthers).toBe(30 - lost);
  healed(shop.world);
  for (const region of shop.world.regions) expect(shop.left(region).total).toBe(lost);
  expect(shop.world.regions.reduce((sum, region) => sum + shop.sell(region, 10), 0)).toBe(lost);
});

it("a region that receives its first bounded counter through anti-entropy keeps an evicted region's share", () => {
  const shop = new Shop({ nodes: [1, 1, 1] });
  const { world } = shop;
  for (const region of world.regions) world.ask(region, set(region, 'known'));
  world.until(() => world.isConverged());
  connectOnly(world, 'r2r3');
  evict(world, 'r1', 'r2', 'r3');
  evict(world, 'r2', 'r1');
  shop.ask('r3', change('add', 30));
  world.until(() => shop.left('r2').here === 15, 5_000, 'a share of r2');
  // r2 trims its log meanwhile, because it has evicted r1.
  world.run(5_000);
  syncPair(world, 'r1', 'r2');
  expect(shop.left('r1').total).toBe(30);
  healed(world);
  expect(world.regions.map((region) => shop.left(region).total)).toEqual([30, 30, 30]);
});

it('a region writes its unmet demand for each refused take, because the others give only when a write arrives', () => {
  const shop = new Shop({ nodes: [1, 1] });
  shop.ask('r1', change('add', 30));
  shop.world.until(() => shop.left('r2').here >= 3 && shop.world.isConverged());
  shop.world.cut('r1', 'r2');
  const versions = Array.from({ length: 5 }, () => {
    expect(shop.ask('r1', change('take', 30)).outcome).toBe('refused');
    return JSON.stringify(shop.ask('r1', read).version);
  });
  expect(new Set(versions).size).toBe(5);
});

it('a region that requested a share while it was evicted gets it when it asks again after its return', () => {
  const shop = new Shop({ nodes: [1, 1, 1] });
  shop.ask('r1', change('add', 30));
  shop.world.until(() => shop.left('r3').here >= 3 && shop.world.isConverged());
  for (const region of ['r1', 'r2']) shop.world.cut(region, 'r3');
  for (let attempt = 0; attempt < 4; attempt++) {
    expect(shop.ask('r1', change('take', 30)).outcome).toBe('refused');
    shop.world.run(200);
  }
  evict(shop.world, 'r3', 'r1');
  // The requests reach r3 through r2, but r3 gives nothing to an evicted region.
  shop.world.heal();
  for (const region of ['r2', 'r3']) shop.world.cut('r1', region);
  shop.world.run(3_000);
  healed(shop.world);
  shop.ask('r1', change('gather', 30));
  shop.world.run(1_000);
  expect(shop.ask('r1', change('take', 30)).outcome).toBe('applied');
});

it.each([1, 2])(
  'a bounded counter neither loses nor duplicates units while regions are partitioned, evicted and return (seed %i)',
  (seed) => {
    const shop = new Shop({ nodes: [1, 1, 1], seed });
    const { world } = shop;
    const random = new SeededRandom(seed);
    const pick = (): string => world.regions[random.uint32() % 3]!;
    let stock = 0;
    for (let step = 0; step < 60; step++) {
      const [region, other, kind] = [pick(), pick(), random.uint32() % 10];
      if (kind < 2 && shop.ask(region, change('add', 12)).outcome === 'applied') stock += 12;
      else if (kind < 6) stock -= shop.sell(region, 3);
      else if (kind === 9) world.heal();
      else if (region !== other) {
        world.cut(region, other);
        if (kind > 6) evict(world, region, other);
      }
      world.run(random.uint32() % 400);
    }
    healed(world);
    expect(world.regions.map((region) => shop.left(region).total)).toEqual([stock, stock, stock]);
  },
);

it('a counter that was deleted while a region was evicted stays deleted when it returns', () => {
  const shop = new Shop({ nodes: [1, 1] });
  shop.ask('r1', change('add', 20));
  shop.world.until(() => shop.left('r2').here >= 5 && shop.world.isConverged());
  shop.world.cut('r1', 'r2');
  evict(shop.world, 'r1', 'r2');
  shop.sell('r1', 1);
  shop.ask('r1', del(key));
  healed(shop.world);
  expect([shop.left('r1').total, shop.left('r2').total]).toEqual([0, 0]);
});
