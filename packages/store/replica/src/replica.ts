import type { NodeId, PartitionId } from '@skerry/base';
import { type CausalContext, type Dot, type HybridClock } from '@skerry/crdt';
import { logIndex, type ConfigState, type Entry, type Output, type Raft, type SnapshotMessage } from '@skerry/raft';
import { CausalityWaits } from './offline/causality.ts';
import { ClusterTime } from './group/cluster-time.ts';
import { CommittedEntries } from './group/committed.ts';
import { DiskFailover } from './group/disk-failover.ts';
import { Divergence } from './group/integrity/divergence.ts';
import { ForgottenReplica } from './group/integrity/forgotten-replica.ts';
import { ReplicaRemoval } from './group/replica-removal.ts';
import { PartitionSplit } from './splits/partition-split.ts';
import type { ReplicaEvents, ReplicaHost } from './group/events.ts';
import type { RegionState } from './group/region-state.ts';
import { PendingWriteBarriers } from './offline/pending-write-barriers.ts';
import { raftKeys } from './store/keys.ts';
import { LockedKeyReads } from './transactions/locked-key-reads.ts';
import { LocalViews } from './offline/local-views.ts';
import { isJoining, isMajorityConnected, Membership, successorOf } from './group/membership.ts';
import type { OfflineContext } from './offline/offline-context.ts';
import { openGroup } from './group/open-group.ts';
import type { PartitionMessage } from './messages/peer-message.ts';
import { PendingWrites } from './offline/pending.ts';
import { Promotions } from './offline/promotions.ts';
import { Proposals } from './leader/proposals.ts';
import type { StoredLog } from './group/stored-log.ts';
import { NewerRemoteValues } from './offline/newer-remote-values.ts';
import { ReadIndexQueue, type WaitingRead } from './group/reads.ts';
import { causeOf, failedWriteOf, haltedBefore, type Suspect } from './group/integrity/halted-entry.ts';
import { Quiet } from './group/quiet.ts';
import { quietHeartbeatMs, ticksToMultiple } from './node/timing/quiet-timing.ts';
import { Rollback } from './group/integrity/rollback.ts';
import { SnapshotRepair } from './group/snapshots/snapshot-repair.ts';
import { StorageCorruptError, StorageFailedError } from './ports/storage.ts';
import { StandBy } from './group/integrity/stand-by.ts';
import { Staleness } from './group/staleness.ts';
import { recordResignation } from './group/sole-survivor.ts';
import { SnapshotReceiver } from './group/snapshots/snapshot-receiver.ts';
import { SnapshotSender } from './group/snapshots/snapshot-sender.ts';
import { clusterVersionIn, decodeBatch } from './state/batch.ts';
import { RegionLinks } from './regions/region-links.ts';
import type { Slice } from './state/splits/slice.ts';
import { StateMachine, type StateOptions } from './state/state-machine.ts';
import { firstRequestNumber } from './node/responder.ts';
import type { OutOfService } from './node/out-of-service.ts';
import type { NodeContext } from './node/node-context.ts';
import { Writes } from './writes/writes.ts';
import { runAfterDisk, type AfterDisk } from './after-disk.ts';
import { LinkCounters, type RaftState } from './group/replica-context.ts';
import { LogRetention } from './group/log-retention.ts';
import { currentRelease, isAtLeast } from './state/upgrades/cluster-version.ts';
import { awaitsFloor } from './state/legacy/migration.ts';
import { DeadlineSweep } from './expiry/deadline-sweep.ts';
import { ExpiryBarrier } from './expiry/expiry-barrier.ts';
import { Renewals } from './leases/renewals.ts';

export interface ReplicaOptions {
  readonly id: PartitionId;
  readonly nodeContext: NodeContext;
  readonly clock: HybridClock;
  readonly host: ReplicaHost;
  readonly events: ReplicaEvents<Replica>;
  /** True only while a sole survivor starts. A partition that opens later may have members that joined since. */
  readonly isSoleVoter: boolean;
}

const pruneEveryMs = 250;

/**
 * This node's replica of one partition. It connects Raft with the state machine, the pending writes (quorum-less writes
 * that are not committed yet) and the requests in progress. A *turn* is one iteration of the event loop, and a *dot* is
 * the unique ID of a write.
 */
