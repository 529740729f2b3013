import type { RegionId } from '@skerry/base';
import { isAdmitRefusal } from '@skerry/delivery-records';
import {
  acknowledgement,
  bypassing,
  bypassProblem,
  fromCurrentCaller,
  globalCallProblem,
  globalTicketOf,
  globalTicketText,
  globalWriteId,
  isConditionalWrite,
  lossQuery,
  missingMajorityText,
  notAGlobalCall,
  partitionOf,
  skippingSchemas,
  ticketText,
  type After,
  type Idempotency,
  type RegionCount,
  type Scope,
  type VersionCondition,
} from '@skerry/protocol';
import {
  type Answer,
  type ClientRequest,
  type ReadOperation,
  type Seen,
  type WriteOperation,
  type KeyAnswer,
  type ValueType,
} from '@skerry/replica';
import type { FastifyReply } from 'fastify';
import {
  countdown,
  callerKey,
  keysNamedBy,
  newClientId,
  ClientIdPool,
  systemRuntime,
  type ClientLimits,
  type OpenRequests,
  type PooledWrite,
  type ClientIdPoolOptions,
} from '@skerry/node';
import { callerOf } from './callers.ts';
import { expectAnswer, requireInTime } from './bodies.ts';
import { CausalToken, sessionHeader } from './causal-token.ts';
import { carrierTransaction, idempotencyOf, textFingerprintOf } from './idempotency.ts';
import { hasDefaultTimeout, readParameters, timeoutMsOf, type Parameters } from './parameters.ts';
import { requireFresh } from './replies.ts';
import { HttpError } from './problem.ts';

export interface HttpDispatcherOptions extends Pick<ClientIdPoolOptions, 'clusterNowMs' | 'timing'> {
  /** This node's region, which is reported in every response. */
  readonly region: string;
  readonly requests: OpenRequests;
  readonly partitionCount: number;
  readonly limits: Pick<ClientLimits, 'idempotencyKeepMs'>;
  readonly countRequest: (operation: string) => void;
  /** Returns this node's applied positions. */
  readonly seen: () => Seen;
  readonly hasOtherRegions: () => boolean;
  /** Returns true if a conditional write without a scope must be a global call. */
  readonly hasGlobalConditions: () => boolean;
  /** Returns the minor number of the cluster version. */
  readonly clusterVersion: () => number;
  /** The life of this node's region, or 0 while it has none. */
  readonly life: () => number;
}

export interface WriteOptions {
  /** The first key of the operation. */
  readonly key: string;
  readonly timeoutMs: number | null;
  readonly idempotency?: Idempotency | undefined;
  /** The author of a write that runs with the node's own privileges. */
  readonly author?: string | null | undefined;
  /** Only a write with `regions=global` can have one. Any other conditional write is a transaction. */
  readonly precondition?: VersionCondition | undefined;
  /** See {@link ClientRequest.keepsDeadline}. */
  readonly keepsDeadline?: boolean;
}

export interface Confirmation {
  readonly confirmed: readonly string[];
  readonly unconfirmed: readonly string[] | null;
}

type KeyTarget = { readonly key: string } & (
  | { readonly kind: 'get' }
  | { readonly kind: 'read'; readonly type: ValueType }
);
type ListRead = Extract<ReadOperation, { kind: 'list' | 'conflicts' | 'history' | 'range' }>;

/**
 * How long the node waits to catch up with a session, unless a key read has its own timeout. The client library uses
 * the same default.
 */
const catchUpMs = 1_000;

const stopping = { kind: 'error', code: 'STOPPING', detail: 'the node is shutting down' } as const;

/**
 * Submits the operations of HTTP requests to the core, and handles write IDs and session tokens for them. If the
 * client disconnects, the operation is canceled and its promise never settles.
 */
export class HttpDispatcher {
  readonly #options: HttpDispatcherOptions;
  readonly #clientIds: ClientIdPool;
  /** One callback for each pending operation, which fails it with `STOPPING`. */
  readonly #pendingAborts = new Set<() => void>();
  #isStopped = false;
  /** The session token of each HTTP request. It accumulates over all operations of that request. */
  readonly #tokens = new WeakMap<FastifyReply, CausalToken>();
  readonly #regions = new WeakMap<FastifyReply, RegionCount | 'global'>();
  /** Only the routes of the caller's own conditions have a scope. The conditions of all other routes are regional. */
  readonly #scopes = new WeakMap<FastifyReply, Scope | 'default'>();
  readonly #skipsSchemas = new WeakSet<FastifyReply>();
  readonly #bypasses = new WeakMap<FastifyReply, string>();

