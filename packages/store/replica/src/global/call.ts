import { assertPresent, type RegionId } from '@skerry/base';
import {
  globalTicketText,
  type Answer,
  type ClientRequest,
  type GlobalTicket,
  type GlobalWrite,
  type Idempotency,
} from '@skerry/api';
import { valueAsOf, type Value } from '@skerry/crdt';
import { fullRegionDetail, isPartitionFull, sentBytesMax } from '../group/space.ts';
import type { Replica } from '../replica.ts';
import { commandBytes } from '../state/command.ts';
import { messageCommand } from '../state/global/commands.ts';
import { isExpiredGlobalWrite } from '../state/global/global-state.ts';
import type { DecidedOutcome, Era, GlobalRequest, RequestId } from '../state/global/messages.ts';
import { outcomeName } from '../state/global/outcomes.ts';
import { clientCreatedMs } from '../state/retries/retry-table.ts';
import { deadlineMsOf } from '../state/values/write-request.ts';
import type { Responder } from '../node/responder.ts';
import type { VotingRegions } from '../regions/voters/voting-regions.ts';
import {
  errorAnswer,
  isResultOfOtherWrite,
  keyReusedError,
  readAnswer,
  reusedIdError,
  withSubject,
  writeAnswer,
} from '../writes/answers.ts';
import { globalTimeoutAnswer, outcomeNameOf, ticketOfRequest } from './tickets.ts';
import { commitDecides, keepsDeadline, withKnownDeadline } from '../writes/conditions.ts';
import type { CommandResult } from '../state/result.ts';
import { withNote } from '../writes/to-command.ts';
import { expiryTimeMs, hearsMajority, majorityTimeMaxMs, majorityTimeMs } from './majority.ts';
import { bytesOf } from './request-queue.ts';
import { horizonStepMs } from './retention.ts';
import { Task, type Steps } from './task.ts';
import type { SubRequest } from '../messages/peer-message.ts';

/** A request is repeated after the retry interval, which doubles up to this many times. */
const doublingsMax = 3;
/** A slow or broken link delays a repeat by at most this, because the leaders forget a request after a minute. */
const slowLinkMsMax = 30_000;

/** An outcome can also come by anti-entropy or with a snapshot, which wake no call. */
const lookEveryMs = 500;
/** An outcome is kept until the time of its ID, so a clock that is further ahead would fill the store for good. */
const aheadMsMax = 2 * 365 * 24 * 3_600_000;

const tooFarAhead: Answer = errorAnswer(
  'BAD_REQUEST',
  "the ID of this global write is more than two years ahead of the cluster's clocks; correct the clock of the client, or for HTTP that of the node",
);
const notPlain: Answer = errorAnswer(
  'WRONG_TYPE',
  'a global call can change only a plain value; to reuse the key, delete it with an ordinary call',
);
const tooOldWrite: Answer = errorAnswer(
  'OUTCOME_UNKNOWN',
  'the outcome of this global write is unknown, because it began before the oldest outcome that the cluster keeps; read the key to see its value. If the write is new, correct the clock of the client, or for HTTP that of the node',
);
const tooOldTicket: Answer = errorAnswer(
  'TICKET_UNKNOWN',
  'the outcome is unknown, because the write began before the oldest outcome that the cluster keeps',
);
const resolvedKey: Answer = errorAnswer(
  'IDEMPOTENCY_KEY_REUSED',
  'the write with this Idempotency-Key was resolved as not applied; repeat it with a new key',
);

const fullRegion: Answer = errorAnswer('STORAGE_FULL', fullRegionDetail);

/**
 * The size of the writes that a node has logged in one partition, and whose calls are still open. Each is stored again in
 * a proposal and a commit, so it is in flight until then.
 */
export interface UndecidedWrites {
  bytes: number;
}

/** The response to a regional retry of a global write whose outcome this region has, or null if it has none. */
export function answerOfGlobalAttempt({ state }: Replica, key: string, idempotency: Idempotency): Answer | null {
  const outcome = state.values.global.outcomes.find(key, idempotency.name);
  if (outcome === null) return null;
  if (outcome.result.kind === 'notApplied') return resolvedKey;
  return outcome.fingerprint === idempotency.fingerprint ? writeAnswer('set', '', outcome.result) : keyReusedError;
}

/** One global read, write or `resolve`, on a node that hosts the key's partition (docs/internals/global-calls.md). */
export class GlobalCall {
  readonly key: string;
  /** The commits with this {@link outcomeName} concern the call. For a read, the name is empty, which stands for all of the key. */
  readonly subject: string;
  readonly #replica: Replica;
  readonly #voters: VotingRegions;
  readonly #request: ClientRequest;
  readonly #responder: Responder;
  readonly #ticket: GlobalTicket | null;
  /** On the monotonic clock. */
  readonly #arrivedMs: number;
  #task: Task | null = null;
  #isPromoted = false;
  #isLogged = false;
  readonly #undecided: UndecidedWrites;
  /** This call's part of `#undecided`. */
  #undecidedBytes = 0;
  #lookedMs = Number.NEGATIVE_INFINITY;

