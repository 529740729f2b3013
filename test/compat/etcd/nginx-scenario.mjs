// Sends valid calls to the host:port in the argument, and prints the failures as JSON.
import { createRequire } from 'node:module';

// Version 1.13 of grpc-js ends a request in a frame of its own, which can cross the response. It replaces the version of etcd3 here.
const require = createRequire(import.meta.url);
require('grpc-js-1.13');
require.cache[createRequire(require.resolve('etcd3')).resolve('@grpc/grpc-js')] =
  require.cache[require.resolve('grpc-js-1.13')];
const { Etcd3 } = require('etcd3');

const [, , host = ''] = process.argv;
// The default policies would hide failures by retrying, and then multiply them by opening a circuit breaker.
const once = { execute: (call) => call({}) };
const etcd = new Etcd3({ hosts: host, faultHandling: { global: once, host: () => once } });

const calls = [
  (index) => etcd.put('k').value(index).exec(),
  () => etcd.get('k').string(),
  () => etcd.kv.range({ key: Buffer.from('k'), serializable: true }),
];
const failures = {};
for (const call of calls) {
  const caller = async () => {
    for (let index = 0; index < 100; index++)
      await call(index).catch(({ message }) => (failures[message] = (failures[message] ?? 0) + 1));
  };
  await Promise.all(Array.from({ length: 16 }, caller));
}
console.log(JSON.stringify(failures));
etcd.close();
