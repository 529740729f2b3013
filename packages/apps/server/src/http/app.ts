import { maxHeaderSize, type IncomingMessage } from 'node:http';
import { headerLimitMessage, makeServer, refuseUnreadable, Pipelines, type ServerTls } from '@skerry/sockets';
import fastify, { type FastifyError, type FastifyInstance, type FastifyReply, type FastifyRequest } from 'fastify';
import type { Logger } from 'pino';
import { defaultClientLimits, type Caller } from '@skerry/node';
import { retryAfter, setCaller, tokenOf } from './callers.ts';
import { Origins, foreignOriginMessage, type OriginKind } from '../network/origins.ts';
import { originForm, pathOf } from '../network/request-path.ts';
import { AllowedMethods } from './methods.ts';
import { HttpError, regionHeader } from './problem.ts';

/** The response headers that cross-origin pages may read. */
const exposedHeaders =
  'Allow, ETag, Location, Skerry-Behind, Skerry-Expires-At-Ms, Skerry-Idempotency, Skerry-Region, Skerry-Session, Skerry-Staleness-Ms, Skerry-Writes-Lost';
const preflightSecondsMax = '600';

export interface AppOptions {
  /** The region to report in every response. If null or absent, no region is reported. */
  readonly region?: string | null;
  /** A client that reads none of its waiting responses for this long is disconnected; see {@link Pipelines}. */
  readonly unreadMsMax?: number;
  /** The foreign origins whose pages may send requests. By default, there are none. */
  readonly origins?: Origins;
  /** Maps a token (null if the client sent none) to a caller. By default, every client has full access. */
  readonly callerOf?: ((token: string | null) => Caller) | undefined;
  /** By default, connections are unencrypted. */
  readonly tls?: ServerTls | null;
}

interface ErrorContext {
  readonly log: Logger;
  readonly onError: (error: HttpError) => void;
  readonly region: string | null;
  readonly methods: AllowedMethods;
}

/**
 * Creates a Fastify app that passes bodies as bytes and reports every error as `application/problem+json`. The admin
 * port uses it too. `onError` lets the caller count the expected errors. Unexpected errors are logged instead.
 */
export function makeApp(
  log: Logger,
  onError: (error: HttpError) => void,
  {
    region = null,
    unreadMsMax = defaultClientLimits.httpUnreadMs,
    origins = new Origins([]),
    tls = null,
    callerOf,
  }: AppOptions = {},
): FastifyInstance {
  const app: FastifyInstance = fastify({
    logger: false,
    serverFactory: (handler, { keepAliveTimeout = 0, requestTimeout = 0 }) =>
      Object.assign(makeServer(handler, tls), { keepAliveTimeout, requestTimeout }),
    exposeHeadRoutes: false,
    rewriteUrl: ({ url = '' }) => originForm(url),
    routerOptions: { maxParamLength: 16_384 },
    clientErrorHandler: (error, socket) => {
      const refusal = new HttpError('BAD_REQUEST', unreadableDetail(error));
      if (!socket.writableEnded) onError(refusal);
      if (error.code === 'ECONNRESET') socket.destroy();
      else refuseUnreadable(socket, () => rawResponse(refusal, region));
    },
    frameworkErrors: (error, _request, reply) => {
      void sendProblem(reply as FastifyReply, error, problems);
    },
  });
  const problems: ErrorContext = { log, onError, region, methods: new AllowedMethods(app) };
  const pipelines = new Pipelines({ unreadMsMax, onCutOff: () => onError(new HttpError('SLOW_CONSUMER', '')) });
  app.addHook('onRequest', async ({ raw }, reply) => pipelines.enter(raw.socket, reply.raw));
  app.addHook('onRequest', async (request, reply) => {
    if (region !== null) reply.header(regionHeader, region);
    // Callers need the current state, so intermediate caches must not store responses.
    reply.header('cache-control', 'no-store').header('x-content-type-options', 'nosniff');
    applyCors(reply, origins.classify(request.raw));
    // Respond before the body is parsed, because the body of an unrouted request does not matter.
    if (request.is404) return handleUnrouted(request, reply, problems.methods);
    const token = tokenOf(request.headers);
    requireSmallHeaders(request.raw, token);
    const caller = callerOf?.(token);
    // A JWT is verified asynchronously. Other tokens need no wait.
    const verification = request.routeOptions.config.isPublic === true ? null : caller?.authenticate?.();
    if (verification != null) {
      await verification;
      // Later hooks and routes release their resources on `close`, which has already fired.
      if (reply.raw.destroyed) throw new HttpError('CONNECTION_LOST', 'the client has disconnected');
    }
    if (caller !== undefined) requireAuthenticated(request, caller);
    requirePlainBody(request);
    return undefined;
  });
  app.removeAllContentTypeParsers();
  app.addContentTypeParser('*', { parseAs: 'buffer' }, (_request, body, done) => done(null, body));
  app.setErrorHandler((error, _request, reply) => sendProblem(reply, error as FastifyError, problems));
  return app;
}

