import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { connect } from '@skerry/client';
import { request } from '@skerry/sockets';
import { expect, onTestFinished, test } from 'vitest';
import { filesOf } from '../../../packages/apps/cli/src/commands/certs/files.ts';
import { makeCertificates } from '../../../packages/apps/cli/src/commands/certs/folder.ts';
import { loadConfig } from '../../../packages/apps/server/src/config/config.ts';
import { TestRegion } from '../../../packages/apps/server/src/testing/region.ts';
import { until } from '../../../packages/apps/server/src/testing/until.ts';
import { temporaryDirectory } from '../../support/harness/cleanup.ts';
import { startRegion } from '../../support/harness/in-process.ts';
import { inProcessSettings, nodeSettings } from '../../support/harness/settings.ts';

const bootstrapToken = 'a-token-for-this-test-only-0123456789';

test('an exposed node starts only with a source of access rules, and a reload does not open it', async () => {
  const folder = temporaryDirectory();
  const nodes = [{ cluster: 'test', region: 'region-1', node: 'a', hosts: ['127.0.0.1'] }];
  await makeCertificates({ folder, nodes, clients: [], days: 30 });
  const { ca, cert, key } = filesOf(folder, 'a');
  const region = await TestRegion.plan(['a']);
  onTestFinished(() => region.stop());
  const [client, peer, admin] = region.node('a').ports.map((port) => `127.0.0.1:${port}`);
  const exposed = {
    bootstrap: ['a'],
    host: '0.0.0.0',
    tlsCa: ca,
    tlsCert: cert,
    tlsKey: key,
    advertiseClientUrl: `wss://${client}`,
    advertisePeerUrl: `wss://${peer}`,
    advertiseAdminUrl: `https://${admin}`,
  };
  const tls = { ca: readFileSync(ca, 'utf8') };
  const statusOf = async (url: string, options = {}): Promise<number> =>
    (await request(`https://${url}`, { tls, ...options })).status;
  const expectClosed = async (): Promise<void> => {
    await until('the node is ready', async () => (await statusOf(`${admin}/readyz`)) === 200);
    const write = await statusOf(`${client}/v1/kv/k`, { method: 'PUT', body: 'v' });
    expect([write, await statusOf(`${admin}/admin/backup`)]).toEqual([401, 401]);
  };

  await expect(region.startNode('a', exposed)).rejects.toThrow(/access control is off.*--insecure/);

  const server = await region.startNode('a', { ...exposed, bootstrapToken }, 'newRegion');
  const file = { ...inProcessSettings, ...nodeSettings(region.node('a'), []), region: 'region-1', ...exposed };
  await server.reload(async () => loadConfig({ file }));
  await expectClosed();

  await server.reload(async () => loadConfig({ file: { ...file, bootstrapToken } }));
  const role = `${client}/v1/access/roles/reader`;
  const body = JSON.stringify({ rules: [{ prefix: '', allow: ['read'] }] });
  const headers = { 'content-type': 'application/json' };
  expect(await statusOf(role, { method: 'PUT', headers, body, accessToken: bootstrapToken })).toBe(200);
  expect(await statusOf(role, { method: 'DELETE', accessToken: bootstrapToken })).toBe(200);
  // The client also accepts its PEM files as bytes.
  const files = { ca: readFileSync(ca), cert: readFileSync(cert), key: readFileSync(key) };
  await (await connect({ endpoints: [`wss://${client}`], tls: files, accessToken: bootstrapToken })).close();
  await server.stop();

  await region.startNode('a', exposed);
  await expectClosed();
});

test('a node without TLS relays a token only if nothing shows that it arrived by HTTPS (I17)', async () => {
  const received: (string | undefined)[] = [];
  const recorder = createServer(({ headers }, response) => {
    received.push(headers.authorization);
    response.writeHead(503).end();
  });
  await once(recorder.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void recorder.close());
  const address = `127.0.0.1:${(recorder.address() as AddressInfo).port}`;
  const own = {
    b: { advertiseClientUrl: `ws://${address}`, advertiseAdminUrl: `http://${address}` },
    proxied: { tlsProxy: true },
    trusting: { tlsProxy: true, allowPlaintext: true },
  };
  const region = await startRegion(['a', 'b', 'proxied', 'trusting'], { bootstrapToken }, own);
  const relay = async (node: string, headers = {}): Promise<string> => {
    const url = `${region.node(node).server?.adminUrl}/nodes/region-1/b/status`;
    return (await request(url, { headers, accessToken: bootstrapToken })).text();
  };
  for (const node of ['a', 'trusting'])
    await until(`${node} relays to b`, async () => (await relay(node)).includes('returned HTTP 503'));
  expect(received).toContain(`Bearer ${bootstrapToken}`);

  const count = received.length;
  const signs = [{ 'x-forwarded-proto': 'https' }, { forwarded: 'for=a;proto=https' }, { referer: 'https://a/' }];
  for (const headers of signs) expect(await relay('a', headers)).toContain('--allow-plaintext');
  await until('the node behind a proxy skips b', async () => (await relay('proxied')).includes('--allow-plaintext'));
  expect(received).toHaveLength(count);
});
