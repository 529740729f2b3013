// Run with: node --test shop.test.mjs. The regions run inside this process, so the tests need no server.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simulate, startCluster } from '@skerry/testing';
import { initialStock, rateLimit, sessionMs, Shop } from './shop.mjs';

const ana = { name: 'ana', password: 'correct horse', address: '192.0.2.1' };
const regions = { eu: 1, us: 1, asia: 1 };

async function openShop(cluster, region, now) {
  return new Shop(await cluster.connect(region, { timeoutMs: 5_000 }), { now });
}

/** Opens the shop in three regions, with one user who is signed in. */
async function openShops(t) {
  const cluster = await startCluster({ regions });
  t.after(() => cluster.close());
  const clock = { nowMs: 0 };
  const [eu, us, asia] = await Promise.all(
    Object.keys(regions).map((name) => openShop(cluster, name, () => clock.nowMs)),
  );
  await eu.fillShelves();
  const token = await eu.signUp(ana);
  await cluster.converged();
  return { cluster, clock, eu, us, asia, token };
}

async function buy(shop, token, { id, product, quantity }) {
  await shop.setQuantity(token, { product, quantity });
  return shop.checkOut(token, { id });
}

await test('a name belongs to one user, even if two regions request it concurrently and fail', () =>
  simulate({ regions, runs: 5 }, async (cluster) => {
    const shops = [await openShop(cluster, 'eu', cluster.now), await openShop(cluster, 'asia', cluster.now)];
    const results = await cluster.withFaults(() => Promise.allSettled(shops.map((shop) => shop.signUp(ana))));
    const failures = results.flatMap(({ reason }) => reason ?? []);
    assert.notEqual(failures.length, 0, 'both users got the name');
    for (const failure of failures) if (failure.status !== 409 && failure.code !== 'TIMEOUT') throw failure;
  }));

await test('users can sign up after the loss of any one region, and its names stay taken', async () => {
  for (const lost of Object.keys(regions))
    await simulate({ regions, runs: 1 }, async (cluster) => {
      await (await openShop(cluster, lost, cluster.now)).signUp(ana);
      cluster.destroy(lost);
      await cluster.sleep(5_000);
      const survivor = await openShop(cluster, lost === 'eu' ? 'us' : 'eu', cluster.now);
      await assert.rejects(survivor.signUp(ana), { status: 409 });
      await survivor.signUp({ ...ana, name: 'bob' });
    });
});

await test('a session needs the password, and ends with a sign-out or after an idle hour', async (t) => {
  const { cluster, eu, us, token } = await openShops(t);
  await assert.rejects(us.signIn({ ...ana, password: 'wrong horse' }), { status: 401 });
  const other = await us.signIn(ana);
  await us.signOut(other);
  await assert.rejects(us.account(other), { status: 401 });

  cluster.moveClock(sessionMs * 0.75);
  await eu.setQuantity(token, { product: 'tea', quantity: 1 });
  cluster.moveClock(sessionMs * 0.75);
  assert.equal((await eu.account(token)).name, 'ana');
  cluster.moveClock(sessionMs * 0.5);
  await assert.rejects(eu.account(token), { status: 401 });
});

await test('the rate limit counts the requests of all regions, and starts again in the next window', async (t) => {
  const { cluster, clock, eu, us, token } = await openShops(t);
  const tea = { product: 'tea', quantity: 1 };
  for (let i = 0; i < rateLimit.requestsMax; i++) await eu.setQuantity(token, tea);
  await cluster.converged();
  await assert.rejects(us.setQuantity(token, tea), { status: 429 });
  clock.nowMs += rateLimit.windowMs;
  await us.setQuantity(token, tea);
});

await test('a cart keeps the changes from both sides of a partition', async (t) => {
  const { cluster, eu, us, asia, token } = await openShops(t);
  cluster.cut('eu');
  await eu.setQuantity(token, { product: 'tea', quantity: 2 });
  await us.setQuantity(token, { product: 'mug', quantity: 1 });
  cluster.heal();
  await cluster.converged();
  assert.deepEqual((await asia.account(token)).cart, { tea: 2, mug: 1 });
});

await test('a repeated checkout takes the stock once', async (t) => {
  const { eu, token } = await openShops(t);
  const order = { id: 'a', product: 'mug', quantity: 2 };
  assert.deepEqual(await buy(eu, token, order), { id: 'a', confirmed: true });
  assert.deepEqual(await eu.checkOut(token, order), { id: 'a', confirmed: true });
  assert.equal((await eu.stock()).find(({ product }) => product === 'mug').total, initialStock.mug - 2);
  assert.deepEqual((await eu.account(token)).cart, {});
});

await test('disconnected regions do not sell the same lamps', async (t) => {
  const { cluster, eu, us, asia, token } = await openShops(t);
  cluster.cut('eu');
  // Each side knows of 12 lamps.
  const sales = [eu, us].map((shop, i) => buy(shop, token, { id: `${i}`, product: 'lamp', quantity: 7 }));
  const refusals = (await Promise.allSettled(sales)).flatMap(({ reason }) => reason?.status ?? []);
  assert.deepEqual([...new Set(refusals)], [409]);
  cluster.heal();
  await cluster.converged();
  const sold = 7 * (await asia.account(token)).orders.length;
  assert.equal((await asia.stock()).find(({ product }) => product === 'lamp').total, initialStock.lamp - sold);
});

await test('a destroyed region loses no session and no confirmed order, and its shop keeps selling', async (t) => {
  const { cluster, eu, us, token } = await openShops(t);
  const tea = { product: 'tea', quantity: 1 };
  assert.equal((await buy(eu, token, { ...tea, id: 'before' })).confirmed, true);
  const newest = await eu.signIn(ana);
  cluster.cut('eu');
  assert.equal((await buy(eu, token, { ...tea, id: 'during' })).confirmed, false);
  cluster.destroy('eu');

  assert.equal((await us.account(newest)).name, 'ana');
  assert.equal((await eu.account(newest)).name, 'ana');
  assert.equal((await buy(eu, newest, { ...tea, id: 'after' })).confirmed, true);
  await eu.signUp({ ...ana, name: 'bob' });
  await cluster.converged();
  const { orders } = await us.account(token);
  assert.deepEqual(new Set(orders.map(({ id }) => id)), new Set(['before', 'after']));
});
