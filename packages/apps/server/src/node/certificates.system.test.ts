import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { createTestDirectory, removeTestDirectory } from '../../../../../test/support/directories.mjs';
import { makeCertificates } from '../../../cli/src/commands/certs/folder.ts';
import { filesOf } from '../../../cli/src/commands/certs/files.ts';
import { type ConfigError, loadConfig, type ServerConfig } from '../config/config.ts';
import { startServer } from '../server.ts';
import { capturingLog } from '../../../node/src/testing/logs.ts';

const hosts = ['localhost', '127.0.0.1'];
let folder = '';

beforeAll(async () => {
  folder = createTestDirectory('certificates');
  const nodes = ['a', 'b'].map((node) => ({ cluster: 'test', region: 'north', node, hosts }));
  await makeCertificates({ folder, nodes, clients: ['ops'], days: 30 });
});

afterAll(() => removeTestDirectory(folder));

function configOf(name: string, change: object = {}): ServerConfig {
  const { ca: tlsCa, cert: tlsCert, key: tlsKey } = filesOf(folder, name);
  const ports = { clientPort: 0, peerPort: 0, adminPort: 0 };
  const place = { node: 'a', region: 'north', cluster: 'test', bootstrap: ['a'], dataFolder: join(folder, 'data') };
  return loadConfig({ file: { ...place, ...ports, tlsCa, tlsCert, tlsKey, ...change } });
}

describe('a node', () => {
  test.each([
    ['of another node', 'b', {}, /issued to b \(region north, cluster test\), but this node is a \(region north/],
    ['of a client', 'ops', {}, /is not a node certificate: create one with skerry certs create --node/],
    ['without its key', 'a', { tlsKey: 'nowhere.pem' }, /cannot read nowhere.pem: the file does not exist/],
  ])('does not start with the certificate %s, and changes nothing', async (_, name, change, why) => {
    const starting = startServer(configOf(name, change), { onFatal: () => {} }, { log: capturingLog([]) });
    await expect(starting).rejects.toThrow(why);
    await expect(starting).rejects.toMatchObject({ name: 'CertificateError' });
    expect(existsSync(join(folder, 'data'))).toBe(false);
  });

  test('advertises TLS addresses, and logs the expiry of its certificate', async () => {
    const said: string[] = [];
    const server = await startServer(
      configOf('a'),
      { onFatal: () => {}, order: 'newRegion' },
      { log: capturingLog(said) },
    );
    expect([server.clientUrl, server.peerUrl, server.adminUrl].map((url) => url.split(':')[0])).toEqual([
      'wss',
      'wss',
      'https',
    ]);
    expect(said.join('\n')).toContain('the node certificate');
    await server.kill();
  });
});

test('incomplete TLS settings and peer addresses without TLS are refused, and the error names the setting', () => {
  const peers = { peers: [{ node: 'b', peerUrl: 'ws://b:7111' }], regions: [{ region: 'south', urls: ['ws://c:1'] }] };
  const problems = (change: object): readonly string[] => {
    try {
      configOf('a', change);
    } catch (error) {
      return (error as ConfigError).problems;
    }
    return [];
  };
  expect(problems({ tlsKey: null })).toEqual(['tlsKey: is required: TLS needs tlsCa, tlsCert and tlsKey']);
  expect(problems(peers)).toEqual([
    'peers: ws://b:7111 is not a TLS address, but this node uses TLS: use wss://',
    'regions: ws://c:1 is not a TLS address, but this node uses TLS: use wss://',
  ]);
});