/** The parser allows more than the limit, but that room is only for the access token. */
function requireSmallHeaders({ url = '', rawHeaders }: IncomingMessage, token: string | null): void {
  const bytes = rawHeaders.reduce((sum, { length }) => sum + length, url.length);
  if (bytes - (token?.length ?? 0) > maxHeaderSize) throw new HttpError('BAD_REQUEST', headerLimitMessage);
}

/**
 * Attaches the caller to the request. Throws {@link HttpError} if it has no valid token, unless the route is public.
 */
function requireAuthenticated({ raw, routeOptions }: FastifyRequest, caller: Caller): void {
  const problem = routeOptions.config.isPublic === true ? null : caller.problem();
  setCaller(raw, caller);
  if (problem !== null) throw new HttpError(problem.code, problem.detail);
}

/**
 * Handles a request that matches no route. Responds to `OPTIONS` on a known path, and throws {@link HttpError}
 * otherwise.
 */
function handleUnrouted({ method, url }: FastifyRequest, reply: FastifyReply, methods: AllowedMethods): FastifyReply {
  const path = pathOf(url);
  const allowed = methods.at(path);
  if (allowed.length === 0) throw new HttpError('NOT_FOUND', path, { details: { route: path } });
  if (method !== 'OPTIONS') throw new HttpError('METHOD_NOT_ALLOWED', `${method} ${path}`);
  return answerPreflight(reply, allowed);
}

/**
 * Rejects partial and compressed bodies. Ignoring their headers would store a fragment or the compressed bytes as the
 * value.
 */
function requirePlainBody({ method, headers }: FastifyRequest): void {
  if (method !== 'PUT' && method !== 'POST' && method !== 'PATCH') return;
  const encoding = headers['content-encoding'] ?? '';
  // Some applications put the charset in this header, which does not mean compression.
  if (!/^(identity|utf-?8)?$/i.test(encoding.trim()))
    throw new HttpError(
      'UNSUPPORTED_MEDIA_TYPE',
      `Content-Encoding ${encoding} is not supported; send the body uncompressed`,
    );
  if (headers['content-range'] !== undefined)
    throw new HttpError('BAD_REQUEST', 'Content-Range is not supported; send the whole value');
}

/** Explains why Node's HTTP parser rejected a request. */
function unreadableDetail({ code }: NodeJS.ErrnoException): string {
  switch (code) {
    case 'HPE_HEADER_OVERFLOW':
      return headerLimitMessage;
    case 'HPE_CHUNK_EXTENSIONS_OVERFLOW':
      return 'the chunk extensions of the body are too large; send the body without them';
    case 'ERR_HTTP_REQUEST_TIMEOUT':
      return 'the request did not arrive completely in time; send it again';
    default:
      return 'malformed HTTP request';
  }
}

/** The response to a request that could not be parsed, so that Fastify has no reply object for it. */
function rawResponse(refusal: HttpError, region: string | null): string {
  const body = JSON.stringify(refusal.problemWithRegion(region));
  return (
    `HTTP/1.1 400 Bad Request\r\nContent-Type: application/problem+json\r\n` +
    (region === null ? '' : `${regionHeader}: ${region}\r\n`) +
    `Content-Length: ${Buffer.byteLength(body)}\r\nConnection: close\r\n\r\n${body}`
  );
}

