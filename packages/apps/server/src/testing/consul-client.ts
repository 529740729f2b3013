import { request, type CallerTls } from '@skerry/sockets';
import type { RunningServer } from '../server.ts';
import { until } from './until.ts';

export interface ConsulResponse {
  readonly status: number;
  readonly headers: Headers;
  readonly text: string;
  /** The value of `X-Consul-Index`. */
  readonly index: number;
}

interface CallOptions {
  readonly body?: string | object | undefined;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal;
}

/** Calls the Consul port of one node. */
export class ConsulClient {
  readonly #server: RunningServer;
  readonly #options: { readonly token?: string; readonly tls?: CallerTls };

  constructor(server: RunningServer, options: { readonly token?: string; readonly tls?: CallerTls } = {}) {
    this.#server = server;
    this.#options = options;
  }

  /** `line` is a method and a path. */
  async call(line: string, { body, headers = {}, signal }: CallOptions = {}): Promise<ConsulResponse> {
    const [method, path = ''] = line.split(' ') as ['GET', string?];
    const { token, tls } = this.#options;
    const response = await request(`${this.#server.consulUrl}${path}`, {
      method,
      tls,
      headers: { connection: 'close', ...(token === undefined ? {} : { 'x-consul-token': token }), ...headers },
      ...(body === undefined ? {} : { body: typeof body === 'string' ? body : JSON.stringify(body) }),
      ...(signal === undefined ? {} : { signal }),
    });
    const index = Number(response.headers.get('x-consul-index'));
    return { status: response.status, headers: response.headers, text: await response.text(), index };
  }

  /** The status and the body in one line. */
  async outcome(line: string, body?: string | object): Promise<string> {
    const { status, text } = await this.call(line, { body });
    return `${status} ${text}`;
  }

  async json(line: string, body?: string | object): Promise<unknown> {
    const { status, text } = await this.call(line, { body });
    if (status !== 200) throw new Error(`${line} failed: ${status} ${text}`);
    return JSON.parse(text);
  }

  async createSession(fields: object = {}): Promise<string> {
    return ((await this.json('PUT /v1/session/create', fields)) as { ID: string }).ID;
  }

  async untilServing(): Promise<void> {
    await until('the Consul port serves', async () => (await this.call('GET /v1/kv/?keys')).status === 200, 30_000);
  }

  /** Waits until exactly this many blocking queries on keys are open on the node. */
  async untilBlocking(count: number): Promise<void> {
    await until(`${count} queries block`, async () => (await this.gauge('front_end_watches')) === count, 30_000);
  }

  async gauge(name: string): Promise<number> {
    const { token: accessToken, tls } = this.#options;
    const response = await request(`${this.#server.adminUrl}/metrics`, {
      accessToken,
      tls,
      headers: { connection: 'close' },
    });
    return Number(new RegExp(`^skerry_${name}\\S* (\\d+)$`, 'm').exec(await response.text())?.[1]);
  }
}
