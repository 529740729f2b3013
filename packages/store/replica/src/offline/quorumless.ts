import type { Responder } from '../node/responder.ts';
import { deadlineOf, valueType, valueVersion, type HybridClock } from '@skerry/crdt';
import { ByteReader, ByteWriter } from '@skerry/base';
import {
  decodeStamp,
  defaultLimits,
  encodeStamp,
  LimitError,
  prepareOperation,
  valueStamp,
  WrongTypeError,
  type Dot,
  type Operation,
  type Stamp,
  type ValueLimits,
  type WriteRequest,
} from '@skerry/crdt';
import { errorAnswer, keyReusedError, reusedIdError, writeAnswer, withDeadline } from '../writes/answers.ts';
import { nodeRecordKey } from '../store/keys.ts';
import { limitRefusal } from '../writes/error-details.ts';
import { formatReceipt, versionOf } from '../state/offline/public-ids.ts';
import { promotableBytes, spaceRefusalOf } from '../group/space.ts';
import { needsSpace } from '../writes/needs-space.ts';
import type { OfflineContext } from './offline-context.ts';
import type { IssuedDots } from './issued-dots.ts';
import type { LocalViews } from './local-views.ts';
import type { Promotions } from './promotions.ts';
import type { Acknowledgement, HeldWrite, WriteHeld, WriteSettled } from './pending.ts';
import type { Answer, Idempotency, WriteId, WriteOperation } from '@skerry/api';
import type { CommandId } from '../state/retries/command-id.ts';
import { noEarlierAttempt } from '../state/retries/idempotency.ts';
import { readList } from '../state/encoding/fields.ts';
import { updateRequestOf, deadlineMsOf } from '../state/values/write-request.ts';
import type { NodeContext } from '../node/node-context.ts';
import { viewOf } from '../state/values/view.ts';
import { sliceNumberOf, rankOf, writerIdForRank, type Slice } from '../state/splits/slice.ts';
import { clientCreatedMs } from '../state/retries/retry-table.ts';
import { refusalOfEdit, withCompactionRules } from '../state/values/document-writes.ts';
import { refusalOfDeadline } from '../state/values/commands.ts';
import type { CommandResult } from '../state/result.ts';

/** The components of a partition that a quorum-less write passes through. */
export interface QuorumlessReplica extends OfflineContext {
  readonly views: LocalViews;
  readonly promotions: Promotions;
  afterDisk(effect: Acknowledgement): void;
}

/** A client ID that is this young is never refused early, so a distant client can write with any idle time. */
const clientAgeMsMin = 500;

type RetryResult = Pick<WriteSettled, 'answer' | 'dot'>;

type QuorumlessOperation = Extract<WriteOperation, { kind: 'set' | 'delete' | 'update' | 'expire' }>;

/**
 * Accepts quorum-less writes. Each write gets a dot (a writer ID and a sequence number) and a timestamp above all that
 * this node has seen, and is synced to disk as a pending write; see `PendingWrites`.
 */
export class QuorumlessWrites {
  readonly #nodeContext: NodeContext;
  readonly #clock: HybridClock;
  readonly #issued: IssuedDots;
  /** All replicas on this node. Their pending writes share its disk. */
  readonly #replicas: readonly OfflineContext[];
  /** The last sequence number for each hash range. Each range counts separately, so that its dots have no gaps. */
  readonly #lastSequences: number[];
  readonly #limits: ValueLimits;
  /** The last timestamp assigned in this turn, or null if there was none. */
  #lastStamp: Stamp | null = null;

  constructor(nodeContext: NodeContext, clock: HybridClock, issued: IssuedDots, replicas: readonly OfflineContext[]) {
    this.#nodeContext = nodeContext;
    this.#issued = issued;
    this.#replicas = replicas;
    this.#clock = clock;
    this.#lastSequences = [];
    this.#limits = { ...defaultLimits, valueBytesMax: nodeContext.options.limits.valueBytesMax };
    const record = nodeContext.store.get(nodeRecordKey);
    if (record === undefined) return;
    const reader = new ByteReader(record);
    clock.observe(decodeStamp(reader));
    this.#lastSequences = readList(reader, (r) => r.varint());
  }

