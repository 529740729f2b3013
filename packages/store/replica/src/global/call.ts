import { assertPresent, type RegionId } from '@skerry/base';
import {
  continuesLock,
  globalTicketText,
  type Answer,
  type ClientRequest,
  type GlobalTicket,
  type GlobalWrite,
  type KeyAnswer,
  type OneWinner,
  type TxnOperation,
} from '@skerry/api';
import { stampMax, stampZero, valueAsOf, type Value } from '@skerry/crdt';
import { fullRegionDetail, isPartitionFull, sentBytesMax } from '../group/space.ts';
import type { Replica } from '../replica.ts';
import { commandBytes } from '../state/command.ts';
import { messageCommand } from '../state/global/commands.ts';
import { isExpiredGlobalWrite } from '../state/global/global-state.ts';
import type { DecidedOutcome, Era, GlobalRequest, RequestId, RequestFields } from '../state/global/messages.ts';
import { outcomeName } from '../state/global/outcomes.ts';
import { clientCreatedMs } from '../state/retries/retry-table.ts';
import { deadlineMsOf } from '../state/values/write-request.ts';
import type { Responder } from '../node/responder.ts';
import type { VotingRegions } from '../regions/voters/voting-regions.ts';
import { errorAnswer, readAnswer, withSubject, writeAnswer } from '../writes/answers.ts';
import { globalTimeoutAnswer, noMajorityAnswer, outcomeNameOf, ticketOfRequest } from './tickets.ts';
import { commitDecides, keepsDeadline, withKnownDeadline } from '../writes/conditions.ts';
import type { CommandResult } from '../state/result.ts';
import { withNote } from '../writes/to-command.ts';
import { expiryTimeMs, hearsMajority, majorityTimeMs, missingMajority } from './majority.ts';
import { bytesOf } from './request-queue.ts';
import { horizonStepMs } from './retention.ts';
import { Task, type Steps } from './task.ts';
import type { SubRequest } from '../messages/peer-message.ts';
import { hasKeyState } from '../state/global/key-state.ts';
import { isAtLeast } from '../state/upgrades/cluster-version.ts';
import { isReadyFor, lacksKnownState, refusalOfFutureId, refusalOfSkew } from './admission.ts';
import { answerOfOutcome } from './outcome-answers.ts';

/** A request is repeated after the retry interval, which doubles up to this many times. */
const doublingsMax = 3;
/** A slow or broken link delays a repeat by at most this, because the leaders forget a request after a minute. */
const slowLinkMsMax = 30_000;

/** An outcome can also come by anti-entropy or with a snapshot, which wake no call. */
const lookEveryMs = 500;
/** A refusal waits this long for the write that it shows, before it settles for what a majority has. */
const shownWaitMs = 1_000;

const tooOldWrite: Answer = errorAnswer(
  'OUTCOME_UNKNOWN',
  'the outcome of this global write is unknown, because it began before the oldest outcome that the cluster keeps; read the key to see its value. If the write is new, correct the clock of the client, or for HTTP that of the node',
);
const tooOldTicket: Answer = errorAnswer(
  'TICKET_UNKNOWN',
  'the outcome is unknown, because the write began before the oldest outcome that the cluster keeps',
);
const fullRegion: Answer = errorAnswer('STORAGE_FULL', fullRegionDetail);

/**
 * The size of the writes that a node has logged in one partition, and whose calls are still open. Each is stored again in
 * a proposal and a commit, so it is in flight until then.
 */
export interface UndecidedWrites {
  bytes: number;
}

export type ServedRequest = SubRequest & {
  /** This region lacks some of what the caller's session has seen. */
  readonly isBehind: boolean;
  /** A duplicate of a forwarded request may arrive later, so no attempt is known to be the first. */
  readonly isForwarded: boolean;
};

interface CallParts {
  readonly request: ServedRequest;
  readonly responder: Responder;
  readonly undecided: UndecidedWrites;
  readonly replicas: readonly Replica[];
}

/** One global read, write or `resolve`, on a node that hosts the key's partition (docs/internals/global-calls.md). */
export class GlobalCall {
  readonly key: string;
  /** The commits with this {@link outcomeName} concern the call. For a read, the name is empty, which stands for all of the key. */
  readonly subject: string;
  readonly #replica: Replica;
  readonly #voters: VotingRegions;
  readonly #replicas: readonly Replica[];
  readonly #request: ServedRequest;
  readonly #responder: Responder;
  readonly #ticket: GlobalTicket | null;
  /** On the monotonic clock. */
  readonly #arrivedMs: number;
  #task: Task | null = null;
  #isPromoted = false;
  #isLogged = false;
  /** The response to a write that has its outcome, and still waits for the regions that its caller has named. */
  #unreplicated: Answer | null = null;
  readonly #undecided: UndecidedWrites;
  /** This call's part of `#undecided`. */
  #undecidedBytes = 0;
  #lookedMs = Number.NEGATIVE_INFINITY;

