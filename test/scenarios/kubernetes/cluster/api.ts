import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';

export interface ApiObject {
  readonly metadata: {
    readonly name: string;
    readonly namespace: string;
    readonly uid: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly annotations?: Readonly<Record<string, string>>;
    readonly deletionTimestamp?: string;
    readonly deletionGracePeriodSeconds?: number;
  };
}

export interface Secret extends ApiObject {
  readonly data?: Readonly<Record<string, string>>;
}

export const apiAddress = '10.96.0.1';

/** A minimal client of the Kubernetes API, with an administrator's token. */
export class Api {
  readonly #agent: Agent;
  readonly #token: string;

  constructor(ca: string, token: string) {
    this.#agent = new Agent({ ca, keepAlive: true });
    this.#token = token;
  }

  /** Rejects unless the status is 2xx or one of `tolerated`, for which it resolves to null. */
  async send<T>(line: string, body?: object, tolerated: readonly number[] = []): Promise<T | null> {
    const response = await this.#open(line, body);
    const [status, content] = [response.statusCode ?? 0, await text(response)];
    if (tolerated.includes(status)) return null;
    if (status >= 300) throw new Error(`${line}: ${status} ${content}`);
    return JSON.parse(content) as T;
  }

  /** Null if the object does not exist. */
  get<T>(path: string): Promise<T | null> {
    return this.send(`GET ${path}`, undefined, [404]);
  }

  /** The current objects of a collection, by `NAMESPACE/NAME`. The map stays up to date. */
  async mirror<T extends ApiObject>(path: string, onChange: () => void = () => {}): Promise<ReadonlyMap<string, T>> {
    const objects = new Map<string, T>();
    const response = await this.#open(`GET ${path}?watch=1&resourceVersion=0&timeoutSeconds=7200`);
    if (response.statusCode !== 200) throw new Error(`cannot watch ${path}: ${await text(response)}`);
    createInterface(response).on('line', (line) => {
      const { type, object } = JSON.parse(line) as { type: string; object: T };
      if (type === 'ERROR') throw new Error(`the watch of ${path} failed: ${line}`);
      if (type === 'DELETED') objects.delete(keyOf(object));
      else objects.set(keyOf(object), object);
      onChange();
    });
    return objects;
  }

  async #open(line: string, body?: object): Promise<IncomingMessage> {
    const [method, path] = line.split(' ');
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
    const headers = { authorization: `Bearer ${this.#token}`, 'content-type': type };
    const content = body === undefined ? '' : JSON.stringify(body);
    const sent = request({ host: apiAddress, method, path, headers, agent: this.#agent });
    sent.setHeader('content-length', Buffer.byteLength(content)).end(content);
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    return response;
  }
}

export function keyOf({ metadata }: ApiObject): string {
  return `${metadata.namespace}/${metadata.name}`;
}

/** The path of a core object, such as `pods`. */
export function pathOf(
  kind: string,
  { namespace, name }: { readonly namespace: string; readonly name: string },
): string {
  return `/api/v1/namespaces/${namespace}/${kind}/${name}`;
}

export function decoded(secret: Secret | null, key: string): string {
  return Buffer.from(secret?.data?.[key] ?? '', 'base64').toString();
}