  constructor(
    replica: Replica,
    voters: VotingRegions,
    { request, responder, undecided }: { request: SubRequest; responder: Responder; undecided: UndecidedWrites },
  ) {
    const { operation, timeoutMs } = request;
    const { nodeContext, pending, pendingWriteBarriers } = replica;
    this.#replica = replica;
    this.#voters = voters;
    this.#request = request;
    this.#responder = responder;
    this.#undecided = undecided;
    this.#ticket = ticketOfRequest(request);
    this.#arrivedMs = nodeContext.now.monoMs - (request.waitedMs ?? 0);
    this.key = this.#ticket?.key ?? (operation as GlobalWrite).key;
    this.subject = outcomeName(this.key, this.#ticket === null ? '' : outcomeNameOf(this.#ticket));
    pendingWriteBarriers.wait(pending.ofKey(this.key), () => (this.#isPromoted = true), responder.isOpen);
    if (timeoutMs === null) return;
    const onDeadline = (): void => responder.answer(globalTimeoutAnswer(request, this.#isLogged));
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
    if (!isOpen() || this.#task?.isRunning === true) return isOpen();
    if (era === undefined) this.#voters.requestEra();
    else if (this.#isPromoted && !this.#replica.awaitsFloor) {
      const task = (this.#task = new Task(this.#replica, this.#voters, () => isOpen() && view.set.era === era));
      task.start(this.#ticket === null ? this.#read(task, era) : this.#write(task, era, this.#ticket));
    }
    return isOpen();
  }

  *#read(task: Task, era: Era): Steps {
    const replica = this.#replica;
    const { key } = this;
    const stored = (): Value | null => replica.state.read(key)?.value ?? null;
    const sent = this.#prefixOf(era);
    yield* task.exchange('globalRead');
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
    // Only a majority's clocks can date a write.
    yield () => majorityTimeMs(this.#replica, this.#voters.view) !== null;
    const id = this.#idOf(ticket);
    if (id.timeMs > majorityTimeMaxMs(this.#replica, this.#voters.view) + aheadMsMax && find() === null)
      return this.#refuse(ticket, tooFarAhead);
    const isOver = (): boolean =>
      find() !== null ||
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
    // The prefix of an earlier era may never be complete.
    const { replica: writer, sequence } = outcome.dot;
    const regions = yield* writer === era ? this.#share(task, era, sequence) : task.exchange('everything');
    this.#responder.answer(this.#answerOf(outcome, regions));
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
    const isFirst = this.#request.id?.retry === false && ticket.idempotencyName === undefined;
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

  /** Logs the request until `isOver`. It can be lost with a leader, in this region or in the holder's. */
  *#requestUntil(task: Task, request: () => GlobalRequest, isOver: () => boolean): Steps {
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
      const retryMs = Math.max(...view.electorate.voters.map((region) => nodeContext.liveness.retryMs(region)));
      const repeatMs = nodeContext.now.monoMs + retryMs * 2 ** Math.min(attempt, doublingsMax);
      yield overOr(isDue(repeatMs));
      if (hasEnded) return;
      // The commit may exist only behind a held-back entry of a lost region, from where only an exchange brings it.
      task.beginRound('exchange');
      // On a slow link, the request may still be on its way. The proposal and the commit then take as long again (I29).
      const delivery = task.beginRound('write');
      const latestMs = repeatMs + slowLinkMsMax;
      yield overOr(() => delivery.regions !== null || isDue(latestMs)());
      yield overOr(isDue(Math.min(repeatMs + 4 * (nodeContext.now.monoMs - repeatMs), latestMs)));
    }
  }

  #log(request: GlobalRequest): void {
    const { id: partition, isLeader, leader, proposals, nodeContext } = this.#replica;
    const command = commandBytes(messageCommand({ kind: 'requests', requests: [request] }));
    this.#isLogged = true;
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
    return {
      kind: 'write',
      key,
      id,
      region: nodeContext.options.region,
      timeMs: expiryTimeMs(this.#replica),
      value: operation.kind === 'set' ? operation.value : operation.kind === 'swap' ? operation.newValue : null,
      expiresAtMs: (operation.kind === 'delete' ? null : deadlineMsOf(operation.expiry)) ?? null,
      ...(keepsDeadline(request) && commitDecides(state) && { keepsDeadline: true }),
      expected: operation.kind === 'swap' ? { value: operation.oldValue } : null,
      precondition: request.precondition ?? null,
      note: (regionState.wantsHistory ? withNote(writeId, request).note : null) ?? null,
    };
  }

  #answerOf({ result, fingerprint }: DecidedOutcome, replicatedTo: readonly RegionId[]): Answer {
    const { operation, id } = this.#request;
    if (operation.kind === 'resolve') return withSubject(writeAnswer('resolve', '', result), this.key);
    const write = operation as GlobalWrite;
    if (id?.idempotency !== undefined && fingerprint !== id.idempotency.fingerprint)
      return result.kind === 'notApplied' ? resolvedKey : keyReusedError;
    if (isResultOfOtherWrite(write, result)) return reusedIdError;
    const answer = writeAnswer(write.kind, '', result);
    if (result.kind === 'error' && result.code === 'WRONG_TYPE') return notPlain;
    return result.kind === 'applied' ? ({ ...answer, replicatedTo } as Answer) : answer;
  }
}
