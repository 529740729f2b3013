import { once } from 'node:events';
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { WebSocketServer } from 'ws';
import { createTestDirectory, removeTestDirectory } from '../../../../../test/support/directories.mjs';
import { issue, makeAuthority, type CertificateAndKey } from '../../../../apps/cli/src/commands/certs/authority.ts';
import {
  dial,
  dialNode,
  listen,
  LiveCertificates,
  makeServer,
  nodeUri,
  problemWith,
  proofOfWebSocket,
  readCertificates,
  readNodeName,
  request,
  setProof,
  type CertificateFiles,
  type NodeName,
} from '../index.ts';

const host = '127.0.0.1';
const hosts = ['localhost', host];
const a: NodeName = { cluster: 'test', region: 'north', node: 'a' };
const b: NodeName = { cluster: 'test', region: 'north', node: 'b' };

let folder = '';
let authority: CertificateAndKey;
let foreign: CertificateAndKey;

beforeAll(async () => {
  folder = createTestDirectory('tls');
  authority = await makeAuthority('ours', 30);
  foreign = await makeAuthority('theirs', 30);
});

afterAll(() => removeTestDirectory(folder));

/** Files of a certificate for `name`. */
async function filesFor(
  name: NodeName | null,
  { by = authority, days = 10, as = `${name?.region}-${name?.node}` } = {},
): Promise<CertificateFiles> {
  const files = { ca: join(folder, 'ca.pem'), cert: join(folder, `${as}.pem`), key: join(folder, `${as}-key.pem`) };
  const issued = await issue(by, { name: as, hosts, uri: name === null ? null : nodeUri(name), days });
  writeFileSync(files.ca, authority.cert);
  writeFileSync(files.cert, issued.cert);
  writeFileSync(files.key, issued.key);
  return files;
}

describe('certificates', () => {
  test('identify their node, unless they are client certificates', async () => {
    expect(readCertificates(await filesFor(a)).name).toEqual(a);
    expect(readCertificates(await filesFor(null, { as: 'client' })).name).toBeNull();
  });

  test('that are unusable are rejected with the file name and the reason', async () => {
    const files = await filesFor(a);
    const other = await filesFor(b);
    expect(() => readCertificates({ ...files, key: other.key })).toThrow(
      /north-b-key.pem does not match the certificate in .*north-a.pem/,
    );
    expect(() => readCertificates({ ...files, key: files.cert })).toThrow(/contains no unencrypted PEM private key/);
    expect(() => readCertificates({ ...files, cert: join(folder, 'none') })).toThrow(/none: the file does not exist/);
    const old = await filesFor(a, { days: -1, as: 'old' });
    expect(() => readCertificates(old)).toThrow(/old.pem expired on 2\d{3}-\d\d-\d\d/);
    const strange = await filesFor(a, { by: foreign, as: 'strange' });
    expect(() => readCertificates(strange)).toThrow(/not signed by any CA in .*ca.pem/);
  });

  test('identify a node only if they have exactly one valid node URI outside quoted text', () => {
    expect(readNodeName(`DNS:a, URI:${nodeUri(a)}`)).toEqual(a);
    expect(readNodeName(`URI:${nodeUri(a)}, URI:${nodeUri(b)}`)).toBeNull();
    expect(readNodeName(`DNS:"x, URI:${nodeUri(a)}, y"`)).toBeNull();
    expect(readNodeName('URI:spiffe://skerry/cluster/c/region/r/node/n/more')).toBeNull();
  });
});

