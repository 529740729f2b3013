import type { NodeId, PartitionId } from '@skerry/base';
import { parseReceipt, ticketText, type After, type Answer, type Causality, type ClientRequest } from '@skerry/api';
import { isHistoryQuery, mergeQuery, timedOutQuery } from '../../history/history-pages.ts';
import { timedOutLeases } from '../../leases/lease-reads.ts';
import { mergeAnswers, timedOutList } from '../../reads/merge.ts';
import { needsSinglePartition } from '../../history/revisions.ts';
import { parseLocalReceipt } from '../../state/offline/public-ids.ts';
import { isSeenIn, causalityForSlice } from '../../state/regions/session-slices.ts';
import { fromClientForm, rankOf, toClientForm } from '../../state/splits/slice.ts';
import type { Responder } from '../../node/responder.ts';
import type { NodeContext } from '../../node/node-context.ts';
import { changeTimedOut, markBehind, timedOutRead, writeAnswer } from '../../writes/answers.ts';
import { globalTimeoutAnswer } from '../../global/tickets.ts';
import { HintedHandoff, type HandoffParts } from './hinted-handoff.ts';
import type { Places } from '../../placement/places.ts';
import { afterOf, consistentKeysOf, isKeyRead, isQuorumlessWrite, isRegionWide, withRemainingTime } from './scope.ts';
import type { SubRequestServer } from './sub-requests.ts';
import type { SubRequest } from '../../messages/peer-message.ts';

const retryDelayMs = 25;
/** Time for a response that was sent before the deadline to arrive. */
export const responseSlackMs = 250;
/**
 * A forwarded local read waits this long for the replica to apply the writes that this node's clients have already
 * seen.
 */
export const monotonicWaitMsMax = 1_000;
/**
 * A quorum-less write waits this long for a replica before this node accepts it. With a shorter wait, a busy region
 * would promote many writes twice.
 */
const replicaWaitMsMax = 500;
/**
 * Replicas receive a node's pending writes in order, so a read lists the dots (write IDs) of only this many latest
 * writes.
 */
const dotsMax = 32;

/** A node that responds with one of these codes has not executed the request. */
const refusalCodes: ReadonlySet<string> = new Set(['OVERLOADED', 'STORAGE_FULL', 'PENDING_FULL']);

export interface RequestForwarderParts extends HandoffParts, Pick<SubRequestServer, 'seen'> {
  readonly places: Places;
}

/** A request that is being forwarded. All of its attempts share `progress`. */
interface Call {
  readonly request: SubRequest;
  readonly partitions: readonly PartitionId[];
  readonly responder: Responder;
  readonly startMs: number;
  readonly progress: {
    /** Some node was sent the request, so its outcome is unknown at the deadline. */
    isSent: boolean;
    /** This node has stopped waiting for a replica, and may have accepted the write itself. */
    isTakenHere: boolean;
  };
}

interface Attempt extends Call {
  /** The target node, or null if no replica is reachable. */
  readonly to: NodeId | null;
  /** An earlier attempt may have put the write into a log. */
  readonly mayBeDone: boolean;
  /**
   * While no replica is reachable, hinted handoff does not check this node's local value of the key before this time.
   */
  readonly lookMs: number;
  /** The number of earlier attempts that got no response. */
  readonly givenUp: number;
}

/**
 * Forwards requests for partitions on other nodes. A failed attempt is retried at another replica, which is safe
 * because a write carries its ID. A request for all partitions goes to as many nodes as needed, and their responses are
 * merged.
 */
export class RequestForwarder {
  readonly #nodeContext: NodeContext;
  readonly #parts: RequestForwarderParts;
  readonly #handoff: HintedHandoff;
  /** The latest quorum-less writes that were accepted through this node, by partition. */
  readonly #recentDots: Map<PartitionId, Causality['dots']> = new Map();

  constructor(nodeContext: NodeContext, parts: RequestForwarderParts) {
    this.#nodeContext = nodeContext;
    this.#parts = parts;
    this.#handoff = new HintedHandoff(nodeContext, parts);
  }

