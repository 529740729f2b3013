import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createSecureServer, type ServerOptions } from 'node:https';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import type { Configuration, Provider } from 'oidc-provider';
import type { Page } from 'playwright-core';
import { vi } from 'vitest';

export interface OidcProvider {
  readonly url: string;
  /** How long new ID tokens last. */
  tokenSeconds: number;
  /** `down`: it responds with 503. `hanging`: it does not respond. */
  state: 'up' | 'down' | 'hanging';
  readonly requests: string[];
  /** The grant types of the token requests that succeeded, and `revoked` for each revoked grant. */
  readonly grants: string[];
  readonly stop: () => void;
}

/** The package `oidc-provider` on loopback, with the public client `skerry`. Every user but `mallory` is in the group `shop`. */
export async function startProvider(consoleUrl: string, tls?: ServerOptions): Promise<OidcProvider> {
  const server = (tls === undefined ? createServer() : createSecureServer(tls)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const url = `http${tls === undefined ? '' : 's'}://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const started: OidcProvider = {
    url,
    tokenSeconds: 600,
    state: 'up',
    requests: [],
    grants: [],
    stop: () => server.close().closeAllConnections(),
  };
  // It warns about the version of Node and about its in-memory storage.
  for (const method of ['warn', 'info'] as const) vi.spyOn(console, method).mockImplementation(() => {});
  const { Provider } = await import('oidc-provider');
  const provider = new Provider(url, configuration(consoleUrl, started));
  provider.on('grant.success', (context) => started.grants.push(String(context.oidc.params?.['grant_type'])));
  provider.on('grant.revoked', () => started.grants.push('revoked'));
  const serve = provider.callback();
  server.on('request', (request: IncomingMessage, response: ServerResponse) => {
    started.requests.push(request.url ?? '');
    if (started.state === 'down') response.writeHead(503).end();
    if (started.state !== 'up') return;
    void (request.url?.startsWith('/interaction/') ? interact(provider, request, response) : serve(request, response));
  });
  return started;
}

/** The default pages load fonts from the internet, so all of them are replaced. */
function configuration(consoleUrl: string, started: OidcProvider): Configuration {
  const submit = '<button form="op.deviceInputForm">Continue</button>';
  return {
    clients: [
      {
        client_id: 'skerry',
        application_type: 'native',
        token_endpoint_auth_method: 'none',
        grant_types: ['authorization_code', 'refresh_token', 'urn:ietf:params:oauth:grant-type:device_code'],
        redirect_uris: ['http://127.0.0.1/callback', consoleUrl],
      },
    ],
    jwks: { keys: [generateKeyPairSync('rsa', { modulusLength: 2_048 }).privateKey.export({ format: 'jwk' })] },
    claims: { openid: ['sub'], email: ['email'], groups: ['groups'] },
    conformIdTokenClaims: false,
    clientBasedCORS: () => true,
    ttl: { IdToken: () => started.tokenSeconds },
    findAccount: (_, id) => ({
      accountId: id,
      claims: () => ({ sub: id, email: `${id}@example.com`, groups: id === 'mallory' ? [] : ['shop'] }),
    }),
    renderError: (context, details) => void (context.body = details),
    features: {
      devInteractions: { enabled: false },
      revocation: { enabled: true },
      deviceFlow: {
        enabled: true,
        userCodeInputSource: (context, form) => void (context.body = `<p>${form}${submit}`),
        userCodeConfirmSource: (context, form) =>
          void (context.body = `<p>${form}<button form="op.deviceConfirmForm">Confirm</button>`),
        successSource: (context) => void (context.body = '<p>The device is signed in'),
      },
    },
  };
}

async function interact(provider: Provider, request: IncomingMessage, response: ServerResponse): Promise<void> {
  if (request.method === 'GET') {
    response.setHeader('content-type', 'text/html');
    return void response.end('<form method="post"><label>User <input name="user"></label></form>');
  }
  const accountId = new URLSearchParams(await text(request)).get('user') ?? '';
  if (accountId === 'nobody')
    return provider.interactionFinished(request, response, { error: 'access_denied', error_description: 'declined' });
  const { params } = await provider.interactionDetails(request, response);
  const grant = new provider.Grant({ accountId, clientId: 'skerry' });
  grant.addOIDCScope(String(params['scope']));
  await provider.interactionFinished(request, response, {
    login: { accountId },
    consent: { grantId: await grant.save() },
  });
}

/** Completes the provider's form. The user `nobody` declines. */
export async function signInAs(page: Page, user: string): Promise<void> {
  await page.getByLabel('User', { exact: true }).fill(user);
  await page.keyboard.press('Enter');
}
