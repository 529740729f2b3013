import { expect, test } from 'vitest';
import { loadConfig } from './config.ts';
import { plaintextWarnings } from './plaintext-warnings.ts';

const tls = { tlsCa: 'ca.pem', tlsCert: 'a.pem', tlsKey: 'a-key.pem' };

function warningsOf(settings: object): string[] {
  const file = { node: 'a', region: 'north', dataFolder: 'data', bootstrap: ['a'], ...settings };
  return plaintextWarnings(loadConfig({ file })).map(({ what }) => what);
}

test.each([
  ['advertiseClientUrl', 'ws://a:7110'],
  ['advertiseClientUrl', 'WS://a:7110'],
  ['advertisePeerUrl', 'ws://a:7111'],
  ['advertiseAdminUrl', 'http://a:7112'],
  ['advertiseEtcdUrl', 'Http://a:2379'],
])('only a node with TLS warns of %s %s', (field, url) => {
  expect(warningsOf({ ...tls, [field]: url })).toEqual([expect.stringContaining(`${url} (${field})`)]);
  expect(warningsOf({ ...tls, [field]: url.replace(':', 'S:') })).toEqual([]);
  expect(warningsOf({ [field]: url })).toEqual([]);
});

test.each(['nats://me:SECRET@broker', 'nats://SECRET@broker', 'NATS://me:SECRET@broker'])(
  'only a secure node warns of the secret in %s, without showing it',
  (server) => {
    const nats = { link: 'nats', natsServers: ['tls://me:SECRET@other', 'nats://open', server] };
    for (const security of [tls, { secure: true }])
      expect(warningsOf({ ...nats, ...security })).toEqual([expect.stringMatching(/ in nats:\/\/…@broker \(/i)]);
    expect(warningsOf(nats)).toEqual([]);
  },
);
