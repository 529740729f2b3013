import {
  openApiDocument,
  parseReceipt,
  parseTicket,
  withLagKnown,
  type ErrorCode,
  type HttpRegionsResponse,
} from '@skerry/protocol';
import type { Answer, KeyAnswer } from '@skerry/replica';
import type { ServerTls } from '@skerry/sockets';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { Logger } from 'pino';
import { pollUntil, type NodeAccess, type ClientLimits } from '@skerry/node';
import { Origins } from '../network/origins.ts';
import { untilDrained } from '../runtime/drain.ts';
import { pathOf } from '../network/request-path.ts';
import { addAccessRoutes } from './access-routes.ts';
import { makeApp } from './app.ts';
import { HttpDispatcher, type HttpDispatcherOptions } from './dispatcher.ts';
import { conflictsBody, expectAnswer, keyAnswerOfTxn, keyBody, receiptBody, requireInTime, txnBody } from './bodies.ts';
import { DocumentRoutes } from './document-routes.ts';
import { addHistoryRoutes, type RollbackLimits } from './history-routes.ts';
import { addKeyRoutes } from './key-routes.ts';
import { addLeaseRoutes } from './lease-routes.ts';
import { sendLongList } from './long-list.ts';
import { pathRest, readParameters, timeoutMsOf } from './parameters.ts';
import { HttpError } from './problem.ts';
import { addRuleRoutes } from '../delivery/services/http/rule-routes.ts';
import { runTransaction } from './txn-route.ts';
import { addValueRoutes } from './value-routes.ts';
import { isRetryableStreamError, sendRetryEvent, WatchStreams } from './watch-route.ts';
import { SchemaRoutes } from '../delivery/services/http/schema-routes.ts';

export interface HttpApiOptions extends HttpDispatcherOptions {
  readonly version: string;
  /** By default, connections are unencrypted. */
  readonly tls?: ServerTls | null;
  readonly limits: ClientLimits;
  readonly valueBytesMax: number;
  /** A function, because these limits can be reloaded. */
  readonly rollbackLimits: () => RollbackLimits;
  /** The allowed browser origins. By default, only pages served from this machine may send requests. */
  readonly origins?: Origins;
  /** By default, every client has full access. */
  readonly access?: NodeAccess;
  readonly log: Logger;
  readonly countError: (code: HttpError['problem']['code']) => void;
}

const stopping = ['STOPPING', 'the node is starting or shutting down'] as const;
/** How long the `STOPPING` responses at the end of the drain period may take to reach their clients. */
const finalFlushMs = 250;

/** The HTTP API (docs/http.md), on the port where clients also connect by WebSocket. */
export class HttpApi {
  readonly app: FastifyInstance;
  readonly #region: string;
  readonly #countError: HttpApiOptions['countError'];
  readonly #dispatcher: HttpDispatcher;
  readonly #watches: WatchStreams;
  readonly #documents: DocumentRoutes;
  /** The number of requests in progress, excluding watches. */
  #openCount = 0;
  /** True until the node is ready, and again once it starts to shut down. */
  #refusing = true;
  #refusal: readonly [ErrorCode, string] = stopping;

