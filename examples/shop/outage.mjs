// Usage: node outage.mjs [SHOP_URL]
// Cuts off region-1 of the dev cluster and then kills it. Before and after each fault, a customer orders in each region.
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

try {
  const customers = await Promise.all(['region-1', 'region-2', 'region-3'].map(signUp));
  const orderEverywhere = async (phase) => {
    await Promise.all(customers.map(order));
    console.log(`${phase}, and each customer's order is confirmed.`);
  };
  await orderEverywhere('All regions are connected');
  await Promise.all([chaos('cut', 'region-1', 'region-2'), chaos('cut', 'region-1', 'region-3')]);
  await orderEverywhere('region-1 is cut off');
  await chaos('stop-region', 'region-1');
  await orderEverywhere('region-1 is destroyed');
  for (const customer of customers) assert.equal((await call(customer, 'account')).orders.length, 3);
  console.log('Every customer is still signed in, and each cart became one order.');
} catch (error) {
  const isClosed = error.cause?.code === 'ECONNREFUSED';
  console.error(isClosed ? `No shop is open at ${shopUrl}. Run server.mjs first.` : error.message);
  process.exitCode = 1;
}
console.log('To repair the cluster, run "skerry chaos heal" and "skerry chaos start-region region-1".');

async function signUp(region) {
  const customer = { region, cookie: '' };
  await call(customer, 'sign-up', { name: `guest-${randomUUID().slice(0, 8)}`, password: randomUUID() });
  return customer;
}

async function order(customer) {
  const item = `tea/${randomUUID()}`;
  await call(customer, 'cart', { item });
  const { state } = await call(customer, 'orders', { items: [item] });
  assert.equal(state, 'confirmed', `The order in ${customer.region} is ${state}.`);
}

/** Every request is safe to repeat, so this repeats it while the region is unavailable or the order is pending. */
async function call(customer, action, body) {
  for (let attempt = 1; ; attempt++) {
    const response = await fetch(new URL(`${customer.region}/${action}`, shopUrl), {
      headers: { cookie: customer.cookie, 'content-type': 'application/json' },
      ...(body && { method: 'POST', body: JSON.stringify(body) }),
    });
    const result = await response.json();
    customer.cookie ||= response.headers.get('set-cookie')?.split(';')[0] ?? '';
    if (attempt < 20 && (response.status === 503 || result.state === 'pending')) await sleep(1_000);
    else if (response.ok) return result;
    else throw new Error(`${customer.region}/${action}: ${result.error}`);
  }
}
