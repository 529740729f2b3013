import { NumberTable, type PartitionId } from '@skerry/base';
import {
  continuesLock,
  isLossQuery,
  isRenewal,
  parseGlobalTicket,
  type Answer,
  type ChangesOperation,
  type ClientRequest,
} from '@skerry/api';
import type { Replica } from '../replica.ts';
import { DescendantRequests, isDescendantRequest } from './forwarding/descendant-requests.ts';
import { ForwardedChanges } from './forwarding/forwarded-changes.ts';
import { JoinedWatch } from './forwarding/joined-watch.ts';
import { RequestForwarder } from './forwarding/request-forwarder.ts';
import { afterOf, firstPartition, isRegionWide, scopeOf, withRemainingTime } from './forwarding/scope.ts';
import { SubRequests, type SubRequestServer, type Assignment } from './forwarding/sub-requests.ts';
import { parseCursor } from '../watch/cursors.ts';
import { refusalOfRevisions, whenHistoryBegun } from '../history/revisions.ts';
import type { Responder } from '../node/responder.ts';
import type { PeerRequests } from '../node/peer-requests.ts';
import type { Effects, RequestHandle } from '../node/core-api.ts';
import type { NodeContext } from '../node/node-context.ts';
import { refusalOf } from './validate.ts';
import { markBehind, readAnswer } from '../writes/answers.ts';
import { localLeaseKeys, type LocalLeaseKeys } from '../leases/local-lease-keys.ts';
import { readsHaltedState, refusalOfHalted } from './halted-partitions.ts';
import { LaggingWatches } from './lagging-watches.ts';
import { OpenRequest, type RequestTable } from './open-request.ts';
import { regionCallOf, RegionStage } from './region-stage.ts';
import { partitionsOf, routeOf, type Route } from './route.ts';
import { hasMisses } from './second-step.ts';
import { ServeStage, type ServeParts } from './serve-stage.ts';
import { LostWrites } from './lost-writes.ts';
import { LocalVisibility } from './local-visibility.ts';
import { WakeStage } from './wake-stage.ts';
import { WaitStage, type WaitParts } from './wait-stage.ts';
import { refusalOfDeadlines, withAbsoluteDeadlines } from '../expiry/validation.ts';
import { VoterWait } from './voter-wait.ts';
import type { Refusal } from '../node/refusals.ts';
import type { SubRequest } from '../messages/peer-message.ts';
import { missingMajority } from '../global/majority.ts';
import { noMajorityAnswer } from '../global/tickets.ts';
import { refusalOfRegionalLock, refusalOfSkew } from '../global/admission.ts';

/** The delay before an unlimited wait or a read of a transaction is retried, because a busy replica can reject it. */
const waitRetryMs = 100;

const tooManyWatches = 'too many watches; raise limits.watchersMax';

export interface RequestRouterParts
  extends ServeParts, Pick<WaitParts, 'issuedDots'>, Pick<SubRequestServer, 'seen' | 'onSeen'> {
  readonly peerRequests: PeerRequests;
}

/** Holds the node's table of open requests, and takes each request through the region, wake, route, wait and serve stages. */
export class RequestRouter {
  readonly subRequests: SubRequests;
  readonly #nodeContext: NodeContext;
  readonly #parts: RequestRouterParts;
  readonly #table: RequestTable;
  /** Requests of clients and sub-requests of nodes. A watch is listed only until it has started. */
  readonly #open: NumberTable<OpenRequest> = new NumberTable();
  /** The number of open requests that wait for other regions. */
  #parkedCount = 0;
  /** The number of open renewals. */
  #renewalCount = 0;
  readonly #regionStage: RegionStage;
  readonly #voterWait: VoterWait;
  readonly #wakeStage: WakeStage;
  readonly #waitStage: WaitStage;
  readonly #serveStage: ServeStage;
  readonly #forwarder: RequestForwarder;
  readonly #descendants: DescendantRequests;
  readonly #localVisibility: LocalVisibility;
  /** Watches whose events this node merges from sub-requests. */
  readonly #joinedWatches: Map<RequestHandle, JoinedWatch> = new Map();
  readonly #laggingWatches: LaggingWatches;
  readonly #lostWrites: LostWrites;
  readonly #forwardedChanges: ForwardedChanges;
  /** The requests that wait until the node has compared its clock with other regions, in order of arrival. */
  readonly #awaitingClock: OpenRequest[] = [];

