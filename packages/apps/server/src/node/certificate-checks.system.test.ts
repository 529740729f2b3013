import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { once } from 'node:events';
import { join } from 'node:path';
import { dialNode, nodeUri, proofOfWebSocket, request, type LiveCertificates } from '@skerry/sockets';
import { afterEach, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../../../../../test/support/directories.mjs';
import {
  foreignCertificate,
  type ForeignCertificate,
  type ForeignCertificateRequest,
} from '../../../cli/src/testing/foreign-certificates.ts';
import { certificatesOf, watchCertificateFiles } from './certificates.ts';
import { loadConfig, type ServerConfig } from '../config/config.ts';
import { startServer } from '../server.ts';
import { capturingLog } from '../../../node/src/testing/logs.ts';

const name = { cluster: 'test', region: 'north', node: 'a' };
const withPeer = { peers: [{ node: 'b', peerUrl: 'wss://127.0.0.1:1' }] };
const intermediateEndMs = Math.floor(Date.now() / 1_000) * 1_000 + 100 * 86_400_000;
let root: ForeignCertificate;
let intermediate: ForeignCertificate;
let folder = '';
let lines: string[] = [];

beforeAll(async () => {
  root = await foreignCertificate({ subject: 'CN=root' });
  intermediate = await foreignCertificate({ subject: 'CN=intermediate', by: root, untilMs: intermediateEndMs });
});

beforeEach(() => {
  folder = createTestDirectory('certificate-checks');
  mkdirSync(join(folder, 'tls'));
  lines = [];
});

afterEach(() => {
  vi.useRealTimers();
  removeTestDirectory(folder);
});

type Files = Partial<ForeignCertificateRequest> & {
  readonly trust?: 'root' | 'intermediate';
  readonly separator?: string;
};

/** Writes a node certificate that the intermediate signed, followed by the intermediate. Returns the private key. */
async function install({ trust = 'root', separator = '\n', ...order }: Files = {}): Promise<string> {
  const { cert, key } = await foreignCertificate({ subject: 'CN=a', by: intermediate, uri: nodeUri(name), ...order });
  writeFileSync(join(folder, 'tls/ca'), { root, intermediate }[trust].cert);
  writeFileSync(join(folder, 'tls/cert'), cert + separator + intermediate.cert);
  writeFileSync(join(folder, 'tls/key'), key);
  return key;
}

function configOf(settings: object = {}): ServerConfig {
  const [tlsCa, tlsCert, tlsKey] = ['ca', 'cert', 'key'].map((file) => join(folder, 'tls', file));
  const place = { dataFolder: join(folder, 'data'), clientPort: 0, peerPort: 0, adminPort: 0 };
  return loadConfig({ file: { ...name, ...place, bootstrap: ['a'], tlsCa, tlsCert, tlsKey, ...settings } });
}

/** The test calls `look` in place of the timer. */
async function load(settings: object = {}): Promise<LiveCertificates> {
  const certificates = (await certificatesOf(configOf(settings))) as LiveCertificates;
  watchCertificateFiles(certificates, configOf(settings), capturingLog(lines));
  certificates.stop();
  return certificates;
}

const unusable: [Files, RegExp, 'warns' | 'fails'][] = [
  [{ trust: 'intermediate' }, /does not lead to a root CA/, 'warns'],
  [{ usages: ['serverAuth'] }, /does not allow clientAuth/, 'warns'],
  [{ usages: ['clientAuth'] }, /does not allow serverAuth/, 'fails'],
  [{ algorithm: 'RSA-512' }, /a TLS handshake with the certificate in \S+ fails/, 'fails'],
];

describe.each(unusable)('certificates with %j', (files, reason, alone) => {
  test('prevent a node that has peers from starting', async () => {
    await install(files);
    await expect(load(withPeer)).rejects.toThrow(reason);
  });

  test(`are reported by a single node, which ${alone}`, async () => {
    await install(files);
    const outcome = await load().then(
      () => `warns: ${lines.join('')}`,
      (error: Error) => `fails: ${error.message}`,
    );
    expect(outcome.split(':')[0]).toBe(alone);
    expect(outcome).toMatch(reason);
  });

  test('do not replace working ones, and are logged once', async () => {
    const key = await install();
    const certificates = await load();
    await install(files);
    await certificates.look();
    await certificates.look();
    expect(certificates.current.key).toBe(key);
    expect(lines.filter((line) => reason.test(line))).toHaveLength(1);
  });
});

test('a renewed certificate that was rejected as not yet valid is loaded once it becomes valid, although its files are unchanged', async () => {
  await install();
  const certificates = await load();
  const key = await install();
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() - 3_600_000 });
  await certificates.look();
  expect(lines.at(-1)).toContain('is not valid until');
  vi.useRealTimers();
  await certificates.look();
  expect(certificates.current.key).toBe(key);
});

test('a certificate path that can no longer be read is logged, and does not stop the node', async () => {
  await install();
  const certificates = await load();
  renameSync(join(folder, 'tls'), join(folder, 'moved'));
  writeFileSync(join(folder, 'tls'), '');
  await certificates.look();
  expect(lines.at(-1)).toContain('ENOTDIR');
});

test('a node serves a renewed chain that has no subject and no newline between certificates, and reports its expiry', async () => {
  await install({ untilMs: intermediateEndMs - 1_000 });
  const server = await startServer(configOf(), { onFatal: () => {}, order: 'newRegion' }, { log: capturingLog(lines) });
  const tls = { ca: (await foreignCertificate({ subject: 'CN=unrelated' })).cert + root.cert };
  const expiryMs = async (): Promise<number> => {
    const text = await (await request(`${server.adminUrl}/metrics`, { tls })).text();
    return 1_000 * Number(/^skerry_certificate_expiry_timestamp_seconds\S* (\d+)$/m.exec(text)?.[1]);
  };
  try {
    await expect.poll(expiryMs, { timeout: 10_000 }).toBe(intermediateEndMs - 1_000);
    await install({ subject: '', separator: '' });
    await expect.poll(expiryMs, { timeout: 10_000 }).toBe(intermediateEndMs);
    const socket = dialNode(server.peerUrl, await load(), {});
    await once(socket, 'open');
    expect(proofOfWebSocket(socket)).toEqual({ name });
    socket.terminate();
  } finally {
    await server.kill();
  }
}, 30_000);