  constructor(options: HttpDispatcherOptions) {
    this.#options = options;
    this.#clientIds = new ClientIdPool({
      runtime: systemRuntime,
      timing: options.timing,
      clusterNowMs: options.clusterNowMs,
      acknowledge: (next) => {
        if (!this.#isStopped) options.requests.ask(acknowledgement({ ...next, region: this.region as RegionId }), null);
      },
    });
  }

  get region(): string {
    return this.#options.region;
  }

  get hasOtherRegions(): boolean {
    return this.#options.hasOtherRegions();
  }

  get requests(): OpenRequests {
    return this.#options.requests;
  }

  /**
   * Fails all pending operations with `STOPPING`. A write's error includes the ticket with which to resolve its
   * outcome.
   */
  stop(): void {
    this.#isStopped = true;
    for (const end of this.#pendingAborts) end();
  }

  /** Reads the query of a route that also accepts `regions`, which, like `skipSchema` and `bypass`, applies to every call of the request. */
  parameters(
    reply: FastifyReply,
    names: readonly (keyof Parameters)[],
    { mayBeGlobal = false }: { readonly mayBeGlobal?: boolean } = {},
  ): Parameters {
    const parameters = readParameters(reply.request.url, [...names, 'regions']);
    const { scope = 'default' } = parameters;
    if (scope === 'region' && parameters.regions === 'global')
      throw new HttpError('BAD_REQUEST', 'scope=region cannot be combined with regions=global');
    if (names.includes('scope')) this.#scopes.set(reply, scope);
    // The core would refuse these too, but only after the request's first calls, such as the grant of a lease.
    if (parameters.regions === 'global' && !mayBeGlobal) throw new HttpError('BAD_REQUEST', notAGlobalCall);
    if ((parameters.regions === 'global' || scope === 'global') && (parameters.ttl ?? parameters.lease) !== undefined)
      throw new HttpError(
        'BAD_REQUEST',
        'a global call cannot be combined with ttl or lease, because a lease exists in only one region; use expiresIn',
      );
    if (parameters.regions !== undefined) this.#regions.set(reply, parameters.regions);
    if (parameters.skipSchema === true) this.#skipsSchemas.add(reply);
    if (parameters.bypass !== undefined) {
      const problem = bypassProblem(parameters.bypass);
      if (problem !== null) throw new HttpError('BAD_REQUEST', `bypass: ${problem}`);
      this.#bypasses.set(reply, parameters.bypass);
    }
    return parameters;
  }

  /** True if the request's condition is to be decided by all regions. */
  isConditionGlobal(reply: FastifyReply): boolean {
    const scope = this.#scopes.get(reply);
    return scope === 'global' || (scope === 'default' && this.#options.hasGlobalConditions());
  }

  /** Runs calls of the request that must not wait for other regions. No other call of the request may begin meanwhile. */
  async withoutRegions<T>(reply: FastifyReply, calls: () => Promise<T>): Promise<T> {
    const regions = this.#regions.get(reply);
    this.#regions.delete(reply);
    try {
      return await calls();
    } finally {
      if (regions !== undefined) this.#regions.set(reply, regions);
    }
  }

  /** The request's idempotency key, scoped to `target`. A route that reads a body passes its parsed `content`. */
  idempotency(reply: FastifyReply, target: string, content?: unknown): Idempotency | undefined {
    return idempotencyOf(reply, { target, content, keepMs: this.#options.limits.idempotencyKeepMs });
  }

  /** False while the cluster can have nodes of release 0.8. */
  get isFinalized(): boolean {
    return this.#options.clusterVersion() >= 9;
  }

  /** The initial partition of a key. */
  partitionOf(key: string): number {
    return partitionOf(key, this.#options.partitionCount);
  }

  read(reply: FastifyReply, operation: ClientRequest['operation'], timeoutMs: number | null): Promise<Answer> {
    return this.#ask(reply, { operation, timeoutMs });
  }

  /**
   * Reads a key of any type. If the request sets a timeout, the read may spend all of it catching up with the session.
   */
  async readKey(reply: FastifyReply, target: KeyTarget, parameters: Parameters): Promise<KeyAnswer> {
    const { key } = target;
    const { consistent = true, r } = parameters;
    const timeoutMs = timeoutMsOf(parameters);
    const { after } = this.sessionPositions(reply, key);
    const usesTimeout = after !== undefined && !hasDefaultTimeout(parameters) && timeoutMs !== null;
    const given = await this.#ask(reply, {
      operation: { ...target, consistent, ...(r === undefined ? {} : { r }) },
      timeoutMs,
      ...(after && { after: usesTimeout ? { partitions: after.partitions, waitMs: null } : after }),
    });
    this.#updateSessionToken(reply, { keys: [key], answer: given });
    const answer = expectAnswer(given, 'key');
    requireInTime(answer);
    requireFresh(reply, answer, parameters);
    return answer;
  }

  /** Waits until this region has the writes of the regions that are up. A region that does not respond is no error. */
  async awaitArrivals(reply: FastifyReply, prefix: string, timeoutMs: number): Promise<void> {
    const operation = { kind: 'list', prefix, after: '', limit: 1, keysOnly: true, consistent: true } as const;
    await this.#ask(reply, { operation, timeoutMs, regions: 'reachable' });
  }

  /**
   * Waits until the regions that are up have everything that this region has committed. Returns the regions that have confirmed it, and
   * the others, including the evicted ones. `unconfirmed` is null if the node cannot list the regions.
   */
  async confirmRegions(reply: FastifyReply, timeoutMs: number): Promise<Confirmation> {
    const spread = await this.#ask(reply, { operation: { kind: 'replicated' }, timeoutMs, regions: 'reachable' });
    const confirmed = new Set<string>([this.region, ...(spread.kind === 'replicated' ? spread.replicatedTo : [])]);
    const list = await this.#ask(reply, { operation: { kind: 'regions' }, timeoutMs });
    const names = list.kind === 'regions' ? list.regions.map(({ region }) => region) : null;
    return {
      confirmed: [...confirmed].sort(),
      unconfirmed: names?.filter((name) => !confirmed.has(name)).sort() ?? null,
    };
  }

  /** Reads all partitions. */
  list(reply: FastifyReply, operation: ListRead, timeoutMs: number | null): Promise<Answer> {
    return this.#ask(reply, { operation, timeoutMs, ...this.sessionPositions(reply, null) });
  }

  /**
   * An earlier attempt may be recorded under either fingerprint. The first try records a new request, so it has the one
   * that every node of the cluster knows.
   */
  async write(reply: FastifyReply, operation: WriteOperation, options: WriteOptions): Promise<Answer> {
    const { key, idempotency, timeoutMs } = options;
    if (idempotency === undefined) return this.#write(reply, operation, options);
    const remainingMs = countdown(timeoutMs);
    const spelled = { ...idempotency, fingerprint: textFingerprintOf(reply.request) };
    const [first, second] = this.isFinalized ? [idempotency, spelled] : [spelled, idempotency];
    let answer = await this.#write(reply, operation, { ...options, idempotency: first });
    if (answer.kind === 'error' && answer.code === 'IDEMPOTENCY_KEY_REUSED')
      answer = await this.#write(reply, operation, { ...options, timeoutMs: remainingMs(), idempotency: second });
    if (answer.kind !== 'error' || !isAdmitRefusal(answer.code)) return answer;
    return this.#earlierResultOr(reply, answer, { key, timeoutMs, idempotency, operation });
  }

  async #write(
    reply: FastifyReply,
    given: WriteOperation,
    { key, timeoutMs, idempotency, author, precondition, keepsDeadline }: WriteOptions,
  ): Promise<Answer> {
    const reason = this.#bypasses.get(reply);
    const exempt = reason === undefined ? given : bypassing(given, reason);
    const operation = this.#skipsSchemas.has(reply) ? skippingSchemas(exempt) : exempt;
    // A consistent set or delete neither shows nor depends on the current value.
    const isBlind =
      (operation.kind === 'set' || operation.kind === 'delete') && operation.consistent && precondition === undefined;
    const keys = operation.kind === 'txn' ? keysNamedBy(operation) : [key];
    const request = {
      operation,
      timeoutMs,
      ...(author != null && { author }),
      ...(precondition && { precondition }),
      ...(keepsDeadline === true && { keepsDeadline }),
      ...(operation.kind === 'txn' && { guardsRemovals: true as const }),
      ...(operation.kind === 'leaseKeepAlive' && { needsTicket: true }),
      ...(isBlind ? {} : this.sessionPositions(reply, keys.length > 1 ? null : key)),
    };
    const answer = await this.#writeInScope(reply, request, { key, idempotency });
    this.#updateSessionToken(reply, { keys, answer });
    return answer;
  }

  async #writeInScope(
    reply: FastifyReply,
    given: ClientRequest,
    write: Pick<WriteOptions, 'key' | 'idempotency'>,
  ): Promise<Answer> {
    const [scope = 'region', regions] = [this.#scopes.get(reply), this.#regions.get(reply)];
    const { operation, timeoutMs } = given;
    if (scope === 'global' && (regions ?? 'global') !== 'global' && !isConditionalWrite(operation))
      throw new HttpError(
        'BAD_REQUEST',
        'without a condition, scope=global cannot be combined with a count of regions',
      );
    const hasOneWinner = scope !== 'region' && regions !== 'global' && isConditionalWrite(operation);
    const request = hasOneWinner
      ? { ...given, operation: { ...operation, oneWinner: { waitsFor: regions ?? 1 } } }
      : given;
    if (this.#isGlobal(reply, operation)) return this.#writeGlobally(reply, request, write);
    const remainingMs = countdown(timeoutMs);
    const answer = await this.#writeWithPooledId(reply, request, { ...write, partition: this.partitionOf(write.key) });
    // A second region has joined since this node chose.
    const isOutdated =
      answer.kind === 'error' && answer.code === 'SCOPE_REQUIRED' && globalCallProblem(operation) === null;
    return isOutdated ? this.#writeGlobally(reply, { ...request, timeoutMs: remainingMs() }, write) : answer;
  }

  /** A default condition that cannot be global is sent to the region, which says why it refuses. */
  #isGlobal(reply: FastifyReply, operation: ClientRequest['operation']): boolean {
    if (this.#regions.get(reply) === 'global' || this.#scopes.get(reply) === 'global') return true;
    return isConditionalWrite(operation) && this.isConditionGlobal(reply) && globalCallProblem(operation) === null;
  }

  /** A request with the same idempotency key may have been applied before the node knew the schema or rule (I8). */
  async #earlierResultOr(
    reply: FastifyReply,
    refusal: Extract<Answer, { kind: 'error' }>,
    { key, timeoutMs, idempotency, operation }: WriteOptions & { idempotency: Idempotency; operation: WriteOperation },
  ): Promise<Answer> {
    // A quorum-less attempt can be pending on any node, and its retry must not wait for a quorum.
    // A global write has no lookup, so its refusal has a ticket instead.
    if (!this.#isGlobal(reply, operation) && (!('consistent' in operation) || operation.consistent)) {
      const lookup = { key, timeoutMs, idempotency: { ...idempotency, mode: 'lookup' } } as const;
      const earlier = await this.write(reply, carrierTransaction(key), lookup);
      if ('outcome' in earlier && !earlier.timeout) return earlier.outcome === 'refused' ? refusal : earlier;
    }
    const detail = `${refusal.detail}; an earlier request with this Idempotency-Key may have been applied`;
    const { code, details, ticket } = refusal;
    throw new HttpError(code, detail, { definite: false, details, ...(ticket !== undefined && { ticket }) });
  }

  /**
   * Returns the positions that the caller's session has seen in a key's partition, or in all partitions if `key` is
   * null. HTTP clients are stateless, so `once` makes the node remember failed waits.
   */
  sessionPositions(reply: FastifyReply, key: string | null): { readonly after?: After } {
    const partitions = this.#token(reply).after(key === null ? null : partitionOf(key, this.#options.partitionCount));
    return partitions.length === 0 ? {} : { after: { partitions, waitMs: catchUpMs, once: true } };
  }

  /** A global write needs no pooled client ID. Its ID takes the time of this node's clock, unless a majority disagrees. */
  async #writeGlobally(
    reply: FastifyReply,
    request: ClientRequest,
    { key, idempotency }: Pick<WriteOptions, 'key' | 'idempotency'>,
  ): Promise<Answer> {
    const remainingMs = countdown(request.timeoutMs);
    const attempt = (timeMs: number): Promise<Answer> => {
      const id = { ...globalWriteId(newClientId(systemRuntime, timeMs), false), idempotency };
      const ticket = globalTicketText(globalTicketOf(key, id));
      return this.#ask(reply, { ...request, id, regions: 'global', timeoutMs: remainingMs() }, { ticket });
    };
    let answer = await attempt(systemRuntime.wallMs());
    const majorityMs = answer.kind === 'error' ? answer.details?.timeMs : undefined;
    const offsetMs = majorityMs === undefined ? 0 : majorityMs - systemRuntime.wallMs();
    if (majorityMs !== undefined) answer = await attempt(majorityMs);
    // A refusal ends like this if its value has changed before the node could show it.
    while (idempotency === undefined && 'outcome' in answer && answer.outcome === 'notApplied' && !answer.timeout)
      answer = await attempt(systemRuntime.wallMs() + offsetMs);
    return answer;
  }

  async #writeWithPooledId(
    reply: FastifyReply,
    request: ClientRequest,
    { partition, idempotency }: { readonly partition: number } & Pick<WriteOptions, 'idempotency'>,
  ): Promise<Answer> {
    const { operation } = request;
    const remainingMs = countdown(request.timeoutMs);
    const attempt = async (write: PooledWrite, timeoutMs: number | null): Promise<Answer> => {
      const { client, sequence } = write.id;
      const ticket = ticketText({ region: this.region as RegionId, partition, client, sequence });
      const id = idempotency === undefined ? write.id : { ...write.id, idempotency };
      const onGone = (): void => write.release(null);
      const answer = await this.#ask(reply, { ...request, id, timeoutMs }, { ticket, onGone });
      write.release(answer);
      const retry = write.retryAfter(answer);
      return retry === null ? answer : attempt(retry, remainingMs());
    };
    const caller = callerKey(callerOf(reply.request.raw));
    const consistent = !('consistent' in operation) || operation.consistent;
    return attempt(this.#clientIds.begin({ partition, caller, consistent }), request.timeoutMs);
  }

  #token(reply: FastifyReply): CausalToken {
    const known = this.#tokens.get(reply);
    if (known !== undefined) return known;
    const header = reply.request.headers[sessionHeader];
    const token = CausalToken.parse(typeof header === 'string' ? header : '', this.#options.partitionCount);
    this.#tokens.set(reply, token);
    return token;
  }

  /**
   * Updates the session token header. The response depends on the node's applied positions, and possibly on the
   * caller's own pending write.
   */
  #updateSessionToken(reply: FastifyReply, { keys, answer }: { keys: readonly string[]; answer: Answer }): void {
    const token = this.#token(reply);
    const roots = this.#options.partitionCount;
    const [key = ''] = keys;
    const partitions = keys.map((one) => partitionOf(one, roots));
    if (answer.kind === 'key') token.recordWrite(answer, this.#options.life());
    for (const seen of this.#options.seen().partitions)
      if (partitions.includes(seen.partition)) token.mergeApplied(seen, answer.kind === 'key' ? { key, roots } : null);
    reply.header(sessionHeader, token.toString());
  }

  async #ask(
    reply: FastifyReply,
    request: ClientRequest,
    write?: { ticket: string; onGone?: () => void },
  ): Promise<Answer> {
    this.#options.countRequest(request.operation.kind);
    if (this.#isStopped) return stopping;
    // A lease exists only in its own region.
    const regions = request.operation.kind.startsWith('lease') ? undefined : this.#regions.get(reply);
    const withRegions = regions === undefined || request.regions === 'global' ? request : { ...request, regions };
    const { answer, cancel, end } = this.#options.requests.ask(
      fromCurrentCaller(withRegions),
      callerOf(reply.request.raw),
    );
    const stop = (): void => end(write === undefined ? stopping : { ...stopping, ticket: write.ticket });
    const onDisconnect = (): void => {
      cancel();
      write?.onGone?.();
      this.#pendingAborts.delete(stop);
    };
    this.#pendingAborts.add(stop);
    reply.raw.once('close', onDisconnect);
    const given = await answer.finally(() => {
      reply.raw.off('close', onDisconnect);
      this.#pendingAborts.delete(stop);
    });
    if (given.kind === 'error' && given.code === 'NO_MAJORITY' && withRegions.regions === 'global') {
      const { detail, ticket } = given;
      const outcome =
        write === undefined
          ? 'the call timed out'
          : ticket === undefined
            ? 'the write was not applied'
            : 'the write may have been applied';
      throw new HttpError(
        'TIMEOUT',
        `${outcome}; it waited for ${missingMajorityText(detail, { suggestsRegion: ticket === undefined && isConditionalWrite(request.operation) })}`,
        { definite: true, ...(ticket !== undefined && { ticket }) },
      );
    }
    if ('behind' in given && request.after !== undefined) await this.#giveUpLostWrites(reply);
    return given;
  }

  /** If the writes that this node lacks were lost with their region, the response says so, and its token no longer has them. */
  async #giveUpLostWrites(reply: FastifyReply): Promise<void> {
    const token = this.#token(reply);
    const answer = await this.#options.requests.ask(lossQuery(token.after(null)), null).answer;
    if (answer.kind !== 'error' || answer.code !== 'WRITES_LOST') return;
    token.giveUp(this.#options.seen());
    reply.header(sessionHeader, token.toString()).header('skerry-writes-lost', 'true');
  }
}
