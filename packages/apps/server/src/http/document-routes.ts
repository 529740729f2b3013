import { createHash, randomBytes, randomInt } from 'node:crypto';
import { documentHistory, isCompactable } from '@skerry/crdt';
import type { Expiry, Idempotency, ValueChange } from '@skerry/protocol';
import type { Answer, KeyAnswer, ValueView } from '@skerry/replica';
import type { FastifyInstance, FastifyReply } from 'fastify';
import { countdown, type ClientLimits } from '@skerry/node';
import { DocumentWorkers } from '../documents/document-workers.ts';
import { DocumentError, type Chunk, type DocumentJob, type JobResults, type PatchFormat } from '../documents/jobs.ts';
import type { HttpDispatcher } from './dispatcher.ts';
import { expectAnswer, expiryFields, keyBody, problemOf, requireInTime } from './bodies.ts';
import { expiryNames, expiryOf } from './expiry.ts';
import { readTags, tagOf } from './entity-tags.ts';
import { textFingerprintOf, withFailure } from './idempotency.ts';
import { bodyText, readContentType } from './json.ts';
import { pathRest, timeoutMsOf, type Parameters } from './parameters.ts';
import { preconditionFailed, preconditionOf, rejectPreconditions } from './preconditions.ts';
import { HttpError } from './problem.ts';
import { sendIfNotModified, sendWritten } from './replies.ts';

const prefix = '/v1/doc/';

const patchFormats: ReadonlyMap<string, PatchFormat> = new Map([
  ['application/merge-patch+json', 'mergePatch'],
  ['application/json-patch+json', 'jsonPatch'],
]);

/**
 * A patch compacts a document once its chunk count reaches a threshold in this range. The threshold is random, so that
 * nodes rarely compact concurrently.
 */
const compactChunks = { min: 32, max: 96 };
const compactTimeoutMs = 5_000;
/** How long a quorum-less patch waits for a quorum to record its conflict. */
const recordTimeoutMs = 250;

/** An empty change that only carries an idempotency key, and is never applied. */
const noChange = { type: 'document', action: 'change', bytes: new Uint8Array(0), operations: 0 } as const;

type DocumentView = Extract<ValueView, { type: 'document' }>;

/** A `PATCH` or `PUT` request, once the document has been read. */
interface PatchContext {
  readonly reply: FastifyReply;
  readonly key: string;
  readonly view: DocumentView | null;
  readonly parameters: Parameters;
  readonly expiry: Expiry | undefined;
  readonly idempotency: Idempotency | undefined;
  /** The timeout that remains after the read. Time in a worker has its own limit. */
  readonly timeoutMs: number | null;
}

/** Documents as plain JSON. The node acts as a client would: it reads the chunks, runs Automerge, and writes the change. */
export class DocumentRoutes {
  readonly #dispatcher: HttpDispatcher;
  readonly #workers: DocumentWorkers;
  readonly #valueBytesMax: number;
  /** Keys that an open request is compacting. Concurrent compactions would each store a full copy of the document. */
  readonly #compacting = new Set<string>();

