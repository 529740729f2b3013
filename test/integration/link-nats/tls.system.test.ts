import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { filesOf } from '../../../packages/apps/cli/src/commands/certs/files.ts';
import { makeCertificates } from '../../../packages/apps/cli/src/commands/certs/folder.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { freePorts } from '../../support/ports.ts';
import { startLeafNodes } from './samples.ts';
import { hasHandshakeFirst, hasNatsServer, NatsServer, removeServers } from './nats-server.ts';
import { closeParties, Party, twoRegions, until } from './party.ts';

/** Certificates of two authorities that know nothing of each other, each as `skerry certs create` makes them. */
let folder = '';

beforeAll(async () => {
  folder = createTestDirectory('nats-tls');
  const hosts = { here: '127.0.0.1', named: 'localhost', elsewhere: 'nats.example' };
  const servers = Object.entries(hosts).map(([name, host]) => ({ name, hosts: [host] }));
  for (const name of ['ours', 'foreign'])
    await makeCertificates({ folder: join(folder, name), nodes: [], servers, clients: ['a'], days: 30 });
});

afterAll(() => removeTestDirectory(folder));

afterEach(async () => {
  await closeParties();
  await removeServers();
});

/** The certificates as a node has them. */
function certificates(authority: string, name = 'a'): () => { ca: string; cert: string; key: string } {
  const { ca, cert, key } = filesOf(join(folder, authority), name);
  const text = (file: string): string => readFileSync(file, 'utf8');
  return () => ({ ca: text(ca), cert: text(cert), key: text(key) });
}

/** A server that wants certificates of our authority, and shows that of `name`. */
async function server(authority: string, name: string, more = ''): Promise<string> {
  const { cert, key } = filesOf(join(folder, authority), name);
  const { ca } = filesOf(join(folder, 'ours'), name);
  const { port } = await NatsServer.start({
    config: `port: $NATS_PORT
      host: 127.0.0.1
      jetstream { store_dir: $NATS_STORE }
      tls { cert_file: "${cert}", key_file: "${key}", ca_file: "${ca}", verify: true, ${more} }`,
  });
  return `tls://127.0.0.1:${port}`;
}

/** What the log says of the first attempt. */
async function refusalOf(url: string, tls: () => ReturnType<ReturnType<typeof certificates>> | null): Promise<string> {
  const told: string[] = [];
  const log = { info: () => {}, warn: (fields: object) => void told.push(JSON.stringify(fields)) };
  const one = new Party('region-1', { servers: [url], tls, log });
  await until('it was tried', () => one.metric('connect_failures_total') > 1);
  expect(one.metric('connected')).toBe(0);
  return told.join('\n');
}

describe.skipIf(!hasNatsServer)('a link to NATS with TLS (skipped without nats-server)', () => {
  test('connects regions that present client certificates which the server trusts', async () => {
    const servers = [await server('ours', 'here')];
    const [one, two] = await twoRegions({ servers, tls: certificates('ours') });
    two.read(one, 1);
    one.publish(1);
    one.send(two, 'a frame');
    await until('both ways are open', () => two.lastEntry === 1 && two.texts.includes('a frame'));
  });

  test('rejects a server certificate with the wrong name or an unknown CA, and reports the reason', async () => {
    const tls = certificates('ours');
    expect(await refusalOf(await server('ours', 'elsewhere'), tls)).toContain('for nats.example, not for 127.0.0.1');
    // Node itself looks for "localhost" where an address is given.
    expect(await refusalOf(await server('ours', 'named'), tls)).toContain('for localhost, not for 127.0.0.1');
    const foreign = 'signed by an unknown certificate authority';
    expect(await refusalOf(await server('foreign', 'here'), tls)).toContain(foreign);
    expect(await refusalOf(await server('ours', 'here'), () => null)).toContain(foreign);
  });

  test('reports that the server rejected a client certificate from another CA', async () => {
    const tls = { ...certificates('foreign')(), ca: certificates('ours')().ca };
    expect(await refusalOf(await server('ours', 'here'), () => tls)).toContain(
      'trust the certificate of this node: check tlsCert',
    );
  });

  test('is rejected by the sample hub and leaf configurations if it lacks the password or a certificate', async () => {
    for (const { servers, tls } of (await startLeafNodes(['region-1', 'region-2'])).options) {
      const anonymous = new Party('region-1', { servers: servers.map((url) => url.replace(/\/\/.*@/, '//')), tls });
      const uncertified = new Party('region-1', { servers, tls: () => ({ ...tls(), cert: '', key: '' }) });
      const fails = ({ link }: Party, reason: string): boolean => link.error()?.includes(reason) === true;
      await until('the password is required', () => fails(anonymous, 'Authorization Violation'));
      await until('the certificate is required', () => fails(uncertified, 'certificate of this node'));
      expect([anonymous.metric('connects_total'), uncertified.metric('connects_total')]).toEqual([0, 0]);
    }
  });

  test('presents a renewed certificate on its next connection attempt', async () => {
    let tls = { ...certificates('foreign')(), ca: certificates('ours')().ca };
    const one = new Party('region-1', { servers: [await server('ours', 'here')], tls: () => tls });
    await until('it was refused', () => one.metric('connect_failures_total') > 0);
    tls = certificates('ours')();
    await until('it is in', () => one.metric('connected') === 1);
  });
});

describe.skipIf(!hasHandshakeFirst)('a server with handshake_first (skipped without nats-server 2.10)', () => {
  test('links regions without any further setting', async () => {
    const servers = [await server('ours', 'here', 'handshake_first: true')];
    const [one, two] = await twoRegions({ servers, tls: certificates('ours') });
    two.read(one, 1);
    one.publish(1);
    await until('the entry arrives', () => two.lastEntry === 1);
  });

  test('is rejected if its certificate has the wrong name, and the link falls back to a server that sends INFO first', async () => {
    const [port = 0] = await freePorts(1);
    const wrong = await server('ours', 'elsewhere', 'handshake_first: true, timeout: 0.5');
    const one = new Party('region-1', { servers: [wrong, `tls://127.0.0.1:${port}`], tls: certificates('ours') });
    await until('the name is refused', () => one.link.error()?.includes('for nats.example, not for') === true);
    const { ca, cert, key } = filesOf(join(folder, 'ours'), 'here');
    const tls = `tls { cert_file: "${cert}", key_file: "${key}", ca_file: "${ca}" }`;
    await NatsServer.start({ config: `listen: "127.0.0.1:${port}"\n${tls}`, port });
    await until('the link is connected', () => one.metric('connected') === 1);
    expect(one.link.error()).toBeNull();
  });
});

test('a link to a tls:// address sends no plaintext, even if the server offers no TLS', async () => {
  const heard: Buffer[] = [];
  const info = { server_id: 'x', version: '2.9.10', proto: 1, max_payload: 1_000_000, headers: true };
  const fake = createServer((socket) => {
    socket.on('error', () => {});
    socket.on('data', (data) => heard.push(data));
    socket.write(`INFO ${JSON.stringify(info)}\r\n`);
  });
  const [port = 0] = await freePorts(1);
  await new Promise<void>((resolve) => fake.listen(port, '127.0.0.1', resolve));
  const refused = await refusalOf(`tls://me:secret@127.0.0.1:${port}`, certificates('ours'));
  expect(refused).toContain("does not support 'tls'");
  expect(refused).not.toContain('secret');
  expect(Buffer.concat(heard).toString()).toBe('');
  fake.close();
});
