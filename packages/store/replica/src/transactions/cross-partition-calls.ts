import { isReadStep } from '@skerry/api';
import type { PartitionId, RegionId, ReplicaId } from '@skerry/base';
import { isPartitionFull, sentBytesMax } from '../group/space.ts';
import { commandBytes, type Command, type CommandId } from '../state/command.ts';
import { remoteTxnFeature, crossPartitionTxnFeature } from '../state/upgrades/features.ts';
import type { OfflineContext } from '../offline/offline-context.ts';
import {
  idAt,
  participantsOf,
  partOf,
  attemptKey,
  locksOfTxn,
  type CrossPartitionTxn,
} from '../state/transactions/cross-partition-txn.ts';
import { tell, type WriteWaiter, type WriteOutcome } from '../writes/waiting-writes.ts';
import type { Writes } from '../writes/writes.ts';
import type { TransactionRelay, PartitionLocator } from './transaction-relay.ts';
import { currentAttempt, promptRestartsMax } from '../state/transactions/one-time.ts';

/** What the heartbeats of the other regions tell about their logs. */
interface RegionHeartbeats {
  isUp(region: RegionId): boolean;
  of(region: RegionId): { readonly heartbeat: { readonly origin: ReplicaId | null } } | null;
  regionsWith(origin: ReplicaId, sequence: number): readonly RegionId[];
}

/** The parts of a partition that a transaction needs. */
export interface Participant extends OfflineContext {
  readonly writes: Writes;
  readonly links: { readonly heartbeats: RegionHeartbeats };
}

interface Submission {
  readonly needsSpace: boolean;
  readonly retry: boolean;
  readonly timeoutMs: number | null;
  readonly waiter: WriteWaiter;
  /** If true, the result is reported immediately, because `waiter` itself waits until the writes are visible. */
  readonly skipsVisibilityWait: boolean;
}

interface Call {
  txn: CrossPartitionTxn;
  /** The home partition's applied index when `txn` was last found to be the current attempt. */
  checkedIndex: number;
  restartCount: number;
  readonly needsSpace: boolean;
  /** The space that the transaction takes in the logs of all participants. It is 0 while it does not count as in flight. */
  sentBytes: number;
  readonly waiter: WriteWaiter;
  /** Receives the result from the home partition's log. */
  readonly homeWaiter: WriteWaiter;
  readonly home: Participant;
  /** Null for a blocking call. */
  readonly deadlineMs: number | null;
  /** The partitions in which this node's pending writes to the transaction's keys must be promoted first. */
  readonly awaitingPromotion: Set<PartitionId>;
  /** True once the transaction may be in some partition's log. */
  isStarted: boolean;
  /** When the transaction was last sent to the first participant. */
  sentMs: number;
}

/** A result that is withheld until its writes are visible through this node. */
interface WithheldResult {
  readonly call: Call;
  readonly outcome: Extract<WriteOutcome, { kind: 'txn' }>;
  readonly sinceMs: number;
  /** The state of each partition's confirming read: sent (`asked`) or completed (`heard`). */
  readonly confirmingReads: Map<PartitionId, 'asked' | 'heard'>;
}

/**
 * True if other regions exist and the transaction may write to several partitions, so that those regions must apply it
 * atomically.
 */
export function needsAtomicReplication(txn: CrossPartitionTxn, replicas: readonly Participant[]): boolean {
  // Check the options too, because the configured regions may not be recorded in every partition yet.
  const isSingleRegion = ({ state, nodeContext }: Participant): boolean =>
    state.header.regions.size === 0 &&
    nodeContext.options.regions.every(
      ({ region }) => region === nodeContext.options.region || state.regions.isEvicted(region),
    );
  if (replicas.every(isSingleRegion)) return false;
  return participantsOf(txn).filter((id) => locksOfTxn(partOf(txn, id)).writes.length > 0).length > 1;
}

/**
 * The open client calls for cross-partition transactions whose home partition this node hosts. The home partition is
 * that of the transaction's first key, and records the decision. The node sends a transaction to its first participant,
 * and each participant forwards it to the next. The result arrives through the home partition's log. As with any other
 * write, the client gets it only when all of its writes are visible through this node.
 */
export class CrossPartitionCalls {
  readonly #replicas: readonly Participant[];
  readonly #relay: TransactionRelay;
  readonly #places: PartitionLocator;
  #calls: Call[] = [];
  #withheld: WithheldResult[] = [];
  /** When the command that enables atomic replication (`txnAbroad`) was last sent to each home partition. */
  readonly #featureRequestedMs: Map<PartitionId, number> = new Map();

  constructor(replicas: readonly Participant[], relay: TransactionRelay, places: PartitionLocator) {
    this.#replicas = replicas;
    this.#relay = relay;
    this.#places = places;
  }

