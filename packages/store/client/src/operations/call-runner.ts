import { isWellFormed, type RegionId } from '@skerry/base';
import {
  bypassing,
  bypassProblem,
  checkOperation,
  isConditionalWrite,
  notAGlobalCall,
  parseGlobalTicket,
  ProtocolError,
  queueOf,
  skippingSchemas,
  type ClientLimits,
  type ConditionalWrite,
  type ControlOperation,
  type Operation,
  type Scope,
} from '@skerry/protocol';
import { answerOf, expect } from '../answers.ts';
import { checkKinds } from '../arguments.ts';
import { SkerryError } from '../errors.ts';
import { isOfHome } from '../failover/of-home.ts';
import type { CallRequest, CallResult, WriteInSteps } from '../dispatch/call-entry.ts';
import type { Regions } from '../failover/regions.ts';
import type { Host } from '../host.ts';
import { SeenVersions, type KeyKnowledge, type Versioned } from '../session/seen.ts';
import { isAdminChange, isLocal, isQuorumless, keysOfCall, traitsOf } from '../dispatch/traits.ts';
import type {
  BypassOptions,
  CallOptions,
  CatchUpOptions,
  MessageOptions,
  ReadOptions,
  RegionCount,
  SchemaOptions,
  UpdateOptions,
  WithGlobal,
  ScopeOptions,
} from '../types.ts';
import { requireFresh } from './staleness.ts';
import { regionCountOf } from './region-count.ts';
import {
  nonBlockingTimeoutMsDefault,
  stepOf,
  timeoutError,
  type Limited,
  type Progress,
  type Subject,
  type Timeouts,
} from './timeouts.ts';
import type { KeyResult } from '../values.ts';
import { scopedWrite, type ScopeChoice, type ScopedWrite } from './scopes.ts';

export type ReadOfKey = Extract<Operation, { readonly kind: 'get' | 'read' }>;
type OperationOnKey = Extract<Operation, { readonly key: string }>;

export interface CallDefaults {
  readonly seenKeysMax: number;
  readonly scope: Scope | undefined;
  readonly regions: RegionCount | undefined;
  readonly timeouts: Timeouts;
}

export interface RenewalOptions {
  readonly signal: AbortSignal;
  readonly region: RegionId | null;
  readonly unhurriedMs: number;
}

/** Describes a write that takes several requests. */
interface Steps<R> {
  readonly key: string;
  readonly isPrefix?: boolean | undefined;
  /** True if the number of requests grows with the data; see {@link Timeouts.startBulk}. */
  readonly isBulk?: boolean;
  /** Turns a response with a timeout into the error. With null, the requests throw their timeouts, and `run` handles that. */
  readonly errorOf?: ((response: R, subject: Subject) => SkerryError) | null;
}

export type Confirmation = Required<Pick<KeyResult, 'valid' | 'timeout' | 'replicatedTo'>>;

function withMessage(operation: Operation | ControlOperation, message: string): Operation | ControlOperation {
  if (!isWellFormed(message))
    throw new SkerryError({ code: 'BAD_REQUEST', detail: 'the message has a lone surrogate' });
  const { kind } = operation;
  return kind === 'set' || kind === 'delete' || kind === 'swap' || kind === 'txn' || kind === 'expire'
    ? { ...operation, message }
    : operation;
}

function withBypass(operation: Operation | ControlOperation, reason: string): Operation | ControlOperation {
  const problem = bypassProblem(reason);
  if (problem !== null) throw new SkerryError({ code: 'BAD_REQUEST', detail: problem });
  return bypassing(operation, reason);
}

/** What a call had waited for when its node reported the timeout. */
function nodeWaitOf({ operation, regions, isGlobal }: CallRequest, region: string | null): string {
  if (isGlobal === true) return 'a majority of the regions';
  if (regions !== undefined && regions !== 1) return `other regions, or for a quorum of ${region}`;
  return isLocal(operation) ? `the nodes of ${region}` : `a quorum of ${region}`;
}

