import type { LoginIssuer } from '@skerry/protocol';
import { expect, test } from 'vitest';
import { requireProtected } from './provider-requests.ts';

test('only a provider without TLS may name a plaintext address on loopback (I17)', () => {
  const tokenUrl = 'http://127.0.0.1:9000/token';
  const issuerAt = (url: string): LoginIssuer => ({ url }) as LoginIssuer;
  expect(requireProtected(tokenUrl, issuerAt('http://127.0.0.1:9000'))).toBe(tokenUrl);
  expect(() => requireProtected(tokenUrl, issuerAt('https://login.example.com'))).toThrow('must use HTTPS');
});
