// An application that writes until it is stopped, and prints the node that served each write. Its argument is Skerry's directory.
import { setTimeout as sleep } from 'node:timers/promises';

const { connect } = await import(`${process.argv[2]}/dist/library/client.js`);
const db = await connect({ endpoints: process.env['SKERRY_ENDPOINTS']?.split(','), connectTimeoutMs: 120_000 });
for (let count = 1; ; count++) {
  try {
    await db.set('count', String(count), { timeoutMs: 60_000 });
    console.log(`wrote ${count} at ${db.connection?.node}`);
  } catch (error) {
    console.log(`failed ${count}: ${String(error)}`);
  }
  await sleep(100);
}