/** Throws the timeout of a request, if it has one and `throws` is set. */
function checkInTime(request: CallRequest, result: CallResult, throws: boolean): void {
  const { settlement, ticket, region } = result;
  const response = settlement.kind === 'expired' ? { timeout: true, outcome: settlement.outcome } : settlement.answer;
  if (!('timeout' in response) || !response.timeout) return;
  const { operation } = request;
  // A response with `replicatedTo` says by itself what is missing.
  const waitedFor = 'replicatedTo' in response ? undefined : (result.waitedFor ?? nodeWaitOf(request, region));
  if (request.stepOf !== undefined && waitedFor !== undefined) request.stepOf.waitedFor = waitedFor;
  if (!throws) return;
  if (isAdminChange(request))
    throw new SkerryError({ code: 'TIMEOUT', detail: 'the change may still take effect', region });
  if (operation.kind === 'resolve')
    throw timeoutError({ outcome: 'undecided', ticket: operation.ticket, region }, { waitedFor });
  const keys = operation.kind === 'replicated' ? null : keysOfCall(operation);
  const progress = { ticket, ...response, ...(isQuorumless(operation) && { ticket: null }), region };
  throw timeoutError(progress, { key: typeof keys === 'string' ? keys : keys?.[0], waitedFor });
}

function behindError(key: string, region: string | null | undefined): SkerryError {
  const detail = `${region} lacks a write of ${JSON.stringify(key)} that this client has made or read; retry later, or write the key again`;
  return new SkerryError({ code: 'BEHIND', detail, details: { key }, region });
}

/** The identity function, for callers that want a result unchanged. */
export function itself<T>(value: T): T {
  return value;
}

/**
 * Turns an operation and its options into a request, and passes it to {@link Regions}. It also tracks the versions that
 * the client has seen, to keep local reads monotonic.
 *
 * Each call creates only one promise, and a `shape` function converts its result. One promise per layer would cost more
 * than the rest of the call.
 */
export class CallRunner {
  readonly timeouts: Timeouts;
  /** These learn of each plain value that this client has committed. */
  readonly onSet: Set<(key: string, version: string | null) => void> = new Set();
  readonly #regions: Regions;
  readonly #seen: SeenVersions;
  readonly #regionCount: RegionCount | undefined;
  readonly #scope: Scope | undefined;
  readonly #knownState = (key: string): KeyKnowledge | null => this.#seen.knownState(key);