  constructor(
    app: FastifyInstance,
    dispatcher: HttpDispatcher,
    limits: ClientLimits & { readonly valueBytesMax: number },
  ) {
    this.#valueBytesMax = limits.valueBytesMax;
    this.#dispatcher = dispatcher;
    this.#workers = new DocumentWorkers(limits);
    app.get(`${prefix}*`, (_request, reply) => this.#get(reply));
    const options = { bodyLimit: limits.httpJsonBytesMax };
    app.patch(`${prefix}*`, options, (_request, reply) => this.#patch(reply, readPatch));
    app.put(`${prefix}*`, options, (_request, reply) => this.#patch(reply, readWhole));
  }

  stop(): void {
    this.#workers.stop();
  }

  async #get(reply: FastifyReply): Promise<unknown> {
    const key = pathRest(reply.request.url, prefix);
    const parameters = this.#dispatcher.parameters(reply, [
      'consistent',
      'blocking',
      'timeout',
      'r',
      'maxStalenessMs',
      'raw',
      'conflicts',
    ]);
    const { raw = false, conflicts = false } = parameters;
    if (raw && conflicts)
      throw new HttpError('BAD_REQUEST', 'raw returns only the content, so it cannot be combined with conflicts');
    const answer = await this.#dispatcher.readKey(reply, { kind: 'read', key, type: 'document' }, parameters);
    if (sendIfNotModified(reply, answer, raw ? 'text' : 'json')) return reply;
    const view = documentIn(answer);
    if (raw && view === null) throw new HttpError('NOT_FOUND', 'the key does not exist');
    const history = view && { history: documentHistory(view, this.#valueBytesMax) };
    const body = { ...keyBody(answer, this.#dispatcher.region), ...history };
    try {
      const content = view === null ? 'null' : await this.#workers.read(view).catch(throwAsProblem);
      const more = conflicts ? `,"conflicts":${await this.#conflictsText(reply, view)}` : '';
      // The content stays text, so the node neither parses it nor rounds its integers.
      return await reply
        .type('application/json')
        .send(raw ? content : `${JSON.stringify(body).slice(0, -1)},"content":${content}${more}}`);
    } catch (error) {
      if (!(error instanceof HttpError)) throw error;
      const { code, detail, retry } = error.problem;
      reply.header('cache-control', 'no-store');
      if (raw || retry !== 'no') reply.removeHeader('etag');
      if (raw) throw error;
      // An application that loads the chunks itself does not depend on the worker.
      return { ...body, contentError: { code, detail } };
    }
  }

  async #conflictsText(reply: FastifyReply, view: DocumentView | null): Promise<string> {
    return view === null ? '[]' : this.#run(reply, view, { kind: 'conflicts', chunks: view.chunks });
  }

  async #patch(reply: FastifyReply, readBody: (reply: FastifyReply) => PatchBody): Promise<unknown> {
    const dispatcher = this.#dispatcher;
    const key = pathRest(reply.request.url, prefix);
    const parameters = dispatcher.parameters(reply, [
      'consistent',
      'blocking',
      'timeout',
      'w',
      'bypass',
      ...expiryNames,
    ]);
    const { expiry } = expiryOf(parameters);
    const { request } = reply;
    if (request.method !== 'PUT' || preconditionOf(request, key) === null || 'if-none-match' in request.headers)
      rejectPreconditions(request);
    const patchBody = readBody(reply);
    const idempotency = dispatcher.idempotency(reply, key, 'idempotency-key' in request.headers && parsed(patchBody));
    const remainingMs = countdown(timeoutMsOf(parameters));
    const read = await dispatcher.readKey(reply, { kind: 'read', key, type: 'document' }, parameters);
    const view = documentIn(read);
    const context = { reply, key, view, parameters, expiry, idempotency, timeoutMs: remainingMs() };
    const chunks = view?.chunks ?? [];
    const compacts =
      chunks.length >= randomInt(compactChunks.min, compactChunks.max) && this.#tryClaimCompaction(context);
    let change: Chunk | null;
    try {
      change = await this.#run(reply, view, {
        kind: 'patch',
        chunks,
        ...patchBody,
        actor: actorFor(chunks, idempotency && idempotency.name + textFingerprintOf(request)),
      });
      if (patchBody.format === 'whole') this.#requireBase(context, read);
    } catch (error) {
      // A patch that an earlier attempt applied may no longer fit the document.
      const earlier = error instanceof HttpError ? await this.#handleFailure(context, error) : null;
      if (earlier === null) throw error;
      return sendWritten(reply, earlier, dispatcher.region);
    }
    const written =
      change === null ? await this.#handleNoOp(context, read) : await this.#write(context, change, compacts);
    return sendWritten(reply, read.behind === undefined ? written : { ...written, behind: true }, dispatcher.region);
  }

