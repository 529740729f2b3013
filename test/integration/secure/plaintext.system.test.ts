import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect, createServer, type AddressInfo, type Server } from 'node:net';
import { join } from 'node:path';
import { createServer as createTlsServer } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { filesOf } from '../../../packages/apps/cli/src/commands/certs/files.ts';
import { makeCertificates } from '../../../packages/apps/cli/src/commands/certs/folder.ts';
import { TestRegion } from '../../../packages/apps/server/src/testing/region.ts';
import { until } from '../../../packages/apps/server/src/testing/until.ts';
import { killedAtEnd, temporaryDirectory } from '../../support/harness/cleanup.ts';
import { startAgent } from '../../support/harness/cli.ts';
import { endpointOf, skerry, startRegion } from '../../support/harness/in-process.ts';

const bootstrapToken = 'a-token-for-this-test-only-0123456789';

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

/** Opens a plaintext port that records what it receives, and returns the settings that advertise it. */
async function advertisedRecorder(received: string[]): Promise<Record<string, string>> {
  const port = await listen(
    createServer((socket) => {
      socket
        .on('error', () => {})
        .once('data', (bytes) => {
          received.push(bytes.toString());
          socket.destroy();
        });
    }),
  );
  return { advertiseClientUrl: `ws://127.0.0.1:${port}`, advertiseAdminUrl: `http://127.0.0.1:${port}` };
}

/** Creates the certificates of the nodes `a` and `b`, and the variables of a caller that trusts them. */
async function certificates(): Promise<{ folder: string; env: Record<string, string> }> {
  const folder = temporaryDirectory();
  const nodes = ['a', 'b'].map((node) => ({ cluster: 'test', region: 'region-1', node, hosts: ['127.0.0.1'] }));
  await makeCertificates({ folder, nodes, clients: [], days: 30 });
  return { folder, env: { SKERRY_TLS_CA: filesOf(folder, 'a').ca, SKERRY_ACCESS_TOKEN: bootstrapToken } };
}

function untilAnnounced(endpoint: string, env: Record<string, string>): Promise<void> {
  return until('all nodes have announced their addresses', async () => {
    const { out } = await skerry(endpoint, ['member', 'ls', '-o', 'json'], { env });
    return out.includes('adminUrl') && !/"adminUrl": ?""/.test(out);
  });
}

function countOf(text: string, part: string): number {
  return text.split(part).length - 1;
}

test('neither commands, the agent nor the relay of a TLS node follow an advertised plaintext address (I17)', async () => {
  const { folder, env } = await certificates();
  const received: string[] = [];
  const region = await TestRegion.plan(['a', 'b'], { cluster: 'test', bootstrapToken });
  onTestFinished(() => region.stop());
  const peers = region.nodes.map(({ name, ports }) => ({ node: name, peerUrl: `wss://127.0.0.1:${ports[1]}` }));
  const tlsOf = (name: string): object => {
    const { ca, cert, key } = filesOf(folder, name);
    return { tlsCa: ca, tlsCert: cert, tlsKey: key, peers: peers.filter(({ node }) => node !== name) };
  };
  await region.found({
    a: { ...tlsOf('a') },
    b: { ...tlsOf('b'), allowPlaintext: true, ...(await advertisedRecorder(received)) },
  });
  const [a, b] = ['a', 'b'].map((name) => endpointOf(region, name).replace('ws', 'wss')) as [string, string];
  await untilAnnounced(a, env);

  const status = await skerry(a, ['status'], { env });
  const upgrade = await skerry(a, ['upgrade', 'status'], { env });
  const flags = ['--endpoint', a, '--prefix', 'app/', '--dir', join(folder, 'app'), '--once'];
  const agent = killedAtEnd(startAgent(flags, { env }));
  await agent.ended;
  expect(received).toEqual([]);
  expect(status.out).toMatch(/^b +- +skipped ws:\/\/127.0.0.1:\d+, which does not use TLS/m);
  for (const output of [status.err, upgrade.err, agent.output]) expect(countOf(output, 'Skipping'), output).toBe(1);
  expect(countOf(region.logLines.join(), 'Skipping')).toBe(1);

  // With an endpoint for each node, commands reach the node whose addresses they skip.
  const complete = await skerry(`${a},${b}`, ['status'], { env });
  expect(complete.out).not.toContain('skipped');
  expect((await skerry(`${a},${b}`, ['check', 'convergence'], { env })).out).toContain('on 2 nodes');
  expect(received).toEqual([]);
});

test('behind a proxy that ends TLS, commands reach other nodes only through a node with allowPlaintext', async () => {
  const { folder, env } = await certificates();
  const region = await startRegion(['a', 'b'], { bootstrapToken }, { a: { allowPlaintext: true } });
  const { cert, key } = filesOf(folder, 'a');
  const proxyFor = async (name: string): Promise<string> => {
    const proxy = createTlsServer({ cert: readFileSync(cert), key: readFileSync(key) }, (socket) => {
      const upstream = connect(region.node(name).ports[0] ?? 0, '127.0.0.1').on('error', () => socket.destroy());
      socket
        .on('error', () => upstream.destroy())
        .pipe(upstream)
        .pipe(socket);
    });
    return `WSS://127.0.0.1:${await listen(proxy)}`;
  };
  const [endpoint, strict] = [await proxyFor('a'), await proxyFor('b')];
  for (const each of [endpoint, strict]) await untilAnnounced(each, env);
  expect((await skerry(strict, ['status'], { env })).out).toMatch(/^a +- +skipped ws:.*allowPlaintext/m);

  expect(await skerry(endpoint, ['set', 'k', 'v'], { env })).toMatchObject({ code: 0 });
  expect((await skerry(endpoint, ['backup', 'save', '-'], { env })).out).toContain('"key":"k"');
  const { out, err } = await skerry(endpoint, ['check', 'convergence'], { env });
  expect([out, countOf(err, 'Warning')]).toEqual(['equal: 1 key on 2 nodes of 1 region\n', 1]);

  for (const line of ['get k', 'access ls', 'check convergence', 'backup save --local -']) {
    const refused = await skerry(endpointOf(region, 'a'), line.split(' '), { env });
    expect([refused.code, refused.out, countOf(refused.err, '--allow-plaintext')], line).toEqual([1, '', 1]);
    const accepted = await skerry(endpointOf(region, 'a'), ['--allow-plaintext', ...line.split(' ')], { env });
    expect([accepted.code, countOf(accepted.err, 'does not use TLS')], line).toEqual([0, 0]);
  }
});