function sendProblem(
  reply: FastifyReply,
  error: Error & { readonly code?: string },
  { log, onError, region, methods }: ErrorContext,
): FastifyReply {
  const known = error instanceof HttpError ? error : problemOfFastify(error, reply);
  // Some errors occur before the hook that sets this header.
  if (region !== null) reply.header(regionHeader, region);
  if (known === null) {
    log.error({ err: error }, 'unexpected error while handling an HTTP request');
    return sendJson(reply, 500, { type: 'about:blank', title: 'Internal error', status: 500 });
  }
  onError(known);
  if (known.problem.code === 'UNAUTHENTICATED') reply.header('www-authenticate', 'Bearer');
  reply.headers(retryAfter(reply.request.raw, known.problem.code));
  const problem = known.problemWithRegion(region);
  if (problem.code !== 'METHOD_NOT_ALLOWED') return sendJson(reply, problem.status, problem);
  const allowed = methods.at(pathOf(reply.request.url)).join(', ');
  const detail = allowed === '' ? problem.detail : `${problem.detail}; this path allows ${allowed}`;
  return sendJson(reply.header('allow', allowed), problem.status, { ...problem, detail });
}

function sendJson(reply: FastifyReply, status: number, problem: object): FastifyReply {
  // Send bytes, because Fastify would add a charset to text, and this media type has no such parameter.
  return reply
    .code(status)
    .type('application/problem+json')
    .send(Buffer.from(JSON.stringify(problem)));
}

function problemOfFastify(
  error: Error & { readonly code?: string; readonly statusCode?: number },
  { request }: FastifyReply,
): HttpError | null {
  switch (error.code) {
    case 'FST_ERR_CTP_BODY_TOO_LARGE': {
      const { bodyLimit, config } = request.routeOptions;
      const size = request.headers['content-length'];
      const sizeText = size === undefined ? 'is too large' : `has ${size} bytes`;
      const setting = config.limit ?? 'clientLimits.httpJsonBytesMax';
      const detail = `the body ${sizeText}, the limit is ${bodyLimit}; to allow more, raise ${setting} on the nodes`;
      return new HttpError('VALUE_TOO_LARGE', detail);
    }
    case 'FST_ERR_BAD_URL':
      return new HttpError('KEY_NOT_UTF8', 'the path is not percent-encoded UTF-8');
    case 'FST_ERR_CTP_INVALID_MEDIA_TYPE':
      return new HttpError('UNSUPPORTED_MEDIA_TYPE', error.message);
    default:
      return error.statusCode !== undefined && error.statusCode < 500
        ? new HttpError('BAD_REQUEST', error.message)
        : null;
  }
}

/**
 * Adds the CORS headers for an allowed origin. Throws {@link HttpError} for any other foreign origin, because its page
 * could write even without reading the response.
 */
function applyCors(reply: FastifyReply, originKind: OriginKind): void {
  const { origin } = reply.request.headers;
  reply.header('vary', 'Origin');
  if (originKind === 'foreign') throw new HttpError('BAD_REQUEST', foreignOriginMessage(reply.request));
  if (originKind !== 'listed' || origin === undefined) return;
  reply.header('access-control-allow-origin', origin).header('access-control-expose-headers', exposedHeaders);
}

/** Responds to a CORS preflight (`OPTIONS`) request. */
function answerPreflight(reply: FastifyReply, methods: readonly string[]): FastifyReply {
  const allow = methods.join(', ');
  reply.header('allow', allow);
  const requestedHeaders = reply.request.headers['access-control-request-headers'];
  if (reply.hasHeader('access-control-allow-origin')) {
    reply.header('access-control-allow-methods', allow).header('access-control-max-age', preflightSecondsMax);
    if (requestedHeaders !== undefined) reply.header('access-control-allow-headers', requestedHeaders);
  }
  return reply.code(204).send();
}