  /** A `PUT` writes its differences from the version that the node has read. With `If-Match`, the caller must have read the same one. */
  #requireBase({ reply, key }: PatchContext, read: KeyAnswer): void {
    const header = reply.request.headers['if-match'];
    if (header === undefined) return;
    const [current, [given]] = [tagOf(read, 'json'), readTags(header)];
    if (current === null || given?.startsWith(current) === false)
      throw preconditionFailed(key, { region: this.#dispatcher.region, isBehind: read.behind === true });
  }

  async #write(context: PatchContext, change: Chunk, compacts: boolean): Promise<KeyAnswer> {
    const write = (): Promise<Answer> =>
      this.#update(context, { type: 'document', action: 'change', ...change }, context.expiry);
    if (compacts) await this.#compact(context);
    const answer = await write();
    const isFull = answer.kind === 'error' && answer.code === 'LIMIT_EXCEEDED' && answer.ticket === undefined;
    if (!isFull || compacts || !this.#tryClaimCompaction(context)) return expectAnswer(answer, 'key');
    await this.#compact(context);
    return expectAnswer(await write(), 'key');
  }

  async #handleNoOp(context: PatchContext, read: KeyAnswer): Promise<KeyAnswer> {
    const { reply, key, parameters, expiry, timeoutMs } = context;
    if (expiry !== undefined) {
      const operation = { kind: 'expire', key, expiry, ...consistencyOf(parameters) } as const;
      return expectAnswer(await this.#dispatcher.write(reply, operation, context), 'key');
    }
    const current = { version: read.version, ...expiryFields(read) };
    const earlier = await this.#earlierAttempt(inMode(context, 'mark'));
    if (earlier !== null) return earlier.version === null ? { ...earlier, ...current } : earlier;
    const answer = { kind: 'key', valid: true, timeout: false, value: null, ...current, outcome: 'applied' } as const;
    if ((parameters.regions ?? 1) === 1) return answer;
    // The write that made the patch a no-op may not have reached the other regions yet.
    const { replicatedTo, timeout } = expectAnswer(
      await this.#dispatcher.read(reply, { kind: 'replicated' }, timeoutMs),
      'replicated',
    );
    return { ...answer, replicatedTo, timeout };
  }

  /**
   * Records a conflict, so that a retry returns it even if the patch would apply by then. Returns the result of an
   * earlier attempt, or null.
   */
  async #handleFailure(context: PatchContext, { problem: { code, detail } }: HttpError): Promise<KeyAnswer | null> {
    const { idempotency, parameters, timeoutMs } = context;
    if (idempotency === undefined || code !== 'PATCH_CONFLICT') return this.#earlierAttempt(inMode(context, 'lookup'));
    const recording = { ...context, idempotency: withFailure(idempotency, { code, detail }) };
    if (parameters.consistent !== false) return this.#earlierAttempt(recording);
    // An earlier attempt may still be pending. Only a quorum can record the conflict, and the caller must not depend on one.
    const pending = await this.#earlierAttempt(inMode(context, 'lookup'));
    if (pending !== null) return pending;
    const shortAttempt = { ...recording, parameters: {}, timeoutMs: Math.min(timeoutMs ?? Infinity, recordTimeoutMs) };
    const answer = await this.#update(shortAttempt, noChange);
    if (answer.kind === 'error' && answer.code === 'PATCH_CONFLICT') throw problemOf(answer);
    return answer.kind === 'key' && answer.valid ? answer : null;
  }

  /** The result that the region has for the request's idempotency key, or null. A recorded conflict is thrown. */
  async #earlierAttempt(context: PatchContext): Promise<KeyAnswer | null> {
    if (context.idempotency === undefined) return null;
    const answer = expectAnswer(await this.#update(context, noChange), 'key');
    requireInTime(answer);
    return answer.outcome === 'refused' ? null : answer;
  }

