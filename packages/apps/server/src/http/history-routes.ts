import {
  rollback,
  type HistoryEntry,
  type HttpChange,
  type HttpHistoryResponse,
  type HttpRollbackResponse,
  type RollbackResult,
  type RollbackRequest,
} from '@skerry/protocol';
import type { Answer, KeyAnswer } from '@skerry/replica';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { keysNamedBy } from '@skerry/node';
import { rollbackBytesMax } from '../runtime/heap.ts';
import type { HttpDispatcher } from './dispatcher.ts';
import { expectAnswer, expiryFields, problemOf, requireInTime, textOf, textsOf } from './bodies.ts';
import { requireNoBody } from './json.ts';
import { sendLongList, type WithLongList } from './long-list.ts';
import { MultiStepRequest } from './multi-step.ts';
import { bulkCountdown, pathRest, readParameters, timeoutMsOf, type Parameters } from './parameters.ts';
import { preconditionOf } from './preconditions.ts';
import { HttpError } from './problem.ts';
import { sendWritten } from './replies.ts';
import { RollbackMemory } from './rollback-memory.ts';

export type RollbackLimits = RollbackRequest['limits'];

/** The key or prefix of a rollback request, and its query parameters. */
interface Target {
  readonly scope: Pick<RollbackRequest, 'key' | 'prefix' | 'ifVersion'>;
  readonly parameters: Parameters;
}

type RollbackBody = WithLongList<HttpRollbackResponse, 'changes'>;

const listNames = ['since', 'limit', 'before', 'consistent', 'blocking', 'timeout'] as const;
const rollbackNames = ['revision', 'time', 'dryRun', 'message', 'skipSchema', 'bypass', 'blocking', 'timeout'] as const;

export function addHistoryRoutes(
  app: FastifyInstance,
  dispatcher: HttpDispatcher,
  limitsOf: () => RollbackLimits,
): void {
  app.get('/v1/history/*', ({ url }, reply) => listChanges(dispatcher, reply, pathRest(url, '/v1/history/')));
  app.get('/v1/history', (_request, reply) => listChanges(dispatcher, reply, null));
  const memory = new RollbackMemory(rollbackBytesMax());
  const serveRollback = async (reply: FastifyReply, target: Target): Promise<FastifyReply> => {
    const body = await rollBack(dispatcher, reply, {
      ...target,
      limits: limitsOf(),
      reserve: memory.reserverFor(reply),
    });
    return sendLongList(reply, body, 'changes');
  };
  app.post('/v1/rollback/*', (_request, reply) => serveRollback(reply, keyTarget(dispatcher, reply)));
  app.post('/v1/rollback', (_request, reply) => serveRollback(reply, prefixTarget(dispatcher, reply)));
  app.post('/v1/purge/*', (request, reply) => purge(dispatcher, request, reply));
}

/** With a null `key`, the query names a prefix. */
async function listChanges(
  dispatcher: HttpDispatcher,
  reply: FastifyReply,
  key: string | null,
): Promise<HttpHistoryResponse> {
  const parameters = readParameters(reply.request.url, key === null ? ['prefix', ...listNames] : listNames);
  const { prefix = '', since, limit = 100, before, consistent = true } = parameters;
  const operation = {
    kind: 'history',
    key: key ?? prefix,
    prefix: key === null,
    limit,
    consistent,
    ...(since !== undefined && { sinceMs: since }),
    ...(before !== undefined && { before }),
  } as const;
  const answer = expectAnswer(await dispatcher.list(reply, operation, timeoutMsOf(parameters)), 'history');
  requireInTime(answer);
  const { entries, next, conflicts, behind } = answer;
  return { entries: entries.map(changeBody), next, conflicts, ...(behind && { behind }), region: dispatcher.region };
}

function changeBody(entry: HistoryEntry): HttpChange {
  const { key, revision, partition, timeMs, region, author, message, value, version, deleted, purged, baseline } =
    entry;
  const time = new Date(timeMs).toISOString();
  return {
    key,
    revision,
    partition,
    time,
    region,
    author,
    message,
    ...(entry.purged !== true && textOf(value)),
    version,
    ...expiryFields(entry),
    deleted,
    purged,
    baseline,
  };
}