  accept(
    replica: QuorumlessReplica,
    {
      operation,
      id,
      timeoutMs,
      responder,
    }: {
      operation: QuorumlessOperation;
      id: WriteId;
      timeoutMs: number | null;
      responder: Responder;
    },
  ): void {
    const { answer } = responder;
    const { idempotency } = id;
    const copies = operation.w ?? 1;
    const replayed = idempotency === undefined ? null : this.#resultOfIdempotencyKey(replica, idempotency);
    if (replayed !== null) return answerSettledRetry(replica, { ...replayed, copies, timeoutMs, responder });
    const attempt = idempotency === undefined ? null : replica.pending.findByIdempotencyKey(idempotency);
    if (attempt !== null && attempt.idempotency?.fingerprint !== idempotency?.fingerprint)
      return answer(keyReusedError);
    const earlierWrite = attempt ?? replica.pending.findWrite(id.client, id.sequence);
    if (earlierWrite !== null && earlierWrite.write.key !== operation.key) return answer(reusedIdError);
    const settledResult = earlierWrite === null ? this.#resultOfSettled(replica, id) : null;
    if (settledResult !== null) return answerSettledRetry(replica, { ...settledResult, copies, timeoutMs, responder });
    if (earlierWrite !== null) return this.#answerWhenDurable(replica, earlierWrite, { copies, timeoutMs, responder });
    // Without a quorum, only a real write can record an idempotency key.
    if (idempotency !== undefined && idempotency.mode !== 'write')
      return answer(writeAnswer(operation.kind, '', noEarlierAttempt));
    if (isClientExpired(replica, id)) return answer(errorAnswer('SESSION_EXPIRED', 'the session has expired'));
    const { limits } = this.#nodeContext.options;
    const noSpace = spaceRefusalOf(replica, { needsSpace: needsSpace(operation) });
    if (noSpace !== null) return answer(errorAnswer('STORAGE_FULL', noSpace));
    if (replica.pending.isFull(limits)) {
      const held = `this node has ${replica.pending.count} pending writes for this partition`;
      const detail = `${held}; restore the quorum, or raise limits.pendingCountMax (${limits.pendingCountMax}) and limits.pendingBytesMax (${limits.pendingBytesMax})`;
      return answer(errorAnswer('PENDING_FULL', detail));
    }
    if (needsSpace(operation) && !this.#canPromoteMore(replica)) {
      const detail = 'the disks have no space to commit further pending writes; restore the quorum, or free space';
      return answer(errorAnswer('STORAGE_FULL', detail));
    }
    const refusal = refusalOf(replica, operation);
    if (refusal !== null) return answer(writeAnswer(operation.kind, '', refusal));
    const held = this.#hold(replica, operation, id);
    if (held === null) return answer({ kind: 'key', valid: true, timeout: false, value: null, version: null });
    if ('kind' in held) return answer(held);
    this.#answerWhenDurable(replica, held, { copies, timeoutMs, responder });
  }

  /** A partition can always use its equal share of the space, and more only while the others leave theirs unused. */
  #canPromoteMore(replica: QuorumlessReplica): boolean {
    const bytesMax = promotableBytes(replica);
    if (replica.pending.bytes < bytesMax / this.#nodeContext.slices.count) return true;
    return this.#replicas.reduce((sum, { pending }) => sum + pending.bytes, 0) < bytesMax;
  }

