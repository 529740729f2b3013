import { randomBytes } from 'node:crypto';
import { clientId, utf8Decode, utf8Encode } from '@skerry/base';
import { isWrite, type Answer, type RequestMessage, type WriteId } from '@skerry/protocol';
import type { RunningServer } from '../server.ts';
import type { KeyServer } from './key-server.ts';
import { TestRegion } from './region.ts';
import { TestClient } from './test-client.ts';
import { until } from './until.ts';

type Operation = RequestMessage['operation'];

export const bootstrapToken = 'the-bootstrap-token-of-a-test';

export function setOf(key: string, value: string, lease?: string): Operation {
  return { kind: 'set', key, value: utf8Encode(value), consistent: true, ...(lease === undefined ? {} : { lease }) };
}

/** An error's code, or the kind of any other response. */
export function outcomeOf(answer: Answer): string {
  return answer.kind === 'error' ? answer.code : answer.kind;
}

/** A WebSocket connection with a token, and a session of its own. */
export class TokenClient {
  readonly client = clientId(Date.now().toString(16).padStart(12, '0') + randomBytes(10).toString('hex'));
  readonly socket: TestClient;
  /** The last request ID, which is also the sequence number of a write. */
  last = 0;

  constructor(socket: TestClient) {
    this.socket = socket;
  }

  /** Sends a request, and resolves with its first response. */
  async ask(operation: Operation, named: Partial<WriteId> = {}): Promise<Answer> {
    const requestId = ++this.last;
    const id = { client: this.client, sequence: requestId, answeredBelow: 1, retry: false, ...named };
    this.socket.request(requestId, operation, isWrite(operation) ? id : undefined);
    const find = (): Answer | undefined => this.socket.of('answer').find((one) => one.requestId === requestId)?.answer;
    await until(`an answer to ${operation.kind}`, () => find() !== undefined, 60_000);
    return find() as Answer;
  }

  /** The keys under a prefix, including those whose values have expired. */
  async storedKeys(prefix: string): Promise<string[]> {
    const query = { prefix, after: '', limit: 100, keysOnly: true, consistent: true };
    const answer = await this.ask({ kind: 'list', ...query, withExpired: true });
    if (answer.kind !== 'list') throw new Error(`could not list ${prefix}: ${outcomeOf(answer)}`);
    return answer.entries.map(({ key }) => key);
  }

  async value(key: string): Promise<string | null> {
    const answer = await this.ask({ kind: 'get', key, consistent: true });
    if (answer.kind !== 'key') throw new Error(`could not read ${key}: ${outcomeOf(answer)}`);
    return answer.value === null ? null : utf8Decode(answer.value);
  }
}

interface HttpOptions {
  readonly token?: string;
  /** A buffer holds JSON text, which is sent as it is. */
  readonly body?: object | undefined;
  readonly port?: 'client' | 'admin';
}

/** A real region with access control. */
export class SecureRegion {
  readonly region: TestRegion;

  constructor(region: TestRegion) {
    this.region = region;
  }

  static async start(names: readonly string[], options: Readonly<Record<string, unknown>>): Promise<SecureRegion> {
    const region = await TestRegion.start(names, { bootstrapToken, ...options });
    await region.readyUnsynchronized();
    return new SecureRegion(region);
  }

  get server(): RunningServer {
    return this.region.running()[0]?.server as RunningServer;
  }

  /** `request` is a method and a path. */
  fetch(request: string, { token = bootstrapToken, body, port = 'client' }: HttpOptions = {}): Promise<Response> {
    const [method = '', path = ''] = request.split(' ');
    const base = port === 'admin' ? this.server.adminUrl : this.server.clientUrl.replace('ws:', 'http:');
    const headers = { authorization: `Bearer ${token}`, connection: 'close' };
    if (body === undefined) return fetch(base + path, { method, headers });
    const json = { ...headers, 'content-type': `application/${method === 'PATCH' ? 'merge-patch+' : ''}json` };
    return fetch(base + path, {
      method,
      headers: json,
      body: Buffer.isBuffer(body) ? body.toString() : JSON.stringify(body),
    });
  }

  async http(request: string, options: HttpOptions = {}): Promise<{ status: number; body: Record<string, unknown> }> {
    const response = await this.fetch(request, options);
    return { status: response.status, body: (await response.json()) as Record<string, unknown> };
  }

  /** Creates a role and a token, both called `name`, and waits until every node knows them. */
  async token(name: string, rules: readonly object[]): Promise<string> {
    await this.http(`PUT /v1/access/roles/${name}`, { body: { rules } });
    const { body } = await this.http('POST /v1/access/tokens', { body: { name, roles: [name], endMs: null } });
    const token = String(body['token']);
    await this.#untilAccepted(token);
    return token;
  }

  /** Trusts the provider as `corp`, and grants its group `shop` the role `shop` with these rules, on every node. */
  async trust(provider: KeyServer, rules: readonly object[]): Promise<void> {
    await this.http('PUT /v1/access/roles/shop', { body: { rules } });
    await this.http('PUT /v1/access/issuers/corp', { body: { url: provider.url, audience: 'skerry' } });
    const body = { issuer: 'corp', claims: [{ name: 'groups', value: 'shop' }], roles: ['shop'] };
    await this.http('PUT /v1/access/bindings/shop', { body });
    await this.#untilAccepted(await provider.sign());
  }

  async #untilAccepted(token: string): Promise<void> {
    for (const { server } of this.region.running()) {
      const init = { headers: { authorization: `Bearer ${token}`, connection: 'close' } };
      await until('every node accepts the token', async () => (await fetch(`${server.adminUrl}/status`, init)).ok);
    }
  }

  async connect(token: string, server = this.server): Promise<TokenClient> {
    const headers = { authorization: `Bearer ${token}` };
    return new TokenClient(await TestClient.greeted(server.clientUrl, { headers }));
  }
}
