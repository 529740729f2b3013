import type { NodeStatus, RegionStatus, UpgradeStatus } from '@skerry/api';
import type { Latency, NodeId, PartitionId, RegionId } from '@skerry/base';
import { leasedKeys } from '../regions/membership/eviction-preview.ts';
import type { HistoryGuard } from '../group/integrity/history-guard.ts';
import { lastingKeys, type LastingKey, type LastingKeysQuery } from './lasting-keys.ts';
import { partitionMetrics } from './metrics.ts';
import { mismatchesOf, mismatchMetrics, type Mismatch } from './mismatches.ts';
import type { RestoreWait } from '../backups/restore-wait.ts';
import { seenByInitialPartition } from './seen-by-initial-partition.ts';
import { spaceStatus, type SpaceStatus } from './space-status.ts';
import { unsettledWrites, type UnsettledWrites } from '../backups/local-state.ts';
import type { RegionState } from '../group/region-state.ts';
import { isPartitionFull } from '../group/space.ts';
import type { RegionLives } from '../regions/lives/region-lives.ts';
import type { HistoryConflict } from '../node/records/history-conflict.ts';
import { placementWarnings, type PlacementWarning } from '../placement/warnings.ts';
import type { StorageSource } from '../ports/storage.ts';
import type { ReadCache } from '../reads/read-cache.ts';
import type { CatchUp } from '../regions/anti-entropy/anti-entropy.ts';
import type { Seen } from '../node/core-api.ts';
import type { RequestRouter, RequestRouterParts } from '../requests/router.ts';
import type { Release } from '../state/upgrades/cluster-version.ts';
import type { ConflictTotal } from '../node/counters.ts';
import type { OutOfServiceReplica } from '../node/out-of-service.ts';
import type { NodeContext } from '../node/node-context.ts';
import type { VotingRegions } from '../regions/voters/voting-regions.ts';
import type { HousekeepingStall } from '../leader/housekeeping-monitor.ts';
import type { Replica } from '../replica.ts';
import type { Clocks } from '../node/timing/clocks.ts';
import { OlderDisksReport, type OlderDisksStatus } from './older-disks.ts';
import type { ClockJump } from '../node/timing/steady-clock.ts';

export interface ClockStatus {
  /** The time by which the node sets and checks deadlines. */
  readonly nowMs: number;
  /** The time that the node gives to new timestamps. */
  readonly stampMs: number;
  /** True while the clock needs a confirmation, so that `stampMs` stays behind. */
  readonly isInDoubt: boolean;
  /** How far the newest timestamp of any hosted partition is ahead of `nowMs`, or 0. */
  readonly stampsAheadMs: number;
  readonly jump: ClockJump | null;
}

interface CoreStatusParts extends RequestRouterParts {
  readonly regionState: RegionState;
  readonly lives: RegionLives;
  readonly historyGuard: HistoryGuard;
  readonly restoreWait: RestoreWait;
  readonly router: RequestRouter;
  readonly readCache: ReadCache;
}

/** Everything that a node reports about itself, as of its latest event. */
export class CoreStatus {
  readonly #nodeContext: NodeContext;
  readonly #parts: CoreStatusParts;
  readonly #olderDisks: OlderDisksReport;

  constructor(nodeContext: NodeContext, parts: CoreStatusParts) {
    this.#nodeContext = nodeContext;
    this.#parts = parts;
    this.#olderDisks = new OlderDisksReport(nodeContext.now.monoMs);
  }