describe('a server with TLS', () => {
  test('reloads renewed certificates without a restart, and keeps existing connections open', async () => {
    const files = await filesFor(a, { as: 'live' });
    const next = await filesFor(a, { as: 'next', days: 20 });
    const certificates = await LiveCertificates.open(files);
    const server = makeServer((_, response) => response.end('here'), { certificates, callers: 'none' });
    const sockets = new WebSocketServer({ server });
    sockets.on('connection', (socket) => socket.on('message', (data) => socket.send(data)));
    const port = await listen(server, { host, port: 0 });
    const tls = { ca: authority.cert };
    const socket = dial(`wss://${host}:${port}`, { tls });
    await once(socket, 'open');

    const refused = new Promise<string>((resolve) => {
      const changed = new Promise((next) => {
        certificates.watch({ changed: next, refused: ({ message }) => resolve(message) });
      });
      void changed.then(() => renewed.resolve());
    });
    const renewed = withResolvers();
    // Use renames, because a half-written file would be rejected with a different message.
    renameSync(next.cert, files.cert);
    expect(await refused).toContain('does not match the certificate');
    expect(await (await request(`https://${host}:${port}`, { tls })).text()).toBe('here');
    const before = certificates.current.endMs;
    renameSync(next.key, files.key);
    await renewed.promise;
    expect(certificates.current.endMs).toBeGreaterThan(before);
    expect(await (await request(`https://${host}:${port}`, { tls })).text()).toBe('here');
    socket.send('still');
    const [echo] = (await once(socket, 'message')) as [Buffer];
    expect(echo.toString()).toBe('still');
    certificates.stop();
    socket.terminate();
    server.close();
    server.closeAllConnections();
  });

  test('explains the error to a plaintext client, and a TLS client explains a plaintext or untrusted server', async () => {
    const certificates = await LiveCertificates.open(await filesFor(a));
    const secure = makeServer((_, response) => response.end('here'), { certificates, callers: 'none' });
    const port = await listen(secure, { host, port: 0 });
    const plain = makeServer((_, response) => response.end('here'));
    const plainPort = await listen(plain, { host, port: 0 });
    const answer = await request(`http://${host}:${port}`);
    expect([answer.status, await answer.text()]).toEqual([400, 'this port requires TLS: use https:// or wss://\n']);
    await expect(request(`https://${host}:${plainPort}`)).rejects.toThrow(`${host}:${plainPort} does not use TLS`);
    await expect(request(`https://${host}:${port}`)).rejects.toThrow('an unknown certificate authority');
    secure.close();
    plain.close();
    secure.closeAllConnections();
    plain.closeAllConnections();
  });

  test('rejects clients without a trusted certificate when one is required', async () => {
    const certificates = await LiveCertificates.open(await filesFor(a));
    const server = makeServer((_, response) => response.end('here'), { certificates, callers: 'required' });
    const url = `https://${host}:${await listen(server, { host, port: 0 })}`;
    const { ca, cert, key } = readCertificates(await filesFor(null, { as: 'client' }));
    expect((await request(url, { tls: { ca, cert, key } })).status).toBe(200);
    await expect(request(url, { tls: { ca } })).rejects.toThrow('requires a trusted client certificate');
    const stranger = await issue(foreign, { name: 'client', hosts: [], uri: null, days: 1 });
    await expect(request(url, { tls: { ca, ...stranger } })).rejects.toThrow();
    server.close();
    server.closeAllConnections();
  });
});

test('nodes authenticate each other by their certificates, in both directions', async () => {
  const certificates = await LiveCertificates.open(await filesFor(a));
  const server = makeServer(() => {}, { certificates, callers: 'asked' });
  const sockets = new WebSocketServer({ noServer: true });
  server.on('upgrade', (incoming, socket, head) => {
    sockets.handleUpgrade(incoming, socket, head, (webSocket) => {
      setProof(webSocket, socket);
      sockets.emit('connection', webSocket);
    });
  });
  // A stored address may date from before TLS was enabled.
  const url = `ws://${host}:${await listen(server, { host, port: 0 })}`;
  const proofs = async (files: CertificateFiles, address = url) => {
    const taken = once(sockets, 'connection') as Promise<[Parameters<typeof proofOfWebSocket>[0]]>;
    const socket = dialNode(address, await LiveCertificates.open(files), {});
    await once(socket, 'open');
    const [accepted] = await taken;
    const both = { here: proofOfWebSocket(socket), there: proofOfWebSocket(accepted) };
    socket.terminate();
    return both;
  };
  const { here, there } = await proofs(await filesFor(b));
  expect([here, there]).toEqual([{ name: a }, { name: b }]);
  expect(there === null ? null : problemWith(there, b)).toBeNull();
  expect(there === null ? null : problemWith(there, a)).toBe(
    'the peer certificate is for b (region north, cluster test), but the peer claims to be a (region north, cluster test)',
  );
  expect((await proofs(await filesFor(b), url.replace('ws', 'http'))).here).toEqual({ name: a });
  const client = await proofs(await filesFor(null, { as: 'client' }));
  expect(client.there).toEqual({ problem: 'peer certificate "client" is not a node certificate' });
  // This node has a certificate from another CA, and trusts only that CA.
  const strange = await filesFor(b, { by: foreign, as: 'strange' });
  const ca = join(folder, 'foreign-ca.pem');
  writeFileSync(ca, foreign.cert);
  const foreigner = await proofs({ ...strange, ca });
  const why = 'is not trusted: it is not signed by a CA in tlsCa';
  expect(foreigner).toEqual({
    here: { problem: `peer certificate "north-a" ${why}` },
    there: { problem: `peer certificate "strange" ${why}` },
  });
  server.close();
  server.closeAllConnections();
});

function withResolvers(): { readonly promise: Promise<void>; readonly resolve: () => void } {
  let resolve = (): void => {};
  const promise = new Promise<void>((settle) => (resolve = settle));
  return { promise, resolve };
}
