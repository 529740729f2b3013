// Usage: node outage.mjs [SHOP_URL]
// Cuts off region-1 of the dev cluster and then kills it, while a customer shops in each region.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';

const shopUrl = process.argv[2] ?? 'http://127.0.0.1:8080/';
const require = createRequire(import.meta.url);
const cli = join(dirname(require.resolve('skerry/package.json')), require('skerry/package.json').bin.skerry);
const chaos = (...words) => promisify(execFile)(process.execPath, [cli, 'chaos', ...words]);

const regions = ['region-1', 'region-2', 'region-3'];
const customers = regions.map((region) => ({ region, cookie: '', orders: [] }));
let isShopping = true;
let hasFaults = false;

try {
  const stockBefore = await teaInStock();
  await Promise.all(customers.map(signUp));
  await Promise.all([injectFaults(), ...customers.map(keepShopping)]);
  await verify(stockBefore);
} catch (error) {
  const isClosed = error.cause?.code === 'ECONNREFUSED';
  console.error(isClosed ? `No shop is open at ${shopUrl}. Run server.mjs first.` : error.message);
  process.exitCode = 1;
}
isShopping = false;
if (hasFaults) console.log('To repair the cluster, run "skerry chaos heal" and "skerry chaos start-region region-1".');

async function injectFaults() {
  await report('All regions are connected');
  hasFaults = true;
  await Promise.all([chaos('cut', 'region-1', 'region-2'), chaos('cut', 'region-1', 'region-3')]);
  await report('region-1 is cut off');
  await chaos('stop-region', 'region-1');
  await report('region-1 is destroyed');
  isShopping = false;
}

/** Waits until every customer has placed a whole order in this phase, and prints the results. */
async function report(phase) {
  const startedAtMs = performance.now();
  const orderOf = ({ orders }) => orders.find((order) => order.startedAtMs > startedAtMs);
  while (isShopping && !customers.every(orderOf)) {
    assert(performance.now() - startedAtMs < 30_000, `${phase}, but a customer could not order for 30 seconds.`);
    await sleep(100);
  }
  if (!isShopping) return;
  console.log(`${phase}:`);
  for (const customer of customers)
    console.log(`  ${customer.region}: order ${orderOf(customer).confirmed ? 'confirmed' : 'not confirmed'}`);
}

async function signUp(customer) {
  const credentials = { name: `guest-${randomUUID().slice(0, 8)}`, password: randomUUID() };
  const { response } = await call(customer, 'sign-up', credentials);
  customer.cookie = response.headers.get('set-cookie').split(';')[0];
}

async function keepShopping(customer) {
  while (isShopping) {
    try {
      const startedAtMs = performance.now();
      await call(customer, 'cart', { product: 'tea', quantity: 1 });
      const { result } = await call(customer, 'orders', { id: randomUUID() });
      customer.orders.push({ ...result, startedAtMs });
    } catch (error) {
      // An outage may fail a request or lose a cart, but it must not sign anybody out.
      if (![409, 429, 503].includes(error.status)) throw error;
    }
    await sleep(1_000);
  }
}

async function verify(stockBefore) {
  let kept = 0;
  for (const customer of customers) {
    const { result } = await call({ ...customer, region: 'region-2' }, 'account');
    const missing = customer.orders.filter(({ id, confirmed }) => confirmed && !result.orders.some((o) => o.id === id));
    assert.deepEqual(missing, [], 'A confirmed order is missing.');
    kept += result.orders.length;
  }
  const left = await teaInStock();
  assert(left >= 0 && kept <= stockBefore - left, `${kept} orders took the stock from ${stockBefore} to ${left}.`);
  console.log('Every customer is still signed in, no confirmed order is lost, and nothing is oversold.');
}

async function teaInStock() {
  const { result } = await call({ region: 'region-2', cookie: '' }, 'status');
  return result.stock.find(({ product }) => product === 'tea').total;
}

async function call({ region, cookie }, action, body) {
  const response = await fetch(new URL(`${region}/${action}`, shopUrl), {
    headers: { cookie, 'content-type': 'application/json' },
    ...(body && { method: 'POST', body: JSON.stringify(body) }),
  });
  const result = await response.json();
  if (response.ok) return { response, result };
  throw Object.assign(new Error(`${region}/${action}: ${result.error}`), { status: response.status });
}
