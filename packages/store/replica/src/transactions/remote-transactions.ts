import type { PartitionId, RegionId } from '@skerry/base';
import { stampWallMsMax } from '@skerry/crdt';
import type { ReplicaContext } from '../group/replica-context.ts';
import { remoteTxnFeature } from '../state/upgrades/features.ts';
import { isReplaced } from '../state/regions/ended-logs.ts';
import { idAt, planOf, type CrossPartitionTxn } from '../state/transactions/cross-partition-txn.ts';
import type { TxnWriteSet } from '../state/regions/write-set.ts';
import { InternalCommandIds } from '../writes/internal-client.ts';
import type { TransactionRelay, PartitionLocator } from './transaction-relay.ts';
import type { Participant } from './cross-partition-calls.ts';
import type { HashRanges } from '../node/records/hash-ranges.ts';

/**
 * The interval of a full check, which catches changes without a notification, such as a new leader or values from
 * anti-entropy.
 */
const checkEveryMs = 200;
/**
 * The other participants wait this long for the first partition to apply the transaction, before they try themselves.
 */
const fallbackAfterMs = 1_000;
/**
 * After this long, a missing key counts as deleted, because the value that the transaction deleted would have arrived.
 */
const lateAfterMs = 10_000;
/** The longest interval between attempts, unless the network is slow. */
const retryMsMax = 2_000;
/** How long a partition remembers that it has refused an attempt. A later attempt renews that. */
const refusalKeepMs = 2 * retryMsMax;

/** The latest attempt to apply a transaction. */
interface Attempt {
  readonly sequence: number;
  readonly backoffMs: number;
  readonly retryAtMs: number;
}

/** A remote transaction of which one partition holds back a part, and since when. */
interface HeldTransaction {
  readonly writeSet: TxnWriteSet;
  readonly sinceMs: number;
  attempt: Attempt | null;
  /** True once this partition has repeated an attempt that it had refused. */
  hasMadeUp: boolean;
}

/**
 * Applies the cross-partition transactions of other regions atomically. Their parts arrive in separate region logs, and
 * each partition holds back its part (see `Arrivals`). Once all parts have arrived, the leader of the first of these
 * partitions applies them in one local transaction, so no reader sees only some of them.
 *
 * That leader cannot see the partitions on other nodes, so its attempt may be too early. The first partition that
 * refuses an attempt then starts the next one, as soon as its own part is ready. A timer repeats only attempts that were
 * lost: a short one would supersede attempts that are about to succeed, and transactions that share a key would each
 * add its backoff to the delay of the next.
 */
export class RemoteTransactions {
  readonly #replicas: readonly Participant[];
  readonly #relay: TransactionRelay;
  readonly #places: PartitionLocator;
  /** Keyed by a partition that this node leads, and then by the transaction's name. */
  readonly #waiting: Map<PartitionId, Map<string, HeldTransaction>> = new Map();
  /** When a partition that this node leads was the first to refuse an attempt, by {@link refusalKey}. */
  readonly #refusedMs: Map<string, number> = new Map();
  /** The transactions that were refused since the last flush. Their parts may have become ready in the meantime. */
  readonly #newlyRefused: { readonly partition: PartitionId; readonly name: string }[] = [];
  /** Supplies the client ID. The sequence numbers continue when it changes. */
  readonly #ids: InternalCommandIds;
  #sequence = 0;
  #checkedMs = Number.NEGATIVE_INFINITY;

  constructor(replicas: readonly Participant[], relay: TransactionRelay, places: PartitionLocator) {
    this.#replicas = replicas;
    this.#relay = relay;
    this.#places = places;
    this.#ids = new InternalCommandIds(replicas[0] as Participant);
  }