  #tryClaimCompaction({ reply, key, view }: PatchContext): boolean {
    if (view === null || !isCompactable(view.chunks) || this.#compacting.has(key) || reply.raw.destroyed) return false;
    this.#compacting.add(key);
    reply.raw.once('close', () => this.#compacting.delete(key));
    return true;
  }

  /**
   * Compacts the document on a best-effort basis. The patch does not depend on the outcome, and a later patch tries
   * again.
   */
  async #compact(context: PatchContext): Promise<void> {
    const { reply, view, timeoutMs } = context;
    if (view === null) return;
    const compacted = await this.#run(reply, view, { kind: 'compact', chunks: view.chunks }).catch(() => null);
    if (compacted === null) return;
    await this.#update(
      { ...context, idempotency: undefined, timeoutMs: Math.min(timeoutMs ?? compactTimeoutMs, compactTimeoutMs) },
      { type: 'document', action: 'compact', ...compacted, context: view.context },
    );
  }

  #update(
    { reply, key, parameters, idempotency, timeoutMs }: PatchContext,
    change: ValueChange,
    expiry?: Expiry,
  ): Promise<Answer> {
    const operation = { kind: 'update', key, change, ...consistencyOf(parameters), ...(expiry && { expiry }) } as const;
    return this.#dispatcher.write(reply, operation, { key, timeoutMs, idempotency });
  }

  #run<Job extends DocumentJob>(
    reply: FastifyReply,
    view: DocumentView | null,
    job: Job,
  ): Promise<JobResults[Job['kind']]> {
    const options = { operations: view?.operations ?? 0, isWanted: () => !reply.raw.destroyed };
    return this.#workers.run(job, options).catch(throwAsProblem);
  }
}

function consistencyOf({ consistent = true, w }: Parameters): { readonly consistent: boolean; readonly w?: number } {
  return { consistent, ...(w !== undefined && { w }) };
}

function inMode(context: PatchContext, mode: 'lookup' | 'mark'): PatchContext {
  const { idempotency } = context;
  return { ...context, idempotency: idempotency && { ...idempotency, mode } };
}

function throwAsProblem(error: unknown): never {
  throw error instanceof DocumentError ? new HttpError(error.code, error.message, { definite: true }) : error;
}

function documentIn({ view }: KeyAnswer): DocumentView | null {
  return view?.type === 'document' ? view : null;
}

interface PatchBody {
  readonly format: PatchFormat;
  readonly patch: string;
}

/** What identifies the body of a retry. Parsing rounds long numbers, so their digits count too. */
function parsed({ format, patch }: PatchBody): unknown {
  try {
    return [format, JSON.parse(patch), patch.match(/\d{16,}/g)?.sort()];
  } catch {
    return [format, patch];
  }
}

function readWhole({ request: { headers, body } }: FastifyReply): PatchBody {
  const { mediaType, charset } = readContentType(headers['content-type']);
  if (mediaType === 'application/json') return { format: 'whole', patch: bodyText(body, charset) };
  throw new HttpError('UNSUPPORTED_MEDIA_TYPE', 'the body must be application/json; send a patch with PATCH');
}

function readPatch(reply: FastifyReply): PatchBody {
  const { headers, body } = reply.request;
  const { mediaType, charset } = readContentType(headers['content-type']);
  const format = patchFormats.get(mediaType);
  if (format !== undefined) return { format, patch: bodyText(body, charset) };
  const mediaTypes = [...patchFormats.keys()];
  reply.header('accept-patch', mediaTypes.join(', '));
  throw new HttpError('UNSUPPORTED_MEDIA_TYPE', `the Content-Type must be ${mediaTypes.join(' or ')}`);
}

/**
 * Two different changes with the same actor and sequence number would make the document unreadable, so each patch has
 * its own actor. Retries of one `request`, in the same spelling and on the same chunks, share it: they make the same change, which
 * Automerge applies once.
 */
function actorFor(chunks: readonly Uint8Array[], request: string | undefined): string {
  if (request === undefined) return randomBytes(8).toString('hex');
  const hash = createHash('sha256').update(request);
  for (const chunk of chunks) hash.update(chunk);
  return hash.digest('hex').slice(0, 16);
}