/** Responds as a `get` would have at `parameters.revision`. */
export async function readAtRevision(
  dispatcher: HttpDispatcher,
  reply: FastifyReply,
  { key, revision, parameters }: { readonly key: string; readonly revision: number; readonly parameters: Parameters },
): Promise<KeyAnswer> {
  const { consistent = true, r, maxStalenessMs } = parameters;
  if (r !== undefined || maxStalenessMs !== undefined)
    throw new HttpError('BAD_REQUEST', 'revision: cannot be combined with r or maxStalenessMs');
  const operation = {
    kind: 'range',
    key,
    prefix: false,
    revision,
    after: '',
    limit: 1,
    consistent,
    changedOnly: false,
  } as const;
  const answer = expectAnswer(await dispatcher.list(reply, operation, timeoutMsOf(parameters)), 'range');
  requireInTime(answer);
  const { value = null, version = null, purged = false } = answer.entries[0] ?? {};
  if (purged) throw new HttpError('HISTORY_TRIMMED', `the value at revision ${revision} was purged`);
  return {
    kind: 'key',
    valid: true,
    timeout: false,
    value,
    version,
    ...expiryFields(answer.entries[0]),
    ...(answer.behind && { behind: answer.behind }),
  };
}

function keyTarget(dispatcher: HttpDispatcher, reply: FastifyReply): Target {
  const key = pathRest(reply.request.url, '/v1/rollback/');
  const compare = preconditionOf(reply.request, key);
  if (compare?.relation === '>')
    throw new HttpError('BAD_REQUEST', 'If-Match must be one quoted version on a rollback');
  const scope = { key, prefix: false, ...(compare && { ifVersion: compare.version }) };
  return { scope, parameters: dispatcher.parameters(reply, rollbackNames) };
}

function prefixTarget(dispatcher: HttpDispatcher, reply: FastifyReply): Target {
  const parameters = dispatcher.parameters(reply, ['prefix', 'all', 'atomic', ...rollbackNames]);
  const { prefix, all = false, dryRun = false } = parameters;
  if (prefix === undefined)
    throw new HttpError('BAD_REQUEST', 'prefix: is required; for one key, use /v1/rollback/<key>');
  // In a script, an empty prefix is often an unset variable.
  if (prefix === '' && !all && !dryRun)
    throw new HttpError('BAD_REQUEST', 'prefix: is empty; to roll back every key, set all=true');
  if (preconditionOf(reply.request, prefix) !== null)
    throw new HttpError('BAD_REQUEST', 'If-Match and If-None-Match apply only to a single key');
  return { scope: { key: prefix, prefix: true }, parameters };
}

async function rollBack(
  dispatcher: HttpDispatcher,
  reply: FastifyReply,
  { scope, parameters, limits, reserve }: Target & Pick<RollbackRequest, 'limits' | 'reserve'>,
): Promise<RollbackBody> {
  requireNoBody(reply.request);
  const { revision, time, dryRun = false, atomic = true, message } = parameters;
  const leftMs = bulkCountdown(parameters);
  const steps = dryRun ? null : new MultiStepRequest(dispatcher, reply, { scope, leftMs });
  const earlier = (await steps?.lookup()) ?? null;
  if (earlier !== null) {
    if ((parameters.regions ?? 1) !== 1) {
      const confirmed = expectAnswer(await dispatcher.read(reply, { kind: 'replicated' }, leftMs()), 'replicated');
      requireInTime({ ...confirmed, outcome: 'applied' });
    }
    return rollbackBody(repeatedRollback(earlier, scope.key), dispatcher.region);
  }
  // Undoing a key twice would redo it, so its one transaction carries the idempotency key. A prefix rollback has a
  // fixed target, and can resume.
  const idempotency = scope.prefix ? undefined : steps?.idempotency;
  const answer = await rollback(
    (operation) =>
      operation.kind === 'txn'
        ? dispatcher.write(reply, operation, {
            key: keysNamedBy(operation)[0] ?? scope.key,
            timeoutMs: leftMs(),
            idempotency,
          })
        : dispatcher.read(reply, operation, leftMs()),
    {
      ...scope,
      dryRun,
      atomic,
      limits,
      reserve,
      ...(revision !== undefined && { revision }),
      ...(time !== undefined && { timeMs: time }),
      ...(message !== undefined && { message }),
    },
  );
  if (answer.kind === 'error') throw problemOf(answer);
  if (!scope.prefix && answer.outcome === 'refused') {
    const first = (await steps?.fail({ code: 'PRECONDITION_FAILED', detail: refusalDetail(answer) })) ?? null;
    if (first !== null) return rollbackBody(repeatedRollback(first, scope.key), dispatcher.region);
  }
  const body = rollbackBody(answer, dispatcher.region);
  if (scope.prefix || answer.applied === 0) await steps?.complete();
  return body;
}

