import type { IncomingMessage, ServerResponse } from 'node:http';
import type { FrontEndCaller, FrontEndHost } from '@skerry/api';
import type { Reply } from './endpoint.ts';
import { ConsulError, errorOf, unsupported } from './errors.ts';
import { BlockingQueries, NodeCalls } from './node-calls.ts';
import { Responder } from './responder.ts';
import { refusalOf, routeOf, type Route } from './routes.ts';
import { cleanLocation, locationOf, parseTarget, type Target } from './target.ts';

const plainText = { 'Content-Type': 'text/plain; charset=utf-8' };

/** Takes an HTTP request through the origin check, routing and authentication to its endpoint. */
export class Handler {
  readonly #host: FrontEndHost;
  readonly #blocking: BlockingQueries;
  readonly #responder: Responder;

  constructor(host: FrontEndHost) {
    this.#host = host;
    this.#blocking = new BlockingQueries(() => host.limits().watchesMax);
    this.#responder = new Responder(() => host.limits());
  }

  async handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    response.setHeader('X-Content-Type-Options', 'nosniff');
    let isPretty = false;
    let reply: Reply;
    try {
      this.#checkOrigin(request, response);
      const target = parseTarget(request.url ?? '');
      isPretty = target.query.has('pretty');
      reply = await this.#route(request, response, target);
    } catch (error) {
      reply = this.#errorReply(error);
    }
    await this.#responder.send(response, reply, isPretty);
  }

  #checkOrigin(request: IncomingMessage, response: ServerResponse): void {
    const problem = this.#host.foreignOrigin(request);
    if (problem !== null) throw new ConsulError(400, `Bad request: ${problem}`);
    const { origin } = request.headers;
    response.setHeader('Vary', 'Origin');
    if (origin === undefined) return;
    response.setHeader('Access-Control-Allow-Origin', origin);
    response.setHeader('Access-Control-Expose-Headers', 'X-Consul-Index, X-Consul-KnownLeader, X-Consul-LastContact');
  }

  #route(request: IncomingMessage, response: ServerResponse, target: Target): Reply | Promise<Reply> {
    const { method = '' } = request;
    const { path, query, search } = target;
    const clean = cleanLocation(target);
    if (clean !== null) return redirect(method, clean);
    const route = routeOf(path);
    if (route === undefined && routeOf(`${path}/`) !== undefined)
      return redirect(method, locationOf(`${path}/`, search));
    if (route === undefined) throw refusalOf(path);
    const endpoint = route.methods.get(method);
    if (endpoint === undefined) return methodsReply(request, route);
    checkScope(request, query);
    const token = tokenOf(request, query);
    const caller = this.#host.callerOf(token);
    const serve = (): Reply | Promise<Reply> => {
      if (response.destroyed) throw new ConsulError(400, 'The client has disconnected');
      const node = this.#callsOf(caller, token);
      response.once('close', () => node.abandon());
      const body = (bytesMax: number, setting?: string): Promise<Uint8Array> => readBody(request, bytesMax, setting);
      return endpoint({ host: this.#host, node, rest: path.slice(route.path.length), query, body });
    };
    return caller.authenticate()?.then(serve) ?? serve();
  }

  /** Throws unless the caller is authenticated. */
  #callsOf(caller: FrontEndCaller, token: string | null): NodeCalls {
    const problem = caller.problem();
    const owner = this.#host.isAccessControlled() ? (caller.identity() ?? token ?? '') : '';
    if (problem === null) return new NodeCalls(caller, this.#blocking, owner);
    // A node that is starting does not know the tokens yet, and a client that gets 403 would not retry.
    const unavailable = this.#host.unavailable();
    if (unavailable !== null) throw errorOf({ code: 'NO_LEADER', detail: unavailable });
    throw errorOf(token === null ? { ...problem, code: 'FORBIDDEN' } : problem);
  }

  #errorReply(error: unknown): Reply {
    if (error instanceof ConsulError)
      return { status: error.status, headers: { ...plainText, ...error.headers }, body: error.message };
    this.#host.logError(error);
    return { status: 500, headers: plainText, body: 'Internal error; see the log of the node' };
  }
}

/** The order of precedence is Consul's. */
function tokenOf({ headers }: IncomingMessage, query: URLSearchParams): string | null {
  const bearer = /^Bearer +(.+)$/i.exec(headers.authorization ?? '')?.[1];
  return query.get('token') || String(headers['x-consul-token'] ?? '') || (bearer ?? null);
}

/** Ignoring a namespace would mix the keys of several tenants. */
function checkScope({ headers }: IncomingMessage, query: URLSearchParams): void {
  if (query.get('ns'))
    throw new ConsulError(
      400,
      'Bad request: Invalid query parameter: "ns" - Namespaces is a Consul Enterprise feature',
    );
  if (query.get('partition') || headers['x-consul-namespace'] || headers['x-consul-partition'])
    throw unsupported('namespaces or admin partitions');
}

function redirect(method: string, location: string): Reply {
  if (method !== 'GET') return { status: 301, headers: { Location: location } };
  const href = location.replaceAll(/[&<>"']/g, (character) =>
    character === '&' ? '&amp;' : `&#${character.charCodeAt(0)};`,
  );
  const headers = { Location: location, 'Content-Type': 'text/html; charset=utf-8' };
  return { status: 301, headers, body: `<a href="${href}">Moved Permanently</a>.\n\n` };
}

/** Responds to `OPTIONS`, which a browser sends as a preflight request, and to a method that the route lacks. */
function methodsReply({ method, headers }: IncomingMessage, route: Route): Reply {
  const Allow = ['OPTIONS', ...route.methods.keys()].join(',');
  if (method !== 'OPTIONS')
    return { status: 405, headers: { ...plainText, Allow }, body: `method ${method} not allowed` };
  if (headers.origin === undefined) return { headers: { Allow } };
  const requested = headers['access-control-request-headers'] ?? '';
  return { headers: { Allow, 'Access-Control-Allow-Methods': Allow, 'Access-Control-Allow-Headers': requested } };
}

function readBody(request: IncomingMessage, bytesMax: number, setting?: string): Promise<Uint8Array> {
  const tooLarge = (bytes: number): ConsulError => {
    const advice = setting === undefined ? '' : ` To allow more, raise ${setting}.`;
    return new ConsulError(413, `Request body(${bytes} bytes) too large, max size: ${bytesMax} bytes.${advice}`);
  };
  const declared = Number(request.headers['content-length'] ?? 0);
  if (declared > bytesMax) return Promise.reject(tooLarge(declared));
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let bytes = 0;
    const onData = (chunk: Buffer): void => {
      bytes += chunk.length;
      if (bytes <= bytesMax) return void chunks.push(chunk);
      // The stream keeps flowing, so the rest is discarded.
      request.off('data', onData);
      chunks.length = 0;
      reject(tooLarge(bytes));
    };
    request.on('data', onData).once('end', () => resolve(Buffer.concat(chunks)));
    request.once('error', () => reject(new ConsulError(400, 'The request body is incomplete')));
  });
}
