/* The advice of docs/transactions.md and docs/data-types.md on selling stock once. */
import { SkerryError, type Client } from '@skerry/client';
import { simulate } from '@skerry/testing';
import { describe, expect, test } from 'vitest';
import { blocksOf, majority, orTimeout, run, start } from './page.ts';

const [sale] = blocksOf('transactions.md', 'Sell an item', 'ts');
const sell = (db: Client): Promise<boolean> => run(`${sale} return succeeded;`, { db });
const sold = async (db: Client): Promise<bigint | null> => (await db.counter('sold/tea').get()).value;

describe('a sale that is repeated', () => {
  async function stockUp(clients: readonly Client[]): Promise<void> {
    for (const db of clients) await db.boundedCounter('stock/tea').add(10, { regions: 'all' });
  }

  test('takes the stock once under faults', async () => {
    let timeoutCount = 0;
    await simulate({ regions: { eu: 3, us: 1 }, partitions: 2, runs: 15, seed: 1 }, async (cluster) => {
      const eu = await cluster.connect('us', { region: 'eu', timeoutMs: 5_000 });
      const us = await cluster.connect('us');
      await stockUp([eu, us]);
      await cluster.withFaults(async () => {
        while ((await orTimeout(sell(eu))) instanceof SkerryError) timeoutCount++;
      });
      expect([await sold(us), (await us.boundedCounter('stock/tea').get()).value?.total]).toEqual([2n, 18n]);
    });
    expect(timeoutCount).toBeGreaterThan(0);
  });

  test.for([
    ['takes the stock twice if a client of another region repeats it', 'us', 4n],
    ['waits for its region, although its client has failed over', 'eu', 2n],
  ] as const)('%s', async ([, repeater, count]) => {
    const { cluster, eu, us } = await start();
    await cluster.finish(stockUp([eu, us]));
    cluster.cut('eu');
    await sell(eu);
    cluster.stop('eu');
    cluster.heal();
    await cluster.advance(5_000);
    await cluster.finish(orTimeout(sell({ eu, us }[repeater])));
    await cluster.restart('eu');
    await cluster.converged();
    expect(await sold(us)).toBe(count);
  });

  test.for([
    ['survives its region if the repetition has asked for a majority', false],
    ['survives its region after replicated()', true],
  ] as const)('%s', async ([, awaitsReplication]) => {
    const { cluster, eu, us } = await start();
    await cluster.finish(stockUp([eu]));
    cluster.cut('eu');
    expect(await sell(eu)).toBe(true);
    // The first caller has crashed.
    const db = await cluster.connect('eu');
    const byMajority = await cluster.connect('eu', majority);
    await cluster.advance(5_000);
    cluster.heal();
    expect(await cluster.finish(sell(awaitsReplication ? db : byMajority))).toBe(false);
    if (awaitsReplication) await cluster.finish(db.replicated());
    cluster.destroy('eu');
    expect((await cluster.finish(us.get('order/9', majority))).value).toBe('paid');
  });
});

describe('after the loss of a region that has sold more than it replicated', () => {
  const [code] = blocksOf('data-types.md', 'Bounded counters', 'ts');
  const stockOf = (db: Client): ReturnType<Client['boundedCounter']> => db.boundedCounter('stock/tea');

  /** Returns how much of the 500 is sold in the end, if `missingOf` gives the amount to add. */
  async function soldAfter(missingOf: (unsold: bigint, shares: bigint) => bigint): Promise<bigint> {
    const { cluster, eu, us, ap } = await start();
    await run(code, { db: eu, console: { log: () => {} } });
    await cluster.advance(10_000);
    cluster.cut('eu');
    expect(await stockOf(eu).take(48)).toMatchObject({ outcome: 'applied' });
    let count = 50n;
    cluster.destroy('eu');
    await cluster.advance(5_000);
    await cluster.finish(us.evictRegion('eu'));
    await cluster.advance(20_000);
    await cluster.finish(us.removeRegion('eu'));
    await cluster.converged();

    const [inUs, inAp] = [(await stockOf(us).get()).value!, (await stockOf(ap).get()).value!];
    expect(inUs.total, 'the total still includes the lost share').toBe(498n);
    await stockOf(us).add(missingOf(500n - count, inUs.here + inAp.here));
    for (let round = 0; round < 3; round++) {
      for (const db of [us, ap]) {
        const { here } = (await stockOf(db).get()).value!;
        if (here > 0n && (await stockOf(db).take(here)).outcome === 'applied') count += here;
      }
      await cluster.advance(5_000);
    }
    return count;
  }

  test("adding the unsold amount less the other regions' shares sells exactly the stock", async () => {
    expect(await soldAfter((unsold, shares) => unsold - shares)).toBe(500n);
  });

  test('adding the unsold amount oversells', async () => {
    expect(await soldAfter((unsold) => unsold)).toBeGreaterThan(500n);
  });
});
