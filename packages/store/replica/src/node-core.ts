import { assert, type NodeId, type PartitionId, type RegionId, type ReplicaId } from '@skerry/base';
import { HybridClock } from '@skerry/crdt';
import { Admin } from './members/admin.ts';
import { HistoryGuard } from './group/integrity/history-guard.ts';
import { RestoreWait } from './backups/restore-wait.ts';
import { skipEarlierRevisions, type BackupRestore } from './backups/restored-revisions.ts';
import { Upgrade } from './upgrades/upgrade.ts';
import { SplitPolicy } from './splits/split-policy.ts';
import { GlobalCalls } from './global/global-calls.ts';
import { CoreStatus } from './status/core-status.ts';
import { GossipMembership } from './placement/gossip/gossip-membership.ts';
import { Splits } from './splits/splits.ts';
import { HistoryReads } from './history/history-reads.ts';
import { KeyReads } from './reads/key-reads.ts';
import { Lists } from './reads/lists.ts';
import { Replica } from './replica.ts';
import { isRaftGroupMessage, type PeerMessage } from './messages/peer-message.ts';
import type { ClockNotice } from './messages/clock-notices.ts';
import type { ClockMessage } from './node/timing/clocks.ts';
import type { StorageSource } from './ports/storage.ts';
import { LeaderBalancer } from './placement/leader-balancer.ts';
import { PlacementReconciler } from './placement/placement-reconciler.ts';
import { Places } from './placement/places.ts';
import { IssuedDots } from './offline/issued-dots.ts';
import { QuorumlessWrites } from './offline/quorumless.ts';
import type { LinkVerdict, LogBatch, RegionCaller } from './ports/link.ts';
import { RegionLives } from './regions/lives/region-lives.ts';
import { RegionDirectory } from './regions/region-directory.ts';
import {
  type Effects,
  type Now,
  type CoreOptions,
  type RequestHandle,
  type TimeSlice,
  hasNoEffects,
  onlyStoring,
} from './node/core-api.ts';
import type { ClientRequest } from '@skerry/api';
import { startRecording, type OpenRecording } from './backups/stored-values.ts';
import { RequestRouter, type RequestRouterParts } from './requests/router.ts';
import { StagedStore } from './store/staged-store.ts';
import { Transactions } from './transactions/transactions.ts';
import { randomWriter } from './node/records/restored.ts';
import { NodeContext } from './node/node-context.ts';
import { ReadCache } from './reads/read-cache.ts';
import { Watches } from './watch/watches.ts';
import { SaveSchedule } from './store/save-schedule.ts';
import { isPeriodicFrame, isVoterFrame, partitionOfFrame } from './regions/frames/link-message.ts';
import { VotingRegions } from './regions/voters/voting-regions.ts';
import type { ReplicaEvents, ReplicaHost } from './group/events.ts';
import { RegionState } from './group/region-state.ts';
import { isParcelsFrame } from './messages/parcel.ts';
import { PeerRequests } from './node/peer-requests.ts';
import { releaseOf } from './messages/announcement.ts';

/**
 * How long a leader with a full disk waits before it transfers leadership. This exceeds the time that other nodes need
 * to notice their own full disks, which they check once a second.
 */
const fullHandOverMs = 3_000;

/**
 * One node, with its replicas of all partitions, as a deterministic state machine: methods take events, and {@link
 * flush} returns the resulting {@link Effects}. Methods that take `now` may be called any number of times in a turn
 * (one iteration of the event loop). The caller invokes `flush` once at the end of the turn. {@link status} has all that the
 * node only reports.
 */
export class NodeCore {
  readonly status: CoreStatus;
  readonly #nodeContext: NodeContext;
  readonly #clock: HybridClock;
  readonly #replicas: Replica[] = [];
  readonly #host: ReplicaHost;
  readonly #issuedDots: IssuedDots;
  readonly #quorumless: QuorumlessWrites;
  readonly #readCache: ReadCache;
  readonly #watches: Watches;
  readonly #keyReads: KeyReads;
  readonly #lists: Lists;
  readonly #historyReads: HistoryReads;
  readonly #admin: Admin;
  readonly #regions: RegionDirectory;
  readonly #transactions: Transactions;
  readonly #places: Places<Replica>;
  readonly #placementReconciler: PlacementReconciler;
  readonly #leaderBalancer: LeaderBalancer;
  readonly #router: RequestRouter;
  readonly #splits: Splits<Replica>;
  readonly #gossipMembership: GossipMembership;
  readonly #splitPolicy: SplitPolicy;
  readonly #upgrade: Upgrade;
  readonly #voters: VotingRegions;
  readonly #global: GlobalCalls;
  readonly #lives: RegionLives;
  readonly #historyGuard: HistoryGuard;
  readonly #restoreWait: RestoreWait;
  /** True if a disk write was waiting at the last tick. */
  #wasWriting = false;
  /** How often the disk has filled up or got space again. */
  #fullnessChanges = 0;
  #hasServiceChanged = false;
  /** True if the state of partition 0 includes the region's first entry. */
  #isFounded: boolean;
  /** The generation of partition 0's history setting for which the other partitions were last scheduled. */
  #historyGeneration = 0;
  readonly #saveSchedule: SaveSchedule;

