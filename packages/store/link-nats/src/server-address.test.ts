import { describe, expect, test } from 'vitest';
import { connectionTo, withoutCredentials } from './server-address.ts';

describe('the address of a NATS server', () => {
  test.each([
    ['nats://host:4222', { servers: 'host:4222' }],
    ['host:4222', { servers: 'host:4222' }],
    ['nats://[::1]:4222', { servers: '[::1]:4222' }],
    ['tls://host:4222', { servers: 'host:4222', tls: {} }],
    ['nats://secret@host:4222', { servers: 'host:4222', token: 'secret' }],
    ['tls://me:secret@host:4222', { servers: 'host:4222', tls: {}, user: 'me', pass: 'secret' }],
    ['nats://me:a:b:c@host:4222', { servers: 'host:4222', user: 'me', pass: 'a:b:c' }],
    ['nats://me:a@b/c@host:4222', { servers: 'host:4222', user: 'me', pass: 'a@b/c' }],
    ['nats://m%3Ae:a%3Ab%40c%2Fd%25e@host:4222', { servers: 'host:4222', user: 'm:e', pass: 'a:b@c/d%e' }],
    ['nats://me:100%@host:4222', { servers: 'host:4222', user: 'me', pass: '100%' }],
    ['nats://me:@host:4222', { servers: 'host:4222', user: 'me', pass: '' }],
  ])('%s is parsed into connection options', (server, options) => {
    const { tls, ...rest } = connectionTo(server);
    expect({ ...rest, ...(tls === undefined ? {} : { tls: {} }) }).toEqual(options);
  });

  test("uses the node's certificate and adds its CA to the default ones, only for tls://", () => {
    const tls = { ca: 'our authority', cert: 'our certificate', key: 'our key' };
    const { ca, ...shown } = connectionTo('tls://host:4222', tls).tls ?? {};
    expect(shown).toMatchObject({ cert: tls.cert, key: tls.key });
    expect(ca).toMatch(/^our authority\n-----BEGIN CERTIFICATE-----/);
    expect(connectionTo('nats://host:4222', tls).tls).toBeUndefined();
  });

  test('is displayed without its credentials', () => {
    expect(withoutCredentials('tls://me:a@b:c@host:4222')).toBe('tls://host:4222');
  });
});

test('the scheme tls requires TLS in any letter case', () => {
  expect(connectionTo('TLS://me:secret@host:4222').tls).toBeDefined();
});
