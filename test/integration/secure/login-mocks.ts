import { createHash, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createSecureServer, type ServerOptions } from 'node:https';
import { connect, type AddressInfo, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';
import { TestKey } from '../../../packages/apps/node/src/testing/test-issuers.ts';

/** `broker` is a provider that passes `prompt` on to Entra ID. */
export type Vendor = 'entra' | 'google' | 'okta' | 'keycloak' | 'broker';
type Endpoint = 'discovery' | 'keys' | 'authorize' | 'device' | 'token';
/** `drop` closes the connection before the response, and `truncate` within its body. */
export type Fault = 'drop' | 'truncate' | number;
type Reply = readonly [status: number, body: object];

export const [tenantId, clientId, clientSecret] = ['7e57e57e-0000-4000-8000-000000000000', 'skerry', 'not-so-secret'];

const standardScopes = ['openid', 'profile', 'email', 'offline_access'];
const email = 'alice@example.com';
const vendors = {
  entra: {
    path: `/${tenantId}/v2.0`,
    authorize: `/${tenantId}/oauth2/v2.0/authorize`,
    metadata: { scopes_supported: standardScopes, cloud_instance_name: 'microsoftonline.com' },
    claims: { preferred_username: email, roles: ['skerry-admin'], tid: tenantId },
  },
  google: {
    path: '',
    authorize: '/o/oauth2/v2/auth',
    metadata: { scopes_supported: ['openid', 'email', 'profile'] },
    claims: { email, email_verified: true, hd: 'example.com' },
  },
  okta: {
    path: '/oauth2/default',
    authorize: '/oauth2/default/v1/authorize',
    metadata: { scopes_supported: standardScopes },
    claims: { email, groups: ['Everyone', 'platform'] },
  },
  keycloak: {
    path: '/realms/corp',
    authorize: '/realms/corp/protocol/openid-connect/auth',
    // The realm has the scope `groups`, but the client does not.
    metadata: { scopes_supported: [...standardScopes, 'groups'] },
    claims: { typ: 'ID', preferred_username: email, groups: ['/platform'] },
  },
  broker: { path: '', authorize: '/auth', metadata: { scopes_supported: standardScopes }, claims: { email } },
};

interface Grant {
  readonly request: URLSearchParams;
  readonly isOffline: boolean;
  /** How many more polls find the device login pending. */
  pending: number;
}

/** A provider on loopback with one public client and one user, who approves everything. Refresh tokens work once. */
export class MockProvider {
  url = '';
  port = 0;
  /** The next requests to an endpoint fail in these ways. */
  readonly faults: Partial<Record<Endpoint, Fault[]>> = {};
  /** Replaces members of the responses to a refresh. */
  refreshChanges: object = {};
  tokenSeconds = 600;
  /** If set, the only redirect URI that the client has registered. */
  redirectUri: string | null = null;
  /** The grant types of the token requests that succeeded. */
  readonly grants: string[] = [];
  readonly #vendor: Vendor;
  readonly #key: TestKey;
  /** By authorization code, device code or refresh token. */
  readonly #open = new Map<string, Grant>();

  private constructor(vendor: Vendor, key: TestKey) {
    this.#vendor = vendor;
    this.#key = key;
  }

  /** It runs until the test ends. With `secure`, it uses HTTPS and calls itself by that host name. */
  static async start(vendor: Vendor, secure?: ServerOptions & { readonly host: string }): Promise<MockProvider> {
    const mock = new MockProvider(vendor, await TestKey.create('key'));
    const server = (secure === undefined ? createServer() : createSecureServer(secure)).listen(0, '127.0.0.1');
    server.on('request', (request: IncomingMessage, response: ServerResponse) => void mock.#serve(request, response));
    onTestFinished(() => server.close().closeAllConnections());
    await once(server, 'listening');
    mock.port = (server.address() as AddressInfo).port;
    mock.url = `${secure === undefined ? 'http://127.0.0.1' : `https://${secure.host}`}:${mock.port}${vendors[vendor].path}`;
    return mock;
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { pathname, searchParams } = new URL(request.url ?? '', this.url);
    if (pathname === vendors[this.#vendor].authorize) return this.#authorize(searchParams, response);
    const endpoint = pathname.endsWith('/openid-configuration') ? 'discovery' : (pathname.slice(1) as Endpoint);
    const form = new URLSearchParams(await text(request));
    const headers = { 'content-type': 'application/json', 'access-control-allow-origin': '*' };
    const fault = this.faults[endpoint]?.shift();
    if (fault === 'drop') return void request.socket.destroy();
    if (fault === 'truncate') return void response.writeHead(200, headers).write('{"', () => request.socket.destroy());
    if (fault !== undefined) return void response.writeHead(fault).end('<h1>Try again later</h1>');
    const [status, body] = await this.#reply(endpoint, form);
    response.writeHead(status, headers).end(JSON.stringify(body));
  }

  async #reply(endpoint: Endpoint, form: URLSearchParams): Promise<Reply> {
    if (endpoint === 'keys') return [200, { keys: [this.#key.jwk] }];
    if (endpoint === 'device') return this.#device(form);
    if (endpoint === 'token') return this.#token(form);
    const { origin } = new URL(this.url);
    const { authorize, metadata } = vendors[this.#vendor];
    const endpoints = {
      authorization_endpoint: origin + authorize,
      device_authorization_endpoint: `${origin}/device`,
      token_endpoint: `${origin}/token`,
      jwks_uri: `${origin}/keys`,
    };
    return [200, { issuer: this.url, id_token_signing_alg_values_supported: ['ES256'], ...endpoints, ...metadata }];
  }

  #authorize(query: URLSearchParams, response: ServerResponse): void {
    const [vendor, hasPrompt] = [this.#vendor, query.get('prompt') === 'consent'];
    const redirect = new URL(query.get('redirect_uri') ?? '');
    // These pages do not return to the application.
    if (vendor === 'entra' && hasPrompt) return void response.writeHead(403).end('AADSTS90094: Need admin approval');
    if (this.redirectUri !== null && redirect.href !== this.redirectUri)
      return void response.writeHead(400).end('The redirect URI is not registered');
    const isOffline = vendor === 'google' ? query.get('access_type') === 'offline' && hasPrompt : asksOffline(query);
    const result =
      vendor === 'broker' && hasPrompt
        ? { error: 'access_denied', error_description: 'AADSTS90094: The grant requires admin permission.' }
        : (this.#refusal(query) ?? { code: this.#add({ request: query, isOffline, pending: 0 }) });
    redirect.search = new URLSearchParams({ ...result, state: query.get('state') ?? '' }).toString();
    response.writeHead(302, { location: redirect.href }).end();
  }

  #refusal(request: URLSearchParams): Record<string, string> | null {
    const allowed = standardScopes.filter((scope) => this.#vendor !== 'google' || scope !== 'offline_access');
    const scopes = request.get('scope')?.split(' ') ?? [];
    if (!scopes.every((scope) => allowed.includes(scope))) return { error: 'invalid_scope' };
    if (this.#vendor === 'keycloak' && request.get('code_challenge_method') !== 'S256')
      return { error: 'invalid_request', error_description: 'Missing parameter: code_challenge_method' };
    return null;
  }

  #device(form: URLSearchParams): Reply {
    const refusal = this.#refusal(form);
    if (refusal !== null) return [400, refusal];
    // Stricter than the documentation, which does not say what happens to these parameters.
    if (this.#vendor !== 'keycloak' && form.has('code_challenge')) return [400, { error: 'invalid_request' }];
    const isGoogle = this.#vendor === 'google';
    const code = this.#add({ request: form, isOffline: isGoogle || asksOffline(form), pending: 1 });
    const address = { [isGoogle ? 'verification_url' : 'verification_uri']: `${this.url}/activate` };
    return [200, { device_code: code, user_code: 'ABCD-EFGH', ...address, expires_in: 60, interval: 0.005 }];
  }

  async #token(form: URLSearchParams): Promise<Reply> {
    const isGoogle = this.#vendor === 'google';
    if (form.get('client_secret') !== (isGoogle ? clientSecret : null))
      return isGoogle
        ? [400, { error: 'invalid_request', error_description: 'client_secret is missing.' }]
        : [401, { error: 'invalid_client' }];
    const code = form.get('code') ?? form.get('device_code') ?? form.get('refresh_token') ?? '';
    const grant = this.#open.get(code);
    const verifier = form.get('code_verifier');
    const challenge = verifier && createHash('sha256').update(verifier).digest('base64url');
    if (grant === undefined || grant.request.get('code_challenge') !== challenge)
      return [400, { error: 'invalid_grant' }];
    if (grant.pending-- > 0) return [isGoogle ? 428 : 400, { error: 'authorization_pending' }];
    this.#open.delete(code);
    this.grants.push(form.get('grant_type')?.split(':').at(-1) ?? '');
    const iat = Math.floor(Date.now() / 1_000);
    const claims = { iss: this.url, aud: clientId, sub: 'alice', iat, exp: iat + this.tokenSeconds };
    const nonce = grant.request.get('nonce') ?? undefined;
    const tokens = {
      token_type: 'Bearer',
      access_token: 'opaque',
      id_token: await this.#key.sign({ ...claims, nonce, ...vendors[this.#vendor].claims }),
      ...(grant.isOffline && { refresh_token: this.#add({ ...grant, request: new URLSearchParams() }) }),
    };
    return [200, { ...tokens, ...(form.has('refresh_token') && this.refreshChanges) }];
  }

  #add(grant: Grant): string {
    const code = randomUUID();
    this.#open.set(code, grant);
    return code;
  }
}

function asksOffline(request: URLSearchParams): boolean {
  return request.get('scope')?.split(' ').includes('offline_access') === true;
}

export interface MockProxy {
  /** `127.0.0.1:PORT` */
  readonly address: string;
  /** The targets of all `CONNECT` requests. */
  readonly targets: string[];
  /** The connections that the clients have not closed. */
  readonly open: Set<Socket>;
  isHanging: boolean;
}

/** A proxy that requires these credentials, and connects every tunnel to one port on loopback. It runs until the test ends. */
export async function startProxy(port: number, credentials: string): Promise<MockProxy> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const proxy: MockProxy = { address, targets: [], open: new Set(), isHanging: false };
  server.on('connect', ({ url = '', headers }: IncomingMessage, socket: Socket) => {
    proxy.targets.push(url);
    proxy.open.add(socket);
    socket.on('error', () => {}).on('close', () => proxy.open.delete(socket));
    if (proxy.isHanging) return void socket.resume().on('end', () => socket.destroy());
    if (headers['proxy-authorization'] !== `Basic ${btoa(credentials)}`)
      return void socket.resume().end('HTTP/1.1 407 Proxy Authentication Required\r\n\r\n');
    const upstream = connect(port, '127.0.0.1').on('error', () => socket.destroy());
    socket.write('HTTP/1.1 200 Connection established\r\n\r\n');
    socket.pipe(upstream).pipe(socket);
  });
  onTestFinished(() => {
    server.close();
    for (const socket of proxy.open) socket.destroy();
  });
  return proxy;
}
