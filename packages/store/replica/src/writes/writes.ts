import { ByteReader } from '@skerry/base';
import type { ReplicaContext } from '../group/replica-context.ts';
import { isPartitionFull, sentBytesMax, uncheckedBytesMax } from '../group/space.ts';
import { commandBytes, commandHead, decodeCommand, isRenewalKind, type CommandId } from '../state/command.ts';
import { sparedHidden } from '../state/expiry/hidden-values.ts';
import type { CommandResult } from '../state/result.ts';
import { clientCreatedMs } from '../state/retries/retry-table.ts';
import { InternalCommandIds } from './internal-client.ts';
import {
  tell,
  WaitingWrites,
  type WriteWaiter,
  type WaitingWrite,
  type WriteOutcome,
  type WriteRequest,
} from './waiting-writes.ts';
import { Batcher, batchPolicies } from '../node/batcher.ts';
import { awaitsOpenRequest, blockedDetail, blockingKeyOf } from '../state/global/dependent-commands.ts';

/**
 * Orders consistent writes after this node's pending quorum-less writes. A consistent write waits until those for its
 * keys are promoted, which means committed to the Raft log.
 */
export interface WriteBarriers {
  readonly isEmpty: () => boolean;
  /**
   * Calls `run` once the pending writes of `keys` are promoted. `isOpen` returns whether the caller is still waiting.
   */
  readonly wait: (keys: readonly string[], run: () => void, isOpen: () => boolean) => void;
}

/** The lease renewals that a node collects to send them as one write (`leases/renewals.ts`). */
interface QueuedRenewals {
  readonly queuedCount: number;
  readonly oldestArrivalMs: number | null;
  /** Lets a queue that has only renewals wait for more, before it is forwarded to the leader. */
  readonly forwardWait: {
    readonly isWaiting: boolean;
    add(command: Uint8Array): void;
    restartPeriod(): void;
    recordSend(): void;
    end(): void;
  };
  submit(): void;
  recall(): void;
  prune(): void;
}

type WritingReplica = ReplicaContext & { readonly renewals: QueuedRenewals };

const isClosed = ({ open }: WriteWaiter): boolean => !open;

function overtakes(later: WaitingWrite, { id, keys }: WaitingWrite): boolean {
  return (
    later.id.client === id.client && later.id.sequence > id.sequence && later.keys.some((key) => keys.includes(key))
  );
}

const checkEveryMs = 100;
/** After a refusal, the node sends nothing for one tick. Each further refusal doubles the pause, up to this limit. */
const pauseMsMax = 100;
/**
 * The maximum bytes of commands in flight to the leader. Further commands wait on this node, where they put no load on
 * the leader.
 */
const bytesInFlightMax = 8 * 1_024 * 1_024;

/**
 * The consistent writes that clients wait for on this node. The node sends each write to the leader, and resends it
 * after a leader change or a timeout. That is safe because the state machine applies each (client, sequence) once. The
 * node responds when it has applied the write itself, so an acknowledged write is visible to local reads on the node
 * that acknowledged it.
 */
export class Writes {
  readonly ownIds: InternalCommandIds;
  readonly #replica: WritingReplica;
  readonly #renewals: QueuedRenewals;
  readonly #barriers: WriteBarriers;
  readonly #waiting: WaitingWrites = new WaitingWrites();
  /** The writes that have had to wait for an open global write, until they end (I3). */
  readonly #blocked: Set<WaitingWrite> = new Set();
  #fences: WaitingWrite[] = [];
  #lastCheckMs = 0;
  #lastForwardNumber = 0;
  /** The pause after the last refusal, or null if the leader has changed, or has accepted writes again. */
  #pause: { readonly lengthMs: number; readonly untilMs: number } | null = null;
  /** The size of the retries that were sent since the partition filled up. */
  #bytesSentWhileFull = 0;
  /** True if the limits on the bytes in flight have held back a write. */
  #hasBacklog = false;
  readonly #batcher: Batcher = new Batcher(batchPolicies.forward);
  readonly #renewalWait: QueuedRenewals['forwardWait'];