/** The result of a retried rollback. It lists no changes, because the earlier attempt made them. */
function repeatedRollback(earlier: Answer, key: string): RollbackResult {
  const result = { kind: 'rollback', atomic: true, applied: 0, changes: [], skipped: [], timeout: false } as const;
  const isRefused = earlier.kind === 'txn' && !earlier.succeeded;
  return isRefused ? { ...result, outcome: 'refused', refusedKey: key } : { ...result, outcome: 'applied' };
}

function refusalDetail({ refusedKey, applied, changes }: RollbackResult): string {
  const refused = refusedKey === undefined ? 'a key' : JSON.stringify(refusedKey);
  const progress = applied === 0 ? 'nothing was changed' : `${applied} of ${changes.length} keys were rolled back`;
  return `${refused} no longer has the expected version; ${progress}`;
}

function rollbackBody(answer: RollbackResult, region: string): RollbackBody {
  const { outcome, atomic, applied, changes, skipped, expired } = answer;
  if (outcome === 'refused')
    throw new HttpError('PRECONDITION_FAILED', refusalDetail(answer), { definite: applied === 0 });
  if (outcome === 'notApplied' && applied > 0) {
    const detail = `${applied} of ${changes.length} keys were rolled back; repeat the request for the rest`;
    throw new HttpError('TIMEOUT', detail, { definite: false });
  }
  requireInTime(answer);
  return {
    outcome: outcome === 'planned' ? outcome : 'applied',
    atomic,
    applied,
    changes: changeBodies(changes),
    skipped,
    ...(expired && { expired }),
    region,
  };
}

function* changeBodies(changes: RollbackResult['changes']): RollbackBody['changes'] {
  for (const { key, from, to, flags: _, ...rest } of changes) {
    const { texts, ...encoding } = textsOf([from ?? new Uint8Array(), to ?? new Uint8Array()]);
    yield { key, from: from && (texts[0] ?? ''), to: to && (texts[1] ?? ''), ...encoding, ...rest };
  }
}

async function purge(dispatcher: HttpDispatcher, request: FastifyRequest, reply: FastifyReply): Promise<unknown> {
  const key = pathRest(request.url, '/v1/purge/');
  const timeoutMs = timeoutMsOf(dispatcher.parameters(reply, ['blocking', 'timeout']));
  requireNoBody(request);
  const idempotency = dispatcher.idempotency(reply, key);
  const answer = await dispatcher.write(reply, { kind: 'purge', key }, { key, timeoutMs, idempotency });
  const body = sendWritten(reply, expectAnswer(answer, 'key'), dispatcher.region);
  // The purge has happened, so a read that fails, for example without read access, must not fail the request.
  const query = { kind: 'history', key, prefix: false, limit: 1, consistent: false } as const;
  const page = await dispatcher.read(reply, query, timeoutMs).catch(() => null);
  return page?.kind === 'history' && page.conflicts ? { ...body, conflicts: true } : body;
}
