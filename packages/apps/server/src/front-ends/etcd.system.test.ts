import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../../../../../test/support/directories.mjs';
import { filesOf } from '../../../cli/src/commands/certs/files.ts';
import { makeCertificates } from '../../../cli/src/commands/certs/folder.ts';
import { GrpcClient } from '../../../../store/etcd/src/testing/grpc-client.ts';
import { base64 } from '../../../../store/etcd/src/testing/reflection.ts';
import { TestRegion } from '../testing/region.ts';
import { bootstrapToken, SecureRegion } from '../testing/secure-region.ts';
import { until } from '../testing/until.ts';

const value = base64('value');
const allow = ['read', 'write', 'watch'];

function untilServed(client: GrpcClient, headers = {}): Promise<void> {
  return until(
    'the front end serves',
    async () => (await client.call('Range', { key: value }, headers)).code === 0,
    60_000,
  );
}

describe('with access rules, the etcd front end', () => {
  let secure: SecureRegion;
  let client: GrpcClient;

  beforeAll(async () => {
    secure = await SecureRegion.start(['a'], { etcdPort: 0, auditPrefixes: ['audited/'] });
    client = new GrpcClient(secure.server.etcdUrl ?? '');
    await untilServed(client, { token: bootstrapToken });
  });
  afterAll(async () => {
    client.close();
    await secure.region.stop();
  });

  test('accepts an access token as the password, and records its name as the author of a write', async () => {
    const password = await secure.token('writer', [{ prefix: 'app/', allow }]);
    const { responses } = await client.call('Authenticate', { name: 'ignored', password });
    expect(responses).toMatchObject([{ token: password }]);
    expect(await client.call('Put', { key: base64('app/a'), value }, { token: password })).toMatchObject({ code: 0 });
    expect((await secure.http('GET /v1/history/app/a')).body).toMatchObject({ entries: [{ author: 'writer' }] });
  });

  test('cancels the watches of a revoked token, and refuses its next call on the same connection', async () => {
    const token = await secure.token('brief', [{ prefix: 'app/', allow }]);
    const watch = client.open('Watch', { token }).send({ create_request: { key: base64('app/b') } });
    await watch.received(1);
    await secure.http('DELETE /v1/access/tokens/brief');
    expect((await watch.received(2))[1]).toMatchObject({
      canceled: true,
      cancel_reason: expect.stringMatching(/invalid auth token/),
    });
    expect(await client.call('Range', { key: base64('app/b') }, { token })).toMatchObject({ code: 16 });
  });

  test("applies a token's rate limit without affecting other tokens", async () => {
    const rules = [{ prefix: 'app/', allow }];
    const token = await secure.token('slow', rules);
    await secure.http('PUT /v1/access/roles/slow', { body: { rules, limit: { requestsPerSecond: 1 } } });
    const burst = (given: string): Promise<string[]> =>
      Promise.all(
        Array.from(
          { length: 20 },
          async () => (await client.call('Range', { key: base64('app/a') }, { token: given })).message,
        ),
      );
    await until(
      'the limit applies',
      async () => (await burst(token)).includes('etcdserver: too many requests'),
      60_000,
    );
    expect(new Set(await burst(bootstrapToken))).toEqual(new Set(['']));
  });

  test('serves a token above its rate limit the calls that keep its leases and watches alive', async () => {
    const rules = [{ prefix: 'app/', allow }];
    const token = await secure.token('busy', rules);
    const key = base64('app/a');
    await client.call('LeaseGrant', { ID: 7, TTL: 600 }, { token });
    await secure.http('PUT /v1/access/roles/busy', { body: { rules, limit: { requestsPerSecond: 4 } } });
    await until('the limit applies', async () => (await client.call('Range', { key }, { token })).code === 8, 60_000);
    const repeat = <T>(run: () => Promise<T>): Promise<T[]> => Promise.all(Array.from({ length: 3 }, run));
    const logins = await repeat(() => client.call('Authenticate', { password: token }));
    expect(logins).toMatchObject([{ code: 0 }, { code: 0 }, { code: 0 }]);
    const renewals = client.open('LeaseKeepAlive', { token }).send({ ID: 404 }).send({ ID: 7 });
    expect(await renewals.received(2)).toMatchObject([{ ID: '404' }, { ID: '7', TTL: '600' }]);
    const watches = await repeat(() => client.open('Watch', { token }).send({ create_request: { key } }).received(1));
    expect(watches.flat().map(({ canceled }) => canceled)).toEqual([undefined, undefined, undefined]);
  });

  test('records reads, writes, watches and refusals under an audited prefix', async () => {
    const token = await secure.token('clerk', [{ prefix: 'audited/own/', allow }]);
    const keyOf = (name: string): { key: string } => ({ key: base64(`audited/${name}`) });
    await client.call('Put', keyOf('own/put'), { token });
    await client.call('Range', keyOf('own/read'), { token });
    await client.call('Txn', { success: [{ request_delete_range: keyOf('own/delete') }] }, { token });
    await client
      .open('Watch', { token })
      .send({ create_request: keyOf('own/watch') })
      .received(1);
    await client.call('Put', keyOf('other'), { token });
    const lines = secure.region.logLines.map(
      (line) => JSON.parse(line) as { audit?: true; who?: string; keys?: string[]; refused?: string },
    );
    const own = lines.filter(({ audit, who }) => audit === true && who?.startsWith('clerk'));
    expect(own.map(({ keys, refused }) => [keys, refused !== undefined])).toEqual([
      ...['put', 'read', 'delete', 'watch'].map((name) => [[`audited/own/${name}`], false]),
      [['audited/other'], true],
    ]);
  });
});