  submit(txn: CrossPartitionTxn, { retry, timeoutMs, waiter, needsSpace, skipsVisibilityWait }: Submission): void {
    const home = this.#replicas[txn.home] as Participant;
    const { nodeContext } = home;
    const deadlineMs = timeoutMs === null ? null : nodeContext.now.monoMs + timeoutMs;
    const call: Call = {
      txn,
      checkedIndex: -1,
      restartCount: 0,
      needsSpace,
      sentBytes: 0,
      waiter,
      homeWaiter: {
        open: true,
        tell: (outcome) => (skipsVisibilityWait ? tell(waiter, outcome) : this.#onOutcome(call, outcome)),
      },
      home,
      deadlineMs,
      awaitingPromotion: new Set(participantsOf(txn)),
      isStarted: false,
      sentMs: Number.NEGATIVE_INFINITY,
    };
    this.#calls.push(call);
    // Another node may already have put the transaction into a log.
    if (retry) this.#begin(call);
    for (const id of [...call.awaitingPromotion]) {
      const { pending, pendingWriteBarriers } = this.#replicas[id] as Participant;
      const { writes, reads } = locksOfTxn(partOf(txn, id));
      pendingWriteBarriers.wait(
        [...writes, ...reads].flatMap((key) => pending.ofKey(key)),
        () => call.awaitingPromotion.delete(id),
        () => waiter.open,
      );
    }
    if (deadlineMs === null) return;
    nodeContext.atDeadline(
      deadlineMs,
      () => waiter.open,
      () => {
        if (!call.isStarted) tell(waiter, { kind: 'timedOut' });
      },
    );
  }

  /** Starts the transactions that are ready, and retransmits those that may have been lost. */
  flush(): void {
    if (this.#calls.length === 0) return;
    this.#calls = this.#calls.filter(({ waiter, homeWaiter }) => {
      if (!waiter.open) homeWaiter.open = false;
      return homeWaiter.open;
    });
    const bytesInFlight = new Map<Participant, number>();
    const countInFlight = ({ home, sentBytes }: Call): void =>
      void bytesInFlight.set(home, (bytesInFlight.get(home) ?? 0) + sentBytes);
    this.#calls.forEach(countInFlight);
    for (const call of this.#calls) {
      const { now, options } = call.home.nodeContext;
      followRestarts(call);
      if (now.monoMs - call.sentMs < options.timing.forwardRetryMs || this.#awaitsPromotion(call)) continue;
      const participants = participantsOf(call.txn);
      const canReachAll = participants.every((id) => this.#relay.canReach(id));
      // A transaction that waits for a lost partition must not hold back those of the others.
      if (!canReachAll) call.sentBytes = 0;
      if (!canReachAll || !this.#ensureReplicationFeature(call)) continue;
      if (call.sentBytes === 0 && !this.#admitIfRoom(call, bytesInFlight.get(call.home) ?? 0)) continue;
      if (!call.isStarted) this.#begin(call);
      // The result was already known, and `#begin` has delivered it.
      if (!call.homeWaiter.open) continue;
      call.sentMs = now.monoMs;
      const [first] = participants;
      if (first === undefined) continue;
      const prepare: Command = { kind: 'txnPrepare', id: idAt(call.txn, first), txn: call.txn, votes: [] };
      this.#relay.send(first, prepare);
      if (call.sentBytes > 0) continue;
      call.sentBytes = commandBytes(prepare).length * participants.length;
      countInFlight(call);
    }
  }

  /**
   * True if the disks of all participants have the room for another transaction. If some are full, a first attempt fails,
   * and a retry waits for space or for its deadline. Deletes may use the reserve.
   */
  #admitIfRoom({ txn, home: { nodeContext }, needsSpace, isStarted, waiter }: Call, bytesInFlight: number): boolean {
    if (!needsSpace) return true;
    const groups = participantsOf(txn).map((id) => ({ nodeContext, config: { voters: this.#places.replicasOf(id) } }));
    if (!groups.some(isPartitionFull))
      return bytesInFlight === 0 || groups.every((group) => bytesInFlight < sentBytesMax(group));
    if (!isStarted) tell(waiter, { kind: 'storageFull' });
    return false;
  }

  /**
   * True if the home partition has the feature for atomic replication to other regions, or does not need it. Otherwise
   * requests the feature, which the home needs before it decides and then keeps permanently.
   */
  #ensureReplicationFeature({ txn, home }: Call): boolean {
    if (home.state.header.features.has(remoteTxnFeature) || !needsAtomicReplication(txn, this.#replicas)) return true;
    const { now, options } = home.nodeContext;
    const requestedMs = this.#featureRequestedMs.get(txn.home) ?? Number.NEGATIVE_INFINITY;
    if (now.monoMs - requestedMs < options.timing.forwardRetryMs) return false;
    this.#featureRequestedMs.set(txn.home, now.monoMs);
    for (const id of new Set([0 as PartitionId, txn.home])) this.#relay.send(id, { kind: 'txnAbroad' });
    return false;
  }

  /**
   * Reports the withheld results that have become visible. Called after the partitions have done their work of a turn.
   */
  reportVisible(): void {
    if (this.#withheld.length === 0) return;
    this.#withheld = this.#withheld.filter((withheld) => {
      const { waiter } = withheld.call;
      if (waiter.open && this.#isVisible(withheld)) tell(waiter, withheld.outcome);
      return waiter.open;
    });
  }

  #onOutcome(call: Call, outcome: WriteOutcome): void {
    const { waiter, home, deadlineMs } = call;
    if (outcome.kind !== 'txn') return tell(waiter, outcome);
    followRestarts(call);
    const withheld: WithheldResult = {
      call,
      outcome,
      sinceMs: home.nodeContext.now.monoMs,
      confirmingReads: new Map(),
    };
    if (this.#isVisible(withheld)) return tell(waiter, outcome);
    this.#withheld.push(withheld);
    const { nodeContext } = home;
    if (deadlineMs !== null)
      nodeContext.atDeadline(
        deadlineMs + nodeContext.options.timing.fenceGraceMs,
        () => waiter.open,
        () => tell(waiter, { kind: 'undecided' }),
      );
  }

  /**
   * True if, for readers at this node, every participant has applied its part, or has prepared a part that only reads.
   */
  #isVisible(withheld: WithheldResult): boolean {
    const { txn, home } = withheld.call;
    const { now, options } = home.nodeContext;
    const branch = withheld.outcome.succeeded ? 'then' : 'otherwise';
    const others = participantsOf(txn).filter((id) => id !== txn.home);
    // `filter` does not stop early, so the reads of all partitions on other nodes start concurrently.
    const areAllConfirmed =
      others.filter((id) => this.#places.isRemote(id) && !this.#isConfirmedByRead(withheld, id)).length === 0;
    return others.every((id) => {
      if (this.#places.isRemote(id)) return areAllConfirmed;
      const { retries, crossPartition } = (this.#replicas[id] as Participant).state;
      const { client, sequence } = idAt(txn, id);
      if (retries.find(client)?.done.has(sequence) === true) return true;
      if (crossPartition.prepared.has(attemptKey(txn))) return partOf(txn, id)[branch].every(isReadStep);
      // Either this replica lags, or it has applied its part and the retry record has expired since. A read covers both.
      return now.monoMs - withheld.sinceMs > options.timing.forwardRetryMs && this.#isConfirmedByRead(withheld, id);
    });
  }

  #isConfirmedByRead({ call, outcome, confirmingReads }: WithheldResult, id: PartitionId): boolean {
    if (!confirmingReads.has(id)) {
      confirmingReads.set(id, 'asked');
      const { compares, then, otherwise } = partOf(call.txn, id);
      const written = (outcome.succeeded ? then : otherwise).find((step) => !isReadStep(step));
      const { key } = written ?? ([...compares, ...then, ...otherwise][0] as { key: string });
      this.#places.readKey(key, {
        isOpen: () => call.waiter.open,
        answer: () => confirmingReads.set(id, 'heard'),
      });
    }
    return confirmingReads.get(id) === 'heard';
  }

  /**
   * Ignores partitions that have moved off this node. Their pending writes were handed off, so this node does not see
   * the promotion.
   */
  #awaitsPromotion({ awaitingPromotion: gated }: Call): boolean {
    for (const id of gated) if (!this.#places.isRemote(id)) return true;
    return false;
  }

  /** Starts waiting for the result. From here on, only the home partition's log can determine the outcome. */
  #begin(call: Call): void {
    const { txn, homeWaiter, home, deadlineMs } = call;
    call.isStarted = true;
    if (this.#replicas[0]?.state.header.features.has(crossPartitionTxnFeature) === false)
      this.#relay.send(0 as PartitionId, { kind: 'txnInUse' });
    const { monoMs } = home.nodeContext.now;
    const id: CommandId = txn.id;
    home.writes.submit({
      command: { kind: 'txnAsk', id, holders: [] },
      keys: [],
      retry: true,
      timeoutMs: deadlineMs === null ? null : Math.max(0, deadlineMs - monoMs),
      waiter: homeWaiter,
    });
  }
}

/** Continues with the next attempt if an expiry has ended the last one. Repeated restarts wait like retransmissions. */
function followRestarts(call: Call): void {
  const { state } = call.home;
  if (call.checkedIndex === state.applied) return;
  call.checkedIndex = state.applied;
  const txn = currentAttempt(state, call.txn);
  if (txn !== call.txn && ++call.restartCount <= promptRestartsMax) call.sentMs = Number.NEGATIVE_INFINITY;
  call.txn = txn;
}