  constructor(replica: WritingReplica, barriers: WriteBarriers) {
    this.#replica = replica;
    this.#barriers = barriers;
    this.#renewalWait = replica.renewals.forwardWait;
    this.#renewals = replica.renewals;
    this.ownIds = new InternalCommandIds(replica);
  }

  get waitingCount(): number {
    return this.#waiting.size + this.#renewals.queuedCount;
  }

  /** The monotonic time at which this node's oldest open renewal arrived, or null if there is none. */
  get oldestRenewalMs(): number | null {
    const sharedMs = this.#renewals.oldestArrivalMs;
    for (const { sinceMs, waiters } of this.#waiting.renewals)
      if (!waiters.every(isClosed)) return Math.min(sinceMs, sharedMs ?? sinceMs);
    return sharedMs;
  }

  /** A fleet always has renewals waiting for their entry. They need no ticks, so the node can still be idle. */
  get hasWork(): boolean {
    const { size, renewals, queuedCount } = this.#waiting;
    return size > renewals.size || this.#fences.length > 0 || (queuedCount > 0 && !this.#renewalWait.isWaiting);
  }

  submit({ command, keys, retry, timeoutMs, waiter, needsSpace = false }: WriteRequest): void {
    const { id } = command;
    const isRenewal = isRenewalKind(command.kind);
    // The write takes the waiting renewals along, in order.
    if (!isRenewal) this.#renewals.submit();
    const known = this.#knownResult(id);
    if (known !== null) {
      tell(waiter, known);
      return;
    }
    let write = this.#waiting.find(id);
    const isRetry = retry || write?.retry === true;
    if (write !== null && write.awaitsPromotion && write.waiters.every(isClosed)) {
      // All earlier callers stopped waiting, so `WriteBarriers` may have dropped the callback that releases this write.
      this.#waiting.remove(write);
      write = null;
    }
    if (write === null) {
      write = {
        id,
        command: commandBytes(command),
        keys,
        isRenewal,
        sinceMs: this.#replica.nodeContext.now.monoMs,
        needsSpace,
        waiters: [waiter],
        awaitsPromotion: true,
        sends: 0,
        retry: isRetry,
        lastSentMs: 0,
        lastForward: 0,
        inFlight: false,
        isFencing: false,
        isResolving: false,
      };
      this.#waiting.add(write);
      this.#replica.nodeContext.schedule.markBusy(this.#replica.id);
      if (this.#barriers.isEmpty()) this.#release(write);
      else this.#awaitPromotion(write, keys);
    } else {
      write.waiters.push(waiter);
      write.retry = isRetry;
    }
    if (timeoutMs !== null) this.#giveUpAfter(write, waiter, timeoutMs);
  }

  #awaitPromotion(write: WaitingWrite, keys: readonly string[]): void {
    this.#barriers.wait(
      keys,
      () => this.#release(write),
      () => !write.waiters.every(isClosed),
    );
  }

