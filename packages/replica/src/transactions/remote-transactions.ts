import type { PartitionId, RegionId } from '@skerry/base';
import { stampWallMsMax } from '@skerry/crdt';
import { remoteTxnFeature } from '../state/features.ts';
import { isReplaced } from '../state/regions/ended-logs.ts';
import { idAt, planOf, type CrossPartitionTxn } from '../state/transactions/cross-partition-txn.ts';
import type { TxnWriteSet } from '../state/regions/write-set.ts';
import { InternalCommandIds } from '../writes/internal-client.ts';
import type { TransactionRelay, PartitionLocator } from './transaction-relay.ts';
import type { Participant } from './cross-partition-calls.ts';
import type { HashRanges } from '../turn/hash-ranges.ts';

/**
 * The interval of a full check, which catches changes without a notification, such as a new leader or values from
 * anti-entropy.
 */
const checkEveryMs = 200;
/**
 * The other participants wait this long for the first partition to apply the transaction, before they try themselves.
 */
const othersAfterMs = 1_000;
/**
 * After this long, a missing key counts as deleted, because the value that the transaction deleted would have arrived.
 */
const lateAfterMs = 10_000;
/**
 * The retry backoff when some partitions are on other nodes, so that this node cannot see whether their parts have
 * arrived.
 */
const retryMsMin = 20;
const retryMsMax = 2_000;

/** The latest attempt to apply a transaction. */
interface Attempt {
  readonly sequence: number;
  readonly waitMs: number;
  readonly againMs: number;
}

/** A remote transaction of which one partition holds back a part, and since when. */
interface HeldTransaction {
  readonly whole: TxnWriteSet;
  readonly sinceMs: number;
  attempt: Attempt | null;
}

/**
 * Applies the cross-partition transactions of other regions atomically. Their parts arrive in separate region logs, and
 * each partition holds back its part (see `Arrivals`). Once all parts have arrived, the leader of the first of these
 * partitions applies them in one local transaction, so no reader sees only some of them.
 */
export class RemoteTransactions {
  readonly #partitions: readonly Participant[];
  readonly #passing: TransactionRelay;
  readonly #places: PartitionLocator;
  /** Keyed by a partition that this node leads, and then by the transaction's name. */
  readonly #waiting: Map<PartitionId, Map<string, HeldTransaction>> = new Map();
  /** Supplies the client ID. The sequence numbers continue when it changes. */
  readonly #ids: InternalCommandIds;
  #sequence = 0;
  #lookedMs = Number.NEGATIVE_INFINITY;

  constructor(partitions: readonly Participant[], passing: TransactionRelay, places: PartitionLocator) {
    this.#partitions = partitions;
    this.#passing = passing;
    this.#places = places;
    this.#ids = new InternalCommandIds(partitions[0] as Participant);
  }

