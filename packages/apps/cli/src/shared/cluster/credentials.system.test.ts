import { once } from 'node:events';
import { copyFileSync, readFileSync, rmSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { createServer, type TLSSocket } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../../../../../../test/support/directories.mjs';
import { filesOf } from '../../commands/certs/files.ts';
import { makeCertificates } from '../../commands/certs/folder.ts';
import { connectClient } from '../../commands/dev/connect.ts';
import { readCredentials } from './credentials.ts';

test('a running command presents a replaced certificate on its next connection, and survives a missing file', async () => {
  const folder = createTestDirectory('credentials');
  onTestFinished(() => removeTestDirectory(folder));
  const nodes = [{ cluster: 'test', region: 'north', node: 'a', hosts: ['127.0.0.1'] }];
  await makeCertificates({ folder, nodes, clients: ['old', 'new'], days: 30 });
  const [node, old, renewed] = [filesOf(folder, 'a'), filesOf(folder, 'old'), filesOf(folder, 'new')];
  const pems = { ca: readFileSync(node.ca), cert: readFileSync(node.cert), key: readFileSync(node.key) };
  const server = createServer({ ...pems, requestCert: true }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const nextName = async (change: () => void): Promise<unknown> => {
    const [socket] = (await once(server, 'secureConnection')) as [TLSSocket];
    const name = socket.getPeerCertificate().subject.CN;
    change();
    socket.destroy();
    return name;
  };

  const stop = new AbortController();
  const credentials = readCredentials([{ tlsCa: old.ca, tlsCert: old.cert, tlsKey: old.key }]);
  const endpoint = `wss://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const connecting = connectClient([endpoint], stop.signal, credentials).catch(() => {});
  const names = [
    await nextName(() => {
      copyFileSync(renewed.cert, old.cert);
      copyFileSync(renewed.key, old.key);
    }),
    await nextName(() => rmSync(old.cert)),
    await nextName(() => stop.abort()),
  ];
  await connecting;
  expect(names).toEqual(['old', 'new', 'new']);
});
