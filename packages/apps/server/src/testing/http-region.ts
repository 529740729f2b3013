import { until } from './until.ts';
import { bootstrapToken, SecureRegion } from './secure-region.ts';

export interface CallOptions {
  /** The node to call. Defaults to the first one. */
  readonly at?: string;
  /** An object is sent as JSON. */
  readonly body?: object | string | undefined;
  readonly headers?: Readonly<Record<string, string>>;
  readonly token?: string;
}

export interface HttpResult {
  readonly status: number;
  readonly headers: Headers;
  readonly text: string;
  readonly body: Record<string, unknown>;
}

/** A real region with access control, as an HTTP caller sees it. */
export class HttpRegion {
  readonly secure: SecureRegion;

  private constructor(secure: SecureRegion) {
    this.secure = secure;
  }

  static async start(names: readonly string[], options: Readonly<Record<string, unknown>>): Promise<HttpRegion> {
    return new HttpRegion(await SecureRegion.start(names, options));
  }

  /** `request` is a method and a path. */
  async call(request: string, { at, body, headers, token = bootstrapToken }: CallOptions = {}): Promise<HttpResult> {
    const [method = '', path = ''] = request.split(' ');
    const server = at === undefined ? this.secure.server : this.secure.region.node(at).server;
    const json = typeof body === 'object' && { 'content-type': 'application/json' };
    const response = await fetch(`${server?.clientUrl.replace('ws:', 'http:')}${path}`, {
      method,
      headers: { authorization: `Bearer ${token}`, connection: 'close', ...json, ...headers },
      body: typeof body === 'object' ? JSON.stringify(body) : (body ?? null),
    });
    const text = await response.text();
    const parsed = JSON.parse(text === '' ? '{}' : text) as Record<string, unknown>;
    return { status: response.status, headers: response.headers, text, body: parsed };
  }

  /** A new cluster finalizes by itself, shortly after its start. */
  async untilFinalized(): Promise<void> {
    const state = async (): Promise<unknown> =>
      (await this.secure.http('GET /admin/upgrade', { port: 'admin' })).body['state'];
    await until('the cluster to be finalized', async () => (await state()) === 'finalized');
    await this.secure.region.ready();
  }

  stop(): Promise<void> {
    return this.secure.region.stop();
  }
}