export class Replica implements OfflineContext {
  readonly id: PartitionId;
  readonly pending: PendingWrites;
  readonly pendingWriteBarriers: PendingWriteBarriers = new PendingWriteBarriers();
  readonly clusterTime: ClusterTime;
  readonly proposals: Proposals;
  readonly renewals: Renewals;
  readonly writes: Writes;
  readonly promotions: Promotions;
  readonly membership: Membership;
  readonly removal: ReplicaRemoval;
  readonly split: PartitionSplit;
  readonly links: RegionLinks;
  /** On the monotonic clock. */
  readonly openedMs: number;
  readonly linkCounters: LinkCounters = new LinkCounters();
  readonly causality: CausalityWaits;
  readonly newerRemoteValues: NewerRemoteValues;
  readonly views: LocalViews = new LocalViews(this);
  readonly receiver: SnapshotReceiver;
  readonly lockedKeyReads: LockedKeyReads = new LockedKeyReads(this);
  readonly expiryBarrier: ExpiryBarrier = new ExpiryBarrier(this);
  readonly deadlineSweep: DeadlineSweep = new DeadlineSweep(this, (region) => this.links.reports.timeOf(region));
  readonly staleness: Staleness = new Staleness(this);
  readonly quiet: Quiet;
  readonly divergence: Divergence = new Divergence(this);
  readonly nodeContext: NodeContext;
  readonly regionState: RegionState;
  readonly clock: HybridClock;
  state: StateMachine;
  leader: NodeId | null = null;
  /** False while the replica is out of service, even if it leads in Raft; see {@link StandBy}. */
  isLeader = false;
  /** Null while the replica is in service. Change it through {@link setOutOfService}. */
  outOfService: OutOfService | null = null;
  currentTerm = 0;
  config: ConfigState;
  /** True if `config` is on disk, so that a restart would not load the previous configuration. */
  isConfigDurable = true;
  /** The highest applied index whose state is durable. A restart does not need the log up to this index. */
  appliedDurable: number;
  readonly #raft: Raft;
  /** The node's tick up to which Raft has been ticked. */
  #raftTick: number;
  readonly #forgotten: ForgottenReplica = new ForgottenReplica(this);
  readonly #diskFailover: DiskFailover = new DiskFailover(this);
  readonly #standBy: StandBy = new StandBy(this);
  readonly #repair: SnapshotRepair = new SnapshotRepair(this);
  #rollback: Rollback;
  readonly #reads: ReadIndexQueue;
  readonly #snapshotSender: SnapshotSender;
  readonly log: StoredLog;
  readonly #retention: LogRetention;
  readonly #host: ReplicaHost;
  readonly #events: ReplicaEvents<Replica>;
  readonly #committed: CommittedEntries;
  /** The active one (0 or 1) of the two storage slots for the state. An incoming snapshot is staged in the other. */
  #generation: number;
  #storageHealthy = true;
  #snapshotInstalled = false;
  /** True if the replica has halted. `outOfService` does not show that if it has diverged too. */
  #isHalted = false;
  #lastPruneMs = 0;
  /** The term in which this node was last elected. */
  #ledTerm = 0;

