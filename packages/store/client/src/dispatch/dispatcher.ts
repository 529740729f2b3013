import { LinkedList, unreachable, type RegionId } from '@skerry/base';
import {
  parseReceipt,
  type Answer,
  type MembersMessage,
  type ServerMessage,
  type WelcomeMessage,
} from '@skerry/protocol';
import { Alarm, graceMs } from '../alarm.ts';
import { isAboutAttempt, isOfNode, type CallAction, type Greeting, type Settlement } from './call.ts';
import { afterOf, noteAnswer } from '../session/after.ts';
import { Connector } from '../connection/connector.ts';
import type { Host } from '../host.ts';
import type { DispatcherListener, DispatcherOptions, DispatcherParts } from './options.ts';
import type { Link, LinkEnd } from '../connection/link.ts';
import { LossCheck } from '../session/loss-check.ts';
import { LeaderSearch } from './leader-search.ts';
import { PendingWriteNode } from './pending-write-node.ts';
import { LocalWatchNode } from './local-watch-node.ts';
import { RouteHealth } from './route-health.ts';
import { OpenCalls } from './open-calls.ts';
import { responseMsMax } from './send-queue.ts';
import {
  earlierWrite,
  type CallEntry,
  type CallRequest,
  type ErrorAnswer,
  type Stream,
  type StreamEntry,
} from './call-entry.ts';
import { refusalOfSize } from '../sizes.ts';
import { Streams } from '../operations/streams.ts';
import { countAwaited, type Route } from './route.ts';
import { Routes } from './routes.ts';
import { commutes, isLocal } from './traits.ts';
import { WriteIds } from './write-ids.ts';
import {
  asGlobalCall,
  countRefusal,
  isOfRegion,
  mayLeaveRegion,
  missingMajorityOf,
  needsConditions,
  withKnownState,
  withoutOneWinner,
} from './global-refusals.ts';

/** How long a write waits for a failover from a removed region, before it fails with the reason. */
const failoverMsMax = 5_000;

const overtakenCheckMs = 50;
const overtaken = 'the write was not repeated, because a later write of this client to the same key has passed it';

/** True if a region that was removed from its cluster cannot serve the call. */
function needsLiveRegion({ write, isGlobal }: CallRequest): boolean {
  return write || isGlobal === true;
}

/** True for `replicated()`, unlike the barrier that follows a write without a change. */
function coversSession({ operation, catchUpMs }: CallRequest): boolean {
  return operation.kind === 'replicated' && catchUpMs !== 0;
}

/** Sends the calls of one region, and passes responses, timeouts and lost connections to their state machines. */
export class Dispatcher {
  readonly #host: Host;
  readonly #options: DispatcherOptions;
  readonly #listener: DispatcherListener<Dispatcher>;
  readonly #connector: Connector;
  readonly #routes: Routes;
  readonly #calls = new LinkedList<CallEntry>();
  readonly #open: OpenCalls;
  readonly #streams: Streams;
  readonly #localNode: LocalWatchNode;
  readonly #pendingNode: PendingWriteNode;
  readonly #leaderSearch = new LeaderSearch(() => this.#connector.seekLeaders());
  readonly #lossCheck: LossCheck;
  #region: RegionId | null;
  readonly #health: RouteHealth;
  readonly #alarm: Alarm;
  #wanted = false;
  /** When the dispatcher was last used. An unused connection closes `lingerMs` later. */
  #unusedMs = 0;
  #wasInTrouble = true;
  #closed = false;
  /** True while calls wait for proof that a connection which was silent is still open. */
  #isConfirming = false;
  readonly #writeIds: WriteIds;
  /** True while the connected node's acknowledgement of a call with `regions` cannot be trusted. */
  readonly #holdsRegionCalls: () => boolean;
  welcome: WelcomeMessage | null = null;

