import { constants } from 'node:http2';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { GrpcClient, type TestCall } from '../../../../store/etcd/src/testing/grpc-client.ts';
import { base64 } from '../../../../store/etcd/src/testing/reflection.ts';
import { TestRegion } from '../testing/region.ts';
import { until } from '../testing/until.ts';

let region: TestRegion;
let url: string;
let client: GrpcClient;

beforeAll(async () => {
  region = await TestRegion.start(['a'], { etcdPort: 0 });
  url = region.node('a').server?.etcdUrl ?? '';
  client = new GrpcClient(url);
  await until('the port serves', async () => (await client.call('Range', { key: base64('k') })).code === 0, 60_000);
});
afterAll(async () => {
  client.close();
  await region.stop();
  expect(region.logLines.filter((line) => line.includes('a front end failed'))).toEqual([]);
});

async function keysOf(name: string): Promise<string[]> {
  const { responses } = await client.call('Range', { key: base64(`${name}/`), range_end: base64(`${name}0`) });
  return ((responses[0]?.['kvs'] ?? []) as { key: string }[]).map(({ key }) => atob(key));
}

/** Grants the lease, calls `Lock` with it, and waits until its key is in the queue. */
async function contend(name: string, lease: number): Promise<TestCall> {
  await client.call('LeaseGrant', { ID: lease, TTL: 600 });
  const call = client.open('Lock').send({ name: base64(name), lease });
  call.stream.end();
  await until('the key exists', async () => (await keysOf(name)).includes(`${name}/${lease.toString(16)}`));
  return call;
}

const holding = (key: string): object => ({ code: 0, responses: [{ key: base64(key) }] });

describe("etcd's Lock service", () => {
  test('passes the lock on in the order of the calls, after an unlock and after the end of a lease', async () => {
    const [first, second, third] = [await contend('a', 0x1c), await contend('a', 0x1b), await contend('a', 0x1a)];
    expect(await first.ended).toMatchObject(holding('a/1c'));
    expect(await client.call('Lock', { name: base64('a'), lease: 0x1c })).toMatchObject(holding('a/1c'));
    expect([second.responses, third.responses]).toEqual([[], []]);
    await client.call('Unlock', { key: base64('a/1c') });
    expect(await second.ended).toMatchObject(holding('a/1b'));
    expect([await keysOf('a'), third.responses]).toEqual([['a/1a', 'a/1b'], []]);
    await client.call('LeaseRevoke', { ID: 0x1b });
    expect(await third.ended).toMatchObject(holding('a/1a'));
  });

  test('removes a contender that gives up, and gives no lock to one whose lease has ended', async () => {
    await contend('b', 0x21);
    const [canceled, expired, last] = [await contend('b', 0x22), await contend('b', 0x23), await contend('b', 0x24)];
    await client.call('LeaseRevoke', { ID: 0x23 });
    setImmediate(() => canceled.stream.close(constants.NGHTTP2_CANCEL));
    expect(await expired.ended).toMatchObject({ code: 2, message: 'mutex: session is expired' });
    expect([await keysOf('b'), last.responses]).toEqual([['b/21', 'b/24'], []]);
    await client.call('Unlock', { key: base64('b/21') });
    expect(await last.ended).toMatchObject(holding('b/24'));
  });

  test('grants a lease to a call without one, and refuses an unknown lease, over JSON too', async () => {
    const post = async (body: object): Promise<unknown> =>
      (await fetch(`${url}/v3/lock/lock`, { method: 'POST', body: JSON.stringify(body) })).json();
    const message = 'etcdserver: requested lease not found';
    expect(await post({ name: base64('c'), lease: 404 })).toEqual({ error: message, code: 5, message });
    const locked = await post({ name: base64('c') });
    expect((await keysOf('c')).map((key) => ({ key: base64(key), header: expect.anything() }))).toEqual([locked]);
  });
});
