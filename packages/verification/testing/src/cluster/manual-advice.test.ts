/* The manual's recipes for several regions, each under the failure that it is meant for. */
import type { Client, RegionClient } from '@skerry/client';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { VirtualClusterOptions } from './options.ts';
import { startVirtualCluster, type VirtualCluster } from './virtual-cluster.ts';

const brief = { blocking: false, timeoutMs: 5_000 } as const;
const majority = { regions: 'majority' } as const;

interface Regions extends Readonly<Record<'eu' | 'us' | 'asia', Client>> {
  readonly cluster: VirtualCluster;
}

async function start(options: VirtualClusterOptions = {}): Promise<Regions> {
  const cluster = await startVirtualCluster({ regions: { eu: 1, us: 1, asia: 1 }, ...options });
  onTestFinished(() => cluster.close());
  const connect = (region: string): Promise<Client> => cluster.connect(region, { timeoutMs: 30_000 });
  const [eu, us, asia] = [await connect('eu'), await connect('us'), await connect('asia')];
  return { cluster, eu, us, asia };
}

describe('a deciding region (docs/recipes.md)', () => {
  async function claimOrThrow(decider: RegionClient, userId: string): Promise<boolean> {
    const { outcome, value } = await decider.swap('name/ana', userId, null, majority);
    if (outcome !== 'applied' && outcome !== 'refused') throw new Error('try again');
    await decider.replicated();
    return outcome === 'applied' || value === userId;
  }

  function claim(db: Client, userId: string, region = 'eu'): Promise<boolean | 'try again'> {
    return claimOrThrow(db.inRegion(region), userId).catch((error: unknown) => {
      expect(error).toMatchObject({ code: 'TIMEOUT' });
      return 'try again';
    });
  }

  /** Cuts off eu after its swap has committed, and before any other region has it. */
  async function claimUnconfirmed({ cluster, eu }: Regions, userId: string): Promise<void> {
    cluster.cut('eu');
    await eu.swap('name/ana', userId, null);
    expect(await cluster.finish(claim(eu, userId))).toBe('try again');
  }

  test('gives a name to one user, although the first claim failed while it waited', async () => {
    const regions = await start();
    const { cluster, eu, us, asia } = regions;
    await claimUnconfirmed(regions, 'first');
    expect(await cluster.finish(claim(us, 'second'))).toBe('try again');
    cluster.heal();
    await cluster.advance(10_000);
    const claims = [claim(us, 'second'), claim(eu, 'first'), claim(asia, 'third')];
    expect(await cluster.finish(Promise.all(claims))).toEqual([false, true, false]);
  });

  test('can move when it is lost for good, and its successor knows every confirmed name', async () => {
    const { cluster, us, asia } = await start();
    cluster.cut('eu', 'us');
    cluster.cut('asia', 'us');
    expect(await cluster.finish(claim(asia, 'first'))).toBe(true);
    cluster.destroy('eu');
    cluster.heal();
    await cluster.advance(10_000);
    expect(await cluster.finish(claim(us, 'second', 'us'))).toBe(false);
  });

  test('frees a seat once, although two disconnected regions cancel its booking', async () => {
    const { cluster, eu, us } = await start();
    await eu.set('booking/9', 'ana');
    await cluster.converged();
    cluster.cut('eu');
    const cancel = async (db: Client): Promise<unknown> =>
      db.inRegion('eu').txn(
        {
          if: [{ key: 'booking/9', value: 'ana' }],
          then: [{ delete: 'booking/9' }, { boundedCounter: 'seats', add: 1 }],
        },
        brief,
      );
    await cluster.finish(Promise.all([cancel(eu), cancel(us)]));
    cluster.heal();
    await cluster.converged();
    expect((await us.boundedCounter('seats').get()).value?.total).toBe(1n);
  });
});

test('one key for each event credits a payment once, although two disconnected regions record it', async () => {
  const { cluster, eu, us, asia } = await start();
  cluster.cut('eu');
  const credit = (db: Client, payment: string): Promise<unknown> =>
    db.set(`credit/ana/${payment}`, '25', { ...majority, ...brief });
  expect(await cluster.finish(credit(eu, 'pay-81'))).toMatchObject({ outcome: 'applied', valid: false });
  for (const payment of ['pay-81', 'pay-82'])
    expect(await cluster.finish(credit(us, payment))).toMatchObject({ valid: true });
  cluster.heal();
  await cluster.converged();
  const { entries } = await cluster.finish(asia.list('credit/ana/', majority));
  expect(entries.reduce((sum, { value }) => sum + Number(value), 0)).toBe(50);
});

describe('a key that only a disconnected region has (docs/concepts.md)', () => {
  const local = { consistent: false } as const;

  /** Returns the keys that are left after `revoke` has run in us for a plain value and for a map. */
  async function leftAfter(revoke: (db: Client, key: string) => Promise<unknown>): Promise<string[]> {
    const { cluster, eu, us, asia } = await start();
    cluster.cut('eu');
    await eu.set('plain', 'ana');
    await eu.map('map').update({ user: 'ana' });
    await cluster.advance(100);
    const revoked = Promise.all(['plain', 'map'].map((key) => revoke(us, key)));
    await cluster.advance(10_000);
    cluster.heal();
    await cluster.finish(revoked);
    await cluster.converged();
    return (await cluster.finish(asia.list(''))).entries.map(({ key }) => key);
  }

  test.for([
    ['survives a consistent delete', {}, ['map', 'plain']],
    ['survives a majority delete', majority, ['map', 'plain']],
    ['is removed by a quorum-less delete, if it is a plain value', local, ['map']],
    ['is removed by a delete that waits for all regions', { regions: 'all' }, []],
  ] as const)('%s', async ([, options, left]) => {
    expect(await leftAfter((db, key) => db.delete(key, options))).toEqual(left);
  });
});

test('a majority delete removes a key that was written with a majority, and has not arrived', async () => {
  const { cluster, eu, us, asia } = await start();
  cluster.cut('us');
  await cluster.finish(eu.set('session/7', 'ana', majority));
  const deleted = us.delete('session/7', majority);
  await cluster.advance(1_000);
  cluster.cut('eu');
  cluster.heal('us', 'asia');
  expect(await cluster.finish(deleted)).toMatchObject({ valid: true });
  cluster.heal();
  await cluster.converged();
  expect((await asia.get('session/7')).value).toBeNull();
});
