// Run with: node --test shop.test.mjs. The regions run inside this process, so the tests need no server.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simulate, startCluster } from '@skerry/testing';
import { initialStock, rateLimit, sessionKey, sessionMs, Shop } from './shop.mjs';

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

const itemsOf = (product, count, id = 'a') => Array.from({ length: count }, (_, i) => `${product}/${id}${i}`);
const totalOf = async (shop, wanted) => (await shop.stock()).find(({ product }) => product === wanted).total;

// For a longer search: RUNS=1000 node --test --test-name-pattern 'one cart' shop.test.mjs
await test('one cart is one order and takes its stock once, however often and wherever it is ordered', () =>
  simulate({ regions, seed: 1, runs: Number(process.env.RUNS ?? 3) }, async (cluster) => {
    const shops = await Promise.all(Object.keys(regions).map((region) => openShop(cluster, region, cluster.now)));
    const [eu, us, asia] = shops;
    await eu.fillShelves();
    // Hashing passwords would take longer than the rest of a run, so each user's name is also a session token.
    const db = await cluster.connect('eu');
    for (const name of ['ana', 'bob']) await db.set(sessionKey(name), name, { regions: 'all' });

    // Ana has a tab in each region, and one shows a further item. Bob wants all lamps, so only one of the two succeeds.
    const cart = [...itemsOf('tea', 2), 'lamp/a0'];
    const tabs = [
      [eu, 'ana', cart],
      [us, 'ana', cart],
      [asia, 'ana', [...cart, 'mug/a']],
      [us, 'bob', itemsOf('lamp', initialStock.lamp)],
    ];
    const shown = [];
    const order = async ([shop, name, items]) => {
      try {
        shown.push({ ...(await shop.checkOut(name, { items })), wanted: items });
      } catch (error) {
        if (error.status !== 409 && error.retry !== 'later') throw error;
      }
    };
    const settle = () => Promise.allSettled(shops.map((shop) => shop.settlePending()));
    const orderTwice = (tab) => order(tab).then(() => order(tab));
    await cluster.withFaults(() => Promise.all([...tabs.map(orderTwice), cluster.sleep(150).then(settle)]));
    await order(tabs[0]);

    let orders;
    for (let round = 1; round <= 10; round++) {
      await cluster.converged();
      orders = [...(await asia.account('ana')).orders, ...(await asia.account('bob')).orders];
      if (!orders.some(({ state }) => state === 'pending')) break;
      await settle();
    }
    const [sale, ...others] = orders.filter(({ state }) => state !== 'sold out');
    assert.deepEqual([sale.state, others], ['confirmed', []]);
    for (const { product, total } of await asia.stock())
      assert.equal(total, initialStock[product] - sale.items.filter((item) => item.startsWith(product)).length);
    for (const { name, number, state, wanted } of shown) {
      const stored = orders.find((each) => each.name === name && each.number === number);
      assert.ok(wanted.every((item) => stored.items.includes(item)) && ['pending', stored.state].includes(state));
    }
  }));

await test('a name belongs to one user, even if two regions request it concurrently and fail', () =>
  simulate({ regions, runs: 5 }, async (cluster) => {
    const shops = [await openShop(cluster, 'eu', cluster.now), await openShop(cluster, 'asia', cluster.now)];
    const results = await cluster.withFaults(() =>
      Promise.allSettled(shops.map((shop, i) => shop.signUp({ ...ana, password: `password ${i}` }))),
    );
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
      await assert.rejects(survivor.signUp({ ...ana, password: 'another horse' }), { status: 409 });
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
  await eu.changeCart(token, { item: 'tea/a' });
  cluster.moveClock(sessionMs * 0.75);
  assert.equal((await eu.account(token)).name, 'ana');
  cluster.moveClock(sessionMs * 0.5);
  await assert.rejects(eu.account(token), { status: 401 });
});

await test('the rate limit counts the requests of all regions, and starts again in the next window', async (t) => {
  const { cluster, clock, eu, us, token } = await openShops(t);
  const tea = { item: 'tea/a' };
  for (let i = 0; i < rateLimit.requestsMax; i++) await eu.changeCart(token, tea);
  await cluster.converged();
  await assert.rejects(us.changeCart(token, tea), { status: 429 });
  clock.nowMs += rateLimit.windowMs;
  await us.changeCart(token, tea);
});

await test('a cart keeps the changes from both sides of a partition, also if one side has ordered it', async (t) => {
  const { cluster, eu, us, asia, token } = await openShops(t);
  for (const item of ['tea/a', 'lamp/a']) await eu.changeCart(token, { item });
  await cluster.converged();
  cluster.cutReplication('eu');
  await eu.changeCart(token, { item: 'tea/b' });
  await us.changeCart(token, { item: 'lamp/a', remove: true });
  cluster.heal();
  await us.checkOut(token, { items: ['tea/a'] });
  await cluster.converged();
  assert.deepEqual((await asia.account(token)).cart, ['tea/b']);
});

await test('a checkout refuses items that are unknown, repeated or too many', async (t) => {
  const { eu, token } = await openShops(t);
  for (const items of [undefined, [], 'tea/a', ['car/a'], [7], ['tea/a', 'tea/a'], itemsOf('tea', 51)])
    await assert.rejects(eu.checkOut(token, { items }), { status: 400 });
});

await test('a destroyed region loses no session and no order, and its shop keeps selling', async (t) => {
  const { cluster, eu, us, token } = await openShops(t);
  assert.equal((await eu.checkOut(token, { items: ['tea/before'] })).state, 'confirmed');
  const newest = await eu.signIn(ana);
  cluster.cut('eu');
  await assert.rejects(eu.checkOut(token, { items: ['tea/during'] }), { code: 'TIMEOUT' });
  cluster.destroy('eu');

  assert.equal((await eu.account(newest)).name, 'ana');
  assert.equal((await eu.checkOut(newest, { items: ['tea/during'] })).state, 'confirmed');
  await eu.signUp({ ...ana, name: 'bob' });
  await cluster.converged();
  assert.equal((await us.account(token)).orders.length, 2);
  assert.equal(await totalOf(us, 'tea'), initialStock.tea - 2);
});