  constructor(replica: Replica, voters: VotingRegions, { request, responder, undecided, replicas }: CallParts) {
    const { operation, timeoutMs } = request;
    const { nodeContext, pending, pendingWriteBarriers } = replica;
    this.#replica = replica;
    this.#replicas = replicas;
    this.#voters = voters;
    this.#request = request;
    this.#responder = responder;
    this.#undecided = undecided;
    this.#ticket = ticketOfRequest(request);
    this.#arrivedMs = nodeContext.now.monoMs - (request.waitedMs ?? 0);
    this.key = this.#ticket?.key ?? (operation as { readonly key: string }).key;
    this.subject = outcomeName(this.key, this.#ticket === null ? '' : outcomeNameOf(this.#ticket));
    pendingWriteBarriers.wait(pending.ofKey(this.key), () => (this.#isPromoted = true), responder.isOpen);
    if (timeoutMs === null) return;
    const onDeadline = (): void =>
      responder.answer(
        this.#unreplicated ??
          this.#noMajorityAnswer(request.isCurrentCaller, voters.view.missingVotes) ??
          globalTimeoutAnswer(request, this.#isLogged),
      );
    nodeContext.atDeadline(nodeContext.now.monoMs + timeoutMs, responder.isOpen, onDeadline);
  }

  /** Call it when a commit concerns the call, before {@link advance}. */
  wake(): void {
    this.#lookedMs = Number.NEGATIVE_INFINITY;
  }

  /** Continues the call, or starts it again under a new era. Returns false once it has ended. */
  advance(): boolean {
    if (this.#continue()) return true;
    this.#countAsUndecided(0);
    return false;
  }

  #continue(): boolean {
    const { isOpen } = this.#responder;
    const { view } = this.#voters;
    const { era } = view.set;
    this.#task?.advance();
    const noMajority = this.#unreplicated === null ? this.#noMajorityAnswer(this.#request.mayMove) : null;
    if (noMajority !== null) this.#responder.answer(noMajority);
    if (!isOpen() || this.#task?.isRunning === true) return isOpen();
    if (era === undefined) this.#voters.requestEra();
    else if (this.#isPromoted && !this.#replica.awaitsFloor) {
      const task = (this.#task = new Task(this.#replica, this.#voters, () => isOpen() && view.set.era === era));
      task.start(this.#ticket === null ? this.#read(task, era) : this.#write(task, era, this.#ticket));
    }
    return isOpen();
  }

  #noMajorityAnswer(isWanted: boolean | undefined, otherwise: string | null = null): Answer | null {
    const missing = isWanted === true ? (missingMajority(this.#replica, this.#voters.view) ?? otherwise) : null;
    return missing === null
      ? null
      : noMajorityAnswer(this.#request, missing, this.#isLogged || this.#request.isForwarded);
  }

  /** Waits until this region has every global write of the key that was acknowledged before. */
  *#catchUp(task: Task, era: Era): Steps {
    const { state, nodeContext } = this.#replica;
    yield* task.exchange('globalRead');
    // A write is acknowledged once a majority has its proposal, and only a lost holder may have had the commit.
    const hasEnded = state.values.global.proposalEndOf(era, this.key);
    const untilMs = nodeContext.now.monoMs + this.#retryMs();
    yield () => hasEnded() || nodeContext.now.monoMs >= untilMs;
    if (!hasEnded()) yield* this.#requestUntil(task, () => null, hasEnded);
  }

  *#read(task: Task, era: Era): Steps {
    const replica = this.#replica;
    const { key } = this;
    const stored = (): Value | null => replica.state.read(key)?.value ?? null;
    const sent = this.#prefixOf(era);
    yield* this.#catchUp(task, era);
    // A transaction across partitions is acknowledged before all of them have applied it.
    const writers = replica.state.crossPartition.writersOf((one) => one === key);
    yield () => writers.every((name) => !replica.state.crossPartition.prepared.has(name));
    for (let timeMs = expiryTimeMs(replica); ; timeMs = expiryTimeMs(replica)) {
      const request = { kind: 'expire', key, timeMs } as const;
      const isDecided = (): boolean => !isExpiredGlobalWrite(replica.state.values.global, stored(), request.timeMs);
      if (!isDecided()) {
        yield* this.#requestUntil(task, () => request, isDecided);
        continue;
      }
      const value = stored();
      const reflected = replica.state.values.global.lastReflectedIn(value, era);
      if (reflected > sent) yield* this.#share(task, era, reflected);
      return this.#responder.answer(readAnswer(valueAsOf(value, timeMs), null));
    }
  }

  *#write(task: Task, era: Era, ticket: GlobalTicket): Steps {
    const { operation } = this.#request;
    const name = outcomeNameOf(ticket);
    const find = (): DecidedOutcome | null => this.#replica.state.values.global.outcomes.find(this.key, name);
    const { view } = this.#voters;
    const refusal = find() === null ? yield* this.#prepare(task, era) : null;
    if (refusal !== null && find() === null) return this.#refuse(ticket, refusal);
    // Only a majority's clocks can date a write.
    yield () => majorityTimeMs(this.#replica, view) !== null;
    const id = this.#idOf(ticket);
    const isNew = find() === null && !this.#isLogged;
    const skewed = isNew && !this.#request.isForwarded ? refusalOfSkew(this.#replica, view, this.#request) : null;
    if (skewed !== null) return this.#responder.answer(skewed);
    const misdated = isNew ? refusalOfFutureId(this.#replica, view, id.timeMs) : null;
    if (misdated !== null) return this.#refuse(ticket, misdated);
    const isOver = (): boolean =>
      this.#replica.state.values.global.isCommitted(this.key, name) ||
      this.#regionalResult(ticket) !== null ||
      this.#replica.state.values.global.outcomes.mayBeForgotten(id);
    if (operation.kind !== 'resolve' && this.#undecidedBytes === 0 && !isOver()) {
      const isRefused = (): boolean => this.#request.id?.retry === false && isPartitionFull(this.#replica);
      yield () => isRefused() || this.#undecided.bytes < sentBytesMax(this.#replica);
      if (isRefused()) return this.#refuse(ticket, fullRegion);
      this.#countAsUndecided(bytesOf(this.#requestOf(id)));
    }
    yield* this.#requestUntil(task, () => this.#requestOf(id), isOver);
    const outcome = find();
    const regional = outcome === null ? this.#regionalResult(ticket) : null;
    if (regional !== null)
      return this.#responder.answer(
        withSubject(
          writeAnswer(operation.kind as 'resolve' | GlobalWrite['kind'], '', regional),
          operation.kind === 'resolve' ? this.key : null,
        ),
      );
    if (outcome === null) return this.#responder.answer(operation.kind === 'resolve' ? tooOldTicket : tooOldWrite);
    yield* this.#awaitShown(task, outcome);
    yield* this.#respond(task, era, outcome);
  }

  /** Waits for what must precede the request. Returns the refusal of a caller that knows a later state of the key than this region. */
  *#prepare(task: Task, era: Era): Steps<Answer | null> {
    const request = this.#request;
    const { waitsFor = 1, known } = oneWinnerOf(request) ?? {};
    yield () => isReadyFor(request, this.#replica, this.#voters.view);
    // The base then includes the ordinary writes that those regions have.
    if (waitsFor !== 1 && waitsFor !== 'global') yield* task.exchange('read', waitsFor);
    const lacks = (): boolean => known !== undefined && lacksKnownState(this.#replica, this.key, known);
    if (!request.isBehind || !lacks()) return null;
    yield* this.#catchUp(task, era);
    const detail = `${this.#replica.nodeContext.options.region} lacks a write of ${JSON.stringify(this.key)} that this client has made or read; retry later, or write the key again`;
    return lacks() ? { kind: 'error', code: 'BEHIND', detail, details: { key: this.key } } : null;
  }

  /** The caller's next read in this region must not be older than the refusal (I3). */
  *#awaitShown(task: Task, { added }: DecidedOutcome): Steps {
    const replica = this.#replica;
    const hasShown = (): boolean =>
      hasKeyState(replica.state.read(this.key)?.value ?? null, replica.state.header.context, added?.shows);
    if (hasShown()) return;
    const round = task.beginRound('globalRead');
    const untilMs = replica.nodeContext.now.monoMs + shownWaitMs;
    yield () => hasShown() || (round.regions !== null && replica.nodeContext.now.monoMs >= untilMs);
  }

  /**
   * A majority has the proposal, so the write is durable, and every global read waits for it. A majority read does not, so a caller that
   * names regions also waits until they have the commit. So does every caller while nodes of 0.8 may serve global reads.
   */
  *#respond(task: Task, era: Era, outcome: DecidedOutcome): Steps {
    const { state, nodeContext } = this.#replica;
    const { waitsFor = 'global' } = oneWinnerOf(this.#request) ?? {};
    const { replica: writer, sequence } = outcome.dot;
    const answer = (): Answer => answerOfOutcome(this.#replica, this.#request, outcome);
    const isFast = waitsFor === 1 && isAtLeast(state.header.clusterVersion, 9);
    if (isFast && writer === era && this.#prefixOf(era) >= sequence) return this.#responder.answer(answer());
    const isApplied = outcome.result.kind === 'applied';
    const waits = isApplied && waitsFor !== 1 && waitsFor !== 'global';
    const partial = { replicatedTo: [nodeContext.options.region], timeout: true };
    if (waits) this.#unreplicated = withFields(answer(), { ...partial, valid: false });
    const named = waits ? task.beginRound('everything', waitsFor) : null;
    // The prefix of an earlier era may never be complete.
    const regions = yield* writer === era ? this.#share(task, era, sequence) : task.exchange('everything');
    yield () => named?.regions !== null;
    const replicatedTo = named?.regions ?? regions;
    this.#responder.answer(
      isApplied && waitsFor !== 1 && this.#request.operation.kind !== 'resolve'
        ? withFields(answer(), { replicatedTo })
        : answer(),
    );
  }

  /** The result of an earlier attempt with the same idempotency key that was not global, or null. */
  #regionalResult({ idempotencyName: name }: GlobalTicket): CommandResult | null {
    const { idempotency } = this.#replica.state;
    const first = name === undefined ? null : idempotency.findRegional(name);
    if (name === undefined || first === null) return null;
    // A `resolve` has no fingerprint, and reports on the first write.
    return idempotency.replay({ name, fingerprint: (this.#request.id?.idempotency ?? first).fingerprint });
  }

  /** An earlier attempt may still be decided, so the ticket makes the error indefinite. */
  #refuse(ticket: GlobalTicket, refusal: Answer): void {
    const { id, isForwarded } = this.#request;
    const isFirst = id?.retry === false && ticket.idempotencyName === undefined && !this.#isLogged && !isForwarded;
    this.#responder.answer(isFirst ? refusal : Object.assign({ ticket: globalTicketText(ticket) }, refusal));
  }

  #countAsUndecided(bytes: number): void {
    this.#undecided.bytes += bytes - this.#undecidedBytes;
    this.#undecidedBytes = bytes;
  }

  /** Waits until a majority has the commits up to `sequence`, so that every later read finds them. */
  *#share(task: Task, era: Era, sequence: number): Steps<readonly RegionId[]> {
    for (;;) {
      const sent = this.#prefixOf(era);
      const regions = yield* task.exchange();
      if (sent >= sequence) return regions;
      if (this.#prefixOf(era) < sequence) yield* task.sleep(this.#replica.nodeContext.options.timing.linkHeartbeatMs);
    }
  }

  /** Logs the request until `isOver`, or with null only that a call waits. It can be lost with a leader, in this region or in the holder's. */
  *#requestUntil(task: Task, request: () => GlobalRequest | null, isOver: () => boolean): Steps {
    const replica = this.#replica;
    const { nodeContext } = replica;
    const { view } = this.#voters;
    let hasEnded = false;
    // Thousands of calls can wait at a time, and `isOver` reads the storage.
    const overOr = (isReady: () => boolean) => (): boolean => {
      if (nodeContext.now.monoMs - this.#lookedMs >= lookEveryMs)
        [hasEnded, this.#lookedMs] = [isOver(), nodeContext.now.monoMs];
      return hasEnded || isReady();
    };
    this.wake();
    for (let attempt = 0; ; attempt++) {
      yield overOr(() => replica.canPropose && !isPartitionFull(replica) && hearsMajority(replica, view));
      if (hasEnded) return;
      this.#log(request());
      const { currentTerm } = replica;
      const isDue = (untilMs: number) => () => replica.currentTerm !== currentTerm || nodeContext.now.monoMs >= untilMs;
      const repeatMs = nodeContext.now.monoMs + this.#retryMs() * 2 ** Math.min(attempt, doublingsMax);
      yield overOr(isDue(repeatMs));
      if (hasEnded) return;
      // The commit may exist only behind a held-back entry of a lost region, from where only an exchange brings it.
      task.beginRound('exchange');
      // The holder may lack the base, if only a lost region and this one have it.
      if (attempt > 0) task.beginRound('everything');
      // On a slow link, the request may still be on its way. The proposal and the commit then take as long again (I29).
      const delivery = task.beginRound('write');
      const latestMs = repeatMs + slowLinkMsMax;
      yield overOr(() => delivery.regions !== null || isDue(latestMs)());
      yield overOr(isDue(Math.min(repeatMs + 4 * (nodeContext.now.monoMs - repeatMs), latestMs)));
    }
  }

  #retryMs(): number {
    const { liveness } = this.#replica.nodeContext;
    return Math.max(...this.#voters.view.electorate.voters.map((region) => liveness.retryMs(region)));
  }

  #log(request: GlobalRequest | null): void {
    const { id: partition, isLeader, leader, proposals, nodeContext } = this.#replica;
    const command = commandBytes(messageCommand({ kind: 'requests', requests: request === null ? [] : [request] }));
    this.#isLogged ||= request !== null;
    if (isLeader) proposals.add(command, null);
    else
      nodeContext.send(assertPresent(leader, 'a leader'), {
        kind: 'forward',
        partition,
        number: 0,
        commands: [command],
      });
  }

  #prefixOf(era: Era): number {
    return this.#replica.state.header.context.prefixEndOf(era);
  }

  #idOf(ticket: GlobalTicket): RequestId {
    const timeMs = clientCreatedMs(ticket.client);
    const name = outcomeNameOf(ticket);
    if (ticket.idempotencyName === undefined) return { name, timeMs, idempotency: null };
    const replica = this.#replica;
    const waitedMs = replica.nodeContext.now.monoMs - this.#arrivedMs;
    // A node whose clock is ahead must not make its request look fresh for that long.
    const byMajorityMs = (majorityTimeMs(replica, this.#voters.view) ?? timeMs) - waitedMs;
    // The horizon was raised in the past, so it corrects clocks that are behind. A `resolve` asks about an earlier arrival.
    const byHorizonMs = replica.state.values.global.outcomes.horizon.arrivalsMs + horizonStepMs(replica) - waitedMs;
    const earliestMs = this.#request.operation.kind === 'resolve' ? 0 : byHorizonMs;
    const arrivedMs = Math.floor(Math.max(0, earliestMs, Math.min(timeMs, byMajorityMs)));
    // The fence of such a write has no fingerprint, and so matches no later request.
    const { fingerprint = '', keepMs = 0 } = this.#request.id?.idempotency ?? {};
    return { name, timeMs, idempotency: { fingerprint, keepMs, arrivedMs } };
  }

  #requestOf(id: RequestId): GlobalRequest {
    const request = this.#request;
    const { key } = this;
    if (request.operation.kind === 'resolve') return { kind: 'fence', key, id };
    const operation = withKnownDeadline(this.#replica, request) as GlobalWrite;
    const { regionState, nodeContext, state } = this.#replica;
    const writeId = assertPresent(request.id, 'a write has an ID');
    const write =
      operation.kind === 'txn' ? (operation.then[0] as Extract<TxnOperation, { kind: 'set' | 'delete' }>) : operation;
    return {
      kind: 'write',
      key,
      id,
      region: nodeContext.options.region,
      timeMs: expiryTimeMs(this.#replica),
      value: write.kind === 'set' ? write.value : write.kind === 'swap' ? write.newValue : null,
      expiresAtMs: (write.kind === 'delete' ? null : deadlineMsOf(write.expiry)) ?? null,
      ...(keepsDeadline(request) && commitDecides(state) && { keepsDeadline: true }),
      expected: operation.kind === 'swap' ? { value: operation.oldValue } : null,
      precondition: request.precondition ?? null,
      note: (regionState.wantsHistory ? withNote(writeId, request).note : null) ?? null,
      added: this.#fieldsOf(operation),
    };
  }

  #fieldsOf(operation: GlobalWrite): RequestFields | undefined {
    if (operation.kind === 'txn') return { compares: operation.compares };
    if (operation.kind !== 'swap' || operation.lockTtlMs === undefined) return undefined;
    // The fencing tokens of 0.8 followed the versions of keys in other partitions, and a new token must exceed them.
    const clocks = continuesLock(operation) ? [] : this.#replicas.map(({ state }) => state.header.clock);
    return { lockTtlMs: operation.lockTtlMs, stamp: clocks.reduce(stampMax, stampZero) };
  }
}

function oneWinnerOf({ operation }: ClientRequest): OneWinner | undefined {
  return 'oneWinner' in operation ? operation.oneWinner : undefined;
}

/** Adds what a write has learned of its replication to its response, unless that is an error. */
function withFields(
  answer: Answer,
  { valid, ...fields }: Partial<Pick<KeyAnswer, 'valid' | 'timeout' | 'replicatedTo'>>,
): Answer {
  if (answer.kind === 'key') return { ...answer, ...fields, valid: valid ?? answer.valid };
  return answer.kind === 'txn' ? { ...answer, ...fields } : answer;
}