  constructor(nodeContext: NodeContext, parts: RequestRouterParts) {
    const { replicas, places, keyReads, seen, onSeen } = parts;
    this.#nodeContext = nodeContext;
    this.#parts = parts;
    this.#table = {
      nowMs: () => nodeContext.now.monoMs,
      finish: (open, answer) => this.#finish(open, answer),
      writeAnswer: (open, end) => this.#serveStage.writeAnswer(open, end),
    };
    this.subRequests = new SubRequests(nodeContext, parts.peerRequests, {
      serve: (handle, assignment) => this.#startSubRequest(handle, assignment),
      ready: (handle) => this.ready(handle),
      requestProgress: (handle) => this.requestProgress(handle),
      cancel: (handle) => this.cancel(handle),
      isLeader: (partition) => replicas[partition]?.isLeader === true && replicas[partition].canPropose,
      seen,
      onSeen,
    });
    this.#forwardedChanges = new ForwardedChanges(nodeContext, places, this.subRequests);
    const forwarder = new RequestForwarder(nodeContext, { replicas, places, subRequests: this.subRequests, seen });
    const proceed = this.#proceed.bind(this);
    this.#forwarder = forwarder;
    this.#lostWrites = new LostWrites(nodeContext, { replicas, places, forwarder });
    this.#regionStage = new RegionStage(nodeContext, {
      replicas,
      places,
      view: parts.voters.view,
      rounds: parts.voters.rounds,
      park: (open) => this.#park(open),
      proceed: (open, request) => this.#route(this.#successorOf(open, request)),
    });
    this.#voterWait = new VoterWait(nodeContext, parts.voters.view, (open) =>
      this.#start(this.#successorOf(open), false),
    );
    this.#wakeStage = new WakeStage(nodeContext, replicas, (open) =>
      this.#waitStage.enter(open, routeOf(open, this.#firstPartition, places)),
    );
    this.#waitStage = new WaitStage(nodeContext, {
      replicas,
      places,
      forwarder,
      keyReads,
      issuedDots: parts.issuedDots,
      proceed,
    });
    this.#serveStage = new ServeStage(nodeContext, parts, (responder) => this.#historyStatus(responder));
    this.#descendants = new DescendantRequests(nodeContext, forwarder, () =>
      (replicas[0] as Replica).regionState.time.nowMs(),
    );
    this.#localVisibility = new LocalVisibility(nodeContext, replicas, places);
    this.#laggingWatches = new LaggingWatches({
      wait: (open, isOpen, done) => this.#waitForWatch(open, isOpen, done),
      restart: ({ handle, request: { operation } }) => {
        this.cancel(handle);
        if (operation.kind === 'watch')
          this.request(handle, { operation: { ...operation, cursor: '' }, timeoutMs: null }, true);
      },
    });
  }

  /** True if any open request needs ticks. A renewal waits only for its partition, which knows whether it has work. */
  get hasWork(): boolean {
    return this.#open.size > this.#renewalCount;
  }

  /** True if work is left for another flush. This is unrelated to the `behind` flag of a response. */
  get isBehind(): boolean {
    const { leaseReads, programs } = this.#serveStage;
    return (
      this.subRequests.isBehind ||
      this.#regionStage.isBehind ||
      this.#waitStage.isBehind ||
      leaseReads.isBehind ||
      programs.isBehind
    );
  }

  metrics(): Readonly<Record<string, number>> {
    return {
      ...this.#serveStage.metrics(),
      requests_open: this.#open.size - this.#parkedCount,
      region_calls_waiting: this.#parkedCount,
    };
  }

  /** `isAdmitted`: the request was accepted earlier, so no limit rejects it. */
  request(handle: RequestHandle, original: ClientRequest, isAdmitted = false): void {
    const mustWait = this.#awaitingClock.length > 0 || this.#nodeContext.clocks.regions.isListening;
    // A lease does not depend on the wall clock, and its time keeps running.
    if (mustWait && !isRenewal(original.operation))
      return void this.#awaitingClock.push(this.#park(new OpenRequest(this.#table, handle, original, null)));
    const refusal = refusalOfDeadlines(original.operation);
    if (refusal !== null) return this.#serveStage.refuse(new OpenRequest(this.#table, handle, original, null), refusal);
    const request = withAbsoluteDeadlines(original, this.#nodeContext.clocks);
    const { clusterVersion } = this.#firstPartition.state.header;
    const split = isLossQuery(request) ? null : regionCallOf(request, clusterVersion);
    const open = new OpenRequest(this.#table, handle, split?.request ?? markedIfGlobal(request), null);
    open.regionCall = split?.call ?? null;
    if (this.#voterWait.mustWait(open)) this.#voterWait.hold(this.#park(open));
    else this.#start(open, isAdmitted);
  }

  /** Returns false if one of the partitions is not on this node. */
  #startSubRequest(handle: RequestHandle, { request, partitions, isHinted }: Assignment): boolean {
    if (isHinted !== true && partitions.some((id) => this.#parts.places.isRemote(id))) return false;
    // The receiving node has admitted the whole request, so the limits do not apply again to these parts of it.
    const isPart =
      scopeOf(request.operation, this.#nodeContext) === 'all' ||
      request.operation.kind === 'watch' ||
      request.waitOnly === true;
    const isAdmitted = isPart || (this.#nodeContext.slices.isSplit && isDescendantRequest(request));
    this.#start(new OpenRequest(this.#table, handle, request, partitions), isAdmitted);
    return true;
  }

  #start(open: OpenRequest, isAdmitted: boolean): void {
    const call = open.regionCall;
    const isGlobal = open.request.regions === 'global';
    const refusal =
      refusalOf(open.request.operation, this.#nodeContext.options.limits) ??
      (isGlobal ? this.#regionStage.refusalOfGlobal(open.request) : refusalOfRegionalLock(open.request)) ??
      (call === null ? null : this.#regionStage.refusalOf(call)) ??
      this.#voterWait.refusalOf(open) ??
      (open.request.mayVoteForLock === true ? this.#refusalOfVote(open.request) : null) ??
      refusalOfHalted(open, this.#nodeContext, this.#parts.places) ??
      (isAdmitted ? null : this.#overloadRefusal(open));
    if (refusal !== null) return this.#serveStage.refuse(open, refusal);
    const early = isGlobal && open.partitions === null ? this.#answerOnArrival(open.request) : null;
    if (early !== null) return open.answer(early);
    if (isGlobal) this.#regionStage.parkGlobal(open);
    if (call === null || !this.#regionStage.parkIfReadsFirst(open, call)) this.#route(open);
  }

  /** The responses to a global call that are definite only as long as it has not been forwarded. */
  #answerOnArrival(request: SubRequest): Answer | null {
    const { view } = this.#parts.voters;
    const missing = request.mayMove === true ? missingMajority(this.#firstPartition, view) : null;
    return missing === null
      ? refusalOfSkew(this.#firstPartition, view, request)
      : noMajorityAnswer(request, missing, false);
  }

  /** A contender of 0.8 reads its vote first, and gives up on this error. */
  #refusalOfVote({ operation }: ClientRequest): Refusal | null {
    if (operation.kind !== 'get' || !this.#parts.voters.refusesVotes) return null;
    return {
      code: 'UPGRADE_FIRST',
      detail: 'the cluster has ended the global locks of Skerry 0.8; upgrade the client library or CLI',
    };
  }

  /** Requests that wait for other regions count separately, so that an unreachable region does not block local calls. */
  #overloadRefusal({ regionCall, request }: OpenRequest): Refusal | null {
    const { requestsOpenMax } = this.#nodeContext.options.limits;
    // Calls that wait for other regions can fill the table, which must not end a lock.
    if (continuesLock(request.operation) && this.#open.size < 2 * requestsOpenMax) return null;
    if (this.#open.size - this.#parkedCount >= requestsOpenMax)
      return { code: 'OVERLOADED', detail: 'node busy; retry or raise limits.requestsOpenMax' };
    if ((regionCall === null && request.regions !== 'global') || this.#open.size < requestsOpenMax) return null;
    return {
      code: 'OVERLOADED',
      detail: 'too many calls wait for other regions; retry or raise limits.requestsOpenMax',
    };
  }

  #route(open: OpenRequest): void {
    if (isLossQuery(open.request)) this.#lostWrites.serve(open);
    else this.#wakeStage.enter(open);
    // A request that completes immediately, such as a local get, never enters the table.
    if (open.open) this.#track(open);
  }

  /** Closes the request, and returns a new record with its remaining time. Late callbacks of the earlier stages then have no effect. */
  #successorOf(open: OpenRequest, original: SubRequest = open.request): OpenRequest {
    this.#close(open);
    const request = withRemainingTime(original, this.#nodeContext.now.monoMs - open.sinceMs);
    const next = new OpenRequest(this.#table, open.handle, request, null);
    next.regionCall = open.regionCall;
    return next;
  }

  /** Keeps the request in the table while it waits for other regions. */
  #park(open: OpenRequest): OpenRequest {
    const parked = this.#successorOf(open);
    parked.stage = 'regions';
    this.#track(parked);
    return parked;
  }

  get #firstPartition(): Replica {
    return this.#parts.replicas[0] as Replica;
  }

  #proceed(open: OpenRequest, request: SubRequest, route: Route): void {
    open.stage = route === 'serve' ? 'serve' : 'forward';
    const { operation } = request;
    if (request.waitOnly === true) return open.answer(readAnswer(null, null));
    if (operation.kind === 'watch') return this.#startWatch(open, operation, route);
    if (operation.kind === 'changes' && route === 'forward') {
      this.#close(open);
      return this.#forwardedChanges.start(open.handle, request);
    }
    if (operation.kind === 'changes')
      return whenHistoryBegun(this.#firstPartition, open.responder().isOpen, () => this.#startChanges(open, operation));
    if (route === 'serve') {
      open.behind ||= readsHaltedState(open, this.#nodeContext, this.#parts.places);
      return this.#serveStage.serve(open, request);
    }
    const partitions = isRegionWide(operation) ? firstPartition : partitionsOf(open, this.#nodeContext);
    const responder = this.#localVisibility.delayResponse(request, open.responder());
    if (route === 'family') this.#descendants.ask(request, partitions, responder);
    else this.#forwarder.ask(request, partitions, responder);
  }

  #startWatch(
    open: OpenRequest,
    operation: Extract<ClientRequest['operation'], { kind: 'watch' }>,
    route: Route,
  ): void {
    const { handle, partitions: scope } = open;
    const { watches } = this.#parts;
    const { options, slices } = this.#nodeContext;
    const { cursor } = operation;
    const isLimited = scope === null && open.request.followsRules !== true;
    if (isLimited && (route === 'serve' ? watches.count : this.#joinedWatches.size) >= options.limits.watchersMax)
      return this.#serveStage.refuse(open, { code: 'OVERLOADED', detail: tooManyWatches });
    if (cursor !== null && cursor !== '' && parseCursor(cursor, options.region, slices) === null)
      return this.#serveStage.refuse(open, {
        code: 'CURSOR_INVALID',
        detail: 'the cursor is not valid for this cluster',
      });
    this.#close(open);
    if (open.behind) this.#laggingWatches.add(open);
    if (route === 'serve') watches.start(handle, operation, scope && new Set(scope));
    else {
      const parts = { nodeContext: this.#nodeContext, forwarder: this.#forwarder, subRequests: this.subRequests };
      const partitions = partitionsOf(open, this.#nodeContext);
      this.#joinedWatches.set(
        handle,
        new JoinedWatch(parts, { handle, operation, partitions, onOver: () => this.#joinedWatches.delete(handle) }),
      );
    }
  }

  #startChanges(open: OpenRequest, operation: ChangesOperation): void {
    const { watches } = this.#parts;
    const refusal = refusalOfRevisions(this.#firstPartition);
    if (refusal !== null) return this.#serveStage.refuse(open, refusal);
    if (watches.count >= this.#nodeContext.options.limits.watchersMax)
      return this.#serveStage.refuse(open, { code: 'OVERLOADED', detail: tooManyWatches });
    if (open.behind)
      return this.#serveStage.refuse(open, {
        code: 'NO_LEADER',
        detail: 'the node has not applied what the session has seen',
      });
    this.#close(open);
    watches.startChanges(open.handle, operation);
  }

  #waitForWatch(open: OpenRequest, isOpen: () => boolean, done: () => void): void {
    const request = this.#forwarder.withMonotonicReads(open.request, partitionsOf(open, this.#nodeContext));
    const { partitions = [] } = afterOf(request, 0) ?? {};
    const condition = { request, after: { partitions, waitMs: null }, limitMs: null, isOpen };
    this.#waitStage.waitUntilApplied(
      { ...condition, partitions: partitionsOf(open, this.#nodeContext) },
      (isReached) => {
        if (isReached) done();
        else
          this.#nodeContext.at(this.#nodeContext.now.monoMs + waitRetryMs, () =>
            this.#waitForWatch(open, isOpen, done),
          );
      },
    );
  }

  #finish(open: OpenRequest, answer: Answer): void {
    this.#close(open);
    const { regionCall: call, stage } = open;
    const marked = open.behind ? markBehind(answer) : answer;
    let final: Answer | null = marked;
    if (call !== null && stage !== 'regions') final = this.#regionStage.onServed(open, call, marked);
    else if (open.request.isCurrentCaller === true && open.partitions === null && hasMisses(marked))
      final = this.#regionStage.onMissed(open, marked);
    if (final !== null) this.#nodeContext.answer(open.handle, final);
  }

  #close(open: OpenRequest): void {
    if (open.isParked) this.#parkedCount--;
    open.open = open.isParked = false;
    if (this.#open.delete(open.handle) && isRenewal(open.request.operation)) this.#renewalCount--;
  }

  #track(open: OpenRequest): void {
    if (isRenewal(open.request.operation) && !this.#open.has(open.handle)) this.#renewalCount++;
    open.isParked = open.stage === 'regions' || open.request.regions === 'global';
    if (open.isParked) this.#parkedCount++;
    this.#open.set(open.handle, open);
  }

  /** Null unless the request is a renewal that one partition of this node serves alone. */
  localLeaseKeys(request: ClientRequest): LocalLeaseKeys | null {
    const { operation } = request;
    if (!isRenewal(operation) || refusalOf(operation, this.#nodeContext.options.limits) !== null) return null;
    const scope = scopeOf(operation, this.#nodeContext);
    const id = scope !== 'all' && scope.length === 1 ? scope[0] : undefined;
    if (id === undefined || this.#parts.places.isRemote(id)) return null;
    const replica = this.#parts.replicas[id] as Replica;
    return replica.outOfService === null ? localLeaseKeys(replica, request) : null;
  }

  /** A consistent read of a key on another node, for a transaction. It is repeated while that node is overloaded. */
  readRemoteKey(key: string, responder: Responder): void {
    const request = { operation: { kind: 'get', key, consistent: true }, timeoutMs: null } as const;
    const answer = (given: Answer): void => {
      if (given.kind !== 'error' || given.code !== 'OVERLOADED') return responder.answer(given);
      this.#nodeContext.at(this.#nodeContext.now.monoMs + waitRetryMs, () => this.readRemoteKey(key, responder));
    };
    this.#forwarder.send(request, [this.#nodeContext.slices.partitionOf(key)], { isOpen: responder.isOpen, answer });
  }

  #historyStatus(responder: Responder): void {
    const request = { operation: { kind: 'historyStatus' }, timeoutMs: null } as const;
    this.#forwarder.send(request, this.#nodeContext.slices.all(), responder);
  }

  /** The client has room for the next page of its watch. */
  ready(handle: RequestHandle): void {
    const forwarded = this.#joinedWatches.get(handle) ?? this.#forwardedChanges.find(handle);
    if (forwarded === undefined) this.#parts.watches.ready(handle);
    else forwarded.ready();
  }

  /** Requests a progress page from a watch of revisions. */
  requestProgress(handle: RequestHandle): void {
    this.#parts.watches.requestProgress(handle);
    this.#forwardedChanges.find(handle)?.requestProgress();
  }

  /** The caller no longer wants a response. A write that is under way may still be applied. */
  cancel(handle: RequestHandle): void {
    const open = this.#open.get(handle);
    if (open !== undefined) this.#close(open);
    this.#parts.watches.stop(handle);
    this.#joinedWatches.get(handle)?.stop();
    this.#joinedWatches.delete(handle);
    this.#laggingWatches.delete(handle);
    this.#forwardedChanges.stop(handle);
  }

  #resumeAfterListening(): void {
    const { clocks, now } = this.#nodeContext;
    if (this.#awaitingClock.length === 0 || clocks.regions.isListening) return;
    for (const held of this.#awaitingClock.splice(0).filter(({ open }) => open)) {
      this.#close(held);
      this.request(held.handle, withRemainingTime(held.request, now.monoMs - held.sinceMs));
    }
  }

  flush(): void {
    this.#resumeAfterListening();
    this.#laggingWatches.flush();
    this.#regionStage.flush();
    this.#wakeStage.flush();
    this.#waitStage.flush();
    this.#serveStage.leaseReads.flush();
    this.#serveStage.programs.flush();
    this.subRequests.flush();
  }

  takeParked(): Effects['parked'] {
    return this.#regionStage.takeParked();
  }

  /** Sends the responses to sub-requests, and returns those for this node's clients. */
  takeAnswers(): ReturnType<NodeContext['takeAnswers']> {
    const answers = this.subRequests.routeAnswers();
    this.#laggingWatches.markBehind(answers);
    return answers;
  }

  /** A partition is about to split or leave: watchers first receive all that it has applied. */
  updateWatches(): void {
    this.#parts.watches.syncPositions();
    for (const { handle, answer } of this.takeAnswers()) this.#nodeContext.answer(handle, answer);
  }

  /** The partition has left this node, so the requests that wait for it here are routed again. */
  onPartitionRemoved(partition: PartitionId): void {
    this.updateWatches();
    this.subRequests.partitionGone(partition);
    this.#localVisibility.partitionGone(partition);
    const isAffected = (open: OpenRequest): boolean =>
      open.stage === 'wait' || (open.stage === 'serve' && partitionsOf(open, this.#nodeContext).includes(partition));
    this.#reroute(this.#takeOpen(isAffected), this.#parts.watches.detachWatches(partition));
  }

  /** `child` has split off `parent`. Every open request is routed again, to the partitions that now have its keys. */
  onSplit(child: PartitionId, parent: PartitionId): void {
    this.#forwarder.inherit(child, parent);
    const calls = this.#takeOpen(
      (open) => open.stage !== 'regions' && partitionsOf(open, this.#nodeContext).length > 0,
    );
    const joined = Array.from(this.#joinedWatches, ([handle, watch]) => ({ handle, operation: watch.detach() }));
    this.#joinedWatches.clear();
    this.subRequests.partitionGone(null);
    for (const { writes } of this.#parts.replicas) writes.dropUnwanted();
    this.#reroute(calls, [...joined, ...this.#parts.watches.detachWatches(null)]);
  }

  /** Removes requests of clients from the table. They are sorted by arrival, because a client may pipeline writes of one key. */
  #takeOpen(matches: (open: OpenRequest) => boolean): OpenRequest[] {
    const taken = this.#open
      .entries()
      .flatMap(([, open]) => (open.open && open.partitions === null && matches(open) ? [open] : []));
    for (const open of taken) this.#close(open);
    return taken.sort((a, b) => a.sinceMs - b.sinceMs || a.handle - b.handle);
  }

  #reroute(
    calls: readonly OpenRequest[],
    watches: readonly { readonly handle: RequestHandle; readonly operation: ClientRequest['operation'] | null }[],
  ): void {
    for (const open of calls) {
      const request = withRemainingTime(open.request, this.#nodeContext.now.monoMs - open.sinceMs);
      const retried = { ...request, ...(request.id && { id: { ...request.id, retry: true } }) };
      const again = new OpenRequest(this.#table, open.handle, retried, null);
      again.regionCall = open.regionCall;
      this.#route(again);
    }
    for (const { handle, operation } of watches)
      if (operation !== null) this.request(handle, { operation, timeoutMs: null }, true);
    this.#laggingWatches.waitAgain();
  }
}

/**
 * The ticket of a global write makes its `resolve` a global call. Only a conditional write keeps its session's positions, because it must
 * see the session's ordinary writes. The wait stage would serve a read from the region's own state at the deadline.
 */
function markedIfGlobal(request: ClientRequest): ClientRequest {
  const { operation } = request;
  const hasGlobalTicket = operation.kind === 'resolve' && parseGlobalTicket(operation.ticket) !== null;
  if (!hasGlobalTicket && (request.regions !== 'global' || 'oneWinner' in operation)) return request;
  const { after: _, ...rest } = request;
  return { ...rest, regions: 'global' };
}
