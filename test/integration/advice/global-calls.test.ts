/* The advice of docs/recipes.md and docs/global.md on global writes that arrive after their caller has given up. */
import { SkerryError, type Client } from '@skerry/client';
import { update } from '@skerry/recipes';
import { simulate } from '@skerry/testing';
import { proxyOf } from '@skerry/testing/internal';
import { describe, expect, test } from 'vitest';
import { blocksOf, global, orTimeout, regions, run, sectionOf, start, type ThreeRegions } from './page.ts';

interface Recipes {
  claim(name: string, userId: string): Promise<boolean>;
  pay(name: string, paymentId: string, amount: number): Promise<boolean>;
  book(show: string, bookingId: string, seats: number): Promise<boolean>;
  cancel(show: string, bookingId: string): Promise<void>;
}

const code = ['Unique names', 'Sequence numbers', 'Payments', 'Seats'].map(
  (heading) => blocksOf('recipes.md', heading, 'js')[0],
);
const recipesOf = (db: Client): Promise<Recipes> =>
  run(`${code.join('')} return { claim, pay, book, cancel };`, { db, update });

/** Cuts eu off just before its next swap, which eu logs and delivers after the cut. Returns the error of `call`. */
async function timeOutInEu(parts: ThreeRegions, call: (db: Client) => Promise<unknown>): Promise<SkerryError> {
  const { cluster, eu, us } = parts;
  await cluster.finish(us.set('warm', '', { ...global, blocking: true }));
  const swap: Client['swap'] = (...args) => (cluster.cut('eu'), eu.swap(...args));
  const error = await cluster.finish(orTimeout(call(proxyOf(eu, { swap }))));
  expect(error).toMatchObject({ code: 'TIMEOUT', outcome: 'undecided' });
  return error as SkerryError;
}

async function deliverLateWrite({ cluster }: ThreeRegions): Promise<void> {
  cluster.heal();
  await cluster.advance(15_000);
}

describe('a claim that has timed out, and is repeated and released in another region,', () => {
  test.for([
    ['takes the name again', false, 'u1'],
    ['leaves the name free if its ticket was resolved', true, null],
  ] as const)('%s', async ([, isResolved, owner]) => {
    const parts = await start();
    const { cluster, us } = parts;
    const { ticket } = await timeOutInEu(parts, async (db) => (await recipesOf(db)).claim('ana', 'u1'));
    if (isResolved) expect(await cluster.finish(us.resolve(ticket!))).toMatchObject({ outcome: 'notApplied' });
    expect(await cluster.finish((await recipesOf(us)).claim('ana', 'u1'))).toBe(true);
    await cluster.finish(us.swap('name/ana', null, 'u1'));
    await deliverLateWrite(parts);
    expect((await cluster.finish(us.get('name/ana', global))).value).toBe(owner);
  });
});

describe('a release that has timed out, after which its user claims the name again,', () => {
  test('gives the name to a second user, if the release is a swap', async () => {
    const parts = await start();
    const { cluster, us } = parts;
    const { claim } = await recipesOf(us);
    const release = (db: Client): Promise<unknown> => db.swap('name/ana', null, 'u1');
    await cluster.finish(claim('ana', 'u1'));
    await timeOutInEu(parts, release);
    await cluster.finish(release(us));
    expect(await cluster.finish(claim('ana', 'u1'))).toBe(true);
    await deliverLateWrite(parts);
    expect(await cluster.finish(claim('ana', 'u2'))).toBe(true);
  });

  test('changes nothing, if the name is a show with one seat', async () => {
    const parts = await start();
    const { cluster, us } = parts;
    const { book, cancel } = await recipesOf(us);
    await cluster.finish(book('ana', 'u1-first', 1));
    await timeOutInEu(parts, async (db) => (await recipesOf(db)).cancel('ana', 'u1-first'));
    await cluster.finish(cancel('ana', 'u1-first'));
    expect(await cluster.finish(book('ana', 'u1-second', 1))).toBe(true);
    await deliverLateWrite(parts);
    expect(await cluster.finish(book('ana', 'u2-first', 1))).toBe(false);
  });
});

