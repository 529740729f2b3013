import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { LiveCertificates, nodeUri } from '@skerry/sockets';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../../../../../test/support/directories.mjs';
import { issue, makeAuthority, type CertificateAndKey } from '../../../cli/src/commands/certs/authority.ts';
import { introduce, startMeshNode, type TestNode } from '../testing/mesh-harness.ts';
import { until } from '../testing/until.ts';

const nodes: TestNode[] = [];
let folder = '';
let authority: CertificateAndKey;

beforeAll(async () => {
  folder = createTestDirectory('peer-tls');
  authority = await makeAuthority('test', 1);
});

afterEach(() => nodes.splice(0).forEach((node) => node.stop()));
afterAll(() => removeTestDirectory(folder));

function fileWith(name: string, text: string): string {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

async function certificatesFor(node: string, hosts: readonly string[]): Promise<LiveCertificates> {
  const uri = nodeUri({ cluster: 'test', region: 'region-1', node });
  const { cert, key } = await issue(authority, { name: node, hosts, uri, days: 1 });
  return LiveCertificates.open({
    ca: fileWith('ca.pem', authority.cert),
    cert: fileWith(`${node}.pem`, cert),
    key: fileWith(`${node}-key.pem`, key),
  });
}

const loopback = ['127.0.0.1'];

// `hosts` are the names in both certificates, or null without TLS. PORT is where the dialed node listens.
test.each([
  ['certificates contain only a URI', [], 'wss://127.0.0.1:PORT', null],
  ['certificates name another host', ['other.test'], 'wss://127.0.0.1:PORT', null],
  ['TLS was turned on, and the peer is not in the settings', loopback, 'ws://127.0.0.1:PORT', null],
  ['TLS was turned on with a new port', loopback, 'ws://127.0.0.1:1', 'wss://127.0.0.1:PORT'],
  ['TLS was turned off', null, 'wss://127.0.0.1:PORT', 'ws://127.0.0.1:PORT'],
  ['the stored address is outdated', null, 'ws://127.0.0.1:1', 'ws://127.0.0.1:PORT'],
  ['the configured address is outdated', loopback, 'wss://127.0.0.1:PORT', 'wss://127.0.0.1:1'],
])('nodes connect when %s', async (...[, hosts, stored, configured]) => {
  const b = await startMeshNode('b', { certificates: hosts && (await certificatesFor('b', hosts)) });
  const withPort = (url: string): string => url.replace('PORT', String(b.listener.port));
  const a = await startMeshNode('a', {
    certificates: hosts && (await certificatesFor('a', hosts)),
    contacts: configured === null ? [] : [{ node: b.node, peerUrl: withPort(configured) }],
  });
  nodes.push(a, b);
  introduce(a, { node: b.node, url: withPort(stored) });
  await until('a link', () => a.events.length > 0);
  expect(a.events).toEqual(['up b']);
});
