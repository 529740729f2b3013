import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { connect, type AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { connectClient } from '../../../packages/apps/cli/src/commands/dev/connect.ts';
import { until } from '../../../packages/apps/server/src/testing/until.ts';
import { temporaryDirectory } from '../../support/harness/cleanup.ts';
import { endpointOf, skerry, startRegion } from '../../support/harness/in-process.ts';

/** Serves the port under `/skerry`, and nothing else. */
async function proxyWithPath(port: number): Promise<string> {
  const inner = (url = ''): string | null => (url.startsWith('/skerry') ? url.slice('/skerry'.length) || '/' : null);
  const proxy = createServer((incoming, response) => {
    const { method, headers } = incoming;
    const path = inner(incoming.url);
    if (path === null) return void response.writeHead(404).end('{}');
    const sent = request({ host: '127.0.0.1', port, path, method, headers, agent: false }, (answer) => {
      answer.pipe(response.writeHead(answer.statusCode ?? 500, answer.headers));
    });
    incoming.pipe(sent.on('error', () => response.destroy()));
  });
  proxy.on('upgrade', ({ url, headers }, socket) => {
    const upstream = connect(port, '127.0.0.1').on('error', () => socket.destroy());
    const lines = Object.entries(headers).map(([name, value]) => `${name}: ${String(value)}\r\n`);
    upstream.write(`GET ${inner(url)} HTTP/1.1\r\n${lines.join('')}\r\n`);
    socket.on('error', () => upstream.destroy());
    socket.pipe(upstream).pipe(socket);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => proxy.close().closeAllConnections());
  return `ws://127.0.0.1:${(proxy.address() as AddressInfo).port}/skerry`;
}

async function untilAnnounced(endpoint: string, env = {}): Promise<void> {
  await until('all nodes have announced their addresses', async () => {
    const { out } = await skerry(endpoint, ['member', 'ls', '-o', 'json'], { env });
    return out.includes('adminUrl') && !/"adminUrl": ?""/.test(out);
  });
}

test('another cluster with the same names at the advertised addresses is never mistaken for the connected cluster', async () => {
  const twin = await startRegion(['b']);
  await twin.set('b', 'owner', 'twin');
  const advertiseAdminUrl = twin.node('b').server?.adminUrl;
  const advertiseClientUrl = endpointOf(twin, 'b');
  const region = await startRegion(['a', 'b'], {}, { b: { advertiseAdminUrl, advertiseClientUrl } });
  await region.set('a', 'owner', 'named');
  const [a, b] = [endpointOf(region, 'a'), endpointOf(region, 'b')];
  await untilAnnounced(a);
  await untilAnnounced(b);

  const backup = await skerry(b, ['backup', 'save', '-']);
  expect([backup.code, backup.out]).toEqual([0, expect.stringContaining('"value":"named"')]);
  expect((await skerry(a, ['status'])).out).toMatch(/^b +- +another server responds at .*its replica is/m);
  expect(await skerry(a, ['check', 'convergence', '--timeout', '1500'])).toMatchObject({
    code: 1,
    err: expect.stringContaining('not compared: b: another server responds'),
  });
  expect(await skerry(b, ['check', 'convergence'])).toMatchObject({ out: 'equal: 1 key on 2 nodes of 1 region\n' });
});

test('a command behind a tunnel does not move to the loopback address that its node advertises', async () => {
  const twin = await startRegion(['a']);
  const region = await startRegion(['a'], { advertiseClientUrl: endpointOf(twin, 'a') });
  const endpoint = endpointOf(region, 'a');
  await untilAnnounced(endpoint);
  const { signal } = new AbortController();
  const db = await connectClient([endpoint], signal);
  onTestFinished(() => db.close());
  await region.kill('a');
  await db.set('k', Buffer.from('v'), { consistent: true, blocking: false, timeoutMs: 500, signal }).catch(() => {});
  expect(await twin.get('a', 'k')).toBeNull();
});

test('commands reach every node through a proxy with a path, and only with a token', async () => {
  const bootstrapToken = 'a-token-for-this-test-only-0123456789';
  const env = { SKERRY_ACCESS_TOKEN: bootstrapToken };
  // Node a is reachable only through the proxy.
  const nowhere = { advertiseAdminUrl: 'http://127.0.0.1:1', advertiseClientUrl: 'ws://127.0.0.1:1' };
  const region = await startRegion(['a', 'b'], { bootstrapToken }, { a: nowhere });
  const endpoint = await proxyWithPath(region.node('a').ports[0] ?? 0);
  const run = (line: string): ReturnType<typeof skerry> => skerry(endpoint, line.split(' '), { env });
  await untilAnnounced(endpoint, env);
  expect(await run('access role set app --allow read:')).toMatchObject({ code: 0 });
  expect(await run('set k v')).toMatchObject({ code: 0 });
  expect((await run('status')).out).not.toMatch(/unreachable|HTTP/);
  expect((await run('backup save -')).out).toContain('"key":"k"');
  expect((await run('check convergence')).out).toBe('equal: 1 key on 2 nodes of 1 region\n');

  const token = (await run('access token create app --role app')).out.trim();
  const statusOf = async (path: string, bearer: string): Promise<number> => {
    const headers = { authorization: `Bearer ${bearer}` };
    return (await fetch(`${endpoint.replace('ws', 'http')}/nodes/region-1/${path}`, { headers })).status;
  };
  for (const node of ['a', 'b']) {
    await until('the node knows the token', async () => (await statusOf(`${node}/status`, token)) === 200);
    expect(await statusOf(`${node}/status`, 'wrong')).toBe(401);
    expect(await statusOf(`${node}/admin/backup`, token)).toBe(403);
    expect(await statusOf(`${node}/admin/backup`, bootstrapToken)).toBe(200);
    expect(await statusOf(`${node}/admin/regions/region-1/leased-keys`, token)).toBe(403);
    expect(await statusOf(`${node}/metrics`, bootstrapToken)).toBe(404);
  }
  expect(await statusOf('unknown/status', bootstrapToken)).toBe(404);
});

test('commands reject a cluster that --cluster or SKERRY_CLUSTER does not name, over WebSocket and HTTP', async () => {
  const region = await startRegion(['a'], { cluster: 'test' });
  const endpoint = endpointOf(region, 'a');
  await untilAnnounced(endpoint);
  for (const line of ['set k v', 'status', 'backup save -', 'upgrade status', 'schema ls', 'access ls', 'login']) {
    const refused = { code: 1, out: '', err: expect.stringMatching(/WRONG_CLUSTER.*is in cluster test/) };
    expect(
      await skerry(endpoint, ['--cluster', 'prod', ...line.split(' ')], { env: { HOME: temporaryDirectory() } }),
      line,
    ).toEqual(refused);
  }
  const env = { SKERRY_CLUSTER: 'prod' };
  expect((await skerry(endpoint, ['get', 'k'], { env })).err).toContain('WRONG_CLUSTER');
  expect((await skerry(endpoint, ['chaos', 'heal'], { env })).err).toContain('only on the dev cluster');
  expect((await skerry(endpoint, ['get', 'k', '--cluster', ''])).err).toContain('not a cluster name');
  expect(await region.get('a', 'k')).toBeNull();
  for (const line of ['set k v', 'schema ls'])
    expect(await skerry(endpoint, [...line.split(' '), '--cluster', 'test'], { env }), line).toMatchObject({ code: 0 });
  expect(region.logLines.join()).not.toContain('default cluster name');
});

test('a node warns of the default cluster name when it creates a region, but not when it restarts', async () => {
  const region = await startRegion(['a'], { cluster: 'skerry' });
  await region.kill('a');
  await region.startNode('a', { bootstrap: ['a'] });
  expect(region.logLines.filter((line) => line.includes('default cluster name'))).toHaveLength(1);
});