  constructor(regions: Regions, { seenKeysMax, scope, regions: regionCount, timeouts }: CallDefaults, host: Host) {
    this.#scope = scope;
    this.timeouts = timeouts;
    this.#regionCount = regionCount;
    this.#regions = regions;
    this.#seen = new SeenVersions(seenKeysMax, () => host.stampMs?.() ?? host.wallMs?.() ?? Date.now());
    regions.token.onLoss.add(() => this.#seen.clear());
  }

  get home(): string {
    return this.#regions.home;
  }

  /** The limits of the connected node, or null while there is none. */
  get limits(): ClientLimits | null {
    return this.#regions.welcome?.limits ?? null;
  }

  /** The number of partitions of the current region, or 1 until a node has reported it. */
  get partitionCount(): number {
    return this.#regions.welcome?.partitionCount ?? 1;
  }

  /** Where a condition without a scope is decided, as far as the client knows. */
  get scope(): Scope {
    return this.#scope ?? (this.#regions.hasGlobalConditions ? 'global' : 'region');
  }

  /** Reads a key. The result is never older than a version that this client has seen, unless it is marked `behind`. */
  read<T>(operation: ReadOfKey, options: WithGlobal<ReadOptions>, shape: (answer: KeyResult) => T): Promise<T> {
    const { key, consistent } = operation;
    const request = this.#requestOf(operation, options, null);
    const { changeCount } = this.#seen;
    return this.#regions.call(request, (result) => {
      checkInTime(request, result, this.timeouts.throws(options));
      const answer = this.#keyResult(operation, result);
      if (!consistent && answer.valid) requireFresh(answer.stalenessMs, options);
      if (!consistent && answer.valid && this.#seen.isBehind(key, answer.version))
        return this.#catchUp(operation, answer, this.timeouts.startedAt(options, result.sentMs)).then(shape);
      if (consistent && result.lacksSession === true && this.#contradicts(key, answer)) {
        const rest = this.timeouts.startedAt(options, result.sentMs);
        // The node may have read the key before the state of which the client has learned meanwhile.
        if (this.#seen.hasChangedSince(key, changeCount)) return this.read(operation, { ...rest, catchUpMs: 0 }, shape);
        return this.#unlessBehind(operation, answer, rest).then(shape);
      }
      if (answer.valid) this.#seen.note(key, answer, consistent && answer.behind !== true);
      return shape(answer);
    });
  }

  /**
   * Repeats a local read as a consistent read, because it returned an older version than the client has already seen.
   * If no quorum responds in time, it returns the local result marked `behind`.
   */
  async #catchUp(
    { r: _, ...operation }: ReadOfKey,
    local: KeyResult,
    given: WithGlobal<ReadOptions>,
  ): Promise<KeyResult> {
    const { key } = operation;
    const { timeoutMs = nonBlockingTimeoutMsDefault, signal } = given;
    const own = {
      blocking: false,
      // The local result is available as a fallback, so this read must not wait indefinitely.
      timeoutMs: Number.isFinite(timeoutMs) ? timeoutMs : nonBlockingTimeoutMsDefault,
      // The caller did not request a quorum, so this read must not wait for an unreachable home region either.
      failover: true,
      regions: 1,
      ...(signal === undefined ? {} : { signal }),
    };
    const options = this.timeouts.inherit(own, given);
    if (local.version === null && this.#seen.hasDeadline(key)) {
      // The value has either expired or not reached the node.
      if (!(await this.#noteNodeTime(key, options))) return { ...local, behind: true };
      if (!this.#seen.isBehind(key, null)) return local;
    }
    if (local.version === null) {
      // Only its tombstone tells a deleted key from one whose pending write has not reached the node.
      const { regions: _regions, ...localOptions } = options;
      await this.#readWithDeleted(operation, localOptions);
      if (!this.#seen.isBehind(key, null)) return local;
    }
    const repeated = { ...operation, consistent: true };
    const answer = await (local.version === null
      ? this.#readWithDeleted(repeated, options)
      : this.call(repeated, options, itself));
    if (!answer.valid) return { ...local, behind: true };
    this.#seen.note(key, answer, answer.behind !== true);
    return this.#seen.isBehind(key, answer.version) ? { ...answer, behind: true } : answer;
  }

  /** Returns a response without a value if the key has since been deleted or has expired. Otherwise its region lacks a write (I39). */
  async #unlessBehind(operation: ReadOfKey, answer: KeyResult, given: WithGlobal<ReadOptions>): Promise<KeyResult> {
    const { key } = operation;
    if (answer.version !== null) throw behindError(key, answer.region);
    const options = { ...given, regions: 1, catchUpMs: 0 };
    const again = await this.#readWithDeleted(operation, options);
    if (again.version === null && this.#seen.hasDeadline(key)) await this.#noteNodeTime(key, options);
    if (again.valid && this.#contradicts(key, again)) throw behindError(key, again.region);
    return again;
  }

  /** Throws `BEHIND` if a consistent read of several keys shows one in a state that this client knows to be outdated. */
  requireCurrent(entries: readonly (Versioned & { readonly key: string })[], region: string | null): void {
    for (const { key, version } of entries)
      if (this.#contradicts(key, { version, region }) && (version !== null || !this.#seen.hasDeadline(key)))
        throw behindError(key, region);
  }

  #contradicts(key: string, { version, region }: Versioned): boolean {
    return this.#seen.contradicts(key, version, this.#regions.lifeOf(region));
  }

  /** A node's clock decides without a quorum whether a value has expired. Returns false if the node did not respond in time. */
  async #noteNodeTime(key: string, options: CallOptions): Promise<boolean> {
    const { settlement } = await this.ask({ kind: 'status' }, options);
    if (settlement.kind === 'expired') return false;
    this.#seen.noteTime(key, expect(settlement.answer, 'status').status.timeMs ?? 0);
    return true;
  }

  /** Reads a key, and records the version of its delete if it has one. */
  async #readWithDeleted(operation: ReadOfKey, options: CallOptions): Promise<KeyResult> {
    const answer = await this.call({ ...operation, withDeleted: true }, options, itself);
    if (answer.version === null || answer.value !== null || answer.view !== undefined) return answer;
    this.#seen.noteDelete(operation.key, answer.version);
    return { ...answer, version: null };
  }

  call<T>(
    operation: OperationOnKey,
    options: WithGlobal<CallOptions>,
    shape: (answer: KeyResult) => T | PromiseLike<T>,
  ): Promise<T> {
    const request = this.#requestOf(operation, options, null);
    return this.#regions.call(request, (result) => {
      // A write that was applied counts as seen, even if it then timed out.
      const answer = this.#keyResult(operation, result);
      if (request.isGlobal === true && answer.outcome === 'applied')
        this.#seen.wroteGlobally(operation.key, answer.version);
      checkInTime(request, result, this.timeouts.throws(options));
      return shape(answer);
    });
  }

  /**
   * Runs a write that takes several requests, as one call in the client's order. Its requests return their timeouts, because only `run`
   * knows what the timeout of one request means for the whole write.
   */
  async writeInSteps<O extends UpdateOptions, R extends Pick<Progress, 'timeout'>>(
    { key, isPrefix = false, isBulk = false, errorOf = timeoutError }: Steps<R>,
    options: O & Limited,
    run: (options: O) => Promise<R>,
  ): Promise<R> {
    if (options[stepOf] !== undefined) return run(options);
    const { timeouts } = this;
    const { writes } = this.#regions;
    if (writes.isFinishing) throw new SkerryError({ code: 'CLOSED', definite: true });
    const throws = errorOf !== null && timeouts.throws(options);
    const started = isBulk ? timeouts.startBulk(options) : timeouts.start(options);
    const limited = throws ? timeouts.returning(started) : started;
    const write: WriteInSteps = {
      outlastsOverload: timeouts.outlastsOverload(options),
      countsRegions: this.regionsOf(options) !== 1,
      turn: options.consistent === false ? null : writes.turnOfSteps(isPrefix ? key : [key]),
    };
    writes.begin();
    try {
      const response = await run({ ...limited, [stepOf]: write });
      if (throws && response.timeout === true) throw errorOf(response, { key, waitedFor: write.waitedFor });
      return response;
    } finally {
      write.turn?.end();
      writes.end();
    }
  }

  #keyResult(operation: OperationOnKey, { settlement, ticket, region, behind }: CallResult): KeyResult {
    if (settlement.kind === 'expired') {
      const { outcome } = settlement;
      if (outcome === null) return { valid: false, timeout: true, value: null, version: null, region };
      const expired = { valid: false, timeout: true, value: null, version: null, region, outcome };
      return ticket === null ? expired : { ...expired, ticket };
    }
    const given = expect(settlement.answer, 'key');
    // The decoded response belongs to this call, and copying it would cost more than decoding it did.
    const answer: { -readonly [Name in keyof KeyResult]: KeyResult[Name] } = given as KeyResult & typeof given;
    answer.region = region;
    if (behind && !given.timeout) answer.behind = true;
    // A new deadline keeps the value, so an outdated one stays outdated.
    const isOutdated = operation.kind === 'expire' && this.#contradicts(operation.key, answer);
    if (operation.kind !== 'get' && operation.kind !== 'read' && !isOutdated) {
      const isDelete = operation.kind === 'delete' || (operation.kind === 'swap' && operation.newValue === null);
      if (answer.outcome === 'applied' && answer.receipt === undefined)
        this.wrote(operation.key, answer, isDelete ? 'delete' : operation.kind);
      else {
        if (answer.version !== null)
          this.#seen.note(operation.key, answer, answer.receipt === undefined && answer.behind !== true);
        if (isDelete && answer.valid && answer.outcome !== 'refused')
          this.#seen.noteOwnDelete(operation.key, { version: null, region });
      }
    }
    if (!isQuorumless(operation)) {
      if (ticket !== null) answer.ticket ??= ticket;
    } else if (answer.ticket !== undefined) delete answer.ticket;
    return answer;
  }