  flush(): void {
    const { schedule, now } = (this.#partitions[0] as Participant).turn;
    const { monoMs } = now;
    // A partition stays awake while it holds back a part.
    for (const id of schedule.active) {
      if (!schedule.isAwake(id)) continue;
      for (const whole of (this.#partitions[id] as Participant).state.regions.arrivals.takeNewlyUnblocked())
        this.#onPartReady(whole);
    }
    if (monoMs - this.#lookedMs < checkEveryMs && this.#waiting.size === 0) return;
    const isDue = monoMs - this.#lookedMs >= checkEveryMs;
    if (isDue) this.#lookedMs = monoMs;
    for (const id of this.#waiting.keys()) if (!this.#leadsArrivals(id)) this.#waiting.delete(id);
    for (const id of schedule.active) {
      if (!schedule.isAwake(id) || !this.#leadsArrivals(id)) continue;
      const partition = this.#partitions[id] as Participant;
      if (isDue)
        for (const whole of partition.state.regions.arrivals.unblockedTransactions()) this.#try(partition, whole);
      else this.#tryAgain(partition);
    }
  }

  #leadsArrivals(id: PartitionId): boolean {
    const { isLeader, state } = this.#partitions[id] as Participant;
    return isLeader && !state.regions.arrivals.isEmpty;
  }

  get #slices(): HashRanges {
    return (this.#partitions[0] as Participant).turn.slices;
  }

  /** Called when a part has arrived, or is no longer blocked by earlier entries. */
  #onPartReady(whole: TxnWriteSet): void {
    const first = this.#partitions[this.#firstOf(whole) ?? -1];
    if (first?.isLeader === true && first.state.regions.arrivals.isHeldBack(whole.name)) this.#try(first, whole);
  }

  #tryAgain(partition: Participant): void {
    const { monoMs } = partition.turn.now;
    for (const [name, { whole, attempt }] of this.#waiting.get(partition.id) ?? []) {
      if (!partition.state.regions.arrivals.isHeldBack(name)) this.#waiting.get(partition.id)?.delete(name);
      else if (attempt !== null && attempt.againMs <= monoMs) this.#try(partition, whole);
    }
  }

  #try(partition: Participant, given: TxnWriteSet): void {
    const whole = mayLackParts(partition, given) ? withAllPartsRequired(given) : given;
    const { monoMs } = partition.turn.now;
    const all = this.#waiting.get(partition.id) ?? new Map<string, HeldTransaction>();
    this.#waiting.set(partition.id, all);
    const waiting = all.get(whole.name) ?? { whole: given, sinceMs: monoMs, attempt: null };
    all.set(whole.name, waiting);
    const places = this.#partitionsOf(whole);
    if (
      (this.#firstOf(whole) !== partition.id && monoMs - waiting.sinceMs < othersAfterMs) ||
      monoMs < (waiting.attempt?.againMs ?? 0)
    )
      return;
    const isKnown = places.every((id) => !this.#places.isAway(id));
    const isLate = monoMs - waiting.sinceMs > lateAfterMs;
    if (!whole.writes.every((written) => this.#mayHaveArrived(whole.name, written, isLate))) return;
    const { forwardRetryMs } = partition.turn.options.timing;
    // A new attempt supersedes the previous one, so allow that one a commit and a network hop for each partition.
    const waitMsMax = Math.max(retryMsMax, new Set(places).size * partition.turn.roundTrips.attemptTimeoutMs(0));
    const waitMs = Math.min(waitMsMax, 2 * (waiting.attempt?.waitMs ?? (isKnown ? forwardRetryMs : retryMsMin)));
    waiting.attempt = { sequence: ++this.#sequence, waitMs, againMs: monoMs + waitMs };
    this.#begin(whole, places, isLate);
  }

  #mayHaveArrived(name: string, written: TxnWriteSet['writes'][number], isLate: boolean): boolean {
    const id = this.#slices.partitionOf(written.key);
    const { state } = this.#partitions[id] as Participant;
    return this.#places.isAway(id) || state.regions.arrivals.has(name, written, isLate);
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
    if (this.#partitions[0]?.state.header.features.has(remoteTxnFeature) === false)
      this.#passing.send(0 as PartitionId, { kind: 'txnAbroad' });
    this.#passing.send(home, { kind: 'txnPrepare', id: idAt(txn, home), txn, votes: [] });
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
  #firstOf(whole: TxnWriteSet): PartitionId | undefined {
    const mayWait = (id: PartitionId): boolean =>
      this.#places.isAway(id) || this.#partitions[id]?.state.regions.arrivals.isHeldBack(whole.name) === true;
    return this.#partitionsOf(whole)
      .filter(mayWait)
      .sort((a, b) => a - b)[0];
  }

  #partitionsOf({ writes }: TxnWriteSet): readonly PartitionId[] {
    return writes.map(({ key }) => this.#slices.partitionOf(key));
  }
}

/** True if the sender is lost, and no reachable region has applied the transaction. A region applies it only when it has all parts. */
function mayLackParts(
  { state: { header, regions }, links: { heartbeats } }: Participant,
  { name }: TxnWriteSet,
): boolean {
  const place = regions.arrivals.placeOf(name);
  const sender = place === null ? undefined : header.origins.get(place.origin)?.region;
  if (place === null || sender === undefined) return false;
  const { origin, sequence } = place;
  if (!regions.isEnded(origin, sender) && heartbeats.isFresh(sender)) return false;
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
    writes: writes.map(({ key, stamp }) => ({ key, deleted: false, stamp: { ...stamp, wallMs: stampWallMsMax } })),
  };
}