  /** Records the attempts that the partition has refused because its part was not ready. */
  onApplied({ id, isLeader, state, nodeContext }: ReplicaContext): void {
    if (!isLeader || state.crossPartition.prepared.size === 0) return;
    for (const { preparation } of state.crossPartition.prepared.values()) {
      const [first] = preparation.txn.then;
      if (first?.kind !== 'letIn' || preparation.votes.find(({ holds }) => !holds)?.partition !== id) continue;
      const key = refusalKey(id, first.name);
      if (!this.#refusedMs.has(key)) this.#newlyRefused.push({ partition: id, name: first.name });
      this.#refusedMs.set(key, nodeContext.now.monoMs);
    }
  }

  flush(): void {
    const { schedule, now } = (this.#replicas[0] as Participant).nodeContext;
    const { monoMs } = now;
    // A replica stays busy while it holds back a part.
    for (const id of schedule.active) {
      if (!schedule.isBusy(id)) continue;
      for (const writeSet of (this.#replicas[id] as Participant).state.regions.arrivals.takeNewlyUnblocked())
        this.#onPartReady(writeSet);
    }
    for (const { partition, name } of this.#newlyRefused.splice(0)) {
      const writeSet = this.#replicas[partition]?.state.regions.arrivals.writeSetOf(name);
      if (writeSet !== undefined) this.#onPartReady(writeSet);
    }
    if (monoMs - this.#checkedMs < checkEveryMs && this.#waiting.size === 0) return;
    const isFullCheck = monoMs - this.#checkedMs >= checkEveryMs;
    if (isFullCheck) {
      this.#checkedMs = monoMs;
      for (const [key, atMs] of this.#refusedMs) if (monoMs - atMs > refusalKeepMs) this.#refusedMs.delete(key);
    }
    for (const id of this.#waiting.keys()) if (!this.#leadsWithHeldParts(id)) this.#waiting.delete(id);
    for (const id of schedule.active) {
      if (!schedule.isBusy(id) || !this.#leadsWithHeldParts(id)) continue;
      const replica = this.#replicas[id] as Participant;
      if (isFullCheck)
        for (const writeSet of replica.state.regions.arrivals.unblockedTransactions())
          this.#tryApply(replica, writeSet);
      else this.#retryDue(replica);
    }
  }

  #leadsWithHeldParts(id: PartitionId): boolean {
    const { isLeader, state } = this.#replicas[id] as Participant;
    return isLeader && !state.regions.arrivals.isEmpty;
  }

  get #slices(): HashRanges {
    return (this.#replicas[0] as Participant).nodeContext.slices;
  }

  /** Called when a part has arrived, or is no longer blocked by earlier entries. */
  #onPartReady(writeSet: TxnWriteSet): void {
    const initiator = this.#initiatorOf(writeSet);
    for (const id of new Set(this.#partitionsOf(writeSet))) {
      if (id !== initiator && !this.#refusedMs.has(refusalKey(id, writeSet.name))) continue;
      const replica = this.#replicas[id];
      if (replica?.isLeader === true && replica.state.regions.arrivals.isHeldBack(writeSet.name))
        this.#tryApply(replica, writeSet);
    }
  }

  #retryDue(replica: Participant): void {
    const { monoMs } = replica.nodeContext.now;
    for (const [name, { writeSet, attempt }] of this.#waiting.get(replica.id) ?? []) {
      if (!replica.state.regions.arrivals.isHeldBack(name)) this.#waiting.get(replica.id)?.delete(name);
      else if (attempt !== null && attempt.retryAtMs <= monoMs) this.#tryApply(replica, writeSet);
    }
  }

  #tryApply(replica: Participant, received: TxnWriteSet): void {
    const writeSet = mayLackParts(replica, received) ? withAllPartsRequired(received) : received;
    const { monoMs } = replica.nodeContext.now;
    const all = this.#waiting.get(replica.id) ?? new Map<string, HeldTransaction>();
    this.#waiting.set(replica.id, all);
    const waiting = all.get(writeSet.name) ?? { writeSet: received, sinceMs: monoMs, attempt: null, hasMadeUp: false };
    all.set(writeSet.name, waiting);
    const places = this.#partitionsOf(writeSet);
    const makesUp = !waiting.hasMadeUp && this.#refusedMs.has(refusalKey(replica.id, writeSet.name));
    const isItsTurn = this.#initiatorOf(writeSet) === replica.id || monoMs - waiting.sinceMs >= fallbackAfterMs;
    if (!makesUp && (!isItsTurn || monoMs < (waiting.attempt?.retryAtMs ?? 0))) return;
    const isLate = monoMs - waiting.sinceMs > lateAfterMs;
    if (!writeSet.writes.every((written) => this.#mayHaveArrived(writeSet.name, written, isLate))) return;
    const { forwardRetryMs } = replica.nodeContext.options.timing;
    // A new attempt supersedes the previous one, so allow that one a commit and a network hop for each partition.
    const backoffMsMax = Math.max(
      retryMsMax,
      new Set(places).size * replica.nodeContext.roundTrips.attemptTimeoutMs(0),
    );
    const backoffMs = Math.min(backoffMsMax, 2 * (waiting.attempt?.backoffMs ?? forwardRetryMs));
    waiting.attempt = { sequence: ++this.#sequence, backoffMs, retryAtMs: monoMs + backoffMs };
    waiting.hasMadeUp ||= makesUp;
    this.#begin(writeSet, places, isLate);
  }

  #mayHaveArrived(name: string, written: TxnWriteSet['writes'][number], isLate: boolean): boolean {
    const id = this.#slices.partitionOf(written.key);
    const { state } = this.#replicas[id] as Participant;
    return this.#places.isRemote(id) || state.regions.arrivals.hasWrite(name, written, isLate);
  }

  #begin({ name, writes }: TxnWriteSet, places: readonly PartitionId[], isLate: boolean): void {
    const sorted = Array.from(writes, (written, i) => ({ written, place: places[i] as PartitionId })).sort(
      (a, b) => a.place - b.place,
    );
    const home = (sorted[0] as (typeof sorted)[number]).place;
    const txn: CrossPartitionTxn = {
      id: { client: this.#ids.next().client, sequence: this.#sequence, answeredBelow: this.#oldestOpenSequence() },
      home,
      plan: planOf(places, this.#slices.roots),
      compares: [],
      // A `letIn` operation applies one write that its partition has held back.
      then: sorted.map(({ written }) => ({ kind: 'letIn', name, isLate, ...written })),
      otherwise: [],
      places: sorted.map(({ place }) => place),
      readBytesMax: 0,
    };
    if (this.#replicas[0]?.state.header.features.has(remoteTxnFeature) === false)
      this.#relay.send(0 as PartitionId, { kind: 'txnAbroad' });
    this.#relay.send(home, { kind: 'txnPrepare', id: idAt(txn, home), txn, votes: [] });
  }

  /** The lowest sequence number still in use. The partitions may discard the results of earlier attempts. */
  #oldestOpenSequence(): number {
    const sequences = [...this.#waiting.values()].flatMap((all) =>
      Array.from(all.values(), ({ attempt }) => attempt?.sequence ?? this.#sequence),
    );
    return Math.min(this.#sequence, ...sequences);
  }

  /**
   * The partition that starts the local transaction: the lowest one that may be holding back a part, as far as this
   * node knows. A partition that received its values through anti-entropy holds back nothing.
   */
  #initiatorOf(writeSet: TxnWriteSet): PartitionId | undefined {
    const mayWait = (id: PartitionId): boolean =>
      this.#places.isRemote(id) || this.#replicas[id]?.state.regions.arrivals.isHeldBack(writeSet.name) === true;
    return this.#partitionsOf(writeSet)
      .filter(mayWait)
      .sort((a, b) => a - b)[0];
  }

  #partitionsOf({ writes }: TxnWriteSet): readonly PartitionId[] {
    return writes.map(({ key }) => this.#slices.partitionOf(key));
  }
}

function refusalKey(partition: PartitionId, name: string): string {
  return `${partition} ${name}`;
}

/** True if the sender is lost, and no reachable region has applied the transaction. A region applies it only when it has all parts. */
function mayLackParts(
  { state: { header, regions }, links: { heartbeats } }: Participant,
  { name }: TxnWriteSet,
): boolean {
  const place = regions.arrivals.positionOf(name);
  const sender = place === null ? undefined : header.origins.get(place.origin)?.region;
  if (place === null || sender === undefined) return false;
  const { origin, sequence } = place;
  if (!regions.isEnded(origin, sender) && heartbeats.isUp(sender)) return false;
  // A heartbeat that still reports a replaced log is stale, because it comes from disks that no longer exist.
  const isLate = (region: RegionId): boolean =>
    heartbeats.of(region)?.heartbeat.origin === origin && isReplaced(origin, { header, region: regions.own });
  return heartbeats.regionsWith(origin, sequence).every((region) => regions.isEvicted(region) || isLate(region));
}

/**
 * Normally, a newer value of a key substitutes for a missing part. But once that part may be lost, applications in this
 * region continue from the values that they see, and their writes must not reveal the other parts. This function
 * therefore sets a timestamp that no value can reach.
 */
function withAllPartsRequired({ name, writes }: TxnWriteSet): TxnWriteSet {
  return {
    name,
    writes: writes.map(({ key, marker, stamp }) => ({
      key,
      marker,
      deleted: false,
      stamp: { ...stamp, wallMs: stampWallMsMax },
    })),
  };
}