  constructor({ id, nodeContext, clock, host, events, isSoleVoter }: ReplicaOptions) {
    this.id = id;
    this.nodeContext = nodeContext;
    this.clock = clock;
    const processName = `${nodeContext.options.replica} ${firstRequestNumber(nodeContext)}`;
    this.newerRemoteValues = new NewerRemoteValues(processName, events.onLocalChange);
    this.regionState = host.regionState;
    this.#host = host;
    this.#events = events;
    nodeContext.schedule.add(id);
    this.#snapshotSender = new SnapshotSender(nodeContext, id, {
      onProgress: (to, index) => this.#retention.retainFor(to, index),
      onEnd: (to, ok) => this.driveRaft().reportSnapshot(to, ok),
    });
    const { generation, state, log, raft } = openGroup(nodeContext, id, {
      isSoleVoter,
      newestSnapshot: () => this.#snapshotSender.newestMeta(),
    });
    this.#generation = generation;
    this.state = state;
    this.log = log;
    this.#committed = new CommittedEntries(nodeContext, state.applied);
    this.#rollback = new Rollback(this);
    this.#retention = new LogRetention(nodeContext, log);
    this.#raft = raft;
    this.quiet = new Quiet(this);
    this.#raftTick = nodeContext.schedule.ticks;
    this.config = state.header.config;
    this.clusterTime = new ClusterTime(this.regionState.time.initialReading(id, state), nodeContext.now.monoMs);
    this.appliedDurable = state.applied;
    this.split = new PartitionSplit(this);
    clock.observe(this.state.header.clock);
    this.pending = new PendingWrites(id, nodeContext, (effect) => this.afterDisk(effect));
    for (const { write } of this.pending.all()) clock.observe(write.op.stamp);
    this.#reads = new ReadIndexQueue(raft);
    this.openedMs = this.nodeContext.now.monoMs;
    this.proposals = new Proposals(this);
    this.renewals = new Renewals(this);
    this.writes = new Writes(this, {
      isEmpty: () => this.pending.count === 0,
      wait: (keys, run, isOpen) => this.pendingWriteBarriers.wait(this.pending.ofKeys(keys), run, isOpen),
    });
    this.promotions = new Promotions(this);
    this.membership = new Membership(this);
    this.removal = new ReplicaRemoval(this);
    this.links = new RegionLinks(this);
    this.causality = new CausalityWaits(this);
    this.receiver = new SnapshotReceiver({
      nodeContext,
      partition: id,
      activeGeneration: this.#generation,
      afterDisk: (effect) => this.afterDisk(effect),
      onComplete: (message) => this.#onSnapshotReceived(message),
    });
    // Release pending writes that are already settled. A crash can leave their records behind, because the deletion is
    // saved with the state.
    for (const pendingWrite of [...this.pending.all()])
      if (this.state.header.context.has(pendingWrite.write.op.dot)) this.pending.release(pendingWrite.write.op.dot);
  }

  /** An idle replica skips the ticks in which Raft would do nothing. Raft gets them before it is read or driven. */
  get raft(): RaftState {
    for (const { ticks } = this.nodeContext.schedule; this.#raftTick < ticks; this.#raftTick++) this.#raft.tick();
    return this.#raft;
  }

  driveRaft(): Raft {
    this.nodeContext.schedule.markRaftDriven(this.id);
    return this.raft as Raft;
  }

  get slice(): Slice {
    return { id: this.id, modulus: this.state.header.split.modulus || this.nodeContext.slices.roots };
  }

  /** True while the partition is new or has older data. It serves no consistent call until it has applied the floor. */
  get awaitsFloor(): boolean {
    return awaitsFloor(this.state.header);
  }

  /** True if commands can be sent to a leader that is likely to commit them. */
  get canPropose(): boolean {
    if (this.isLeader) return this.raft.quorumActive() && isMajorityConnected(this.nodeContext, this.config);
    return this.leader !== null && this.nodeContext.connected.has(this.leader);
  }

  pushTargets(minCount: number): Iterable<NodeId> {
    return this.#host.pushTargetsOf(this.id, minCount);
  }

  get isRemote(): boolean {
    return this.#host.isRemote(this.id);
  }

  replicas(): readonly NodeId[] {
    return this.#host.replicasOf(this.id);
  }

  persistCommit(applied: number = this.state.applied): void {
    const stored = Math.max(this.log.storedCommit, this.appliedDurable) < applied ? this.log.hardState() : null;
    if (stored !== null) this.log.putHardState({ ...stored, commit: logIndex(applied) });
  }

  linearize(read: WaitingRead): void {
    this.#reads.add(read);
    this.nodeContext.schedule.markBusy(this.id);
  }

  receive(from: NodeId, message: PartitionMessage): void {
    // These messages are mostly heartbeats, so Raft's output and the links mark the replica busy only when necessary.
    if (message.kind !== 'raft' && message.kind !== 'raftOf' && message.kind !== 'relay')
      this.nodeContext.schedule.markBusy(this.id);
    switch (message.kind) {
      case 'raft':
      // A Raft message that also carries the sender's membership generation (see `ReplicaRemoval`).
      case 'raftOf': {
        const raftMessage = this.removal.filterIncoming(from, message);
        if (raftMessage === null) return;
        this.staleness.onMessage(from, raftMessage);
        if (raftMessage.kind === 'readIndex') this.quiet.wake();
        const conflict = this.driveRaft().step(raftMessage);
        if (conflict !== null) return this.#events.onConflict(this, from, conflict);
        if (this.#raft.outdatedBy !== null || this.#forgotten.isShownBy(message.message))
          this.nodeContext.outdated.record(from);
        return;
      }
      case 'forward':
        return this.proposals.receive(from, message);
      case 'forwardRefused':
        this.writes.onRefused(message);
        return;
      case 'push':
      case 'pushed':
      case 'settledAsk':
        this.promotions.receive(from, message);
        return;
      case 'settled':
        this.promotions.replicationWaits.confirm(from, message.dots);
        // Only a node that stores these writes as hints, without hosting the partition, settles them here. A replica
        // settles them from its own log, together with the state.
        if (this.#host.isRemote(this.id)) for (const dot of message.dots) this.#settle(dot);
        return;
      case 'leave':
        this.removal.receiveLeaveRequest(from, message, this.membership.desiredRoleOf(from) !== null);
        return;
      case 'left':
        if (this.pending.count === 0 && this.removal.isRemovalConfirmed(message)) this.#events.onRemoved(this);
        return;
      case 'chunk':
        if (!this.removal.isPaused) this.receiver.receive(from, message);
        return;
      case 'snapshotAsk':
        if (this.isLeader && !this.#snapshotSender.isSendingTo(from))
          this.#snapshotSender.start(from, this.currentTerm);
        return;
      case 'chunked':
        this.#snapshotSender.onAcknowledged(from, message.transfer, message.number);
        return;
      case 'relay':
        // `note` marks a frame that the leader passes on to its followers. Only the leader takes an unmarked frame.
        if (message.note !== this.isLeader) this.links.receive(message.region, message.frame);
        return;
      case 'transfer':
        this.transferLeadership(message.to);
        return;
    }
  }

  peerUp(node: NodeId): void {
    this.promotions.peerUp(node);
    this.links.peerUp();
    this.divergence.peerUp();
    // Messages that were in flight on the previous connection are lost.
    if (node === this.leader) this.#resendToLeader();
  }

  /**
   * `wasClosedByPeer` is true if the peer closed the connection, so its process has probably exited. It is false after a timeout.
   */
  peerDown(node: NodeId, wasClosedByPeer: boolean): void {
    if (this.isLeader) this.driveRaft().reportUnreachable(node);
    this.#snapshotSender.peerDown(node);
    this.promotions.peerDown(node);
    this.divergence.receive(node, null);
    if (wasClosedByPeer && node === this.leader) this.driveRaft().leaderLost();
  }

  /**
   * Brings Raft up to the node's tick, and runs the upkeep (periodic timeouts, retries and compaction) if it is due.
   */
  tick(): void {
    const raft = this.driveRaft();
    const { schedule, slices, roundTrips, options } = this.nodeContext;
    this.#standBy.review();
    // A partition that a split has yet to create is only a placeholder. It must not touch the storage, where the split
    // builds its state.
    if (!slices.has(this.id)) return;
    // A quiet leader is ticked for its heartbeats and timers, and its next tick is far away.
    if (!schedule.isUpkeepDue(this.id) && !(this.isLeader && this.quiet.isQuiet)) return;
    raft.setRoundTrip(roundTrips.toMajorityMs(this.config) / options.timing.tickMs);
    this.#reads.tick();
    this.#pruneIfDue();
    this.writes.tick();
    this.promotions.tick();
    this.links.tick();
    this.#snapshotSender.tick();
    this.receiver.tick();
    this.#repair.tick();
    this.split.step();
    if (this.isLeader) {
      this.proposals.expireIfDue();
      this.deadlineSweep.tick();
      this.quiet.tick();
    }
    // An outdated directory would undo later changes of the members.
    if (!this.nodeContext.outOfService.lacksRegionState(options.node)) {
      if (this.isLeader) this.membership.reconcile();
      else this.membership.replaceRemovedLeader();
    }
    this.#compactIfDue();
    schedule.recordUpkeep(this.id, this.#ticksToUpkeep());
  }

  /** Leases, deadlines, the timers of replication between regions and a takeover cannot wait for the regular upkeep. */
  #ticksToUpkeep(): number {
    const { options } = this.nodeContext;
    if (!this.isLeader) return this.membership.isReplacingLeader ? 1 : Number.POSITIVE_INFINITY;
    const leaseMs = this.state.leases.earliestExpiryMs - this.proposals.clusterMs();
    const ticks = Math.floor(Math.min(leaseMs, this.deadlineSweep.publishInMs) / options.timing.tickMs);
    return Math.min(ticks, this.links.ticksToUpkeep);
  }

  get hasWork(): boolean {
    return this.#canApply || this.#isActive;
  }

  /** True if there is work other than applying committed entries, which needs no leader, and which renewals cause too. */
  get #isActive(): boolean {
    const waiting = this.pending.count + this.#reads.waitingCount + this.#snapshotSender.activeCount;
    if (
      waiting + this.promotions.replicationWaits.count > 0 ||
      this.#isBehindWithRequests ||
      this.writes.hasWork ||
      this.proposals.hasWork ||
      this.deadlineSweep.hasBacklog ||
      this.split.hasWork
    )
      return true;
    return this.receiver.isClearing || this.links.hasWork || !this.state.isSettled;
  }

  /** The number of ticks for which the replica can stay idle if no event arrives, or 0 if it has work. */
  idleTicks(): number {
    if (this.nodeContext.schedule.isBusy(this.id) && this.hasWork) return 0;
    const ticks = this.#raft.idleTicks();
    return this.quiet.isQuiet ? Math.min(ticks, this.quiet.ticksToTimer) : ticks;
  }

  /** The disk has completed none of its waiting writes for `stalledMs`. A node does not campaign with a stalled disk. */
  checkStorage(stalledMs: number): void {
    const isHealthy = stalledMs <= this.nodeContext.options.timing.storageStallMs;
    if (isHealthy !== this.#storageHealthy) this.driveRaft().setStorageHealthy(isHealthy);
    this.#storageHealthy = isHealthy;
    if (this.isLeader) this.#diskFailover.tick(stalledMs);
  }

  transferLeadership(to: NodeId | null): boolean {
    if (!this.isLeader) return false;
    const target = to ?? successorOf(this);
    if (target === null || this.nodeContext.outOfService.kindOf(target, this.id) !== null) return false;
    return this.driveRaft().transferLeadership(target);
  }

  /** Takes the replica out of service, or returns it to service with null. */
  setOutOfService(reason: OutOfService | null): void {
    this.outOfService = reason;
    if (reason?.kind === 'diverged') this.#snapshotSender.abortAll();
    this.nodeContext.schedule.keepBusy(this.id);
    this.#setLeader(this.raft.status().leader);
    this.#events.onServiceChanged(this);
    this.#standBy.review();
  }

  /** Performs the work that the events of this turn have caused. */
  flush(): void {
    const { schedule, now, options } = this.nodeContext;
    if (schedule.isKeptBusy(this.id)) this.quiet.wake();
    this.quiet.review();
    // Heartbeats and their responses need only this step. Any other output of Raft marks the replica busy.
    if (!schedule.isBusy(this.id)) this.#takeOutput();
    if (schedule.isBusy(this.id)) this.#flushComponents();
    if (!this.isLeader) return;
    const ticksToQuietHeartbeat = ticksToMultiple(quietHeartbeatMs, now.monoMs, options.timing.tickMs);
    this.#raft.heartbeatWithin(schedule.ticksToHeartbeat, ticksToQuietHeartbeat);
  }

  #flushComponents(): void {
    // 1. Add this turn's quorum-less writes to the storage batch, as one record.
    this.pending.flush();
    // 2. Send durable pending writes to the leader. They go first, because some consistent writes wait for them.
    this.promotions.sendToLeader();
    // 3. On the leader, process the messages from other regions.
    this.links.proposeReceived();
    // 4. Send waiting consistent writes to the leader.
    this.pendingWriteBarriers.isBehind = false;
    this.writes.send();
    // 5. On the leader, propose all these commands in as few log entries as possible.
    this.deadlineSweep.correctTimeIfAhead();
    this.proposals.propose();
    // 6. Start one ReadIndex round for all waiting consistent reads.
    this.#reads.ask(this.leader !== null);
    // 7. Persist and send Raft's output, and apply committed entries. The next round of a backlog follows immediately.
    this.#drain();
    if (this.deadlineSweep.continueBacklog()) this.#takeOutput();
    if (this.writes.continueBacklog()) {
      this.proposals.propose();
      this.#takeOutput();
    }
    // 8. Send newly applied writes to other regions.
    this.links.sendApplied();
    // 9. Send more snapshot chunks, if the turn has time left.
    this.#snapshotSender.flush();
    // 10. Work that outlasts this turn depends on the leader, so it ends the quiet.
    if (!this.#isActive) return;
    const wasQuiet = this.quiet.isQuiet;
    this.quiet.wake();
    if (wasQuiet) this.#drain();
  }

  /** Applies what the stored log has committed, so that the first local read after a restart sees it. */
  replay(): void {
    if (this.log.storedCommit > this.state.applied) this.#drain();
  }

  /** Runs `effect` once everything written so far is durable. */
  afterDisk(effect: AfterDisk): void {
    this.nodeContext.whenDurable(this, effect);
  }

  onDurable(effect: AfterDisk): void {
    this.nodeContext.schedule.markBusy(this.id);
    runAfterDisk(this, effect);
    if (effect.kind === 'packWritten') for (const { write } of effect.writes) this.#events.onLocalChange(write.key);
  }

  /** True if more entries, reads or snapshot chunks are waiting than one turn has time for. */
  get isBehind(): boolean {
    if (this.split.isDue) return this.split.canProceed;
    return this.#canApply || this.#isBehindWithRequests;
  }

  get #isBehindWithRequests(): boolean {
    return this.#reads.isBehind || this.#snapshotSender.isBehind || this.pendingWriteBarriers.isBehind;
  }

  /**
   * Processes Raft's output and applies committed entries. Output goes first, because it is cheap and other nodes wait
   * for it.
   */
  #drain(): void {
    do {
      this.#takeOutput();
      // Raft releases more committed entries once the previous ones are applied.
    } while (this.#applyCommitted());
    if (this.awaitsFloor) return;
    // Hold back reads at the index of a due split, because the departing keys may since have been written in the new
    // partition.
    this.#reads.serve(this.state.applied - (this.split.isDue ? 1 : 0), this.nodeContext.hasTime);
  }

  #takeOutput(): void {
    const raft = this.driveRaft();
    for (let output = raft.takeOutput(); output !== null; output = raft.takeOutput()) this.#processOutput(output);
  }

  #processOutput(output: Output): void {
    const { schedule } = this.nodeContext;
    const isChange = output.persist !== null || output.committed.length > 0 || output.config !== null;
    if (output.soft !== null) schedule.keepBusy(this.id);
    else if (isChange || output.readStates.length > 0) schedule.markBusy(this.id);
    if (output.persist !== null) {
      const { id, hardState, entries, snapshot } = output.persist;
      if (snapshot !== null) this.#installSnapshot(snapshot, { keepsLog: false });
      if (hardState !== null) this.log.putHardState(hardState);
      this.log.append(entries);
      if (!isAtLeast(this.state.header.clusterVersion, currentRelease)) this.#recordClusterVersions(entries);
      this.afterDisk({ kind: 'logWritten', id });
    }
    if (output.messagesAfterPersist.length > 0)
      this.afterDisk({ kind: 'raftMessages', messages: output.messagesAfterPersist });
    if (output.soft !== null) {
      this.currentTerm = output.soft.term;
      this.#setLeader(output.soft.leader);
    }
    for (const message of output.messages) {
      if (message.kind !== 'snapshot') this.nodeContext.send(message.to, this.removal.wrapOutgoing(message));
      // The state of a halted replica is old, but correct.
      else if (this.outOfService === null || this.outOfService.kind === 'halted')
        this.#snapshotSender.start(message.to, message.term);
      else this.driveRaft().reportSnapshot(message.to, false);
    }
    this.#committed.add(output);
    if (output.committed.length === 0 && output.config !== null) this.#setConfig(output.config);
    for (const { context, index } of output.readStates) this.#reads.onReadIndex(context, index);
  }

  /**
   * Raises the node's cluster version when the entry is appended, before it commits. Any replica that has the entry may
   * become the leader, and must then not send it to a node of an earlier release.
   */
  #recordClusterVersions(entries: readonly Entry[]): void {
    for (const { kind, data } of entries) {
      const version = kind === 'normal' ? clusterVersionIn(data) : null;
      if (version !== null) this.nodeContext.versions.raise(version);
    }
  }

  get #canApply(): boolean {
    return !this.#committed.isEmpty && !this.#isHalted;
  }

  /** Applies committed entries. Returns true if there were any and all of them were applied. */
  #applyCommitted(): boolean {
    if (this.split.isDue || !this.#canApply) return false;
    const { changedIndex } = this.state;
    if (!this.#committed.apply((entry, config) => this.#applyOrHalt(entry, config))) return false;
    // Renewals leave `changedIndex` alone.
    if (this.isLeader && this.state.changedIndex !== changedIndex) {
      this.nodeContext.schedule.keepBusy(this.id);
      this.quiet.wake();
    }
    this.driveRaft().applied(logIndex(this.#committed.takenIndex));
    this.newerRemoteValues.clearIfCaughtUp(this.state.applied);
    return this.#committed.isEmpty;
  }

  /** Applies one entry. Returns false if the replica has halted before it (I35), or the next entry must wait for a split. */
  #applyOrHalt(entry: Entry, config: ConfigState | null): boolean {
    // The snapshot that repaired this replica includes the entry.
    if (entry.index <= this.state.applied) return true;
    const { applyWatch } = this.nodeContext.options;
    if (applyWatch?.enter(this.id, entry.index) === false)
      return this.#haltBefore(entry, null, 'the process has died twice while applying it');
    try {
      this.#apply(entry, config);
    } catch (error) {
      applyWatch?.leave();
      if (error instanceof StorageCorruptError || error instanceof StorageFailedError) throw error;
      const failedWrite = failedWriteOf(this.state);
      this.#setState(this.#rollback.stateBefore(entry.index, (initial) => this.#newState(initial)));
      this.#events.onRolledBack(this);
      return this.#haltBefore(entry, failedWrite, causeOf(error));
    }
    applyWatch?.leave();
    return !this.split.isDue;
  }

  #haltBefore(entry: Entry, failedWrite: Suspect | null, cause: string): false {
    this.#isHalted = true;
    // A halted replica serves local reads and gives snapshots, which a diverged one must not.
    if (!this.divergence.isStopped) this.setOutOfService(haltedBefore(entry, this.state, { failedWrite, cause }));
    // A restart then tries the entry again at once, without an election, and so before any cluster time passes.
    this.persistCommit(entry.index);
    this.#host.saveState();
    return false;
  }

  #apply(entry: Entry, config: ConfigState | null): void {
    if (entry.kind === 'normal') {
      const decoded = decodeBatch(entry.data);
      this.links.outbound.commitTimes.resetIfReplaced(this.state);
      const batch = this.state.apply(entry.index, entry.term, decoded, entry.data);
      this.#events.onChanges(this, batch);
      this.links.outbound.commitTimes.recordBatch(this.state, decoded.wallMs);
      if (this.isLeader) this.proposals.onApplied(entry.index, decoded.commands, batch.results);
      if (this.isLeader) this.deadlineSweep.onApplied(decoded.commands);
      this.links.antiEntropy.onApplied(decoded.commands, batch.globalMessages);
      this.clock.observe(this.state.header.clock);
      this.nodeContext.versions.raise(this.state.header.clusterVersion);
      // An earlier leader's entry also resets the cluster time of a new leader, whose own count may have run ahead.
      if (this.isLeader && entry.term === this.currentTerm) this.clusterTime.appliedOwn(entry.index);
      else this.#continueTimeFromState();
      for (const { id, result } of batch.results) this.writes.onApplied(id, result);
      for (const { dot } of batch.settled) this.#settle(dot);
      // Anti-entropy, which ends with `adopt`, can bring writes that other regions received before this region lost its
      // disks.
      if (this.pending.count > 0 && decoded.commands.some(({ kind }) => kind === 'adopt')) this.#settleApplied();
      this.lockedKeyReads.onApplied();
      this.expiryBarrier.review();
      this.#events.onApplied(this, batch);
      this.causality.wakeSatisfied();
    } else this.state.skip(entry.index, entry.term, config);
    if (config === null) return;
    this.#rollback.onConfigApplied(entry.index, config);
    this.#setConfig(config);
  }

  #continueTimeFromState(): void {
    const { applied: index, clusterMs } = this.state.header;
    this.clusterTime.applied({ index, clusterMs }, this.nodeContext.now.monoMs);
  }

  /**
   * A new leader proposes before it has applied its whole log. It continues from the last such entry, whose leader may have
   * counted less idle time. Otherwise a lease that this entry grants would expire early.
   */
  #continueTimeFromLog(): void {
    const { log, state, clusterTime, nodeContext } = this;
    for (let index = log.lastIndex(); index > state.applied && !clusterTime.covers(index); index--) {
      const [entry] = log.entries(logIndex(index), logIndex(index + 1), Number.POSITIVE_INFINITY);
      if (entry?.kind === 'normal')
        return clusterTime.reset(
          Math.max(state.header.clusterMs, decodeBatch(entry.data).clusterMs),
          nodeContext.now.monoMs,
        );
    }
  }

  /** Releases the pending write, whose outcome is now decided, and resumes the requests that wait for it. */
  #settle(dot: Dot): void {
    const pendingWrite = this.pending.count === 0 ? null : this.pending.release(dot);
    this.promotions.onSettled(dot, pendingWrite);
    if (pendingWrite !== null) this.#events.onLocalChange(pendingWrite.write.key);
    if (pendingWrite !== null && !this.pendingWriteBarriers.isEmpty) this.pendingWriteBarriers.onSettled(pendingWrite);
  }

  #settleApplied(): void {
    for (const { write } of [...this.pending.all()]) if (this.context.has(write.op.dot)) this.#settle(write.op.dot);
  }

  #setLeader(raftLeader: NodeId | null): void {
    const wasLeader = this.isLeader;
    const { node } = this.nodeContext.options;
    const leader = raftLeader === node && this.outOfService !== null ? null : raftLeader;
    const isLeader = leader === node;
    this.clusterTime.setRunning(leader !== null, this.nodeContext.now.monoMs);
    this.leader = leader;
    this.isLeader = isLeader;
    if (wasLeader && !isLeader) {
      this.proposals.onResigned();
      this.links.onResigned();
      const { commit, lastIndex } = this.raft.status();
      // Without `dotTerm`, the next leader may reuse the dots of these uncommitted entries (see `own-log.ts`).
      if (lastIndex > commit && this.state.header.dotTerm === undefined)
        recordResignation(this.nodeContext, this.id, { term: this.#ledTerm, commit });
    }
    if (!wasLeader && isLeader) {
      this.#ledTerm = this.raft.status().term;
      this.#continueTimeFromLog();
      this.proposals.onElected();
      this.deadlineSweep.onElected();
      this.links.onElected();
    }
    this.#resendToLeader();
    this.#events.onTopology(this);
  }

  /** Resends everything that waits for the leader, because earlier messages may have been lost. */
  #resendToLeader(): void {
    this.writes.onLeaderChanged();
    this.promotions.leaderChanged();
    this.#reads.restart();
  }

  #setConfig(config: ConfigState): void {
    this.config = config;
    this.isConfigDurable = false;
    this.afterDisk({ kind: 'configWritten', config });
    this.#events.onTopology(this);
  }

  get hasState(): boolean {
    return !isJoining(this.config);
  }

  /**
   * Requests removal from the group, once pending writes, consistent writes and outgoing snapshots have finished. The
   * caller repeats this until {@link ReplicaEvents.onRemoved} fires.
   */
  leave(leader: NodeId | null): void {
    if (this.pending.count + this.writes.waitingCount + this.#snapshotSender.activeCount > 0) return;
    this.nodeContext.schedule.markBusy(this.id);
    if (this.receiver.clearStaging()) this.removal.requestRemoval(leader);
  }

  /** Discards the replica's state and log, but keeps its term and vote. This object must not be used afterwards. */
  clear(): void {
    this.split.restart();
    this.#host.saveState();
    this.nodeContext.store.put(raftKeys(this.id).generation, Uint8Array.of(this.receiver.stagedGeneration));
    this.log.deleteKeepingVote(this.raft.status());
    this.divergence.onStateReplaced();
  }

  /** Returns true if the staged snapshot was installed. */
  #onSnapshotReceived(message: SnapshotMessage): boolean {
    this.#snapshotInstalled = false;
    const adjusted = this.split.adjustSnapshot(message, { log: this.log, generation: this.receiver.stagedGeneration });
    this.driveRaft().step(adjusted);
    this.#drain();
    if (!this.#snapshotInstalled && adjusted === message && this.#repair.isRepairedBy(message.meta))
      this.#installSnapshot(message.meta, { keepsLog: true });
    return this.#snapshotInstalled;
  }

  /** Installs a snapshot: the staged generation becomes the active state, in the same batch that resets the log. */
  #installSnapshot(snapshot: SnapshotMessage['meta'], { keepsLog }: { readonly keepsLog: boolean }): void {
    const { store } = this.nodeContext;
    this.#host.saveState();
    // The snapshot includes all committed entries that are still unapplied.
    if (!keepsLog) this.#committed.clear(snapshot.index);
    this.#generation = this.receiver.stagedGeneration;
    store.put(raftKeys(this.id).generation, Uint8Array.of(this.#generation));
    if (!keepsLog) this.log.reset(snapshot);
    this.receiver.switchGenerations();
    this.#snapshotInstalled = true;
    const hadState = this.hasState;
    this.#openState({ config: snapshot.config, applied: snapshot.index, term: snapshot.term });
    this.state.startFeed();
    this.divergence.onStateReplaced();
    // Otherwise this node, if elected, would continue from its older cluster time, and leases would expire late.
    this.#continueTimeFromState();
    this.nodeContext.versions.raise(this.state.header.clusterVersion);
    // Save in the same batch, so that a restart does not mistake the sender's feed (the changes that watches read) for
    // this node's.
    this.#host.saveState();
    this.clock.observe(this.state.header.clock);
    this.#setConfig(snapshot.config);
    // Handle a missed split first, because a write that is settled in this half may still be pending in the other.
    if (this.slice.modulus > this.nodeContext.slices.of(this.id).modulus) this.#events.onMissedSplit(this, hadState);
    this.#settleApplied();
    this.promotions.onSnapshotInstalled();
    this.writes.onSnapshotInstalled();
    this.links.positionsChanged();
    this.lockedKeyReads.onApplied();
    this.expiryBarrier.review();
    this.causality.wakeSatisfied();
    this.#events.onInstalled(this);
    this.#isHalted = false;
    if (this.outOfService !== null && this.outOfService.kind !== 'conflicting') this.setOutOfService(null);
  }

  /**
   * Completes the due split. This partition keeps one half of its keys, and the partition for the other half can then
   * be opened.
   */
  completeSplit(): void {
    if (this.isLeader) this.links.onResigned();
    this.split.finish();
    this.#openState(this.state.header);
    if (this.isLeader) this.links.onElected();
  }

  #openState(initial: StateOptions['initial']): void {
    this.#setState(this.#newState(initial));
    this.#rollback = new Rollback(this);
  }

  #setState(state: StateMachine): void {
    this.state = state;
    this.split.restart();
    this.regionState.hashes.onStateOpened();
  }

  #newState(initial: StateOptions['initial']): StateMachine {
    const { store, options } = this.nodeContext;
    return new StateMachine(store, {
      region: options.region,
      partition: this.id,
      generation: this.#generation,
      initial,
    });
  }

  #pruneIfDue(): void {
    if (this.nodeContext.now.monoMs - this.#lastPruneMs < pruneEveryMs) return;
    this.#lastPruneMs = this.nodeContext.now.monoMs;
    this.#reads.prune();
    this.pendingWriteBarriers.prune();
    this.causality.prune();
    this.expiryBarrier.review();
    this.promotions.prune();
  }

  #compactIfDue(): void {
    const to = Math.min(this.appliedDurable, this.#committed.takenIndex, this.#retention.compactableIndex(this.#raft));
    if (to < this.log.firstIndex()) return;
    this.log.compact(logIndex(to));
    this.driveRaft().compacted(logIndex(to));
    this.state.trimFeed(to);
  }

  get counts(): { readonly snapshotsUnderWay: number; readonly logBytes: number; readonly readsWaiting: number } {
    return {
      snapshotsUnderWay: this.#snapshotSender.activeCount,
      logBytes: this.log.bytes,
      readsWaiting: this.#reads.waitingCount,
    };
  }

  get context(): CausalContext {
    return this.state.header.context;
  }
}