  /**
   * Runs any operation, in `region` if one is given. It validates the operation with the node's general checks, because
   * the less frequent calls do not need faster checks of their own.
   */
  ask(
    operation: Operation | ControlOperation,
    options: WithGlobal<CallOptions> & CatchUpOptions & ScopeOptions,
    region: RegionId | null = null,
  ): Promise<CallResult> {
    const request = this.#requestOf(operation, options, region);
    checkKinds(operation);
    try {
      checkOperation(operation);
    } catch (error) {
      if (error instanceof ProtocolError) throw new SkerryError({ code: error.code, detail: error.detail });
      throw error;
    }
    return this.#regions.call(request, (result) => {
      checkInTime(request, result, this.timeouts.throws(options));
      if (
        result.lacksSession === true &&
        operation.kind === 'list' &&
        operation.consistent &&
        operation.toDelete !== true
      )
        this.requireCurrent(answerOf(result, 'list').entries, result.region);
      return operation.kind === 'voters' ? this.#regions.loneVoters.corrected(result) : result;
    });
  }

  /** Runs a renewal in the region of its leases; see {@link CallRequest.unhurriedMs}. */
  renew(operation: Operation | ControlOperation, { signal, region, unhurriedMs }: RenewalOptions): Promise<CallResult> {
    const request = this.#requestOf(operation, { blocking: true, signal }, region);
    // V8 would give each spread copy a new hidden class, which slows the dispatch of all other calls too.
    return this.#regions.call(Object.assign(request, { unhurriedMs }), itself);
  }

  /** The number of regions that a write with these options waits for. */
  regionsOf({ consistent = true, regions }: UpdateOptions): RegionCount {
    return consistent ? (regions ?? this.#regionCount ?? 1) : 1;
  }

  /** True if a removal with these options waits briefly for the writes that are on their way from other regions. */
  awaitsArrivals({ consistent = true, regions }: UpdateOptions): boolean {
    return (
      consistent && (regions ?? this.#regionCount) === undefined && (this.#regions.welcome?.regions.length ?? 1) > 1
    );
  }

  /**
   * Waits for replication on behalf of a write with `regions` that had nothing to change. An earlier call may have made
   * the change and timed out before other regions confirmed it. Returns null if the call waits for no other region.
   */
  async confirm(given: UpdateOptions): Promise<Confirmation | null> {
    const { consistent: _, ...options } = given;
    const count = this.regionsOf(given);
    if (count === 1) return null;
    const { settlement } = await this.ask({ kind: 'replicated' }, { ...options, regions: count, catchUpMs: 0 }, null);
    const { timeout, replicatedTo } =
      settlement.kind === 'expired' ? { timeout: true, replicatedTo: [] } : expect(settlement.answer, 'replicated');
    return { valid: !timeout, timeout, replicatedTo };
  }

  /** Records a version from a consistent response other than that of a single-key call, such as a transaction's. */
  saw(key: string, result: Versioned): void {
    this.#seen.note(key, result, true);
  }

  /** Records a committed write of this client. */
  wrote(key: string, result: Versioned, kind: string): void {
    this.#seen.wroteIn(key, result.region);
    if (result.version !== null) this.#seen.note(key, result, true);
    this.#seen.wroteLocally(key);
    if (kind === 'delete') this.#seen.noteOwnDelete(key, result, this.#regions.lifeOf(result.region));
    else if (kind === 'set' || kind === 'swap') for (const listener of this.onSet) listener(key, result.version);
  }

  #scoped(write: ConditionalWrite, scope: Scope | undefined, regions: ScopeChoice['regions']): ScopedWrite {
    const { hasGlobalConditions, hasOneVoter } = this.#regions;

    return scopedWrite(write, { scope, clientScope: this.#scope, regions, hasGlobalConditions, hasOneVoter });
  }

  #requestOf(
    given: Operation | ControlOperation,
    options: WithGlobal<CallOptions> &
      CatchUpOptions &
      MessageOptions &
      SchemaOptions &
      BypassOptions &
      ScopeOptions &
      Limited,
    region: RegionId | null,
  ): CallRequest {
    // `regionCountOf` decides whether this operation can be global.
    checkKinds(options.regions === 'global' ? { ...options, regions: undefined } : options);
    const { catchUpMs, signal, failover, message, bypass } = options;
    const noted = message == null ? given : withMessage(given, message);
    const exempt = bypass == null ? noted : withBypass(noted, bypass);
    const unscoped = options.skipSchema === true ? skippingSchemas(exempt) : exempt;
    const count = regionCountOf(unscoped, options.regions, this.#regionCount);
    const scoped = isConditionalWrite(unscoped) ? this.#scoped(unscoped, options.scope ?? undefined, count) : null;
    if (scoped === null && options.scope === 'global')
      throw new SkerryError({ code: 'BAD_REQUEST', detail: notAGlobalCall });
    const operation = scoped?.operation ?? unscoped;
    const regions = scoped === null ? count : scoped.regions;
    const traits = traitsOf(operation, this.partitionCount);
    const { partition, others, write, resolvable, repeatable, patient, shows, byLeader, bytes } = traits;

    const isGlobal = operation.kind === 'resolve' ? parseGlobalTicket(operation.ticket) !== null : regions === 'global';
    const placement = scoped?.placement ?? (isGlobal ? 'any' : 'usual');
    const mayMove = failover ?? this.#regions.failover;
    const staysHome = placement === 'home' || (placement === 'usual' && isOfHome(operation, mayMove));
    return {
      operation,
      regions,
      isGlobal,
      mayMove,
      knownState: scoped === null ? undefined : this.#knownState,
      timeoutMs: this.timeouts.remainingMs(options),
      outlastsOverload: this.timeouts.outlastsOverload(options),
      stepOf: options[stepOf],
      queue: queueOf(operation, partition),
      catchUpMs: catchUpMs ?? null,
      signal: signal ?? undefined,
      region: region ?? (staysHome ? this.#regions.home : null),
      partition,
      others,
      write,
      resolvable,
      repeatable,
      // Resolving a global ticket is a global call like any other, which a healthy node completes promptly.
      patient: patient && !isGlobal,
      shows,
      byLeader,
      bytes: bytes + 3 * ((message?.length ?? 0) + (bypass?.length ?? 0)),
      unhurriedMs: undefined,
    };
  }
}
