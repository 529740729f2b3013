/* The manual's advice on writes that must survive the loss of their region. */
import { SkerryError, type Client, type ReceiptStatus } from '@skerry/client';
import { simulate } from '@skerry/testing';
import type { VirtualCluster } from '@skerry/testing/internal';
import { describe, expect, test } from 'vitest';
import { blocksOf, lineOf, majority, orTimeout, regions, run, start } from './page.ts';

/** Holds back or releases what eu replicates. Clients still reach it. */
function setReplication({ links }: VirtualCluster, state: 'stall' | 'goOn'): void {
  for (const [from, to] of links.pairs) if (from === 'eu') links[state](from, to);
}

describe('replicated() after resolve waits for the resolved write (docs/failover.md)', () => {
  const set = (db: Client): Promise<unknown> => db.set('order/9', 'paid');
  const txn = (db: Client): Promise<unknown> =>
    db.txn({ then: ['a', 'b', 'c', 'order/9'].map((key) => ({ set: key, value: 'paid' })) });

  test.for([
    ['a set', set, { regions: { ...regions, eu: 3 } }],
    ['a transaction across partitions', txn, { partitions: 4 }],
    ['a set on nodes that forward it', set, { partitions: 4, regions: { ...regions, eu: 4 }, replication: 1 }],
  ] as const)('of %s, in a client of another region', async ([, write, options]) => {
    const { cluster, us } = await start(options);
    const writer = await cluster.connect('ap', { region: 'eu', timeoutMs: 1_000 });
    await cluster.finish(writer.set('warm', '', { regions: 'all' }));
    setReplication(cluster, 'stall');
    const failed = orTimeout(write(writer));
    // The request has arrived, and the response has not.
    await cluster.advance(25);
    cluster.disconnect(writer);
    const { ticket } = (await cluster.finish(failed)) as SkerryError;

    expect(await cluster.finish(us.resolve(ticket!))).toMatchObject({ outcome: 'applied' });
    expect(await cluster.finish(orTimeout(us.replicated()))).toMatchObject({ code: 'TIMEOUT' });
    setReplication(cluster, 'goOn');
    await cluster.finish(us.replicated());
    cluster.destroy('eu');
    expect((await cluster.finish(us.get('order/9', majority))).value).toBe('paid');
  });
});

test('a quorum-less write survives its region once its receipt has a majority (docs/offline.md)', async () => {
  const { cluster, eu, us } = await start({ regions: { ...regions, eu: 3 } });
  const others = cluster.nodes('eu').filter((node) => node !== eu.connection!.node);
  for (const node of others) cluster.stop(node);
  const code = blocksOf('offline.md', 'Write without a quorum', 'ts')[0];
  const receipt = await cluster.finish(run<string>(`${code} return receipt;`, { db: eu }));
  const wait = (): Promise<ReceiptStatus | SkerryError> =>
    cluster.finish(orTimeout(eu.receipt(receipt).wait(majority)));
  expect(await wait()).toMatchObject({ code: 'TIMEOUT' });
  cluster.cut('eu');
  await cluster.restart(others[0]!);
  expect(await wait()).toMatchObject({ code: 'TIMEOUT' });
  cluster.heal();
  expect(await wait()).toMatchObject({ state: 'promoted' });
  cluster.destroy('eu');
  expect((await cluster.finish(us.get('door/7', majority))).value).toBe('open');
});

describe('the login session of docs/expiry.md', () => {
  const [code] = blocksOf('expiry.md', 'Keep a login session', 'ts');
  const logIn = (db: Client): Promise<void> => run(lineOf(code, '// log in'), { db });
  const read = (db: Client): Promise<string | null> => run(`${lineOf(code, '.get(')} return value;`, { db });
  const renew = (db: Client): Promise<boolean> => run(`${lineOf(code, '// renew')} return valid;`, { db });
  const logOut = (db: Client): Promise<void> => run(lineOf(code, '// log out'), { db });

  test('survives the loss of the region of its login, and ends although that of its logout is lost', async () => {
    const { cluster, eu, us, ap } = await start({ regions: { ...regions, sa: 1, af: 1 } });
    await cluster.finish(logIn(eu));
    cluster.destroy('eu');
    await cluster.converged();
    expect(await read(ap)).toBe('ana');
    await cluster.finish(logOut(us));
    cluster.destroy('us');
    await cluster.converged();
    expect([await read(ap), await renew(ap)]).toEqual([null, false]);
  });

  test('stays ended under faults, whatever other regions renew', () =>
    simulate({ regions, runs: 20, seed: 1 }, async (cluster) => {
      const [eu, us, ap] = [await cluster.connect('eu'), await cluster.connect('us'), await cluster.connect('ap')];
      const untilDone = async (call: () => Promise<void>): Promise<void> => {
        while ((await orTimeout(call())) instanceof SkerryError) await cluster.sleep(100);
      };
      const keepRenewing = async (db: Client): Promise<void> => {
        for (let count = 0; count < 6; count++) await Promise.all([orTimeout(renew(db)), cluster.sleep(30)]);
      };
      await cluster.withFaults(async () => {
        await untilDone(() => logIn(eu));
        await Promise.all([untilDone(() => logOut(us)), keepRenewing(eu), keepRenewing(ap)]);
      });
      for (const db of [eu, us, ap]) expect(await read(db)).toBeNull();
    }));

  test('is not reported as ended by a repeated logout, while only one region has the first attempt', async () => {
    const { cluster, eu } = await start();
    await cluster.finish(logIn(eu));
    cluster.cut('eu');
    await cluster.finish(eu.delete('session/7'));
    expect(await cluster.finish(orTimeout(logOut(eu)))).toMatchObject({ code: 'TIMEOUT' });
  });
});

test('the watch of docs/client.md prints the state, and then each change', async () => {
  const { cluster, eu } = await start();
  await eu.set('app/a', 'old');
  const printed: unknown[] = [];
  const console = { log: (...line: unknown[]) => printed.push(line) };
  const watching = run(blocksOf('client.md', 'Watches', 'ts')[0], { db: eu, console }).catch((error: unknown) => error);
  await cluster.advance(100);
  await eu.delete('app/a');
  await cluster.advance(100);
  expect(printed).toEqual([
    ['app/a', 'old'],
    ['app/a', null],
  ]);
  await eu.close();
  expect(await watching).toMatchObject({ code: 'CLOSED' });
});
