import { expect, test } from 'vitest';
import { TestIssuers, TestKey } from '../../testing/test-issuers.ts';
import { issuerKey } from '../records.ts';
import { parseJwt, type Jwt } from './jwt.ts';

test.each([
  ['accounts.google.com', { issuer: 'corp' }],
  ['login.example.com', { reason: 'issuer' }],
])('a token whose iss is %s, without a scheme, gives %j', async (iss, expected) => {
  const [key, node] = [await TestKey.create('key'), new TestIssuers(new Map())];
  node.store(issuerKey('corp'), { url: `https://${iss}`, audience: 'skerry', jwks: { keys: [key.jwk] } });
  const token = await key.sign({ iss, aud: 'skerry', sub: 'alice', exp: Date.now() / 1_000 + 600 });
  expect(await node.issuers.verify(parseJwt(token) as Jwt)).toMatchObject(expected);
});
