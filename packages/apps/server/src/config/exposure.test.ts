import { expect, test } from 'vitest';
import { loadConfig, type ServerConfig } from './config.ts';
import { accessControlProblem, alwaysRequiresToken, exposureWarning, peerHost } from './exposure.ts';

const tls = { tlsCa: 'ca.pem', tlsCert: 'a.pem', tlsKey: 'a-key.pem' };
const token = { bootstrapToken: 'a-token-to-begin-with' };
const host = '10.0.0.1';
const peers = [{ node: 'b', peerUrl: 'ws://10.0.0.2:7111' }];

function load(settings: object): ServerConfig {
  return loadConfig({ file: { node: 'a', region: 'north', dataFolder: 'data', bootstrap: ['a'], ...settings } });
}

test.each(['0.0.0.0', '::', '10.0.0.1', 'fd00::1', 'n1.example.com', '127.0.0.1.example.com', '0'])(
  'a node without TLS listens on %s only with insecure or tlsProxy',
  (address) => {
    const urls = { advertiseClientUrl: 'ws://a:1', advertisePeerUrl: 'ws://a:2', advertiseAdminUrl: 'http://a:3' };
    const exposed = { host: address, ...urls };
    for (const access of [{}, token, { secure: true }])
      expect(() => load({ ...exposed, ...access })).toThrow(/host: .* is not a loopback address.*--insecure/);
    expect(alwaysRequiresToken(load({ ...exposed, insecure: true }))).toBe(false);
    expect(alwaysRequiresToken(load({ ...exposed, tlsProxy: true }))).toBe(true);
  },
);

test.each(['127.0.0.1', 'localhost', '::1', '127.1.2.3'])('a node on %s needs neither TLS nor tokens', (address) => {
  const config = load({ host: address });
  expect(alwaysRequiresToken(config)).toBe(false);
  expect(accessControlProblem(config, { hasStoredRules: false })).toBeNull();
  expect(exposureWarning(config, { hasRules: false })).toBeNull();
});

test('an exposed node with TLS needs a source of access rules, and requires tokens whatever happens to that source', () => {
  const problemOf = (settings: object, hasStoredRules = false): string | null =>
    accessControlProblem(load({ host, ...tls, ...settings }), { hasStoredRules });
  expect(problemOf({})).toMatch(/access control is off.*--insecure/);
  expect(problemOf({ tlsClients: true })).not.toBeNull();
  const joins = { bootstrap: [], join: true, peers: [{ node: 'b', peerUrl: 'wss://b:7111' }] };
  for (const settings of [token, { secure: true }, joins, { insecure: true }]) expect(problemOf(settings)).toBeNull();
  expect(problemOf({}, true)).toBeNull();
  expect(alwaysRequiresToken(load({ host, ...tls }))).toBe(true);
});

test('secure and insecure exclude each other', () => {
  expect(() => load({ host, secure: true, insecure: true })).toThrow('insecure: cannot be combined with secure');
});

test('behind a proxy, the peer port stays on loopback unless other nodes need it, and the status then names it', () => {
  const [alone, member] = [load({ host, tlsProxy: true }), load({ host, tlsProxy: true, peers })];
  expect([peerHost(alone), exposureWarning(alone, { hasRules: true })]).toEqual(['127.0.0.1', null]);
  expect(peerHost(member)).toBe(host);
  expect(exposureWarning(member, { hasRules: true })).toContain('its peer port trusts every caller');
});

test('the status of an insecure node names what is off', () => {
  const [plain, encrypted] = [load({ host, insecure: true }), load({ host, insecure: true, ...tls })];
  expect(exposureWarning(plain, { hasRules: false })).toMatch(/10\.0\.0\.1, and access control is off.*; TLS is off/);
  expect(exposureWarning(encrypted, { hasRules: true })).toBeNull();
});

test.each([
  ['advertiseClientUrl', 'ws://a:7110'],
  ['advertiseClientUrl', 'WS://a:7110'],
  ['advertisePeerUrl', 'ws://a:7111'],
  ['advertiseAdminUrl', 'http://a:7112'],
  ['advertiseEtcdUrl', 'Http://a:2379'],
])('a node with TLS refuses %s %s without allowPlaintext', (field, url) => {
  expect(() => load({ ...tls, [field]: url })).toThrow(new RegExp(`${field}: ${url} .*--allow-plaintext`));
  expect(load({ ...tls, [field]: url, allowPlaintext: true })).toMatchObject({ [field]: url });
  expect(load({ [field]: url })).toMatchObject({ [field]: url });
});

test.each(['nats://me:SECRET@broker', 'nats://SECRET@127.0.0.1:4222', 'NATS://broker:4222'])(
  'a secured node refuses %s without allowPlaintext, and shows no password',
  (server) => {
    const natsServers = ['tls://me:SECRET@other', 'nats://127.0.0.1:4222', 'nats://[::1]:4222', server];
    const nats = { link: 'nats', natsServers };
    for (const security of [tls, { secure: true }, { tlsProxy: true }]) {
      expect(() => load({ ...nats, ...security })).toThrow(
        /^(?!.*SECRET)[^;]*natsServers: [^;]*--allow-plaintext[^;]*$/,
      );
      expect(load({ ...nats, ...security, allowPlaintext: true })).toMatchObject(nats);
    }
    expect(load(nats)).toMatchObject(nats);
  },
);
