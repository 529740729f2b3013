import type { NodeId, PartitionId } from '@skerry/base';
import { decoded, encoded, record } from '../state/encoding/record.ts';
import type { StateMachine } from '../state/state-machine.ts';
import { timesKey } from '../store/keys.ts';
import type { PeerMessage } from '../messages/peer-message.ts';
import { timeReportFields, type TimeReport } from '../messages/time-report.ts';
import type { NodeContext } from '../node/node-context.ts';
import type { ClusterTime, TimeReading } from './cluster-time.ts';
import type { HashExchange } from './integrity/hash-exchange.ts';

export interface TimedReplica {
  readonly id: PartitionId;
  readonly state: StateMachine;
  readonly clusterTime: ClusterTime;
  readonly leader: NodeId | null;
  readonly isLeader: boolean;
  readonly hasState: boolean;
}

/** The replicas' hashes travel with the time reports, so that comparing them takes no message of its own. */
type HashCarriage = Pick<HashExchange, 'reportsByPeer' | 'receive'>;

const storedLayout = record<TimeReport>(timeReportFields);

/** Reports are repeated, because messages can be lost and the partitions' times drift apart. */
const reportEveryMs = 10_000;
/** A report after a change of leaders or members waits for this long after the previous one, to combine bursts. */
const reportPauseMs = 50;
/** The leader corrects a follower immediately if their estimates differ by more than this. */
const deviationMsMax = 5_000;
/**
 * A crash loses the time since the last save. An idle node saves after a tenth of its uptime, within these limits, so
 * that time also passes for a node that keeps crashing.
 */
const saveEveryMs = { min: 1_000, maxWithLeases: 5_000, max: 60_000 };

/**
 * Keeps the idle time of the partitions, which no log entry records, and derives the *region time* from their cluster
 * times. It commits nothing: a node stores its estimates for its own restart, and reports them to its peers, so that a
 * new or restarted node that is elected continues where the last leader was.
 *
 * The cluster times of two partitions differ, because each stops without a leader. A partition never skips ahead to
 * close such a gap, since that would end its leases, idempotency keys and history early. Instead, client IDs carry the
 * region time, which is at least the cluster time of every partition, so no partition takes a new ID for an expired one.
 */
export class RegionTime {
  readonly #nodeContext: NodeContext;
  readonly #replicas: readonly TimedReplica[];
  readonly #hashes: HashCarriage;
  readonly #stored: TimeReport | null;
  readonly #startMs: number;
  /**
   * The furthest that a partition has been ahead of partition 0, which every node hosts. Only the leader of partition 0
   * measures it, because a follower's estimate is too low while it catches up.
   */
  #leadMs: number;
  /** The highest cluster time that a peer has reported for another partition. It counts while partition 0 has no leader. */
  #reportedMs = 0;
  #savedMs: number;
  #sentMs: number;
  #isChanged = false;

  /** `partitions` is the node's own list, which changes as they are opened, split and replaced. */
  constructor(nodeContext: NodeContext, replicas: readonly TimedReplica[], hashes: HashCarriage) {
    this.#nodeContext = nodeContext;
    this.#hashes = hashes;
    this.#replicas = replicas;
    this.#stored = decoded(storedLayout, nodeContext.store.get(timesKey));
    this.#leadMs = this.#stored?.leadMs ?? 0;
    this.#startMs = this.#savedMs = this.#sentMs = nodeContext.now.monoMs;
  }