describe('with TLS and client certificates, the etcd front end', () => {
  let directory: string;
  let region: TestRegion;
  let url: string;
  let credentials: { ca: Buffer; cert: Buffer; key: Buffer };

  beforeAll(async () => {
    directory = createTestDirectory('etcd');
    const nodes = [{ cluster: 'test', region: 'region-1', node: 'a', hosts: ['127.0.0.1'] }];
    await makeCertificates({ folder: directory, nodes, clients: ['ops'], days: 30 });
    const { ca: tlsCa, cert: tlsCert, key: tlsKey } = filesOf(directory, 'a');
    const ops = filesOf(directory, 'ops');
    credentials = { ca: readFileSync(ops.ca), cert: readFileSync(ops.cert), key: readFileSync(ops.key) };
    region = await TestRegion.start(['a'], { etcdPort: 0, tlsCa, tlsCert, tlsKey, tlsClients: true });
    url = region.node('a').server?.etcdUrl ?? '';
  });
  afterAll(async () => {
    await region.stop();
    removeTestDirectory(directory);
  });

  function connect(...args: ConstructorParameters<typeof GrpcClient>): GrpcClient {
    const client = new GrpcClient(...args);
    onTestFinished(() => client.close());
    return client;
  }

  test('serves gRPC and HTTP/1.1, and says that authentication is not enabled', async () => {
    const client = connect(url, credentials);
    await untilServed(client);
    expect(await client.call('Put', { key: value, value })).toMatchObject({ code: 0 });
    expect((await client.call('MemberList', {})).responses).toMatchObject([
      { members: [{ name: 'a', clientURLs: [url] }] },
    ]);
    expect(await client.call('Authenticate', {})).toMatchObject({
      code: 9,
      message: 'etcdserver: authentication is not enabled',
    });
    const [response] = (await once(get(`${url}/health`, { ...credentials, agent: false }), 'response')) as [
      IncomingMessage,
    ];
    expect([response.httpVersion, await text(response)]).toEqual(['1.1', '{"health":"true","reason":""}']);
  });

  test('serves no client that lacks a certificate or TLS', async () => {
    const plain = url.replace('https:', 'http:');
    for (const address of [url, plain])
      expect(await connect(address, { ca: credentials.ca }).call('Status', {})).toMatchObject({
        code: -1,
        responses: [],
      });
    expect(await (await fetch(`${plain}/version`)).text()).toContain('requires TLS');
  });
});