  /** The positions that this node has applied, for its clients' session tokens. */
  seen(): Seen {
    const seen = this.#parts.regions.seen();
    if (!this.#nodeContext.slices.isSplit) return seen;
    const { replicas, places, quorumless } = this.#parts;
    return seenByInitialPartition(seen, { nodeContext: this.#nodeContext, replicas, places, quorumless });
  }

  regions(): RegionStatus[] {
    return this.#parts.regions.status();
  }

  /** The keys that the region's eviction would delete, a few milliseconds of work per step. */
  leasedKeys(region: RegionId): Iterable<readonly string[]> {
    return leasedKeys(this.#parts.places.hosted, region);
  }

  /** The keys under a prefix that no lease will delete in time, in the partitions that this node leads. */
  lastingKeys(query: LastingKeysQuery): Iterable<readonly LastingKey[]> {
    return lastingKeys(this.#parts.places.hosted, query);
  }

  /** True if a conditional write without a scope must be a global call (I38). */
  get hasGlobalConditions(): boolean {
    return this.#parts.voters.view.hasGlobalConditions;
  }

  /** The voting regions as this node has applied them. Unlike the `voters` operation, this needs no quorum and may be stale. */
  votingRegions(): ReturnType<VotingRegions['localStatus']> {
    return this.#parts.voters.localStatus();
  }

  placementWarnings(): PlacementWarning[] {
    return placementWarnings(this.#parts.places.table, this.#parts.admin.members);
  }

  spaceStatus(): SpaceStatus {
    return spaceStatus(this.#nodeContext, this.#parts.places.hosted);
  }

  clockStatus(): ClockStatus {
    return clockStatus(this.#nodeContext.clocks, this.#parts.replicas);
  }

  /** The background work that is due but makes no progress, in the partitions that this node leads. */
  housekeepingStalls(): HousekeepingStall[] {
    return this.#parts.replicas.flatMap(({ proposals }) => proposals.housekeeping.stalls);
  }

  /** False while the region has started empty, and may lack the cluster's data. */
  get isSynchronized(): boolean {
    return this.#nodeContext.isSynchronized;
  }

  /** True until a region that started empty or was restored has caught up with another. A key that it lacks may then exist. */
  get awaitsOtherRegions(): boolean {
    return this.#parts.regions.synchronization.awaitsOtherRegions;
  }

  /** This node's replicas that are halted, have diverged or have a conflicting history. */
  outOfService(): OutOfServiceReplica[] {
    return this.#parts.replicas.flatMap(({ id, outOfService }) =>
      outOfService ? [{ ...outOfService, partition: id }] : [],
    );
  }

  /** The partitions whose majority is halted, or whose replica on this node is out of service. Waiting does not bring them back. */
  stoppedPartitions(): PartitionId[] {
    return this.#nodeContext.slices
      .all()
      .filter((id) => this.#parts.replicas[id]?.outOfService != null || this.#parts.places.isMajorityHalted(id));
  }

  /** The differences that the hashes of this node's replicas currently show. */
  mismatches(): Mismatch[] {
    return this.#parts.places.hosted.flatMap(mismatchesOf);
  }

  /** How often such a difference has appeared since the node started. */
  get mismatchCount(): number {
    return this.#nodeContext.counters.mismatches;
  }

  /** The open and the last completed anti-entropy exchanges of this node, without routine comparisons. */
  catchUps(): CatchUp[] {
    return this.#parts.replicas.flatMap(({ links }) => links.antiEntropy.catchUps);
  }

  /** The conflicts recorded since the node started, by reason and pair of regions. */
  conflictCounts(): readonly ConflictTotal[] {
    return Array.from(this.#nodeContext.counters.conflicts.values(), (total) => ({ ...total }));
  }

  /** The time since this node applied a consistent write of another node's client in an initial partition, or in any if null. */
  msSinceOtherWriter(partition: number | null): number {
    return this.#nodeContext.otherWriters.msSince(partition);
  }

  /** The highest cluster version that this node has seen. It is below the floor until the node has received that. */
  get clusterVersion(): Release {
    return this.#nodeContext.versions.cluster.release;
  }

  /** The cluster version of the older data that this process opened, once its migration is committed. Otherwise null. */
  get migratedFrom(): Release | null {
    return this.#parts.upgrade.migratedFrom;
  }

  upgradeStatus(): UpgradeStatus {
    return this.#parts.upgrade.status();
  }

  /**
   * The peer that has shown that the data directory is an older copy, or null. From then on, the node sends no message and
   * no response. Stop it once the next flush has stored that fact.
   */
  get outdatedBy(): NodeId | null {
    return this.#nodeContext.outdated.by;
  }

  /**
   * The conflict for which this node stands aside, or null. From then on, it exchanges nothing with peers or regions. Restart it
   * without a network once the next flush has stored that fact.
   */
  get historyConflict(): HistoryConflict | null {
    return this.#nodeContext.historyConflict.value;
  }

  /** The peers that this node ignores, because their histories conflict with its own and neither side stands aside yet. */
  get differingPeers(): readonly NodeId[] {
    return this.#parts.historyGuard.differingPeers;
  }

  olderDisks(): OlderDisksStatus {
    return this.#olderDisks.statusOf(this.#parts.places.hosted);
  }

  /** The nodes for which this restored or copied node waits before it takes part in elections. */
  get restoreAwaits(): readonly NodeId[] {
    return this.#parts.restoreWait.awaitedNodes;
  }

  get isRemoved(): boolean {
    return this.#parts.admin.isRemoved;
  }

  /** True if a removal has ended the life of this node's region. */
  get isRegionRemoved(): boolean {
    return this.#parts.lives.isRemoved;
  }

  /** How long before the latest turn the node had last heard from the leader of partition 0. */
  get stalenessMs(): number | undefined {
    return this.#parts.replicas[0]?.staleness.contactMs;
  }

  /** The state of the node's replicas and peers. */
  node(): NodeStatus {
    return this.#parts.admin.status();
  }

  /** The time from proposing an entry as leader to applying it. */
  get commitLatency(): Latency {
    return this.#nodeContext.counters.commitLatency;
  }

  /**
   * A flat map of counters (whose names end in `_total`) and gauges. The server exports them with the prefix `skerry_`.
   */
  metrics(): Readonly<Record<string, number>> {
    const { counters } = this.#nodeContext;
    const { replicas, places, readCache, regions, regionState, router, voters, watches } = this.#parts;
    const ofPartitions = partitionMetrics(places.hosted);
    return {
      ...ofPartitions,
      ...router.metrics(),
      ...readCache.metrics(),
      ...voters.metrics(),
      ...mismatchMetrics(this.mismatches()),
      hash_mismatches_total: this.mismatchCount,
      // Includes the hints for partitions that this node does not host.
      pending_writes: replicas.reduce((sum, { pending }) => sum + pending.count, 0),
      watches_open: watches.count,
      region_frames_malformed_total:
        regions.malformedCount + voters.messenger.malformedCount + ofPartitions.region_frames_malformed_total,
      conflicts_dropped_total: counters.conflictsDropped,
      cluster_version: regionState.header.clusterVersion.release,
      region_synchronized: this.#nodeContext.isSynchronized ? 1 : 0,
      region_stamps_ahead_total: counters.stampsAhead,
      clock_offset_seconds: this.#nodeContext.clocks.offsetMs() / 1_000,
      clock_skewed: this.#nodeContext.clocks.isSkewed ? 1 : 0,
      timestamps_ahead_seconds: this.clockStatus().stampsAheadMs / 1_000,
      storage_slow_sync_seconds: this.#nodeContext.disks.slowSyncMs / 1_000,
      storage_full: this.#nodeContext.storageFull ? 1 : 0,
      storage_stalled: this.#nodeContext.storageStalled ? 1 : 0,
      partitions_full: places.hosted.filter(isPartitionFull).length,
      peers_connected: this.#nodeContext.connected.size,
      peers_conflicting: this.differingPeers.length,
      restore_awaited_nodes: this.restoreAwaits.length,
      members_dead: this.#nodeContext.dead?.size ?? 0,
      partitions_elsewhere: places.remoteCount,
      snapshot_sent_bytes_total: counters.snapshotBytesSent,
      elections_won_total: counters.electionsWon,
    };
  }

  /** By partition, including the partitions that this node does not host, for which it may hold pending writes. */
  unsettledWrites(): UnsettledWrites[] {
    return this.#parts.replicas.map(unsettledWrites);
  }

  /** The node's durable storage, for code that reads it directly instead of through requests. */
  get stored(): StorageSource {
    return this.#nodeContext.store.durableSource;
  }
}

function clockStatus(clocks: Clocks, replicas: readonly Replica[]): ClockStatus {
  const nowMs = clocks.wallMs();
  const newestMs = replicas.reduce((latest, { state }) => Math.max(latest, state.header.clock.wallMs), nowMs);
  const { isInDoubt } = clocks.regions;
  return { nowMs, stampMs: clocks.stampMs(), isInDoubt, stampsAheadMs: newestMs - nowMs, jump: clocks.jump };
}