  constructor(host: Host, options: DispatcherOptions, parts: DispatcherParts<Dispatcher>) {
    const { region, urls, roundTripMs, token, listener } = parts;
    this.#host = host;
    this.#options = options;
    this.#listener = listener;
    this.#region = region;
    this.#writeIds = new WriteIds(host);
    const onChecked = (): void => this.#advanceAll();
    this.#holdsRegionCalls = () => parts.isLoneVoterHeld(this.#connector.current?.voters ?? null, onChecked);
    this.#routes = new Routes({
      host,
      options,
      token,
      link: () => this.#connector.attached,
      urls: () => urls(this.#region),
      listener: {
        onMessages: (route, messages) => this.#receive(route, messages),
        onLost: (route, partition) => {
          this.#sendAgain(this.#open.takeAll(route, partition === null ? null : (group) => group === partition));
          this.#advanceAll();
        },
      },
    });
    this.#open = new OpenCalls(this.#routes);
    const { main } = this.#routes;
    this.#streams = new Streams(host, {
      open: this.#open,
      routeOf: (stream) => (stream.isLocal ? this.#localNode.route : null) ?? main,
      catchUpMs: options.catchUpMs,
    });
    this.#localNode = new LocalWatchNode({
      host,
      options,
      main,
      watches: () => this.#streams.local,
      isUsed: () => this.#streams.local.length > 0,
      onMessages: (route, messages) => this.#receive(route, messages),
      onChange: (lost) => this.#localNodeChanged(lost),
    });
    this.#pendingNode = new PendingWriteNode({
      host,
      options,
      main,
      onMessages: (route, messages) => this.#receive(route, messages),
      onChange: (lost) => {
        if (lost !== null) this.#sendAgain(this.#open.takeAll(lost));
        this.#advanceAll();
        this.#alarm.at(0);
      },
    });
    this.#lossCheck = new LossCheck(main, () => this.#open.unusedId());
    this.#alarm = new Alarm(host, () => this.#sweep());
    const addresses = {
      region: () => this.#region,
      urls: () => urls(this.#region),
      roundTripMs: () => (this.#region === null ? null : roundTripMs(this.#region)),
    };
    this.#connector = new Connector(addresses, {
      host,
      options,
      listener: {
        onUp: (link, welcome) => this.#up(link, welcome),
        onMessages: (_, messages) => this.#receive(this.#routes.main, messages),
        onSilence: (link, isSilent) => (isSilent ? this.#silenced() : this.#resumed(link)),
        onDown: (link, end) => this.#lost(link, end),
        onReplaced: (link, next) => this.#replaced(link, next),
        onFailure: (end, url) => {
          listener.onFailure(this, end, url);
          this.#alarm.at(0);
        },
        onUnauthenticated: (detail) => {
          for (const entry of this.#calls.all()) this.#apply(entry, entry.call.refuse('UNAUTHENTICATED', detail));
          this.#streams.fail({ kind: 'error', code: 'UNAUTHENTICATED', detail });
        },
        onForeign: listener.onForeign,
      },
    });
    const onDial = (): void => this.#alarm.at(0);
    this.#health = new RouteHealth(options.stallMs, {
      routes: this.#routes,
      connector: this.#connector,
      hasLocalWatches: () => this.#localNode.sharesMain,
      onDial,
    });
  }

  /** Null before the first connection. */
  get region(): RegionId | null {
    return this.#region;
  }

  get endpoint(): string | null {
    return this.#connector.current?.url ?? null;
  }

  get awaitsFinalization(): boolean {
    return this.#connector.current?.awaitsFinalization === true;
  }

  /** The life of the region, as the connected node announces it. */
  get life(): number | null {
    return this.#connector.current?.life ?? null;
  }

  get isUp(): boolean {
    return this.#connector.current !== null;
  }

  get isReconnecting(): boolean {
    return this.#connector.isReconnecting;
  }

  /** When any node of the region last sent a byte, or 0 if none has. */
  get heardMs(): number {
    return Math.max(this.#connector.heardMs, this.#routes.leaders.heardMs, this.#localNode.route?.link?.heardMs ?? 0);
  }

  /** True if the connected node knows a leader for every partition. */
  get hasLeaders(): boolean {
    return this.isUp && this.welcome?.leaders.every((leader) => leader !== null) === true;
  }

  get requests(): CallRequest[] {
    return this.#calls.all().map(({ request }) => request);
  }

  /** True if any call or watch could fail over to another region. */
  get hasMovableCalls(): boolean {
    for (const { request } of this.#calls.all()) if (request.region === null) return true;
    return this.#streams.movable(false).some((entry) => !this.holds(entry.stream));
  }

  /** True for a local watch whose node responds, although the main connection has left it. */
  holds(stream: Stream): boolean {
    return stream.isLocal && this.#localNode.isResponding;
  }

  get isInTrouble(): boolean {
    return this.#connector.isInTrouble(this.#host.nowMs()) || this.needsOtherRegion;
  }

  /** True if the connected node reports that its region was removed from the cluster. */
  get isRemoved(): boolean {
    return this.#connector.current?.isRegionRemoved === true;
  }

  /** True if the region was removed, and the client writes or watches. A client that only reads stays, to save the region's data. */
  get needsOtherRegion(): boolean {
    if (!this.isRemoved) return false;
    for (const { request } of this.#calls.all()) if (needsLiveRegion(request) && request.region === null) return true;
    return this.#streams.movable(false).length > 0;
  }

  get hasTriedAll(): boolean {
    return this.#connector.hasTriedAll(this.#host.nowMs());
  }

  /**
   * While true, the dispatcher stays connected. Otherwise it disconnects once it has had no open calls or streams for
   * `lingerMs`.
   */
  set wanted(wanted: boolean) {
    if (wanted === this.#wanted) return;
    this.#wanted = wanted;
    this.#unusedMs = this.#host.nowMs();
    if (wanted) this.#connector.wake();
    this.#alarm.at(0);
  }

  measure(done: (roundTripMs: number) => void): void {
    this.#connector.current?.measure(done);
  }

  /** Switches to another node, if there is one. */
  moveOn(): void {
    this.#health.switchNode();
  }

  /** See {@link Connector.redial}. */
  redial(): void {
    this.#connector.redial();
    this.#alarm.at(0);
  }

  rejectsOnArrival(request: CallRequest): boolean {
    return this.#open.rejectsOnArrival(request);
  }

  take(entry: CallEntry, nowMs: number = this.#host.nowMs()): void {
    entry.owner = this;
    this.#calls.add(entry);
    this.#connector.wake();
    if (!this.isUp) this.#alarm.at(0);
    else if (isLocal(entry.request.operation)) this.#alarm.at(this.#leaderSearch.called(nowMs));
    this.#advance(entry, nowMs);
  }

  stop(entry: CallEntry, code: 'ABORTED' | 'CLOSED'): void {
    this.#apply(entry, entry.call.stop(code));
  }

  /** Continues a call that was held, unless it has ended meanwhile. */
  resume(entry: CallEntry): void {
    if (entry.list !== null) this.#advance(entry, this.#host.nowMs());
  }

  open(entry: StreamEntry): void {
    this.#streams.add(entry);
    this.#connector.wake();
    if (!this.isUp || this.isRemoved) this.#alarm.at(0);
    this.#streams.send(entry);
  }

  /** Restarts a stream after a temporary error. Returns false if another region has the stream. */
  reopen(entry: StreamEntry): boolean {
    return this.#streams.resend(entry);
  }

  /** Returns false if another region has the stream. */
  endStream(entry: StreamEntry): boolean {
    const isHere = this.#streams.delete(entry);
    if (isHere) this.#cancel(entry);
    return isHere;
  }

  /**
   * Removes and returns the calls and streams that can move to another region. If this region is `lost`, writes that it
   * may have applied end as undecided. Otherwise, calls that were already sent finish here.
   *
   * When the home region is replaced, `follows` selects the calls that are pinned to the old home and should move too.
   */
  evacuate(lost: boolean, follows?: (request: CallRequest) => boolean): { calls: CallEntry[]; streams: StreamEntry[] } {
    const nowMs = this.#host.nowMs();
    const calls: CallEntry[] = [];
    for (const entry of this.#calls.all()) {
      if (entry.request.region !== null && follows?.(entry.request) !== true) continue;
      if (!lost && (entry.requestId !== null || entry.call.mayBeApplied)) continue;
      const action = entry.call.regionLost(nowMs);
      if (action.kind === 'settle') {
        this.#apply(entry, action);
        continue;
      }
      this.#cancel(entry);
      this.#open.dequeue(entry);
      this.#calls.remove(entry);
      calls.push(entry);
    }
    // A node that accepts no new connections may still serve the local watches.
    const keepsLocal = lost && follows === undefined && this.#localNode.isResponding;
    const streams = this.#streams
      .movable(follows !== undefined)
      .filter(({ stream }) => !(keepsLocal && stream.isLocal));
    for (const entry of streams) this.endStream(entry);
    if (this.#streams.local.length === 0) this.#localNode.release('the local watches have left the region');
    if (lost) this.#unusedMs = Number.NEGATIVE_INFINITY;
    this.#alarm.at(0);
    return { calls, streams };
  }

  close(): void {
    if (this.#closed) return;
    for (const entry of this.#calls.all()) this.stop(entry, 'CLOSED');
    this.#streams.clear();
    this.#writeIds.close(this.#connector.current, () => this.#open.unusedId());
    this.#closed = true;
    this.#alarm.stop();
    this.#rest('closed');
  }

  /** Sends the call if it may be sent now. `isDequeued` means that its queue has just released it. */
  #advance(entry: CallEntry, nowMs: number, isDequeued = false): void {
    const { request } = entry;
    const countsRegions = (request.regions ?? 1) !== 1 || request.isGlobal === true;
    const isHeld =
      entry.isHeld || entry.turn?.isHeld === true || this.#isConfirming || (countsRegions && this.#holdsRegionCalls());
    if (this.#connector.current?.welcome == null || isHeld) return this.#apply(entry, entry.call.tick(nowMs));
    if (nowMs < entry.heldUntilMs) return this.#hold(entry, nowMs, entry.heldUntilMs);
    if (needsLiveRegion(request) && entry.requestId === null && this.isRemoved)
      return this.#awaitFailover(entry, nowMs);
    if (!isDequeued && !this.#open.maySend(entry, nowMs)) {
      this.#alarm.at(nowMs + responseMsMax);
      return this.#apply(entry, entry.call.tick(nowMs));
    }
    if (entry.requestId === null && entry.life !== null && entry.call.mayBeApplied) {
      // Only the life that got a write can recognize its retry. Any other region of that name would apply it again.
      const life = this.#open.routeOf(entry).link?.life ?? entry.life;
      if (life !== entry.life)
        return this.#apply(entry, life === 0 ? entry.call.tick(nowMs) : entry.call.regionLost(nowMs));
    }
    if (
      entry.refusal !== null &&
      entry.requestId === null &&
      !entry.call.mayBeApplied &&
      !commutes(request.operation)
    ) {
      if (entry.turn?.isOvertaken === true) return this.#apply(entry, entry.call.refuse(entry.refusal, overtaken));
      if (entry.turn?.mayBeOvertaken === true) return this.#hold(entry, nowMs, nowMs + overtakenCheckMs);
    }
    this.#writeIds.refresh(entry);
    this.#apply(entry, entry.call.ready(nowMs), nowMs);
  }

  #hold(entry: CallEntry, nowMs: number, untilMs: number): void {
    const action = entry.call.tick(nowMs);
    this.#apply(entry, action.kind === 'wait' ? { kind: 'wait', untilMs: Math.min(action.untilMs, untilMs) } : action);
  }

  /** The write is not sent, so that it can still run in another region. */
  #awaitFailover(entry: CallEntry, nowMs: number): void {
    entry.failoverDueMs ??= nowMs + (entry.request.region === null ? failoverMsMax : 0);
    this.#reportTrouble();
    if (nowMs < entry.failoverDueMs) return this.#hold(entry, nowMs, entry.failoverDueMs);
    const detail = `the region ${this.#region} was removed from its cluster, and refuses writes; use another region`;
    this.#apply(entry, entry.call.refuse('NO_LEADER', detail));
  }

  #advanceAll(): void {
    const nowMs = this.#host.nowMs();
    for (const entry of this.#calls.all()) this.#advance(entry, nowMs);
  }

  /** Sends the queued calls that have credit now, and rejects those that have waited too long. */
  #drain(nowMs: number): void {
    this.#open.drain(nowMs, (entry, isRejected) => {
      if (isRejected) this.#apply(entry, entry.call.rejected(nowMs));
      else this.#advance(entry, nowMs, true);
    });
  }

  #apply(entry: CallEntry, action: CallAction, nowMs?: number): void {
    switch (action.kind) {
      case 'wait':
        entry.wakeMs = action.untilMs;
        if (entry.requestId !== null)
          entry.wakeMs = Math.min(entry.wakeMs, this.#health.dueMs(entry, nowMs ?? this.#host.nowMs()));
        return this.#alarm.at(entry.wakeMs);
      case 'send':
        return this.#send(entry, action, nowMs ?? this.#host.nowMs());
      case 'renew':
        return this.#renew(entry, action.greeting);
      case 'settle':
        return this.#settle(entry, action.settlement);
      default:
        unreachable(action);
    }
  }

  #renew(entry: CallEntry, greeting: Greeting): void {
    this.#writeIds.renew(entry, greeting);
    if (greeting === 'last') this.#advance(entry, this.#host.nowMs());
    else this.#greetAgain(entry, greeting);
  }

  /** Opens a new connection for a fresh handshake, and holds `entry` back until that connection is up. */
  #greetAgain(entry: CallEntry | null, whom: 'again' | 'elsewhere'): void {
    const nowMs = this.#host.nowMs();
    this.#connector.greetAgain(whom);
    this.#alarm.at(nowMs);
    if (entry === null) return;
    entry.heldUntilMs = nowMs + this.#options.openTimeoutMs;
    this.#advance(entry, nowMs);
  }

  #send(entry: CallEntry, action: { timeoutMs: number | null; retry: boolean }, nowMs: number): void {
    this.#pendingNode.direct(entry);
    const route = this.#open.routeOf(entry);
    const link = route.link as Link;
    const { request } = entry;
    if (route.views.token.hasUnreportedLoss && coversSession(request)) return this.#reportLoss(entry);
    const refusal = refusalOfSize(request, (link.welcome as WelcomeMessage).limits);
    if (refusal !== null) return this.#apply(entry, entry.call.refuse(refusal.code, refusal.detail, refusal.details));
    if (!link.knowsConditions && needsConditions(request))
      return this.#apply(
        entry,
        entry.call.refuse(
          'UPGRADE_FIRST',
          'a global lock or transaction needs cluster version 0.9; upgrade the nodes, and run skerry upgrade finalize',
        ),
      );
    if (request.write) this.#writeIds.assign(entry, this.#region as RegionId, this.#connector.current as Link);
    // In a cluster of one region, a write ends with the life that got it, so a later life may apply it.
    // The outcome of a global write reaches every life.
    const isOnlyRegion = this.welcome?.regions.length === 1;
    entry.life = link.life === 0 || isOnlyRegion || request.isGlobal === true ? null : link.life;
    const requestId = this.#open.add(entry, nowMs);
    const after = afterOf(request, route.views, this.#options.catchUpMs);
    entry.awaited = after?.partitions ?? null;
    const attempt = { timeoutMs: action.timeoutMs, retry: action.retry, after };
    const current = this.#pendingNode.adapt(entry, entry.message(requestId, attempt));
    const message = link.knowsConditions ? withKnownState(current, entry, link.life) : withoutOneWinner(current);
    entry.isNewToRegion = entry.awaited?.some((one) => route.views.regionMayLack(one)) === true;
    if (entry.isNewToRegion) this.#alarm.at(this.#askForLoss(nowMs));
    link.send(request.regions === undefined ? message : { ...message, regions: request.regions }, request.bytes);
    if (request.unhurriedMs === undefined) this.#alarm.at(nowMs + this.#options.quietMs);
    this.#apply(entry, entry.call.tick(nowMs), nowMs);
  }

  /** A node without all leaders cannot tell. Returns when to call this method again. */
  #askForLoss(nowMs: number): number {
    return this.hasLeaders ? this.#lossCheck.ask(nowMs) : Number.POSITIVE_INFINITY;
  }

  /** The session has given up lost writes, so nothing may keep waiting for them. A whole watch reports a loss by itself. */
  #continueAfterLoss(): void {
    for (const entry of this.#calls.all()) {
      const { request, awaited, requestId } = entry;
      const waitsForever = (request.catchUpMs ?? this.#options.catchUpMs) === Number.POSITIVE_INFINITY;
      if (coversSession(request)) this.#reportLoss(entry);
      else if (waitsForever && !request.write && awaited !== null && requestId !== null) {
        this.#cancel(entry);
        this.#sendAgain([entry]);
      }
    }
    this.#advanceAll();
    for (const entry of this.#laggingWatches()) {
      this.#cancel(entry);
      this.#streams.resend(entry);
    }
  }

  #laggingWatches(): StreamEntry[] {
    return this.#streams.movable(true).filter(({ isBehind, stream }) => isBehind && stream.adjust === undefined);
  }

  #reportLoss(entry: CallEntry): void {
    this.#routes.main.views.token.hasUnreportedLoss = false;
    const detail = 'their region was evicted or rebuilt before it replicated them; the session continues without them';
    this.#apply(entry, entry.call.refuse('WRITES_LOST', detail));
  }

  /** Records a quorum-less write that a node has accepted. */
  #noteReceipt(entry: CallEntry, text: string): void {
    const receipt = parseReceipt(text);
    if (receipt === null) return;
    const { views, link } = entry.route ?? this.#routes.main;
    views.token.wrote(receipt.partition, receipt.dot, link?.life ?? 0);
    this.#pendingNode.wrote(entry, receipt);
  }

  #settle(entry: CallEntry, settlement: Settlement): void {
    const { views } = entry.route ?? this.#routes.main;
    const waitedFor =
      settlement.kind === 'expired'
        ? (missingMajorityOf(entry, settlement.outcome === 'notApplied') ?? this.#obstacleOf(entry))
        : undefined;
    this.#cancel(entry);
    this.#open.dequeue(entry);
    this.#calls.remove(entry);
    const ticket = this.#writeIds.finish(entry, settlement);
    const answered = settlement.kind === 'answer';
    const behind = answered && 'behind' in settlement.answer;
    // A node compares a global write with the known state of its key by itself.
    const isChecked = entry.request.isGlobal === true && entry.request.write;
    const lacksSession = behind && !isChecked && (entry.isNewToRegion || !views.node.hasAll(entry.awaited ?? []));
    if (answered) noteAnswer(entry, settlement.answer, views);
    if (answered && settlement.answer.kind === 'key' && settlement.answer.receipt !== undefined)
      this.#noteReceipt(entry, settlement.answer.receipt);
    entry.settle({
      settlement,
      ticket,
      region: isOfNode(settlement) ? this.#region : null,
      behind,
      lacksSession,
      sentMs: entry.firstSentMs,
      waitedFor,
    });
    if (this.#wanted) return;
    this.#unusedMs = this.#host.nowMs();
    this.#alarm.at(this.#unusedMs + this.#options.lingerMs);
  }

  #obstacleOf({ turn, requestId, refusal, firstSentMs }: CallEntry): string {
    const region = this.#region ?? 'the cluster';
    if (turn?.isHeld === true) return earlierWrite;
    if (!this.isUp) return `a connection to ${region}`;
    if (requestId === null && refusal !== null) return `${region}, which responded with ${refusal}`;
    return firstSentMs === null
      ? `earlier calls to ${region}, which is overloaded or has no quorum`
      : `a response from ${region}`;
  }

  #up(link: Link, welcome: WelcomeMessage): void {
    this.#region = welcome.region;
    this.welcome = welcome;
    link.setAwaiting(false);
    this.#routes.main.views.connected(link.life);
    this.#routes.main.credit.reset();
    this.#writeIds.welcomed();
    this.#leaderSearch.setLeaders(welcome.leaders, this.#host.nowMs());
    this.#lossCheck.hurry();
    this.#sendAgain(this.#routes.learn(welcome, this.#open, this.#host.nowMs()) ?? []);
    for (const entry of this.#calls.all()) entry.heldUntilMs = 0;
    this.#advanceAll();
    this.#localNode.tick(this.#host.nowMs(), welcome);
    this.#streams.sendAll();
    this.#listener.onUp(this, welcome);
    this.#reportTrouble();
    this.#alarm.at(0);
  }

  #silenced(): void {
    const nowMs = this.#host.nowMs();
    for (const entry of this.#sentOnMain()) this.#apply(entry, entry.call.silenced(nowMs));
    this.#reportTrouble();
    this.#alarm.at(0);
  }

  #resumed(link: Link): void {
    // The node is only now getting to these calls, so their age is no reason to leave it.
    for (const entry of this.#sentOnMain()) entry.sentMs = this.#host.nowMs();
    // The data that has ended the silence may be old, and followed by the node's goodbye. A write that was sent now would
    // then have an unknown outcome.
    if (this.#calls.all().some(({ requestId }) => requestId === null)) {
      this.#setConfirming(true);
      link.measure(() => {
        this.#setConfirming(false);
        this.#advanceAll();
      });
    }
    this.#streams.sendAll();
    this.#reportTrouble();
    this.#alarm.at(0);
  }

  #setConfirming(isConfirming: boolean): void {
    if (isConfirming !== this.#isConfirming) countAwaited(this.#routes.main, isConfirming ? 1 : -1);
    this.#isConfirming = isConfirming;
  }

  #sentOnMain(): CallEntry[] {
    return this.#calls.all().filter(({ requestId, route }) => requestId !== null && route === this.#routes.main);
  }

  #lost(link: Link, end: LinkEnd): void {
    // No node could read the refused request, so only the others are sent again.
    if (end.goodbye !== null && end.refusedRequest !== null)
      this.#answered(end.refusedRequest, { ...end.goodbye, kind: 'error' }, this.#host.nowMs());
    if (this.#localNode.sharesMain) this.#localNode.redial(link.url, this.welcome as WelcomeMessage, end);
    this.#down();
  }

  #replaced(link: Link, next: WelcomeMessage): void {
    const last = this.welcome as WelcomeMessage;
    const isOther = next.node !== last.node;
    const hasWatches = isOther && this.#localNode.sharesMain;
    const hasWrites = isOther && this.#pendingNode.leave(link, last, { isFree: !hasWatches });
    if (hasWatches) this.#localNode.keep(link, last);
    if (hasWatches || hasWrites) {
      // The connection stays open, so its node would otherwise continue with the other requests.
      for (const requestId of this.#open.idsOn(this.#routes.main)) link.send({ kind: 'cancel', requestId }, 8);
    } else link.close('switched to another node');
    this.#down();
  }

  #down(): void {
    this.#setConfirming(false);
    this.#sendAgain(this.#open.takeAll(this.#routes.main));
    this.#reportTrouble();
    this.#alarm.at(0);
  }

  #localNodeChanged(lost: Route | null): void {
    if (lost !== null) this.#open.takeAll(lost);
    for (const entry of this.#streams.local) this.#streams.send(entry);
    this.#listener.onTrouble();
    this.#alarm.at(0);
  }

  #sendAgain(lost: ReturnType<OpenCalls['takeAll']>): void {
    for (const entry of lost) if ('call' in entry) this.#apply(entry, entry.call.lost(this.#host.nowMs()));
  }

  #receive(route: Route, messages: readonly ServerMessage[]): void {
    const nowMs = this.#host.nowMs();
    for (const message of messages) {
      switch (message.kind) {
        case 'members':
          this.#learn(route, message);
          break;
        case 'features':
          this.#advanceAll();
          if (this.isRemoved) this.#reportTrouble();
          break;
        case 'seen':
          route.views.take(message);
          break;
        case 'answer':
          this.#answered(message.requestId, message.answer, nowMs);
          break;
        case 'credit':
          route.credit.grant(message.queue, message.requests);
          break;
        case 'parked':
          this.#parked(message.requestId);
          break;
        case 'rejected':
          this.#rejected(message.requestId, nowMs);
          break;
        default:
      }
    }
    this.#drain(nowMs);
  }

  /**
   * Accepts leader updates from any connection, because the nodes involved learn of a change first. Accepts the member and region
   * lists only from the main connection.
   */
  #learn(route: Route, message: MembersMessage): void {
    if (this.welcome === null) return;
    const { members, leaders, regions } = message;
    const taken = this.#routes.learn({ ...this.welcome, members, leaders }, this.#open, this.#host.nowMs());
    this.#sendAgain(taken ?? []);
    if (taken !== null) this.#advanceAll();
    this.#alarm.at(0);
    if (route !== this.#routes.main) return;
    this.#connector.setLeaders(message);
    this.#leaderSearch.setLeaders(leaders, this.#host.nowMs());
    this.#lossCheck.hurry();
    this.welcome = { ...this.welcome, members, leaders, regions };
    this.#listener.onMembers(this, message);
  }

  /** The client's other calls never wait for other regions. */
  #parked(requestId: number): void {
    const entry = this.#open.find(requestId);
    if (entry === undefined || 'stream' in entry) return;
    const { stepOf } = entry.request;
    (stepOf?.countsRegions === true ? stepOf.turn : entry.turn)?.end();
  }

  #rejected(requestId: number, nowMs: number): void {
    const entry = this.#open.find(requestId);
    if (entry === undefined || 'stream' in entry) return;
    this.#open.remove(entry);
    this.#apply(entry, entry.call.rejected(nowMs));
  }

  #answered(requestId: number, answer: Answer, nowMs: number): void {
    const entry = this.#open.find(requestId);
    // Otherwise, the call was canceled while the response was in transit.
    if (entry === undefined) return this.#lossCheck.answered(requestId, answer) ? this.#continueAfterLoss() : undefined;
    if (answer.kind === 'error' && answer.code === 'UNAUTHENTICATED' && this.#options.rotatesToken) {
      // It is sent again on the next connection, which has a fresh token.
      this.#open.remove(entry);
      if (entry.route === this.#localNode.route) return entry.route?.link?.close('the access token was refused');
      if ('call' in entry) entry.call.turnedAway(nowMs);
      if (entry.route === this.#pendingNode.route) return entry.route?.link?.close('the access token was refused');
      return this.#greetAgain('call' in entry ? entry : null, 'again');
    }
    if ('stream' in entry) {
      const isOnMain = entry.route === this.#routes.main;
      if (answer.kind === 'watch' && answer.behind === true) this.#alarm.at(0);
      this.#streams.answered(entry, answer);
      if (answer.kind !== 'error') return;
      if (answer.code === 'STOPPING' && isOnMain) this.moveOn();
      // A node that refuses a new watch for want of a leader may never serve it.
      const isUnserved = answer.code === 'STOPPING' || (answer.code === 'NO_LEADER' && !entry.hasBatch);
      if (isUnserved && !isOnMain) this.#localNode.release('the node does not serve the watch');
      return;
    }
    const route = entry.route as Route;
    this.#open.remove(entry);
    if (this.#continueGlobally(entry, answer, nowMs)) return;
    if (answer.kind === 'error' && isAboutAttempt(answer.code)) {
      entry.refusal = answer.code;
      entry.turn?.refused();
    }
    if (answer.kind === 'error' && isOfRegion(entry.request, answer)) return this.#tryNextRegion(entry, answer, nowMs);
    const final = entry.isCompared ? this.#pendingNode.compare(entry, answer) : answer;
    const isRefused =
      answer.kind === 'error' && entry.detour === null && this.#health.refused(route, answer.code, nowMs);
    if (final === null || isRefused) {
      // The second node must treat a write as a retry.
      this.#apply(entry, isRefused ? entry.call.turnedAway(nowMs) : entry.call.lost(nowMs));
      return this.#advance(entry, nowMs);
    }
    if (answer.kind !== 'error') this.#health.responded(entry, answer, nowMs);
    this.#apply(entry, entry.call.answered(final, nowMs));
  }

  /** Returns true if the response only means that the call must be sent again: as a global call, or with another ID. */
  #continueGlobally(entry: CallEntry, answer: Answer, nowMs: number): boolean {
    if (answer.kind !== 'error' && entry.globalClient === null) return false;
    const global = answer.kind === 'error' ? asGlobalCall(entry, answer) : null;
    const majorityMs = answer.kind === 'error' ? answer.details?.timeMs : undefined;
    // A refusal ends like this if its value has changed before the node could show it.
    const isNotApplied =
      'outcome' in answer && answer.outcome === 'notApplied' && (!answer.timeout || entry.call.hasTimeLeft(nowMs));
    if (global === null && majorityMs === undefined && !isNotApplied) return false;
    if (global !== null && answer.kind === 'error' && answer.code === 'SCOPE_REQUIRED')
      for (const one of [this.#options.cluster, this.#connector.current])
        if (one !== null) one.hasGlobalConditions = true;
    entry.request = global ?? entry.request;
    entry.call.restartGlobally();
    entry.turn?.end();
    this.#writeIds.restart(entry, majorityMs);
    this.#advance(entry, nowMs);
    return true;
  }

  /** Passes a call that this region cannot serve to the next one, and backs off after each round. The client's other calls stay. */
  #tryNextRegion(entry: CallEntry, answer: ErrorAnswer, nowMs: number): void {
    const lanes = mayLeaveRegion(entry) ? this.#listener.lanes() : [() => this];
    const final = countRefusal(entry, answer, lanes.length);
    const at = (entry.regionRefusals?.count ?? 0) % lanes.length;
    const action = final === null ? entry.call.postponed(answer, nowMs, at === 0) : entry.call.answered(final, nowMs);
    const next = action.kind === 'settle' ? this : (lanes[at]?.() ?? this);
    if (next === this && action.kind !== 'settle') this.#advance(entry, nowMs);
    else if (next === this) this.#apply(entry, action);
    else {
      this.#calls.remove(entry);
      next.take(entry, nowMs);
    }
  }

  /** Withdraws a request that has been sent. */
  #cancel(entry: CallEntry | StreamEntry): void {
    const { requestId } = entry;
    if (requestId === null) return;
    this.#open.remove(entry);
    entry.route?.link?.send({ kind: 'cancel', requestId }, 8);
  }

  #reportTrouble(): void {
    const isInTrouble = this.isInTrouble;
    if (isInTrouble === this.#wasInTrouble) return;
    this.#wasInTrouble = isInTrouble;
    this.#listener.onTrouble();
  }

  #sweep(): void {
    const nowMs = this.#host.nowMs();
    /** The routes with stalled calls, each with whether all of those need a leader. */
    const stalled = new Map<Route, boolean>();
    let nextMs = Math.min(this.#connector.tick(nowMs), this.#routes.leaders.tick(nowMs));
    nextMs = Math.min(nextMs, this.#localNode.tick(nowMs, this.isUp ? this.welcome : null));
    nextMs = Math.min(nextMs, this.#pendingNode.tick(nowMs, this.isUp ? this.welcome : null));
    if (this.isUp && !this.isRemoved) nextMs = Math.min(nextMs, this.#leaderSearch.tick(nowMs));
    this.#reportTrouble();
    let isAnyLagging = this.#streams.isAnyBehind && this.#laggingWatches().length > 0;
    for (const entry of this.#calls.all()) {
      isAnyLagging ||= entry.awaited !== null;
      if (entry.wakeMs <= nowMs) {
        const route = entry.route as Route;
        if (this.#health.awaitIfDue(entry, nowMs)) nextMs = nowMs;
        else if (this.#health.isStalled(entry, nowMs))
          stalled.set(route, stalled.get(route) !== false && !isLocal(entry.request.operation));
        this.#advance(entry, nowMs);
      }
      nextMs = Math.min(nextMs, Math.max(entry.wakeMs, nowMs + graceMs));
    }
    this.#drain(nowMs);
    if (this.#open.isAnyWaiting) nextMs = Math.min(nextMs, nowMs + responseMsMax);
    for (const [route, needsLeader] of stalled) this.#health.stalled(route, nowMs, needsLeader);
    if (!this.hasLeaders && this.#streams.isAnyBehind) nextMs = Math.min(nextMs, this.#health.watchIsBehind(nowMs));
    if (isAnyLagging) nextMs = Math.min(nextMs, this.#askForLoss(nowMs));
    this.#alarm.at(Math.min(nextMs, this.#restWhenUnused(nowMs)));
  }

  /** Disconnects if the dispatcher has been unused for `lingerMs`. Returns when to call this method again. */
  #restWhenUnused(nowMs: number): number {
    if (this.#wanted || this.#calls.size > 0 || this.#streams.size > 0) return Number.POSITIVE_INFINITY;
    const dueMs = this.#unusedMs + this.#options.lingerMs;
    if (nowMs < dueMs) return dueMs;
    this.#rest('not used');
    return Number.POSITIVE_INFINITY;
  }

  #rest(detail: string): void {
    this.#connector.rest(detail);
    this.#routes.leaders.close(detail);
    this.#localNode.release(detail);
    this.#pendingNode.release(detail);
  }
}