  /** The region time in milliseconds, as an integer. */
  nowMs(): number {
    const { monoMs } = this.#nodeContext.now;
    let highestMs = Math.max(this.#reportedMs, this.#firstPartitionMs() + this.#leadMs);
    // A crash can set the estimates back behind a horizon that was derived from them.
    for (const { clusterTime, state } of this.#replicas)
      highestMs = Math.max(highestMs, clusterTime.at(monoMs), state.header.retryHorizonMs);
    return highestMs;
  }

  /** The reading with which a partition opens. The stored one is outdated if an earlier release has since applied entries. */
  initialReading(id: PartitionId, { applied: index, header }: StateMachine): TimeReading {
    const stored = this.#stored?.partitions.find((one) => one.partition === id && one.index === index);
    return { index, clusterMs: Math.max(header.clusterMs, stored?.clusterMs ?? 0) };
  }

  /** Stages the estimates as a deferred write. Call it with every save of the applied state, whose indices they name. */
  save(): void {
    this.#savedMs = this.#nodeContext.now.monoMs;
    this.#nodeContext.store.defer(timesKey, encoded(storedLayout, this.#report()));
  }

  /** False while applied state waits to be saved, because that save follows soon and includes the estimates. */
  get isSaveDue(): boolean {
    const { now, storageStalled, store } = this.#nodeContext;
    const unsavedMs = now.monoMs - this.#savedMs;
    if (unsavedMs < saveEveryMs.min || storageStalled || store.deferredCount > 0) return false;
    if (unsavedMs >= Math.min(saveEveryMs.max, (now.monoMs - this.#startMs) / 10)) return true;
    return unsavedMs >= saveEveryMs.maxWithLeases && this.#replicas.some(({ state }) => !state.leases.isEmpty);
  }

  /** A leader or a group's members have changed, so a node may have received a snapshot without the idle time. */
  onTopologyChanged(): void {
    this.#isChanged = true;
  }

  /** Returns true if it has sent the periodic report. */
  tick(): boolean {
    const { now, connected } = this.#nodeContext;
    if (now.monoMs - this.#sentMs < (this.#isChanged ? reportPauseMs : reportEveryMs)) return false;
    this.#sentMs = now.monoMs;
    this.#isChanged = false;
    this.#measureLead();
    this.sendTo(connected);
    return true;
  }

  sendTo(peers: Iterable<NodeId>): void {
    const { connected, epoch } = this.#nodeContext;
    const message = { kind: 'times', epoch: epoch.value, ...this.#report() } as const;
    const hashesByPeer = this.#hashes.reportsByPeer();
    for (const peer of peers) {
      const hashes = hashesByPeer.get(peer);
      if (connected.has(peer)) this.#nodeContext.send(peer, hashes === undefined ? message : { ...message, hashes });
    }
  }

  receive(from: NodeId, { epoch, leadMs, partitions, hashes = [] }: Extract<PeerMessage, { kind: 'times' }>): void {
    // In another epoch, the same index names another entry.
    if (epoch !== this.#nodeContext.epoch.value) return;
    if (this.#hashes.receive(from, hashes)) this.#isChanged = true;
    this.#leadMs = Math.max(this.#leadMs, leadMs);
    for (const reading of partitions) {
      if (reading.partition !== 0) this.#reportedMs = Math.max(this.#reportedMs, reading.clusterMs);
      const own = this.#replicas[reading.partition];
      if (own !== undefined) this.#takeReading(own, from, reading);
    }
    this.#measureLead();
  }

  /** While a partition has a leader, only that node's clock counts, so a follower's faulty clock expires nothing. */
  #takeReading({ isLeader, leader, clusterTime, state }: TimedReplica, from: NodeId, reading: TimeReading): void {
    const { monoMs } = this.#nodeContext.now;
    if (isLeader) this.#isChanged ||= Math.abs(reading.clusterMs - clusterTime.at(monoMs)) > deviationMsMax;
    else if (leader === from) clusterTime.follow(reading, monoMs);
    else if (leader === null) clusterTime.adopt(reading, state.applied, monoMs);
  }

  #measureLead(): void {
    if (this.#replicas[0]?.isLeader === true) this.#leadMs = this.nowMs() - this.#firstPartitionMs();
  }

  #firstPartitionMs(): number {
    return this.#replicas[0]?.clusterTime.at(this.#nodeContext.now.monoMs) ?? 0;
  }

  #report(): TimeReport {
    const { monoMs } = this.#nodeContext.now;
    const partitions = this.#replicas
      .filter(({ hasState }) => hasState)
      .map(({ id, state, clusterTime }) => ({
        partition: id,
        index: state.applied,
        clusterMs: clusterTime.at(monoMs),
      }));
    return { leadMs: this.#leadMs, partitions };
  }
}