  /** Acknowledges the write once it is durable here and on the requested number of replicas. */
  #answerWhenDurable(
    replica: QuorumlessReplica,
    held: HeldWrite,
    { copies, timeoutMs, responder }: { copies: number; timeoutMs: number | null; responder: Responder },
  ): void {
    // A response with the resulting value must be computed now. A register's response does not change, and is created
    // later so that it is short-lived.
    const early = held.write.op.body.type === 'register' ? null : acceptedAnswer(replica, held);
    replica.pending.acknowledgeWhenDurable({ kind: 'writeHeld', held, copies, timeoutMs, responder, early });
  }

  /** Creates and stores the pending write. Returns null if the operation changes nothing. */
  #hold(
    replica: QuorumlessReplica,
    operation: QuorumlessOperation,
    id: CommandId,
  ): HeldWrite | Extract<Answer, { kind: 'error' }> | null {
    const { node } = this.#nodeContext.options;
    const localView = replica.views.latestView(operation.key);
    const request = requestOf(operation, replica);
    if (request === null) return { kind: 'error', code: 'BAD_REQUEST', detail: 'invalid causal context' };
    const stamp = this.#clock.next(this.#nodeContext.clocks.stampMs());
    const { slices } = this.#nodeContext;
    const dot = this.#nextDot(replica);
    let op: Operation | null;
    try {
      op = prepareOperation(localView, replica.state.duplicates.resolveContext(request), {
        dot,
        stamp,
        limits: this.#limits,
        timeMs: replica.views.timeMs,
      });
    } catch (error) {
      if (error instanceof WrongTypeError) {
        const detail = `the key ${JSON.stringify(operation.key)} is a ${error.actual}, not a ${error.requested}`;
        return { kind: 'error', code: 'WRONG_TYPE', detail, details: { type: error.actual } };
      }
      if (error instanceof LimitError) {
        const change = operation.kind === 'update' ? operation.change : null;
        return { ...limitRefusal(error, operation.key, change), kind: 'error' };
      }
      if (error instanceof RangeError) return { kind: 'error', code: 'LIMIT_EXCEEDED', detail: error.message };
      throw error;
    }
    if (op === null) return null;
    this.#recordIssued(slices.numberOf(replica.id), dot.sequence, stamp);
    const write = {
      key: operation.key,
      op,
      base: localView === null ? null : valueStamp(localView),
      baseDeleted: localView !== null && valueType(replica.views.shown(localView)) === null,
    };
    const { client, sequence, answeredBelow, idempotency, note } = id;
    return replica.pending.hold({ client, sequence, answeredBelow, idempotency, note, origin: node, write });
  }

  /** Skips the dots that the node's disk may have lost; see {@link IssuedDots}. */
  #nextDot({ id, state: { header } }: QuorumlessReplica): Dot {
    if (this.#issued.renewWriterIfUnknown()) this.resetSequences();
    const { slices, restored } = this.#nodeContext;
    const slice = slices.of(id);
    const replica = writerIdForRank(restored.writer, rankOf(slice, slices.roots));
    const issued = Math.max(this.lastSequenceIn(slice), this.#issued.lastReportedIn(slices.numberOf(id)));
    return {
      replica,
      sequence: Math.max(issued, header.context.lastOf(replica), header.takenAway.lastOf(replica)) + 1,
    };
  }

  /** Records the dot and timestamp so that they are never reused, even after a restart with the clock set back. */
  #recordIssued(slice: number, sequence: number, stamp: Stamp): void {
    while (this.#lastSequences.length <= slice) this.#lastSequences.push(0);
    this.#lastSequences[slice] = sequence;
    this.#lastStamp = stamp;
  }

  /** Resets the sequence numbers, because the node has taken a new writer ID. */
  resetSequences(): void {
    this.#lastSequences.length = 0;
    this.#recordIssued(0, 0, this.#clock.next(0));
    this.flush();
  }

  /** The last sequence number that this node assigned in the hash range. */
  lastSequenceIn(slice: Slice): number {
    return this.#lastSequences[sliceNumberOf(slice, this.#nodeContext.slices.roots)] ?? 0;
  }

  /**
   * Stores the last timestamp and sequence numbers in the turn's batch. Returns false if the turn accepted no write.
   */
  flush(): boolean {
    const stamp = this.#lastStamp;
    if (stamp === null) return false;
    this.#lastStamp = null;
    const writer = new ByteWriter(24);
    encodeStamp(writer, stamp);
    writer.varint(this.#lastSequences.length);
    for (const last of this.#lastSequences) writer.varint(last);
    this.#nodeContext.store.put(nodeRecordKey, writer.finish());
    return true;
  }

  /** Returns the response to a retry of a write that is already promoted, or null for any other write. */
  #resultOfSettled(replica: QuorumlessReplica, id: WriteId): RetryResult | null {
    const retryRecord = replica.state.retries.find(id.client);
    if (retryRecord === null || !retryRecord.done.has(id.sequence)) return null;
    const result = replica.state.resultOf(retryRecord, id);
    if (result?.kind !== 'promoted')
      return {
        answer: errorAnswer('SEQUENCE_ANSWERED', 'the response to this write was already delivered'),
        dot: null,
      };
    return this.#promotedResult(replica, result);
  }

  /** The response if an earlier attempt with this idempotency key is committed. */
  #resultOfIdempotencyKey(replica: QuorumlessReplica, idempotency: Idempotency): RetryResult | null {
    const first = replica.state.idempotency.find(idempotency);
    if (first === null) return null;
    if (first.fingerprint !== idempotency.fingerprint) return { answer: keyReusedError, dot: null };
    return first.result.kind === 'promoted'
      ? this.#promotedResult(replica, first.result)
      : { answer: writeAnswer('update', '', first.result), dot: null };
  }

  #promotedResult(
    { id }: QuorumlessReplica,
    { dot, stamp }: { readonly dot: Dot; readonly stamp: Stamp | null },
  ): RetryResult {
    const receipt = formatReceipt(this.#nodeContext.options, this.#nodeContext.slices.of(id), dot);
    return {
      answer: { kind: 'key', valid: true, timeout: false, value: null, version: versionOf(stamp), receipt },
      dot,
    };
  }
}

/** Refuses a write that needs a value which this node does not show. */
function refusalOf({ views, state }: QuorumlessReplica, operation: QuorumlessOperation): CommandResult | null {
  const { key } = operation;
  if (operation.kind === 'expire') return refusalOfDeadline(state, key, views.shown(views.latestView(key)));
  if (operation.kind !== 'update' || operation.change.type !== 'document' || operation.change.action !== 'change')
    return null;
  return refusalOfEdit(state.header, operation.change.bytes, { value: views.latestView(key), timeMs: views.timeMs });
}