  constructor(options: CoreOptions, storage: StorageSource, now: Now) {
    const nodeContext = (this.#nodeContext = new NodeContext(options, new StagedStore(storage), now));
    const saveState = (): void => this.#saveState();
    this.#host = {
      regionState: new RegionState(nodeContext, this.#replicas),
      saveState,
      pushTargetsOf: (partition, minCount) => this.#places.pushTargetsOf(partition, minCount),
      isRemote: (partition) => this.#places.isRemote(partition),
      replicasOf: (partition) => this.#places.replicasOf(partition),
    };
    this.#clock = new HybridClock(options.replica);
    this.#issuedDots = new IssuedDots(nodeContext, this.#replicas, () => this.#admin.members);
    this.#quorumless = new QuorumlessWrites(nodeContext, this.#clock, this.#issuedDots, this.#replicas);
    this.#saveSchedule = new SaveSchedule(options, now.monoMs);
    this.#historyGuard = new HistoryGuard(nodeContext, this.#replicas);
    this.#restoreWait = new RestoreWait(nodeContext, this.#replicas);
    this.#openAll();
    this.#isFounded = this.#host.regionState.header.origin !== 0;
    this.#places = new Places(nodeContext, this.#replicas, {
      onRemote: (partition) => this.#router.onPartitionRemoved(partition),
      onSliceReported: (slice) => this.#splits.recordReportedSlice(slice),
      onLedGroupsChanged: (groups) => this.#gossipMembership.spreadReports(groups),
      saveState,
    });
    this.#gossipMembership = new GossipMembership(nodeContext, this.#places, () => this.#admin.topologyChanged());
    const hosted = { replicas: this.#replicas, places: this.#places };
    this.#splits = new Splits(nodeContext, {
      ...hosted,
      open: (id) => this.#open(id),
      saveState,
      onBeforeSplit: () => this.#router.updateWatches(),
      onSplit: (child, parent) => this.#onSplit(child, parent),
    });
    this.#placementReconciler = new PlacementReconciler(nodeContext, this.#replicas, this.#places);
    this.#leaderBalancer = new LeaderBalancer(nodeContext, this.#replicas, this.#places);
    this.#transactions = this.#newTransactions();
    this.#readCache = new ReadCache(nodeContext, this.#replicas);
    this.#watches = new Watches(nodeContext, this.#replicas, this.#readCache);
    const peerRequests = new PeerRequests(nodeContext);
    this.#keyReads = new KeyReads(nodeContext, { ...hosted, peerRequests, onRepaired: () => this.#regions.applied() });
    this.#lists = new Lists(nodeContext, this.#replicas, this.#readCache);
    this.#historyReads = new HistoryReads(nodeContext, this.#replicas, this.#readCache);
    this.#admin = new Admin(nodeContext, this.#replicas, this.#places);
    this.#voters = new VotingRegions(nodeContext, hosted);
    this.#global = new GlobalCalls(nodeContext, this.#replicas, this.#voters);
    this.#lives = new RegionLives(nodeContext, this.#voters);
    const administered = { ...hosted, admin: this.#admin };
    this.#splitPolicy = new SplitPolicy(nodeContext, { ...administered, reports: this.#voters.freshReports });
    this.#regions = new RegionDirectory(nodeContext, {
      ...administered,
      splitPolicy: this.#splitPolicy,
      voters: () => this.#voters.view.announced,
      hasGlobalConditions: () => this.#voters.view.hasGlobalConditions,
    });
    this.#upgrade = new Upgrade(nodeContext, { ...hosted, onChange: () => this.#regions.changed() });
    const parts = this.#routerParts(peerRequests);
    this.#router = new RequestRouter(nodeContext, parts);
    this.status = this.#newStatus(parts);
    this.#resume();
  }

  /** Brings the components up to the stored state and logs. */
  #resume(): void {
    this.#admin.membersChanged();
    for (const { divergence } of this.#replicas) divergence.resume();
    for (const replica of this.#replicas) replica.replay();
    this.#upgrade.onOpened();
    this.#historyGuard.markConflictingReplicas();
    this.#host.regionState.doubts.start();
    this.#restoreWait.start();
    this.#updateClocks();
    // Requests may arrive before the first tick, and must not read the stale remains of a partition that has moved to
    // other nodes.
    this.#places.tick();
  }

  #newTransactions(): Transactions {
    return new Transactions(this.#replicas, {
      isRemote: (partition) => this.#places.isRemote(partition),
      leaderOf: (partition) => this.#places.leaderOf(partition),
      replicasOf: (partition) => this.#places.replicasOf(partition),
      readKey: (key, responder) => this.#router.readRemoteKey(key, responder),
    });
  }

  #routerParts(peerRequests: PeerRequests): RequestRouterParts {
    return {
      replicas: this.#replicas,
      places: this.#places,
      peerRequests,
      transactions: this.#transactions,
      quorumless: this.#quorumless,
      issuedDots: this.#issuedDots,
      watches: this.#watches,
      keyReads: this.#keyReads,
      lists: this.#lists,
      historyReads: this.#historyReads,
      admin: this.#admin,
      regions: this.#regions,
      splitPolicy: this.#splitPolicy,
      voters: this.#voters,
      global: this.#global,
      upgrade: this.#upgrade,
      seen: (partitions) => this.#regions.seen().partitions.filter(({ partition }) => partitions.includes(partition)),
      onSeen: (seen) => this.#regions.recordRemotePositions(seen),
    };
  }

  #newStatus(parts: RequestRouterParts): CoreStatus {
    return new CoreStatus(this.#nodeContext, {
      ...parts,
      regionState: this.#host.regionState,
      lives: this.#lives,
      historyGuard: this.#historyGuard,
      restoreWait: this.#restoreWait,
      router: this.#router,
      readCache: this.#readCache,
    });
  }

  #openAll(): void {
    const { slices, restored, options } = this.#nodeContext;
    const replicas = this.#replicas;
    for (let id = 0; id < slices.count; id++) replicas.push(this.#open(id as PartitionId, options.isSoleVoter));
    // A sole survivor may lack entries that other regions already have, exactly as a backup does.
    // It therefore gets a new writer ID too, so that its writes do not reuse dots.
    const writer = options.restoredAs ?? (options.isSoleVoter === true ? randomWriter(options.random) : null);
    if (writer === null) return;
    const logs = replicas.map(({ state: { header } }) => ({ origin: header.origin, lastDot: header.lastDot }));
    const terms = replicas.map(({ raft }) => raft.status().term);
    restored.record(writer, logs, terms);
    restored.isSurvivor = options.restoredAs === undefined;
    this.#quorumless.resetSequences();
  }

  /** Opens a replica from storage and connects its events to the node's components. */
  #open(id: PartitionId, isSoleVoter: boolean = false): Replica {
    const events: ReplicaEvents<Replica> = {
      onChanges: (replica, batch) => this.#watches.onApplied(replica, batch),
      onApplied: (replica, batch) => {
        this.#nodeContext.restored.onApplied(replica.id, replica.state.header);
        this.#transactions.onApplied(replica, batch);
        this.#global.onApplied(replica, batch);
        if (batch.membersChanged) this.#admin.membersChanged();
        if (batch.regionsChanged && replica.id === 0) this.#regions.changed();
        if (replica.id === 0) {
          this.#recordFounding(replica);
          this.#scheduleOnHistoryChange();
          this.#upgrade.applied();
        }
        this.#regions.applied();
        this.#nodeContext.counters.recordApplied(batch);
      },
      onLocalChange: (key) => this.#watches.local.touch(key),
      onInstalled: (replica) => {
        // After a snapshot, this node gets the epoch from its peers. The epoch is 0 if an earlier release created the
        // region.
        if (replica.id === 0) this.#isFounded = replica.state.header.origin !== 0;
        this.#watches.onSnapshotInstalled(replica);
        this.#upgrade.applied();
        this.#regions.changed();
        this.#regions.applied();
        this.#admin.membersChanged();
      },
      onRolledBack: (replica) => {
        this.#watches.onRolledBack(replica);
        this.#regions.changed();
        this.#admin.membersChanged();
      },
      onMissedSplit: (replica, hadState) => this.#splits.recordMissedSplits(replica, hadState),
      onRemoved: ({ id }) => {
        this.#replicas[id]?.clear();
        this.#replicas[id] = this.#open(id);
        this.#saveState();
        this.#admin.membersChanged();
        if (this.#nodeContext.outOfService.kindOf(this.#nodeContext.options.node, id) !== null)
          this.#onServiceChanged();
      },
      onConflict: (replica, peer, index) => this.#historyGuard.recordConflict(peer, replica.id, index),
      onServiceChanged: () => this.#onServiceChanged(),
      onTopology: (replica) => {
        this.#global.onTopology(replica);
        this.#admin.topologyChanged();
        this.#host.regionState.time.onTopologyChanged();
      },
    };
    this.#host.regionState.hashes.onStateOpened();
    return new Replica({
      id,
      nodeContext: this.#nodeContext,
      clock: this.#clock,
      host: this.#host,
      events,
      isSoleVoter,
    });
  }

  #onServiceChanged(): void {
    const { outOfService, options, connected } = this.#nodeContext;
    this.#hasServiceChanged = true;
    const replicas = this.status.outOfService().map(({ partition, kind }) => ({ partition, kind }));
    outOfService.record(options.node, replicas);
    this.#places.reviewBypasses();
    for (const peer of connected) this.#nodeContext.send(peer, { kind: 'outOfService', replicas });
  }

  #recordFounding({ state: { header } }: Replica): void {
    if (this.#isFounded || header.origin === 0) return;
    this.#isFounded = true;
    this.#nodeContext.epoch.onRegionFounded(header.origin);
  }

  #scheduleOnHistoryChange(): void {
    const { generation } = this.#host.regionState.history;
    if (generation !== this.#historyGeneration) this.#nodeContext.schedule.keepAllBusy();
    this.#historyGeneration = generation;
  }

  #onSplit(child: Replica, parent: PartitionId): void {
    // The new replica was copied from the old one.
    const inherited = this.#replicas[parent]?.outOfService;
    if (inherited?.kind === 'diverged' && child.hasState) child.divergence.stop(inherited.index);
    this.#regions.applied();
    this.#admin.membersChanged();
    this.#router.onSplit(child.id, parent);
  }

  /**
   * Accepts a client request. A later flush returns exactly one response, or many for a watch. Returns false if the request
   * needs no flush of its own, because it is a renewal that has joined a waiting batch.
   */
  request(handle: RequestHandle, request: ClientRequest, now: Now): boolean {
    const { batchedRenewalCount } = this.#nodeContext;
    this.#nodeContext.now = now;
    this.#router.request(handle, request);
    const { operation } = request;
    const batchedCount = this.#nodeContext.batchedRenewalCount - batchedRenewalCount;
    // After a split, a renewal goes to several partitions, and any of them may need the flush.
    if (batchedCount === 0 || this.#nodeContext.slices.isSplit) return true;
    return operation.kind === 'renewLeases'
      ? batchedCount < operation.leases.length
      : operation.kind !== 'leaseKeepAlive';
  }

  /** Lets the server authorize a renewal without a consistent read. Returns null if it needs that read. */
  localLeaseKeys(request: ClientRequest): ReturnType<RequestRouter['localLeaseKeys']> {
    return this.#router.localLeaseKeys(request);
  }

  /**
   * The connection of a watch has room for the next page. The watch waits for this call after a page with `more` or
   * `reset: 'more'`, and after a page of `changes` that has events.
   */
  watchReady(handle: RequestHandle, now: Now): void {
    this.#nodeContext.now = now;
    this.#router.ready(handle);
  }

  /** Requests a progress page from a `changes` watch. */
  watchProgress(handle: RequestHandle): void {
    this.#router.requestProgress(handle);
  }

  /** Cancels a request whose caller no longer needs a response. A write in progress may still be applied. */
  cancel(handle: RequestHandle): void {
    this.#router.cancel(handle);
  }

  receive(from: NodeId, message: PeerMessage, now: Now): void {
    this.#nodeContext.now = now;
    if (
      this.status.outdatedBy !== null ||
      this.status.historyConflict !== null ||
      this.#nodeContext.versions.isTooOld(from)
    )
      return;
    if (this.#historyGuard.admits(from, message)) this.#dispatch(from, message);
  }

  #dispatch(from: NodeId, message: PeerMessage): void {
    switch (message.kind) {
      case 'history':
      case 'historyDiffers':
        return this.#historyGuard.receive(from, message);
      case 'copies':
        return this.#restoreWait.receive(from, message);
      case 'announcement':
        return this.#upgrade.receive(from, message.fields);
      case 'applicant':
      case 'admitted':
      case 'standing':
        return this.#lives.receive(from, message);
      case 'rememberedBy':
        return this.#voters.rejoin(message.region);
      case 'lastDotsAsk':
      case 'lastDots':
        return this.#issuedDots.receive(from, message);
      case 'doubts':
        return this.#host.regionState.doubts.receive(from, message);
      case 'slowDisk':
        return this.#nodeContext.disks.recordSlowPeer(from, message.syncMs);
      case 'outOfService':
        this.#nodeContext.schedule.keepAllBusy();
        return this.#nodeContext.outOfService.record(from, message.replicas);
      case 'receivingFrom':
        return this.#nodeContext.routes.recordData(message.region);
      case 'clockAsk':
      case 'clock':
      case 'regionClocksAsk':
      case 'regionClocks':
        return this.#receiveClock(from, message);
      case 'times':
        return this.#host.regionState.time.receive(from, message);
      case 'epoch':
        return this.#nodeContext.epoch.adopt(message.epoch);
      case 'gossip':
        return this.#gossipMembership.receive(from, message.message);
      case 'unreached':
        return this.#leaderBalancer.connectivity.receive(from, message.members);
      case 'removed':
        return this.#admin.receiveRemoved(message.index);
      case 'synchronized':
        return this.#regions.synchronization.onPeerReport();
      case 'peerState':
      case 'room':
        return this.#nodeContext.rooms.receive(from, message);
      case 'groups':
        if (this.#places.receiveReports(from, message.groups)) this.#admin.topologyChanged();
        return;
      case 'ask':
      case 'asked':
      case 'told':
      case 'progressAsk':
        return this.#router.subRequests.receive(from, message);
      default:
        // This compiles only if every message without a partition has a case above.
        return this.#receiveForPartition(from, message);
    }
  }

  #receiveClock(from: NodeId, message: ClockMessage | ClockNotice): void {
    const { clocks, roundTrips } = this.#nodeContext;
    if (message.kind === 'clockAsk') return clocks.onRequest(from, message.sentMs);
    if (message.kind !== 'clock') return clocks.regions.receive(from, message);
    roundTrips.recordSample(from, message.sentMs);
    clocks.onResponse(from, message);
  }

  #receiveForPartition(from: NodeId, message: Extract<PeerMessage, { partition: PartitionId }>): void {
    if (message.kind === 'relay' && isVoterFrame(message.frame))
      return this.#voters.messenger.receive(message.region, message.frame, message.note);
    const { slices } = this.#nodeContext;
    const replica =
      this.#replicas[isRaftGroupMessage(message) ? message.partition : (slices.idOf(message.partition) ?? -1)];
    if (replica === undefined || !slices.has(replica.id) || !this.#places.acceptsMessage(replica.id, message)) return;
    switch (message.kind) {
      case 'progress':
        return this.#regions.progress.receive(replica.id, message);
      case 'viewAsk':
      case 'replicaView':
      case 'repair':
      case 'repaired':
      case 'readAsk':
      case 'read':
        return this.#keyReads.receive(replica, from, message);
      default:
        return replica.receive(from, message);
    }
  }

  /** The tokens that this node adds to its handshake, for the {@link acceptsReplacement} of its peers. */
  admissionTokens(): string[] {
    return this.#admin.replacements.handshakeTokens();
  }

  /**
   * True if a peer may connect although it was known with a different data directory. `tokens` come from its handshake.
   */
  acceptsReplacement(
    peer: { readonly node: NodeId; readonly replica: ReplicaId },
    tokens: ReadonlySet<string>,
  ): boolean {
    return this.#admin.replacements.accept(peer, tokens, this.#admin.members);
  }

  /** A connection to `node` is up. `features` are the tokens of its handshake. */
  peerUp(node: NodeId, now: Now, features: ReadonlySet<string>): void {
    this.#nodeContext.now = now;
    this.#nodeContext.connected.add(node);
    this.#nodeContext.versions.peerUp(node, releaseOf(features));
    this.#historyGuard.peerUp(node);
    this.#host.regionState.doubts.peerUp(node);
    this.#restoreWait.peerUp(node);
    this.#upgrade.sendLineage(node);
    this.#nodeContext.send(node, { kind: 'peerState', storageFull: this.#nodeContext.storageFull });
    this.#nodeContext.rooms.peerUp(node);
    this.#nodeContext.schedule.keepAllBusy();
    for (const replica of this.#replicas) replica.peerUp(node);
    if (!this.#nodeContext.outOfService.isEmpty) this.#onServiceChanged();
    this.#places.peerUp();
    this.#nodeContext.epoch.announce(this.#admin.members);
    this.#host.regionState.time.sendTo([node]);
    this.#regions.synchronization.peerUp(node);
    this.#lives.peerUp(node);
    this.#issuedDots.peerUp(node);
  }

  /**
   * The connection to `node` is down. `wasClosedByPeer` is true if the peer closed or reset it (its process probably exited), and
   * false after a timeout.
   */
  peerDown(node: NodeId, wasClosedByPeer: boolean, now: Now): void {
    this.#nodeContext.now = now;
    if (!this.#nodeContext.connected.delete(node)) return;
    this.#nodeContext.outOfService.record(node, []);
    this.#historyGuard.forget(node);
    this.#host.regionState.doubts.peerDown(node);
    this.#nodeContext.versions.peerDown(node);
    this.#nodeContext.roundTrips.peerDown(node);
    this.#nodeContext.disks.peerDown(node);
    this.#nodeContext.schedule.keepAllBusy();
    for (const replica of this.#replicas) replica.peerDown(node, wasClosedByPeer);
    this.#router.subRequests.peerDown(node);
  }

  /** Accepts a frame from another region, and routes it to the leader of its partition. */
  receiveFrame(from: RegionId, frame: Uint8Array, now: Now): void {
    this.#nodeContext.now = now;
    if (this.#regions.isRemoved(from) || this.#lives.isRemoved) return;
    if (!isParcelsFrame(frame)) return this.#deliverFrame(from, frame);
    for (const parcel of this.#regions.receiveParcels(frame)) this.#deliverFrame(parcel.from, parcel.frame);
    this.#regions.noteTraffic(from, frame);
  }

  /** Bytes of an incomplete frame or batch are arriving from another region. */
  receiving(from: RegionId, now: Now): void {
    this.#nodeContext.now = now;
    if (!this.#lives.isRemoved) this.#regions.receiving(from);
  }

  #deliverFrame(from: RegionId, frame: Uint8Array): void {
    this.#regions.noteTraffic(from, frame);
    const number = isPeriodicFrame(frame) ? null : partitionOfFrame(frame);
    if (number !== null) this.#replicas[this.#nodeContext.slices.idOf(number) ?? -1]?.quiet.wake();
    if (isVoterFrame(frame)) this.#voters.messenger.receive(from, frame, false);
    else this.#regions.receiveFrame(from, frame);
  }

  /** Accepts entries of another region's log that were read from the link's own log, such as a NATS stream. */
  receiveEntries(batch: LogBatch, now: Now): void {
    this.#nodeContext.now = now;
    if (!this.#lives.isRemoved) this.#regions.receiveEntries(batch);
  }

  /** The link's log has acknowledged this region's entries up to `last`. */
  published(partition: PartitionId, origin: ReplicaId, last: number, now: Now): void {
    this.#nodeContext.now = now;
    this.#regions.published(partition, origin, last);
  }

  regionUp(region: RegionId, now: Now): void {
    this.#nodeContext.now = now;
    this.#nodeContext.schedule.keepAllBusy();
    this.#nodeContext.routes.setConnected(region, true);
    for (const { links } of this.#replicas) links.regionUp(region);
  }

  regionDown(region: RegionId, now: Now): void {
    this.#nodeContext.now = now;
    this.#nodeContext.schedule.keepAllBusy();
    this.#nodeContext.routes.setConnected(region, false);
    for (const { links } of this.#replicas) links.regionDown(region);
  }

  /** What this node shows to another region before they exchange frames. */
  introduce(region: RegionId): Uint8Array {
    return this.#lives.introductionTo(region);
  }

  /** Decides whether the link may exchange frames with a node of another region. */
  admit(caller: RegionCaller, now: Now): LinkVerdict {
    this.#nodeContext.now = now;
    return this.#lives.admit(caller);
  }

  /** An operator declares that no other region has data that this one lacks. */
  declareFirstRegion(now: Now): void {
    this.#nodeContext.now = now;
    this.#regions.synchronization.setSynchronized();
  }

  /** An operator declares that the region's clock is right. The other nodes learn that from this one. */
  confirmClock(now: Now): void {
    this.#nodeContext.now = now;
    this.#nodeContext.clocks.regions.confirm();
  }

  /** An operator is about to restore a backup into this empty region. */
  prepareRestore(restore: BackupRestore, now: Now): void {
    this.#nodeContext.now = now;
    skipEarlierRevisions(this.#replicas[0] as Replica, this.#admin, restore);
  }

  /** Recomputes the hashes of all values from storage, in the background. A replica does that by itself when it opens. */
  scrubValues(): void {
    this.#host.regionState.hashes.restartScrub();
  }

  /** Lets tests corrupt state in ways that no operation can. */
  get replicasForTests(): readonly Replica[] {
    return this.#replicas;
  }

  /** Tests call this after a flush. It fails if code gave a replica work without marking it busy. */
  assertWorkIsScheduled(): void {
    const { schedule, slices, options } = this.#nodeContext;
    for (const { id, hasWork } of this.#replicas)
      if (hasWork && slices.has(id))
        assert(schedule.isBusy(id), 'a replica with work is marked busy', { node: options.node, partition: id });
  }

  /**
   * The number of ticks for which the node can stay idle if no event arrives, or 0 if it has work. The caller may wait
   * that long and then deliver all ticks in one `tick(now, count)`. If an event arrives earlier, the caller first
   * delivers the ticks that have elapsed. Periodic work without a timer of its own is delayed by up to one heartbeat
   * interval, which is half a second if the node {@link isQuiet}.
   */
  idleTicks(): number {
    if (this.#router.hasWork || this.#voters.openCount > 0 || this.#global.hasWork) return 0;
    const nodeContext = this.#nodeContext;
    if (nodeContext.storageStalled || (nodeContext.disks.isWriting && !this.isQuiet)) return 0;
    const untilStep = this.#hasBackgroundWork ? nodeContext.options.timing.heartbeatTicks : Number.POSITIVE_INFINITY;
    const untilTimer = Math.min(nodeContext.link.ticksToRelease, this.#gossipMembership.idleTicks());
    return nodeContext.ticksToDeadline(Math.min(untilStep, untilTimer, nodeContext.schedule.idleTicks()));
  }

  /** True while work advances by a step in each tick. The unsaved state of a quiet node is only renewals, which can wait. */
  get #hasBackgroundWork(): boolean {
    if (!this.isQuiet) return this.#nodeContext.store.deferredCount > 0;
    return (
      this.#nodeContext.disks.isWriting || this.#host.regionState.hashes.isScrubbing || this.#historyReads.isIndexing
    );
  }

  /** True if all replicas of this node are quiet; see `group/quiet.ts`. */
  get isQuiet(): boolean {
    for (const { quiet, id } of this.#replicas) if (!quiet.isQuiet && this.#places.isHosted(id)) return false;
    return true;
  }

  readonly #idleTicksOf = (id: PartitionId): number => {
    const replica = this.#replicas[id] as Replica;
    const ticks = replica.idleTicks();
    return ticks === 0 && this.#places.isPlaceholder(replica) ? Number.POSITIVE_INFINITY : ticks;
  };

  /**
   * Call this every `timing.tickMs`, or less often as {@link idleTicks} allows. After a process pause, call it once,
   * not once per missed tick.
   */
  tick(now: Now, count = 1): void {
    this.#nodeContext.now = now;
    const { schedule } = this.#nodeContext;
    // Only the last tick may have an effect. The others would count against the response to an earlier heartbeat.
    schedule.ticks += count - 1;
    // Ticks that a throttled or paused process misses are dropped, but its followers' election timers keep running.
    if (this.#nodeContext.runningTime.tick(count))
      for (const replica of this.#replicas) if (replica.isLeader) replica.driveRaft().heartbeatWithin(1);
    this.#checkStorage();
    this.#host.regionState.hashes.tick();
    this.#historyGuard.tick();
    this.#restoreWait.tick();
    this.#host.regionState.doubts.tick();
    this.#issuedDots.tick();
    schedule.ticks++;
    for (let id = 0; id < this.#replicas.length; id++)
      if (schedule.isTickDue(id as PartitionId)) (this.#replicas[id] as Replica).tick();
    this.#updateClocks();
    this.#nodeContext.clocks.tick({ mayPause: this.isQuiet && this.#nodeContext.roundTrips.areNegligible });
    const { time } = this.#host.regionState;
    if (time.tick()) this.#repeatNotices();
    if (time.isSaveDue) this.#saveState();
    this.#nodeContext.runDeadlines();
    this.#admin.tick();
    this.#gossipMembership.tick(this.#admin.members);
    this.#placementReconciler.tick(this.#admin.members);
    this.#splitPolicy.tick();
    this.#splits.tick();
    this.#places.tick();
    this.#leaderBalancer.connectivity.tick(this.#admin.members);
    this.#leaderBalancer.tick();
    this.#regions.tick();
    this.#upgrade.tick();
    this.#voters.tick();
    this.#global.tick();
    this.#lives.tick();
    this.#watches.tick();
    this.#readCache.tick();
    this.#historyReads.tick();
    this.#router.subRequests.tick();
  }

  #updateClocks(): void {
    const { regionState, leader } = this.#replicas[0] as Replica;
    const hasOtherRegions = regionState.regions.size > 0 || regionState.configuredRegions().length > 0;
    this.#nodeContext.clocks.regions.update({ hasOtherRegions, hasLeader: leader !== null });
  }

  /** A congested link drops messages, and peers would otherwise keep their outdated view of this node until they reconnect. */
  #repeatNotices(): void {
    const { connected, epoch, rooms, storageFull } = this.#nodeContext;
    for (const peer of connected) this.#nodeContext.send(peer, { kind: 'peerState', storageFull });
    rooms.reportTo(connected);
    if (this.#hasServiceChanged) this.#onServiceChanged();
    epoch.announce(this.#admin.members);
  }

  #checkStorage(): void {
    const { disks, rooms, storageStalled } = this.#nodeContext;
    rooms.reportIfChanged();
    disks.tick();
    // Writes to a full disk wait for space, which says nothing about the disk's speed.
    const stalledMs = storageStalled ? 0 : disks.stalledMs;
    if (stalledMs === 0 && !this.#wasWriting) return;
    this.#wasWriting = stalledMs > 0;
    for (const replica of this.#replicas) replica.checkStorage(stalledMs);
  }

  /** Batch `id` and all before it are durable. */
  onDurable(id: number, now: Now): void {
    this.#nodeContext.now = now;
    const wasStalled = this.#nodeContext.disks.stalledMs > this.#nodeContext.options.timing.storageStallMs;
    this.#nodeContext.onDurable(id);
    this.#nodeContext.rooms.reportIfChanged();
    // The leader may respond to this write's acknowledgement with a transfer, before the next tick.
    if (wasStalled) this.#checkStorage();
  }

  /** See `StorageEvents.onFull`. */
  setStorageFull(full: boolean, now: Now, isStalled: boolean = full): void {
    this.#nodeContext.now = now;
    this.#nodeContext.storageStalled = isStalled;
    if (this.#nodeContext.storageFull === full) return;
    this.#nodeContext.storageFull = full;
    for (const node of this.#nodeContext.connected)
      this.#nodeContext.send(node, { kind: 'peerState', storageFull: full });
    const episode = ++this.#fullnessChanges;
    if (full) this.#nodeContext.at(now.monoMs + fullHandOverMs, () => this.#handOverIfFull(episode));
  }

  /**
   * Transfers leadership if the disk is still full, because a leader that cannot write depends entirely on its
   * followers. The transfer is delayed because disks that fill up together are detected one by one, and a new leader
   * must write before it can serve reads.
   */
  #handOverIfFull(episode: number): void {
    if (!this.#nodeContext.storageFull) return;
    for (const replica of this.#replicas) replica.transferLeadership(null);
    // A node that still writes on its reserve can win a later election.
    if (episode === this.#fullnessChanges && !this.#nodeContext.storageStalled)
      this.#nodeContext.at(this.#nodeContext.now.monoMs + fullHandOverMs, () => this.#handOverIfFull(episode));
  }

  /** True if work is left over for another turn, which should run after the events that are already waiting. */
  get isBehind(): boolean {
    for (const id of this.#nodeContext.schedule.active) if ((this.#replicas[id] as Replica).isBehind) return true;
    return (
      this.#router.isBehind ||
      this.#voters.isBehind ||
      this.#global.isBehind ||
      this.#lists.isBehind ||
      this.#historyReads.isBehind ||
      this.#watches.isBehind
    );
  }

  /**
   * Returns the effects of the events since the last flush, or null if there are none. Call it once per turn, and again
   * soon if {@link isBehind} is true afterwards. `hasTime` is checked between steps of deferrable work, but at least
   * one step of each kind runs.
   */
  flush(now: Now, hasTime: (slice: TimeSlice) => boolean = () => true): Effects | null {
    this.#nodeContext.beginFlush(now, hasTime);
    const { store, schedule } = this.#nodeContext;
    this.#global.beginTurn();
    this.#voters.beginTurn();
    this.#router.flush();
    if (this.#quorumless.flush() && this.#nodeContext.slices.isSplit) this.#regions.applied();
    this.#transactions.beginTurn();
    for (const id of schedule.active) (this.#replicas[id] as Replica).flush();
    for (const { id } of this.#transactions.finishTurn()) this.#replicas[id]?.flush();
    this.#splits.flush();
    this.#voters.onApplied();
    this.#nodeContext.slice = 'listings';
    this.#lists.flush();
    this.#historyReads.flush();
    this.#nodeContext.slice = 'watches';
    this.#watches.flush();
    if (this.#saveSchedule.shouldSave(now.monoMs, store, this.#replicas)) this.#saveState();
    const batch = store.takeBatch();
    if (batch !== null) this.#nodeContext.disks.onSubmitted(batch.id);
    const answers = this.#regions.synchronization.markAnswers(this.#router.takeAnswers(), this.#lives);
    const directory = this.#admin.takeDirectory();
    if (directory !== null) this.#nodeContext.epoch.announce(this.#admin.members);
    const messages = this.#nodeContext.takeMessages();
    if (directory !== null) this.#regions.setMembers(directory);
    const link = this.#nodeContext.link.take({ isMuted: this.#lives.isRemoved });
    const regions = this.#regions.takeIfChanged();
    const lives = this.#lives.takeIfChanged({ hasNewRegions: regions !== null });
    schedule.endTurn(this.#idleTicksOf);
    const effects = { batch, messages, answers, parked: this.#router.takeParked(), directory, link, regions, lives };
    if (this.status.outdatedBy !== null) return onlyStoring(batch);
    if (this.status.historyConflict !== null) Object.assign(effects, { messages: new Map(), link: null });
    return hasNoEffects(effects) ? null : effects;
  }

  /** Makes the next status and metrics describe `now`, and not the latest turn, which a quiet node may have had long ago. */
  observeAt(now: Now): void {
    this.#nodeContext.now = now;
  }

  /** The region time in milliseconds (`group/region-time.ts`). Client IDs take their creation time from it. */
  clusterNowMs(now: Now): number {
    this.#nodeContext.now = now;
    return this.#host.regionState.time.nowMs();
  }

  /** Records what a partition applies from now on, until the recording is stopped. */
  startRecording(partition: number): OpenRecording {
    return startRecording(() => (this.#replicas[partition] as Replica).state);
  }

  /**
   * Makes the applied state durable with the next flush. Automatic saves happen only after a key has changed, and some
   * writes change no key.
   */
  saveApplied(now: Now): void {
    this.#nodeContext.now = now;
    this.#saveState();
  }

  #saveState(): void {
    this.#saveSchedule.recordSave(this.#nodeContext.now.monoMs);
    for (const { state } of this.#replicas) state.save();
    this.#host.regionState.time.save();
    this.#nodeContext.store.saveDeferred();
    for (const replica of this.#replicas) {
      const { applied } = replica.state;
      if (applied > replica.appliedDurable) replica.afterDisk({ kind: 'stateSaved', applied });
    }
  }
}