  /** Forwards a client's request, taking into account the pending writes that this node holds for the replicas. */
  ask(request: ClientRequest, partitions: readonly PartitionId[], responder: Responder): void {
    const { operation } = request;
    if (this.#isLocalPendingReceipt(operation, partitions))
      return responder.answer({ kind: 'receipt', state: 'accepted', version: null, timeout: false });
    const call = this.#newCall(request, partitions, responder);
    if (isQuorumlessWrite(operation))
      this.#nodeContext.at(call.startMs + Math.min(request.timeoutMs ?? replicaWaitMsMax, replicaWaitMsMax), () =>
        this.#acceptAsHint(call),
      );
    this.#whenPromoted(call, () => this.#begin(call));
  }

  /** Forwards a request of the node itself. */
  send(request: SubRequest, partitions: readonly PartitionId[], responder: Responder): void {
    this.#begin(this.#newCall(request, partitions, responder));
  }

  /** Has a replica of the partition run the wait stage for the request. */
  waitAt(
    partition: PartitionId,
    { operation, after }: { readonly operation: ClientRequest['operation']; readonly after: After },
    { isOpen, done }: { readonly isOpen: () => boolean; readonly done: (isReached: boolean) => void },
  ): void {
    const answer = (given: Answer): void => done(given.kind === 'key' && given.valid && given.behind !== true);
    this.send({ operation, after, timeoutMs: after.waitMs, waitOnly: true }, [partition], { isOpen, answer });
  }