/** True if promotion would reject the write. The client must learn that now, and retry under a new client ID. */
function isClientExpired(replica: QuorumlessReplica, { client, retry }: WriteId): boolean {
  const { state, nodeContext, clusterTime, regionState } = replica;
  const retryRecord = state.retries.find(client);
  const createdMs = clientCreatedMs(client);
  if (retryRecord === null && createdMs < state.header.quorumlessRetryHorizonMs) return true;
  // A retry record that is about to expire could do so between the acknowledgement and the promotion. The client repeats a
  // refused write under a new client ID, but it could not do that with a retry.
  const idleMs =
    retryRecord?.quorumless === true
      ? clusterTime.at(nodeContext.now.monoMs) - retryRecord.lastActiveMs
      : regionState.time.nowMs() - createdMs;
  return !retry && idleMs > Math.max(clientAgeMsMin, nodeContext.options.timing.sessionIdleQuorumlessMs / 4);
}

/**
 * Called when the write is durable on this node. Responds to the client once the requested number of replicas have it.
 */
export function acknowledge(
  replica: QuorumlessReplica,
  { held, copies, timeoutMs, responder, early }: WriteHeld,
): void {
  const { answer, isOpen } = responder;
  const response = early ?? acceptedAnswer(replica, held);
  if (copies <= 1) return answer(response);
  replica.promotions.whenReplicated(held, { copies, run: () => answer(response), isOpen });
  answerUndecidedAtDeadline(replica, response, { timeoutMs, responder });
}

function answerSettledRetry(replica: QuorumlessReplica, retry: Omit<WriteSettled, 'kind'>): void {
  if (retry.copies > 1) replica.persistCommit();
  replica.afterDisk({ kind: 'writeSettled', ...retry });
}

/** The first attempt may have timed out for lack of replicas, so a retry waits for them too. */
export function acknowledgeRetry(
  replica: QuorumlessReplica,
  { answer, dot, copies, timeoutMs, responder }: WriteSettled,
): void {
  if (copies <= 1 || dot === null || answer.kind !== 'key') return responder.answer(answer);
  replica.promotions.replicationWaits.add(dot, null, {
    copies,
    run: () => responder.answer(answer),
    isOpen: responder.isOpen,
  });
  answerUndecidedAtDeadline(replica, answer, { timeoutMs, responder });
}

/** At the deadline, the write is stored and takes effect, but fewer replicas than requested have confirmed it. */
function answerUndecidedAtDeadline(
  { nodeContext }: QuorumlessReplica,
  response: Extract<Answer, { kind: 'key' }>,
  { timeoutMs, responder }: Pick<WriteHeld, 'timeoutMs' | 'responder'>,
): void {
  if (timeoutMs === null) return;
  nodeContext.atDeadline(nodeContext.now.monoMs + timeoutMs, responder.isOpen, () =>
    responder.answer({ ...response, valid: false, timeout: true, outcome: 'undecided' }),
  );
}

function acceptedAnswer(replica: QuorumlessReplica, { write }: HeldWrite): Extract<Answer, { kind: 'key' }> {
  const { body, dot, stamp } = write.op;
  const receipt = formatReceipt(replica.nodeContext.options, replica.nodeContext.slices.of(replica.id), dot);
  const answer = {
    kind: 'key',
    valid: true,
    timeout: false,
    value: null,
    version: body.type === 'delete' ? null : versionOf(stamp),
    receipt,
  } as const;
  if (body.type === 'delete') return answer;
  if (body.type === 'register') return withDeadline(answer, body.expiresAtMs);
  // Include the resulting local value only for types whose values are small.
  const isSmall = body.type !== 'set' && body.type !== 'map' && body.type !== 'document' && body.type !== 'deadline';
  const value = isSmall || body.deadline !== undefined ? replica.views.latestView(write.key) : null;
  const view = isSmall ? viewOf(value) : null;
  const result = view?.type === body.type ? { ...answer, view } : answer;
  if (value === null || body.deadline === undefined) return result;
  return withDeadline({ ...result, version: versionOf(valueVersion(value)) }, deadlineOf(value));
}

/** Returns null if the operation has an invalid causal context. */
function requestOf(operation: QuorumlessOperation, { state }: QuorumlessReplica): WriteRequest | null {
  switch (operation.kind) {
    case 'set':
      return { type: 'register', value: operation.value, expiresAtMs: deadlineMsOf(operation.expiry) };
    case 'delete':
      return { type: 'delete' };
    case 'expire':
      return { type: 'deadline', expiresAtMs: deadlineMsOf(operation.expiry) };
    case 'update': {
      const request = updateRequestOf(operation.change);
      return request && { ...withCompactionRules(state.header, request), expiresAtMs: deadlineMsOf(operation.expiry) };
    }
  }
}
