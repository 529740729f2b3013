import { unverifiedClaims } from '@skerry/base';
import { expect, test } from 'vitest';
import {
  authorizationParameters,
  loginScopes,
  namesIssuer,
  sendsSecretInHeader,
  standardResponse,
} from './login-providers.ts';
import { loginTokens, type ProviderTokens } from './login.ts';

const issuer = { name: 'corp', url: 'https://login.example.com', audience: 'skerry', clientId: 'cli' };
const google = { ...issuer, url: 'https://accounts.google.com' };
const standard = { issuer: issuer.url, scopes_supported: ['openid', 'offline_access'] };

test('a login requests the scopes that are configured for the issuer, or else the default scopes that the provider supports', () => {
  const metadata = { ...standard, scopes_supported: ['openid', 'email', 'phone'] };
  expect(loginScopes(issuer, metadata)).toEqual(['openid', 'email']);
  expect(loginScopes({ ...issuer, scopes: ['teams'] }, metadata)).toEqual(['openid', 'teams']);
});

test('a standard provider gets a prompt for consent only with offline_access', () => {
  expect(authorizationParameters(issuer, standard)).toEqual({ scope: 'openid offline_access', prompt: 'consent' });
  expect(authorizationParameters({ ...issuer, scopes: ['email'] }, standard)).toEqual({ scope: 'openid email' });
});

test.each([
  { cloud_instance_name: 'microsoftonline.us' },
  { tenant_region_scope: 'EU' },
  { claims_supported: ['sub', 'tid'] },
  { issuer: 'https://id.example.com/tfp/tenant/b2c_1_signin/v2.0/', scopes_supported: ['openid'] },
  { authorization_endpoint: 'https://id.example.com/tenant/oauth2/v2.0/authorize?p=b2c_1_signin' },
  { authorization_endpoint: 'https://login.partner.microsoftonline.cn/tenant/oauth2/authorize' },
  { authorization_endpoint: 'https://corp.ciamlogin.com/authorize' },
])('a provider with %j is Entra ID, and gets offline_access without a prompt', (members) => {
  expect(authorizationParameters(issuer, { ...standard, ...members })).toEqual({ scope: 'openid offline_access' });
});

test.each([google, { ...issuer, clientSecret: 's' }])(
  'Google at $url gets access_type instead of offline_access',
  (each) => {
    const metadata = { issuer: each.url, scopes_supported: ['openid', 'email'] };
    for (const scopes of [undefined, ['email', 'offline_access']])
      expect(authorizationParameters({ ...each, scopes }, metadata)).toEqual({
        scope: 'openid email',
        access_type: 'offline',
        prompt: 'consent',
      });
  },
);

test('the client secret is sent in the header only if the provider does not accept it in the body', () => {
  const lists = [[], ['client_secret_basic'], ['client_secret_basic', 'client_secret_post']];
  const inHeader = lists.map((list) =>
    sendsSecretInHeader({ ...standard, token_endpoint_auth_methods_supported: list }),
  );
  expect(inHeader).toEqual([false, true, false]);
});

test.each([
  [
    { verification_url: 'u', interval: '5' },
    { verification_uri: 'u', interval: 5 },
  ],
  [{ error_code: 'rate_limit_exceeded' }, { error: 'rate_limit_exceeded' }],
  [{ id_token: 'a.b.c' }, { access_token: 'none' }],
])('the provider response %j is normalized to contain %j', (given, expected) => {
  expect(JSON.parse(standardResponse(issuer, JSON.stringify(given)).body)).toMatchObject(expected);
});

test('only Google\'s "iss" claim may lack the URL scheme, and the node receives the ID token unchanged', () => {
  expect([namesIssuer('login.example.com', issuer.url), namesIssuer('accounts.google.com', issuer.url)]).toEqual([
    false,
    false,
  ]);
  const claims = { iss: 'accounts.google.com', aud: 'skerry', name: 'Zoë', exp: 1 };
  const token = `eyJ9.${Buffer.from(JSON.stringify(claims)).toString('base64url')}.x`;
  const sent = JSON.parse(standardResponse(google, JSON.stringify({ id_token: token })).body) as ProviderTokens;
  expect(unverifiedClaims(sent.id_token ?? '')).toEqual({ ...claims, iss: google.url });
  expect(loginTokens(google, sent, { nowMs: 0 }).token).toBe(token);
});
