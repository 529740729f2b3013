import { expect, test } from 'vitest';
import { isProtectedUrl, loginTokens } from './login.ts';

const issuer = { name: 'corp', url: 'https://login.example.com', audience: 'skerry', clientId: 'cli' };
const jwt = (claims: object): string => `eyJ9.${Buffer.from(JSON.stringify(claims)).toString('base64url')}.x`;

test.each([
  ['https://login.example.com/realms/a', true],
  ['http://127.0.0.1:8080', true],
  ['http://[::1]/a', true],
  ['http://localhost', true],
  ['http://login.example.com', false],
  ['http://localhost.example.com', false],
  ['http://127.0.0.1.example.com', false],
  ['http://127.0.0.1@example.com', false],
  ['https://user:secret@example.com', false],
  ['file:///etc/passwd', false],
])('isProtectedUrl(%s) is %s', (url, expected) => {
  expect(isProtectedUrl(url)).toBe(expected);
});

test("a login uses the ID or access token that has Skerry's audience, and keeps the old refresh token if it gets no new one", () => {
  const [forCli, forSkerry] = [jwt({ aud: 'cli', exp: 3_600 }), jwt({ aud: ['other', 'skerry'], exp: 3_600 })];
  const now = { nowMs: 0, refreshToken: 'old' };
  const expected = { token: forSkerry, refreshToken: 'old', refreshAtMs: 3_300_000, expiresAtMs: 3_600_000 };
  expect(loginTokens(issuer, { id_token: forCli, access_token: forSkerry }, now)).toEqual(expected);
  expect(loginTokens(issuer, { id_token: forSkerry, access_token: 'opaque' }, now)).toEqual(expected);
  expect(() => loginTokens(issuer, { id_token: forCli, access_token: 'opaque' }, now)).toThrow('audience "skerry"');
});