  /**
   * False if `after` requires nothing from the partition, or a remote replica is known to have applied all that it
   * requires.
   */
  mayBeMissingWrites(id: PartitionId, after: After): boolean {
    const { slices } = this.#nodeContext;
    const marks = after.partitions.find(({ partition }) => partition === id % slices.roots);
    if (marks === undefined || !isSeenIn(marks, slices.of(id), slices.roots)) return false;
    const own = causalityForSlice(marks, slices.of(id), slices.roots);
    if (!this.#parts.places.isRemote(id) || own === null || own.dots.length > 0) return true;
    const known = this.#seenPositions(id).map((position) => fromClientForm.position(position));
    return !own.positions.every((one) =>
      known.some(({ origin, sequence }) => origin === one.origin && sequence >= one.sequence),
    );
  }

  /**
   * Makes a local read wait for the writes that this node has returned to its clients or accepted from them. The read
   * may go to a different replica than the previous one, and a client that stays on this node must never read backwards
   * (I6, I13).
   */
  withMonotonicReads(request: ClientRequest, partitions: readonly PartitionId[]): ClientRequest {
    const { operation } = request;
    if (operation.kind === 'list' || isKeyRead(operation))
      return operation.consistent ? request : this.#withReported(request, partitions);
    const isHistory = operation.kind === 'history' || operation.kind === 'range';
    const mayBeStale = operation.kind === 'watch' ? operation.cursor === '' : isHistory && !operation.consistent;
    if (!mayBeStale) return request;
    // These show only committed writes, which the leader has. Asking it first would cost a watch a round trip.
    const { places } = this.#parts;
    const atFollowers = partitions.filter(
      (id) => places.isRemote(id) && ![null, places.leaderOf(id)].includes(places.reachableReplicaOf(id)),
    );
    return atFollowers.length === 0 ? request : this.#withReported(request, atFollowers);
  }

  /** Adds to the request's `after` what this node has reported of the remote ones among `partitions`. */
  #withReported(request: ClientRequest, partitions: readonly PartitionId[]): ClientRequest {
    const { slices } = this.#nodeContext;
    const given = afterOf(request, (partitions[0] ?? 0) % slices.roots);
    const byRoot = new Map(given?.partitions.map((part) => [part.partition, part]));
    for (const id of partitions) {
      if (!this.#parts.places.isRemote(id)) continue;
      const partition = id % slices.roots;
      const { positions = [], dots = [] } = byRoot.get(partition) ?? {};
      byRoot.set(partition, {
        partition,
        positions: [...positions, ...this.#seenPositions(id)],
        dots: [...dots, ...this.#acceptedDots(request.operation, id)],
      });
    }
    const waitMs = request.after !== undefined && 'waitMs' in request.after ? request.after.waitMs : monotonicWaitMsMax;
    return { ...request, after: { ...given, partitions: [...byRoot.values()], waitMs } };
  }

  /** The latest quorum-less writes through this node that the operation could show. */
  #acceptedDots(operation: ClientRequest['operation'], id: PartitionId): Causality['dots'] {
    const { slices } = this.#nodeContext;
    const pending = this.#parts.replicas[id]?.pending;
    if (pending === undefined || (operation.kind !== 'list' && !isKeyRead(operation))) return [];
    const keys = operation.kind === 'list' ? pending.keysWithPrefix(operation.prefix) : [operation.key];
    const held = keys.flatMap((key) => pending.ofKey(key)).sort((a, b) => a.heldSinceMs - b.heldSinceMs);
    const pendingDots = held
      .slice(-dotsMax)
      .map(({ write }) => toClientForm.dot(write.op.dot, rankOf(slices.of(id), slices.roots)));
    return [...(this.#recentDots.get(id) ?? []), ...pendingDots];
  }

  /** `half` has split off `parent`. */
  inherit(half: PartitionId, parent: PartitionId): void {
    this.#recentDots.set(half, this.#recentDots.get(parent) ?? []);
  }

  /** Groups the partitions by the node that should serve them. `to` is null if no replica is reachable. */
  groupByNode(
    partitions: readonly PartitionId[],
  ): { readonly to: NodeId | null; readonly partitions: PartitionId[] }[] {
    const { places } = this.#parts;
    const groups = new Map<NodeId | null, PartitionId[]>();
    for (const partition of partitions) {
      const to = places.isRemote(partition) ? places.reachableReplicaOf(partition) : this.#nodeContext.options.node;
      if (groups.get(to)?.push(partition) === undefined) groups.set(to, [partition]);
    }
    return Array.from(groups, ([to, group]) => ({ to, partitions: group }));
  }

  /** The region-log positions of the partition that this node's clients may have observed. */
  #seenPositions(id: PartitionId): Causality['positions'] {
    return this.#parts.seen([id]).flatMap(({ positions }) => positions);
  }

  #newCall(request: SubRequest, partitions: readonly PartitionId[], responder: Responder): Call {
    const { now, options } = this.#nodeContext;
    const progress = { isSent: request.id?.retry === true, isTakenHere: false };
    // The serving node enforces the deadline. This timer covers a node that has gone silent.
    if (request.timeoutMs !== null)
      this.#nodeContext.atDeadline(
        now.monoMs + request.timeoutMs + options.timing.fenceGraceMs + responseSlackMs,
        responder.isOpen,
        () => {
          if (responder.isOpen())
            responder.answer(timeoutAnswer(this.#nodeContext, markedAsRetry(request, progress.isSent), partitions));
        },
      );
    return { request, partitions, responder, startMs: now.monoMs, progress };
  }

  /** True for the receipt of a write that this node holds and the replicas may not have yet. */
  #isLocalPendingReceipt(operation: ClientRequest['operation'], [id = -1]: readonly number[]): boolean {
    if (operation.kind !== 'receipt' || operation.wait || !this.#parts.places.isRemote(id as PartitionId)) return false;
    const { region, partitionCount } = this.#nodeContext.options;
    const named = parseLocalReceipt(operation.receipt, region, partitionCount);
    return named !== null && this.#parts.replicas[id]?.pending.find(named.dot) != null;
  }

  /** A consistent call first waits for the promotion of the pending writes that this node holds for its keys. */
  #whenPromoted({ request, partitions, responder }: Call, run: () => void): void {
    const keys = consistentKeysOf(request.operation);
    const { slices } = this.#nodeContext;
    const ids = typeof keys === 'string' ? partitions : [...new Set(keys.map((key) => slices.partitionOf(key)))];
    const next = (at: number): void => {
      const replica = this.#parts.replicas[ids[at] ?? -1];
      if (replica === undefined) return run();
      const { pending, pendingWriteBarriers } = replica;
      const held = (typeof keys === 'string' ? pending.keysWithPrefix(keys) : keys).flatMap((key) =>
        pending.ofKey(key),
      );
      pendingWriteBarriers.wait(held, () => next(at + 1), responder.isOpen);
    };
    next(0);
  }

  /** A quorum-less write does not wait for a stalled replica. If that replica has accepted it too, it still takes effect once. */
  #acceptAsHint(call: Call): void {
    const { partitions, responder, progress } = call;
    if (!responder.isOpen()) return;
    progress.isTakenHere = this.#handoff.serve(markedAsRetry(this.#remainingRequest(call), true), partitions, {
      onAnswer: (answer) => {
        // This node's own refusal is ignored, because another node may have accepted the write.
        if (answer.kind === 'key') this.#answer(answer, { ...call, to: null });
      },
      onNothing: () => {},
    });
    progress.isSent ||= progress.isTakenHere;
  }

  #remainingRequest({ request, startMs }: Call): SubRequest {
    return withRemainingTime(request, this.#nodeContext.now.monoMs - startMs);
  }

  #begin(call: Call): void {
    const { operation, waitOnly, id } = call.request;
    const { responder } = call;
    const groups = this.groupByNode(call.partitions);
    const answers: Answer[] = [];
    const answer = (given: Answer): void => {
      const isPaged = operation.kind === 'list' || operation.kind === 'conflicts' || isHistoryQuery(operation);
      if (!isPaged || waitOnly === true || given.kind === 'error' || needsSinglePartition(operation))
        return responder.answer(given);
      if (answers.push(given) < groups.length) return;
      const merged = isHistoryQuery(operation)
        ? mergeQuery(operation, answers, this.#nodeContext.slices.all().length)
        : mergeAnswers(operation, answers);
      responder.answer(answers.some((one) => 'behind' in one) ? markBehind(merged) : merged);
    };
    const first = {
      responder: { isOpen: responder.isOpen, answer },
      mayBeDone: id?.retry === true,
      lookMs: 0,
      givenUp: 0,
    };
    for (const group of groups) this.#attempt({ ...call, ...group, ...first });
  }

  #attempt(one: Attempt): void {
    const { to, partitions, responder, mayBeDone, progress } = one;
    if (!responder.isOpen()) return;
    const { now } = this.#nodeContext;
    const remaining = markedAsRetry(this.#remainingRequest(one), mayBeDone);
    const onAnswer = (answer: Answer): void => {
      // An earlier attempt, or this node, may have accepted the write, so a refusal is not definite.
      const code = (mayBeDone || progress.isTakenHere) && answer.kind === 'error' ? answer.code : '';
      if (refusalCodes.has(code)) this.#retry({ ...one, mayBeDone: true });
      // The record of that attempt expired with the session. A client that did not retry would repeat the write.
      else if ((code === 'SESSION_EXPIRED' && one.request.id?.retry === false) || isUnfencedTimeout(remaining, answer))
        responder.answer(timeoutAnswer(this.#nodeContext, markedAsRetry(remaining, true), partitions));
      else this.#answer(answer, one);
    };
    // No replica is reachable: use hinted handoff if it applies, and otherwise retry until the deadline.
    if (to === null) {
      const onNothing = (lookMs: number): void =>
        this.#retry({ ...one, lookMs, mayBeDone: mayBeDone || !isKeyRead(remaining.operation) });
      if (
        remaining.waitOnly !== true &&
        now.monoMs >= one.lookMs &&
        this.#handoff.serve(remaining, partitions, { onAnswer, onNothing })
      )
        progress.isSent = true;
      else if (remaining.timeoutMs === 0 && !mayBeDone)
        responder.answer(timeoutAnswer(this.#nodeContext, remaining, partitions));
      else this.#retry(one);
      return;
    }
    const [first = 0 as PartitionId] = partitions;
    const { places } = this.#parts;
    const isLeader = places.isRemote(first) && places.leaderOf(first) === to;
    progress.isSent = true;
    this.#parts.subRequests.send({
      to,
      partitions,
      request: remaining,
      givenUp: one.givenUp,
      isDeposed: () => isLeader && places.leaderOf(first) !== to,
      onAnswer,
      onEnd: (mayHaveRun) => {
        if (!mayHaveRun && partitions.length === 1) places.markNotHosted(first, to);
        this.#retry({ ...one, mayBeDone: mayBeDone || mayHaveRun, givenUp: one.givenUp + Number(mayHaveRun) });
      },
    });
  }

  #retry(one: Attempt): void {
    this.#nodeContext.at(this.#nodeContext.now.monoMs + retryDelayMs, () => {
      const [group, ...others] = this.groupByNode(one.partitions);
      if (group !== undefined && others.length === 0) this.#attempt({ ...one, to: group.to });
      // The partitions have moved to different nodes.
      else this.#begin(one);
    });
  }

  #answer(
    answer: Answer,
    { request: { after, waitOnly }, partitions, responder, to }: Call & Pick<Attempt, 'to'>,
  ): void {
    // The writes may be lost with their replica. Later reads should not keep waiting for them.
    const hasWaited = after !== undefined && 'waitMs' in after && after.waitMs !== 0 && waitOnly !== true;
    if ('behind' in answer && hasWaited && to !== null) for (const id of partitions) this.#recentDots.delete(id);
    const dot = answer.kind === 'key' && answer.receipt !== undefined ? parseReceipt(answer.receipt)?.dot : undefined;
    const [id] = partitions;
    if (dot !== undefined && id !== undefined)
      this.#recentDots.set(id, [...(this.#recentDots.get(id) ?? []), dot].slice(-dotsMax));
    responder.answer(answer);
  }
}

