import assert from 'node:assert/strict';
import type { Target } from './deployment.ts';

export interface HttpOptions {
  /** An object is sent as JSON. */
  readonly body?: string | object;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Sends `request`, a method and a path, on a connection of its own. */
export function send(base: string, request: string, { body, headers }: HttpOptions): Promise<Response> {
  const [method = '', path = ''] = request.split(' ');
  const isJson = typeof body === 'object';
  return fetch(base + path, {
    method,
    headers: { connection: 'close', ...(isJson && { 'content-type': 'application/json' }), ...headers },
    ...(body !== undefined && { body: isJson ? JSON.stringify(body) : body }),
  });
}

/** Calls the HTTP API, and rejects unless the status is 2xx. */
export async function http(target: Target, request: string, options: HttpOptions = {}): Promise<Response> {
  const headers = { authorization: `Bearer ${target.token}`, ...options.headers };
  const response = await send(target.clientUrl.replace('ws:', 'http:'), request, { ...options, headers });
  if (!response.ok) throw new Error(`${request} returned ${response.status}: ${await response.text()}`);
  return response;
}

export async function httpJson(
  target: Target,
  request: string,
  options: HttpOptions = {},
): Promise<Record<string, unknown>> {
  return (await (await http(target, request, options)).json()) as Record<string, unknown>;
}

/** A watch over server-sent events. */
export class EventStream {
  readonly #reader: ReadableStreamDefaultReader<string>;
  #text = '';

  private constructor(body: NonNullable<Response['body']>) {
    this.#reader = body.pipeThrough(new TextDecoderStream()).getReader();
  }

  /** Resumes after the event `lastId`, or starts with the current state. */
  static async open(target: Target, key: string, lastId: string | null = null): Promise<EventStream> {
    const { body } = await (lastId === null
      ? http(target, `GET /v1/watch?key=${key}&cursor=`)
      : http(target, `GET /v1/watch?key=${key}`, { headers: { 'last-event-id': lastId } }));
    assert.ok(body);
    return new EventStream(body);
  }

  get lastId(): string | null {
    return [...this.#text.matchAll(/^id: (.*)\n/gm)].at(-1)?.[1] ?? null;
  }

  async untilIncludes(text: string): Promise<void> {
    while (!this.#text.includes(text)) {
      const { done, value } = await this.#reader.read();
      if (done) throw new Error(`the event stream ended before ${text}: ${this.#text.slice(-300)}`);
      this.#text += value;
    }
  }

  close(): Promise<void> {
    return this.#reader.cancel();
  }
}

/** Uses the HTTP API under `prefix`, and leaves only a key with a TTL of one second there. */
export async function useHttp(target: Target, prefix: string): Promise<void> {
  const key = `${prefix}key`;
  const stream = await EventStream.open(target, key);
  await stream.untilIncludes('"reset":"last"');
  await httpJson(target, `PUT /v1/kv/${key}`, { body: 'watched' });
  await stream.untilIncludes('"value":"watched"');
  await stream.close();

  const retried = { body: { add: 1 }, headers: { 'idempotency-key': prefix } };
  const first = await httpJson(target, `POST /v1/counter/${prefix}counter`, retried);
  assert.deepEqual(await httpJson(target, `POST /v1/counter/${prefix}counter`, retried), first);
  await httpJson(target, `PUT /v1/kv/${prefix}local?consistent=false`, { body: 'value' });

  const { lease } = await httpJson(target, 'POST /v1/leases', { body: { key, ttlMs: 30_000 } });
  const leaseName = encodeURIComponent(String(lease));
  await httpJson(target, `PUT /v1/kv/${key}?lease=${leaseName}`, { body: 'leased' });
  await httpJson(target, `POST /v1/leases/${leaseName}/renew`);
  await httpJson(target, `DELETE /v1/leases/${leaseName}`);
  assert.equal((await httpJson(target, `GET /v1/kv/${key}`))['value'], null);

  await httpJson(target, `DELETE /v1/kv/${prefix}local`);
  await httpJson(target, `DELETE /v1/kv?prefix=${prefix}`);
  await httpJson(target, `PUT /v1/kv/${prefix}expiring?ttl=1s`, { body: 'value' });
}