  constructor(options: HttpApiOptions) {
    const { region, limits, countRequest, access, valueBytesMax } = options;
    const dispatcher = new HttpDispatcher(options);
    this.#region = region;
    this.#countError = options.countError;
    this.#dispatcher = dispatcher;
    this.#watches = new WatchStreams({ region, dispatcher, limits, countError: options.countError });
    this.app = makeApp(options.log, (error) => options.countError(error.problem.code), {
      region,
      unreadMsMax: limits.httpUnreadMs,
      tls: options.tls ?? null,
      callerOf: access && ((token) => access.callerOf(token)),
      origins: options.origins ?? new Origins([]),
    });
    this.app.addHook('onRequest', async (request, reply) => this.#begin(request, reply));
    this.app.addHook('onSend', async (_request, reply) => {
      if (this.#refusing) reply.header('connection', 'close');
    });
    addKeyRoutes(this.app, dispatcher, { ...limits, valueBytesMax });
    this.#documents = new DocumentRoutes(this.app, dispatcher, { ...limits, valueBytesMax });
    addValueRoutes(this.app, dispatcher, limits);
    addHistoryRoutes(this.app, dispatcher, options.rollbackLimits);
    addLeaseRoutes(this.app, dispatcher, limits);
    addRuleRoutes(this.app, dispatcher, limits.httpJsonBytesMax);
    this.app.post('/v1/txn', { bodyLimit: limits.httpJsonBytesMax }, (_request, reply) =>
      runTransaction(dispatcher, reply, options.rollbackLimits()),
    );
    if (access !== undefined) {
      addAccessRoutes(this.app, dispatcher, access);
      new SchemaRoutes({ ...limits, dispatcher, access, schemas: access.schemas, valueBytesMax }).addTo(this.app);
    }
    // Few nodes are ever asked for the description, and building it would delay every start.
    let document: object | undefined;
    this.app.get('/openapi.json', async () => (document ??= openApiDocument({ version: options.version })));
    this.app.get('/v1/watch', (request, reply) => {
      countRequest('watch');
      this.#watches.start(request, reply);
    });
    this.app.get('/v1/receipts/*', (request, reply) => getReceipt(dispatcher, request, reply));
    this.app.get('/v1/tickets/*', (request, reply) => resolveTicket(dispatcher, request, reply));
    this.app.get('/v1/regions', async (request, reply): Promise<HttpRegionsResponse> => {
      const timeoutMs = timeoutMsOf(readParameters(request.url, ['blocking', 'timeout']));
      const { regions } = expectAnswer(await dispatcher.read(reply, { kind: 'regions' }, timeoutMs), 'regions');
      return { regions: regions.map(withLagKnown) };
    });
    this.app.get('/v1/conflicts', (request, reply) => listConflicts(dispatcher, request, reply));
    this.app.get('/v1/status', async (request, reply) => {
      readParameters(request.url, []);
      return expectAnswer(await dispatcher.read(reply, { kind: 'status' }, null), 'status');
    });
  }

  get watchCount(): number {
    return this.#watches.count;
  }

  start(): void {
    this.#refusing = false;
    this.#refusal = stopping;
  }

  /** Ends the watches, and rejects new requests with the given reason until {@link start} is called. */
  rejectClients({ code, detail }: { readonly code: ErrorCode; readonly detail: string }): void {
    this.#refusal = [code, detail];
    this.#refusing = true;
    this.#watches.stop();
  }

  /** Shuts down gracefully. New requests fail with `STOPPING`, and so do those still open after `drainMs`. */
  async stop(drainMs: number, isRemoved?: () => boolean): Promise<void> {
    this.#refusing = true;
    this.#watches.stop();
    await untilDrained(() => this.#openCount === 0, drainMs, isRemoved);
    this.#dispatcher.stop();
    this.#documents.stop();
    await pollUntil(() => this.#openCount === 0, finalFlushMs);
    await this.terminate();
  }

  /** Closes all connections immediately. */
  async terminate(): Promise<void> {
    this.#refusing = true;
    this.#documents.stop();
    const closed = this.app.close();
    this.app.server.closeAllConnections();
    await closed;
  }

  #begin(request: FastifyRequest, reply: FastifyReply): FastifyReply | undefined {
    const isWatch = pathOf(request.url) === '/v1/watch';
    if (!isWatch || this.#refusing) {
      this.#openCount++;
      reply.raw.once('close', () => this.#openCount--);
    }
    if (!this.#refusing) return undefined;
    const error = new HttpError(...this.#refusal);
    if (!isWatch || !isRetryableStreamError(request, error)) throw error;
    this.#countError(error.problem.code);
    return sendRetryEvent(reply, error, this.#region);
  }
}

async function getReceipt(dispatcher: HttpDispatcher, request: FastifyRequest, reply: FastifyReply): Promise<unknown> {
  const receipt = pathRest(request.url, '/v1/receipts/');
  requireOwnRegion('RECEIPT_UNKNOWN', parseReceipt(receipt), dispatcher);
  const { wait = false, timeout } = dispatcher.parameters(reply, ['wait', 'timeout']);
  const answer = await dispatcher.read(reply, { kind: 'receipt', receipt, wait }, timeout ?? null);
  return receiptBody(expectAnswer(answer, 'receipt'), dispatcher.region);
}

/**
 * Rejects a receipt or ticket from another region. A region knows only its own writes, so reporting "unknown" would be
 * misleading.
 */
function requireOwnRegion(
  code: 'RECEIPT_UNKNOWN' | 'TICKET_UNKNOWN',
  write: { readonly region: string } | null,
  { region }: HttpDispatcher,
): void {
  if (write === null || write.region === region) return;
  throw new HttpError(
    code,
    `the write was made in region ${write.region}, but this node is in ${region}: send the request to a node in ${write.region}`,
  );
}

async function listConflicts(
  dispatcher: HttpDispatcher,
  request: FastifyRequest,
  reply: FastifyReply,
): Promise<unknown> {
  const parameters = readParameters(request.url, ['prefix', 'limit', 'before', 'blocking', 'timeout']);
  const { prefix = '', limit = 100, before } = parameters;
  const operation = { kind: 'conflicts', prefix, limit, ...(before === undefined ? {} : { before }) } as const;
  return conflictsBody(expectAnswer(await dispatcher.list(reply, operation, timeoutMsOf(parameters)), 'conflicts'));
}

async function resolveTicket(
  dispatcher: HttpDispatcher,
  request: FastifyRequest,
  reply: FastifyReply,
): Promise<unknown> {
  const ticket = pathRest(request.url, '/v1/tickets/');
  requireOwnRegion('TICKET_UNKNOWN', parseTicket(ticket), dispatcher);
  const { timeout } = readParameters(request.url, ['timeout']);
  const answer = await dispatcher.read(reply, { kind: 'resolve', ticket }, timeoutMsOf({ timeout }));
  const key = keyAnswerOf(answer);
  requireInTime(key);
  if (key.version !== null) reply.header('etag', `"${key.version}"`);
  const body = keyBody(key, dispatcher.region);
  return answer.kind === 'txn'
    ? sendLongList(reply, { ...body, ...txnBody(answer, dispatcher.region) }, 'results')
    : body;
}

function keyAnswerOf(answer: Answer): KeyAnswer {
  if (answer.kind === 'txn') return keyAnswerOfTxn(answer);
  if (answer.kind !== 'lease') return expectAnswer(answer, 'key');
  const { ttlMs: _, ...outcome } = answer;
  return { ...outcome, kind: 'key', valid: answer.outcome === 'applied', value: null, version: null };
}
