// Sends valid calls to the host:port in the argument, and prints the failures as JSON.
import { once } from 'node:events';
import { connect } from 'node:http2';
import { setTimeout as delay } from 'node:timers/promises';
import { Etcd3 } from 'etcd3';

const [, , host = ''] = process.argv;
const etcd = new Etcd3({ hosts: host });
const session = connect(`http://${host}`);
/** A gRPC message with a serializable `Range` of the key `k`. */
const range = Buffer.of(0, 0, 0, 0, 5, 0x0a, 1, 0x6b, 0x38, 1);

/** Ends the request in a frame of its own, as grpc-js 1.13 does. That frame can cross the response. */
async function rangeWithLateEnd(index) {
  const headers = { ':method': 'POST', ':path': '/etcdserverpb.KV/Range', 'content-type': 'application/grpc' };
  const stream = session.request({ ...headers, te: 'trailers' });
  let fields = {};
  for (const event of ['response', 'trailers']) stream.on(event, (received) => (fields = received));
  stream.write(range, () => (index % 2 === 0 ? stream.end() : void delay(1).then(() => stream.end())));
  await once(stream.resume(), 'close');
  if (fields['grpc-status'] !== '0') throw new Error(`status ${fields['grpc-status'] ?? fields[':status']}`);
}

const calls = [(index) => etcd.put('k').value(index).exec(), () => etcd.get('k').string(), rangeWithLateEnd];
const failures = {};
const caller = async () => {
  for (let index = 0; index < 100; index++)
    for (const call of calls)
      await call(index).catch(({ message }) => (failures[message] = (failures[message] ?? 0) + 1));
};
await Promise.all(Array.from({ length: 16 }, caller));
console.log(JSON.stringify(failures));
etcd.close();
session.close();