describe('a booking that has timed out', () => {
  test.for([
    ['takes its seat later', false],
    ['leaves its seat free if it was canceled', true],
  ] as const)('%s', async ([, isCanceled]) => {
    const parts = await start();
    const { cluster, us } = parts;
    const { book, cancel } = await recipesOf(us);
    await timeOutInEu(parts, async (db) => (await recipesOf(db)).book('opera', 'b1', 1));
    if (isCanceled) await cluster.finish(cancel('opera', 'b1'));
    await deliverLateWrite(parts);
    expect(await cluster.finish(book('opera', 'b2', 1))).toBe(isCanceled);
  });
});

describe('a payment that has timed out, and is repeated in another region and spent,', () => {
  test.for([
    ['is credited twice if all IDs are removed', 0, 25],
    ['is credited once if the newest ID is kept', 1, 0],
  ] as const)('%s', async ([, keptCount, balance]) => {
    const parts = await start();
    const { cluster, us } = parts;
    const { pay } = await recipesOf(us);
    const spend = async (id: string): Promise<void> => {
      expect([await pay('ana', `in-${id}`, 25), await pay('ana', `out-${id}`, -25)]).toEqual([true, true]);
      await update(us, 'account/ana', (current) => {
        const account = JSON.parse(current!) as { paid: string[] };
        return JSON.stringify({ ...account, paid: account.paid.slice(account.paid.length - keptCount) });
      });
    };
    await cluster.finish(spend('1'));
    await timeOutInEu(parts, async (db) => (await recipesOf(db)).pay('ana', 'in-2', 25));
    await cluster.finish(spend('2'));
    await deliverLateWrite(parts);
    expect(JSON.parse((await cluster.finish(us.get('account/ana', global))).value!)).toMatchObject({ balance });
  });
});

test('under faults, resolve in another region returns the final outcome of a claim', async () => {
  const outcomes = new Set<string | undefined>();
  await simulate({ regions, runs: 25, seed: 1 }, async (cluster) => {
    const eu = await cluster.connect('eu', { timeoutMs: 1_000 });
    const us = await cluster.connect('us');
    await us.set('warm', '', global);
    const { claim } = await recipesOf(eu);
    const isOwn = async (name: string): Promise<boolean> => {
      const result = await orTimeout(claim(name, 'u1'));
      if (!(result instanceof SkerryError)) return result;
      if (result.outcome === 'notApplied') return false;
      const { outcome } = await us.resolve(result.ticket!);
      outcomes.add(outcome);
      return outcome === 'applied';
    };
    const owned = await cluster.withFaults(async () => [await isOwn('ana'), await isOwn('bo')]);
    await cluster.sleep(15_000);
    const owners = [await us.get('name/ana', global), await us.get('name/bo', global)];
    expect(owners.map(({ value }) => value === 'u1')).toEqual(owned);
  });
  expect(outcomes).toEqual(new Set(['applied', 'notApplied']));
});

test('a claim with a deadline lasts while it is renewed, and has one successor after its region is lost', async () => {
  const { cluster, eu, us, ap } = await start();
  const renewal = /Renew it with `(.*?)`/.exec(sectionOf('global.md', 'Deadlines'))?.[1];
  const expiresInMs = 20_000;
  const take = async (db: Client, me: string): Promise<boolean> =>
    (await db.swap('job', me, null, { expiresInMs })).outcome === 'applied';
  const race = (): Promise<boolean[]> => cluster.finish(Promise.all([take(us, 'us'), take(ap, 'ap')]));
  expect(await cluster.finish(take(eu, 'eu'))).toBe(true);
  for (let count = 0; count < 3; count++) {
    await cluster.finish(run(`await ${renewal}`, { db: eu, key: 'job', me: 'eu', expiresInMs }));
    await cluster.advance(expiresInMs / 2);
    expect(await race()).toEqual([false, false]);
  }
  cluster.destroy('eu');
  await cluster.advance(expiresInMs);
  expect((await race()).filter(Boolean)).toHaveLength(1);
  // The first holder has outlived its region, and its client has failed over.
  const late = run(`return ${renewal}`, { db: eu, key: 'job', me: 'eu', expiresInMs });
  expect(await cluster.finish(late)).toMatchObject({ outcome: 'refused' });
});
