import { expect, test } from 'vitest';
import { parseKeySet } from './key-set-file.ts';

const key = { kty: 'OKP', crv: 'Ed25519', x: 'AAAA' };
const pem = (label: string): string => `-----BEGIN ${label}-----\nAAAA\n-----END ${label}-----\n`;

test.each([
  ['a PEM private key', pem('RSA PRIVATE KEY'), /^not valid JSON(?!.*AAAA).* line 1, column 2.*jwks_uri/],
  ['a private JWK', JSON.stringify({ ...key, d: 'AAAA' }), /a private or symmetric key/],
  ['a set with a private key', JSON.stringify({ keys: [key, { ...key, d: 'AAAA' }] }), /a private or symmetric key/],
  ['a single JWK', JSON.stringify(key), /a single key.*\{"keys": \[KEY\]\}/],
  ['a list of keys', JSON.stringify([key]), /a list.*\{"keys": LIST\}/],
  ['a discovery document', '{"jwks_uri":"https://a.io/keys"}', /discovery document.*https:\/\/a\.io\/keys/],
  ['certificates by key ID', JSON.stringify({ id: pem('CERTIFICATE') }), /PEM.*jwks_uri/],
  ['a login page', '\n<!DOCTYPE html><html></html>', /not valid JSON.* line 2, column 1.*jwks_uri/],
  ['an error response', '{"kind":"Status","code":403}', /no list "keys".*jwks_uri/],
  ['nothing', '\n', /not valid JSON.*jwks_uri/],
  ['broken JSON', '{"keys":[', /not valid JSON.*jwks_uri/],
])('a key file with %s is refused with the cause and the remedy', (_, text, message) => {
  expect(() => parseKeySet(text)).toThrow(message);
});

test.each(['', '\ufeff'])('a JWKS file that starts with %j is accepted', (prefix) => {
  expect(parseKeySet(prefix + JSON.stringify({ keys: [key] }))).toEqual({ keys: [key] });
});