/** No fence backs the `notApplied` of a global write that has timed out, so a duplicate of the forwarded request could still apply it. */
function isUnfencedTimeout({ regions, operation }: SubRequest, answer: Answer): boolean {
  return (
    regions === 'global' &&
    operation.kind !== 'resolve' &&
    (answer.kind === 'key' || answer.kind === 'txn') &&
    answer.outcome === 'notApplied' &&
    answer.timeout
  );
}

function markedAsRetry(request: SubRequest, mayBeDone: boolean): SubRequest {
  return request.id === undefined || !mayBeDone ? request : { ...request, id: { ...request.id, retry: true } };
}

/** The response at the deadline if no replica has responded. */
function timeoutAnswer(
  { options }: NodeContext,
  request: ClientRequest,
  [partition = 0 as PartitionId]: readonly PartitionId[],
): Answer {
  const { operation, id } = request;
  if (request.regions === 'global') return globalTimeoutAnswer(request, false);
  if (isRegionWide(operation) && !['regions', 'voters', 'lockRegions'].includes(operation.kind)) return changeTimedOut;
  switch (operation.kind) {
    case 'get':
    case 'read':
      return timedOutRead;
    case 'list':
      return timedOutList;
    case 'history':
    case 'range':
      return timedOutQuery(operation);
    case 'leases':
      return timedOutLeases;
    case 'renewLeases':
      return { kind: 'renewed', ended: [], timeout: true };
    case 'receipt':
      return { kind: 'receipt', state: 'accepted', version: null, timeout: true };
    case 'resolve':
      return writeAnswer('resolve', operation.ticket, { kind: 'undecided' });
    case 'set':
    case 'delete':
    case 'expire':
    case 'update':
    case 'swap':
    case 'restore':
    case 'purge':
    case 'compact':
    case 'txn':
    case 'program':
    case 'leaseGrant':
    case 'leaseKeepAlive':
    case 'leaseRevoke': {
      if (id === undefined) break;
      const ticket = ticketText({ region: options.region, partition: partition % options.partitionCount, ...id });
      return writeAnswer(operation.kind, ticket, { kind: id.retry ? 'undecided' : 'timedOut' });
    }
    default:
  }
  return { kind: 'error', code: 'NO_LEADER', detail: 'no replica of the partition is reachable' };
}
