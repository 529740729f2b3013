import { protocolVersion } from '@skerry/protocol';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { GrpcClient } from '../../../../store/etcd/src/testing/grpc-client.ts';
import { base64 } from '../../../../store/etcd/src/testing/reflection.ts';
import { KeyServer } from '../testing/key-server.ts';
import { bootstrapToken, SecureRegion } from '../testing/secure-region.ts';
import { TestClient } from '../testing/test-client.ts';
import { until } from '../testing/until.ts';

let provider: KeyServer;
let secure: SecureRegion;
let etcd: GrpcClient;

beforeAll(async () => {
  [provider, secure] = await Promise.all([
    KeyServer.start(),
    SecureRegion.start(['a'], { etcdPort: 0, consulPort: 0 }),
  ]);
  await secure.trust(provider, [{ prefix: 'shop/', allow: ['read'] }]);
  etcd = new GrpcClient(secure.server.etcdUrl ?? '');
  const put = { key: base64('shop/k') };
  await until('the history is on', async () => (await etcd.call('Put', put, { token: bootstrapToken })).code === 0);
});
afterAll(async () => {
  etcd.close();
  provider.stop();
  await secure.region.stop();
});

/** A valid JWT that is at most three characters shorter than `length`. */
async function jwtOf(length: number): Promise<string> {
  const exp = Math.ceil(Date.now() / 1_000) + 600;
  const bare = await provider.sign({ exp, padding: '' });
  return provider.sign({ exp, padding: 'x'.repeat(Math.floor(((length - bare.length - 1) * 3) / 4)) });
}

/** The reason why each HTTP/1.1 API refuses the token, or `accepted`. */
function httpOutcomes(token: string): Promise<string[]> {
  const { clientUrl, adminUrl, consulUrl, etcdUrl } = secure.server;
  const headers = { authorization: `Bearer ${token}`, connection: 'close' };
  const responses = [
    fetch(`${clientUrl.replace('ws:', 'http:')}/v1/kv/shop/k`, { headers }),
    fetch(`${adminUrl}/status`, { headers }),
    fetch(`${consulUrl}/v1/kv/shop/k`, { headers }),
    fetch(`${etcdUrl}/v3/kv/range`, { headers, method: 'POST', body: JSON.stringify({ key: base64('shop/k') }) }),
  ];
  return Promise.all(responses.map(async (each) => ((await each).ok ? 'accepted' : (await each).text())));
}

/** Like {@link httpOutcomes}, for all APIs. The WebSocket is opened without a check of the size, as released clients do. */
async function outcomes(token: string): Promise<string[]> {
  const found = await httpOutcomes(token);
  const socket = await TestClient.open(secure.server.clientUrl, { headers: { authorization: `Bearer ${token}` } });
  socket.send({ kind: 'hello', protocolVersion, cluster: null });
  await until('a response', () => socket.messages.length > 0);
  socket.socket.terminate();
  const [goodbye] = socket.of('goodbye');
  return [
    ...found,
    goodbye?.code === 'UNAUTHENTICATED' ? goodbye.detail : (goodbye?.code ?? 'accepted'),
    (await etcd.call('Authenticate', { name: 'anybody', password: token })).message || 'accepted',
    (await etcd.call('Range', { key: base64('shop/k') }, { token })).message || 'accepted',
  ];
}

test('every API accepts a JWT of the largest allowed size', async () => {
  expect(await outcomes(await jwtOf(16_384))).toEqual(Array(7).fill('accepted'));
});

test.each([16_390, 21_000, 60_000])(
  'every API refuses a JWT of %i characters, and the error states the size limit',
  async (length) => {
    const token = await jwtOf(length);
    const reason = new RegExp(`has ${token.length} characters, and the limit is 16384.*fewer groups`);
    expect(await outcomes(token)).toEqual(Array(7).fill(expect.stringMatching(reason)));
    expect((await secure.http('POST /v1/access/explain', { body: { token } })).body).toMatchObject({
      refusal: { reason: 'size', detail: expect.stringMatching(reason) },
    });
  },
);

test('every HTTP API names the limit of a token if the headers are too large to read', async () => {
  const reason = expect.stringContaining('the access token exceeds the limit of 16384 characters');
  expect(await httpOutcomes(await jwtOf(100_000))).toEqual(Array(4).fill(reason));
});