  #release(write: WaitingWrite): void {
    write.awaitsPromotion = false;
    this.#waiting.enqueue(write);
    if (!this.#replica.isLeader) this.#renewalWait.add(write.command);
    // The leader's renewals wait in its queue of proposals, and may get there without a flush.
    else if (write.isRenewal && this.#waiting.queuedCount === 1) this.send();
  }

  /** Determines the outcome of the write `id` by proposing its fence. Whichever of the two is applied first decides. */
  resolve(id: CommandId, waiter: WriteWaiter, timeoutMs: number | null): void {
    this.submit({ command: { kind: 'fence', id }, keys: [], retry: true, timeoutMs, waiter });
    const write = this.#waiting.find(id);
    if (write !== null) write.isResolving = true;
  }

  /** Called when this node has applied a command. */
  onApplied(id: CommandId, result: CommandResult): void {
    if (result.kind === 'lease' && 'ofRenewals' in result) this.#renewalWait.restartPeriod();
    const write = this.#waiting.size === 0 ? null : this.#waiting.find(id);
    if (write !== null && result === sparedHidden) this.#onSparedHidden(write);
    else if (write !== null && result === awaitsOpenRequest) this.#onBlocked(write);
    else if (write !== null) {
      if (!this.#isPaused) this.#pause = null;
      this.#answer(this.#waiting.end(write), (result.kind === 'notApplied' && write.refusal) || result);
      // A write that waits must not take effect after a later one of its client (I39).
      for (const earlier of this.#blocked) if (overtakes(write, earlier)) this.#abandon(earlier);
    } else if (result.kind !== 'promoted') this.#replica.nodeContext.otherWriters.recordWrite(this.#replica.id);
  }

  #onBlocked(write: WaitingWrite): void {
    if (write.isFencing || write.isResolving) return this.#fence(write);
    this.#waiting.clearInFlight(write);
    // A duplicate may still be on its way to the log, so only a fence can end the write.
    write.awaitsPromotion = write.retry = true;
    this.#blocked.add(write);
  }

  get hasBlocked(): boolean {
    return this.#blocked.size > 0;
  }

  /** Repeats the writes whose keys are free again. `missing` names the regions without which the others would wait in vain. */
  reviewBlocked(missing: string | null): void {
    const blocked = [...this.#blocked];
    const others = [...this.#waiting.all()].filter((write) => !this.#blocked.has(write));
    for (const write of blocked) {
      if (this.#waiting.find(write.id) !== write) this.#blocked.delete(write);
      if (!this.#blocked.has(write) || !write.awaitsPromotion) continue;
      const key = blockingKeyOf(this.#replica.state, decodeCommand(new ByteReader(write.command)));
      if (key === null && !others.some((later) => overtakes(later, write))) this.#release(write);
      if (key === null || missing === null) continue;
      write.refusal = { kind: 'noMajority', detail: blockedDetail(key, missing) };
      this.#abandon(write);
    }
    this.#replica.nodeContext.schedule.markBusy(this.#replica.id);
  }

  #abandon(write: WaitingWrite): void {
    this.#blocked.delete(write);
    write.awaitsPromotion = false;
    this.#fence(write);
  }

  /** The write is still undecided. Its caller reads from other regions and repeats it, unless it is being fenced. */
  #onSparedHidden(write: WaitingWrite): void {
    if (write.isFencing || write.isResolving) this.#fence(write);
    else this.#answer(this.#waiting.end(write), { kind: 'hidden' });
  }

  #fence(write: WaitingWrite): void {
    if (write.isFencing) return;
    write.isFencing = true;
    this.#fences.push(write);
    this.#replica.nodeContext.schedule.markBusy(this.#replica.id);
  }

  /**
   * Called when a snapshot has replaced the state. The snapshot may contain the results of entries that this node never
   * applied.
   */
  onSnapshotInstalled(): void {
    for (const write of [...this.#waiting.all()]) {
      const known = this.#knownResult(write.id);
      if (known !== null) this.#answer(this.#waiting.end(write), known);
      else if (this.#mayBeForgotten(write)) this.#answer(this.#waiting.end(write), { kind: 'undecided' });
    }
  }

  /**
   * Drops the writes that no caller waits for, because a later request with the same ID may carry a different command.
   */
  dropUnwanted(): void {
    for (const write of [...this.#waiting.all()]) if (write.waiters.every(isClosed)) this.#waiting.remove(write);
  }

  /**
   * Requeues the writes that the receiver of a `forward` message rejected. It has restarted, lost its quorum or filled its
   * queue, and would reject an immediate resend too. Later writes share the pause, so that they do not overtake these.
   */
  onRefused({
    number,
    ids,
  }: {
    readonly number: number;
    readonly ids: readonly Pick<CommandId, 'client' | 'sequence'>[];
  }): void {
    for (const id of ids) {
      const write = this.#waiting.find(id);
      // Count a rejection only once, and ignore it if the write has been resent since.
      if (write === null || write.lastForward !== number || number === 0) continue;
      write.lastForward = 0;
      write.sends--;
      this.#waiting.clearInFlight(write);
      if (!write.awaitsPromotion) this.#waiting.enqueue(write);
      if (!this.#isPaused) this.#beginPause();
    }
  }

  #beginPause(): void {
    const { now, options } = this.#replica.nodeContext;
    const lengthMs = this.#pause === null ? options.timing.tickMs : Math.min(2 * this.#pause.lengthMs, pauseMsMax);
    this.#pause = { lengthMs, untilMs: now.monoMs + lengthMs };
  }

  get #isPaused(): boolean {
    return this.#pause !== null && this.#replica.nodeContext.now.monoMs < this.#pause.untilMs;
  }

  /** A new leader gets the writes immediately, so a pause never delays a failover. */
  onLeaderChanged(): void {
    this.#pause = null;
    this.#waiting.takeQueue();
    this.#renewalWait.end();
    this.#renewals.recall();
    for (const write of this.#waiting.renewals) if (write.waiters.every(isClosed)) this.#waiting.remove(write);
    this.#fences = [];
    for (const write of this.#waiting.all()) {
      this.#waiting.clearInFlight(write);
      if (!write.awaitsPromotion) this.#waiting.enqueue(write);
      if (write.isFencing) this.#fences.push(write);
    }
  }

  /** Sends the queued writes to the leader, if there is a leader that can commit them. */
  send(): void {
    if (this.#fences.length > 0) this.#renewalWait.end();
    if (!this.#replica.isLeader && !this.#renewalWait.isWaiting) this.#renewals.submit();
    if ((this.#waiting.queuedCount === 0 && this.#fences.length === 0) || !this.#replica.canPropose) return;
    // A restored region accepts writes once its leader has started a new region log, which it does right after its
    // election.
    if (this.#waitsToForward() || (this.#replica.isLeader && this.#replica.proposals.isLogRestored)) return;
    const commands: Uint8Array[] = [];
    const { nodeContext, proposals, isLeader } = this.#replica;
    const number = ++this.#lastForwardNumber;
    this.#renewalWait.recordSend();
    const isFull = isPartitionFull(this.#replica);
    if (!isFull) this.#bytesSentWhileFull = 0;
    // On a full disk, only deletes and a limited amount of retries get this far.
    const roomBytes = isFull ? Number.POSITIVE_INFINITY : sentBytesMax(this.#replica);
    for (const write of this.#waiting.takeQueue()) {
      if (write.isFencing && write.sends === 0 && write.waiters.every(isClosed)) continue;
      if (isFull && write.needsSpace && write.sends === 0 && !this.#admitWhileFull(write)) continue;
      const lacksRoom = this.#waiting.bytesInFlight >= roomBytes && !write.inFlight && !write.isRenewal;
      if (lacksRoom || !this.#waiting.tryMarkInFlight(write, bytesInFlightMax)) {
        this.#waiting.enqueue(write);
        this.#hasBacklog = true;
        continue;
      }
      write.lastSentMs = nodeContext.now.monoMs;
      if (!isLeader) {
        commands.push(write.command);
        write.lastForward = number;
      } else if (!proposals.add(write.command, write)) {
        this.#onQueueFull(write);
        continue;
      }
      write.sends++;
    }
    const fences = this.#fences;
    this.#fences = [];
    for (const write of fences) {
      const fence = commandBytes({ kind: 'fence', id: write.id });
      if (!isLeader) commands.push(fence);
      else proposals.add(fence, null);
    }
    this.#forward(number, commands);
  }

  /** Sends the writes that were held back, once all earlier ones are applied. They would otherwise wait for the next tick. */
  continueBacklog(): boolean {
    if (!this.#hasBacklog || this.#waiting.bytesInFlight > 0) return false;
    this.#hasBacklog = false;
    this.send();
    return true;
  }

  tick(): void {
    const { nodeContext } = this.#replica;
    if (this.waitingCount === 0 || nodeContext.now.monoMs - this.#lastCheckMs < checkEveryMs) return;
    this.#lastCheckMs = nodeContext.now.monoMs;
    this.#renewals.prune();
    const before = nodeContext.now.monoMs - nodeContext.options.timing.forwardRetryMs;
    for (const write of [...this.#waiting.all()]) {
      // No caller is waiting. The write may still be applied if it was sent, and never will be otherwise.
      if (write.waiters.every(isClosed)) {
        this.#waiting.remove(write);
        continue;
      }
      if (write.awaitsPromotion || write.sends === 0 || write.lastSentMs > before) continue;
      write.lastSentMs = nodeContext.now.monoMs;
      this.#waiting.enqueue(write);
      if (write.isFencing) this.#fences.push(write);
    }
  }

  /**
   * Decides on a write that was admitted, but finds the partition full. A first attempt fails. Only the log knows the outcome
   * of a retry, so some retries may use the reserve, and the others wait for space or for their deadline.
   */
  #admitWhileFull(write: WaitingWrite): boolean {
    if (!write.retry) this.#answer(this.#waiting.end(write), { kind: 'storageFull' });
    else if (this.#bytesSentWhileFull >= uncheckedBytesMax(this.#replica)) this.#waiting.enqueue(write);
    else {
      this.#bytesSentWhileFull += write.command.length;
      return true;
    }
    return false;
  }

  #waitsToForward(): boolean {
    const { isLeader, nodeContext } = this.#replica;
    if (isLeader) return false;
    if (this.#renewalWait.isWaiting || this.#isPaused) return true;
    if (this.#waiting.bytesInFlight === 0) return false;
    return this.#batcher.shouldWait(nodeContext.now.monoMs, {
      count: this.#waiting.queuedCount,
      openCount: this.#waiting.size,
    });
  }

  #forward(number: number, commands: readonly Uint8Array[]): void {
    const { leader, nodeContext, id } = this.#replica;
    if (commands.length === 0 || leader === null) return;
    this.#batcher.recordSend(nodeContext.now.monoMs);
    nodeContext.send(leader, { kind: 'forward', partition: id, number, commands });
  }

  /**
   * Handles a write that the leader's queue rejected. It fails as overloaded only if no earlier attempt may have
   * reached a log.
   */
  #onQueueFull(write: WaitingWrite): void {
    this.#waiting.clearInFlight(write);
    if (write.sends > 0 || write.retry) {
      this.#waiting.enqueue(write);
      return;
    }
    this.#answer(this.#waiting.end(write), { kind: 'overloaded' });
  }

  #giveUpAfter(write: WaitingWrite, waiter: WriteWaiter, timeoutMs: number): void {
    const { nodeContext } = this.#replica;
    const { fenceGraceMs } = nodeContext.options.timing;
    const isOpen = (): boolean => waiter.open;
    nodeContext.atDeadline(nodeContext.now.monoMs + timeoutMs, isOpen, () => {
      if (!waiter.open) return;
      const isLastWaiter = write.waiters.every((other) => other === waiter || !other.open);
      // A write that has reached no log definitely fails. Any other write needs a fence to decide its outcome.
      if (write.sends === 0 && !write.retry && isLastWaiter) {
        this.#waiting.remove(write);
        tell(waiter, { kind: 'timedOut' });
        return;
      }
      this.#fence(write);
      nodeContext.at(nodeContext.now.monoMs + fenceGraceMs, () => {
        if (!waiter.open) return;
        tell(waiter, { kind: 'undecided' });
        if (write.waiters.every(isClosed)) this.#waiting.remove(write);
      });
    });
  }

  #knownResult(id: CommandId): CommandResult | null {
    const { state } = this.#replica;
    const retryRecord = state.retries.find(id.client);
    if (retryRecord === null || !retryRecord.done.has(id.sequence)) return null;
    return state.resultOf(retryRecord, id) ?? { kind: 'error', code: 'SEQUENCE_ANSWERED' };
  }

  /**
   * True if the write may have been applied before its retry record expired. A resend would be refused, and the caller would
   * take that for the outcome. A fence only asks for the outcome, so its refusal is accurate.
   */
  #mayBeForgotten({ id, command, sends, retry }: WaitingWrite): boolean {
    if ((sends === 0 && !retry) || commandHead(command)?.kind === 'fence') return false;
    const { retries, header } = this.#replica.state;
    return retries.find(id.client)?.revived ?? clientCreatedMs(id.client) < header.retryHorizonMs;
  }

  #answer(waiters: readonly WriteWaiter[], outcome: WriteOutcome): void {
    for (const waiter of waiters) tell(waiter, outcome);
  }
}
