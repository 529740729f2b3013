// Usage: node server.mjs [--port PORT] [ENDPOINT...]
// In production, each region runs its own server. This process stands in for all of them, so that one page can show them.
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { connect } from '@skerry/client';
import { createShopServer } from './http.mjs';
import { logFault, Shop } from './shop.mjs';

const devEndpoints = ['ws://127.0.0.1:7110', 'ws://127.0.0.1:7210', 'ws://127.0.0.1:7310'];
const clients = [];

try {
  const options = { port: { type: 'string', default: '8080' } };
  const { values, positionals } = parseArgs({ options, allowPositionals: true });
  const endpoints = positionals.length > 0 ? positionals : devEndpoints;
  const open = async (region) => {
    const db = await connect({ endpoints, region, timeoutMs: 5_000, accessToken: process.env.SKERRY_ACCESS_TOKEN });
    clients.push(db);
    return db;
  };

  const nearest = await open();
  await new Shop(nearest).fillShelves();
  const shops = new Map();
  for (const region of (await nearest.regions()).map((each) => each.region).sort((a, b) => a.localeCompare(b)))
    shops.set(region, new Shop(await open(region)));

  const server = createShopServer(shops).listen(Number(values.port), '127.0.0.1');
  await once(server, 'listening');
  console.log(`The shop is open at http://127.0.0.1:${server.address().port}/`);

  const signal = Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')]);
  while (!(await Promise.race([signal, sleep(2_000, false, { ref: false })])))
    await Promise.all([...shops.values()].map((shop) => shop.settlePending().catch(logFault)));
  // Open requests finish before their clients close. A browser that keeps its connection busy gets five seconds.
  setTimeout(() => server.closeAllConnections(), 5_000).unref();
  await once(server.close(), 'close');
} catch (error) {
  console.error(`Cannot open the shop: ${error.message}`);
  if (error.code === 'NO_ENDPOINT') console.error('Run "npm start" first, or pass the endpoints of your cluster.');
  process.exitCode = 1;
} finally {
  await Promise.all(clients.map((db) => db.close()));
}
