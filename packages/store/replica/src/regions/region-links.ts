import type { RegionId, ReplicaId } from '@skerry/base';
import { compareStamps, stampZero, type Stamp } from '@skerry/crdt';
import type { ReplicaContext } from '../group/replica-context.ts';
import type { LogBatch } from '../ports/link.ts';
import type { RegionStatus } from '@skerry/api';
import type { RegionRecord } from '../state/regions/region-record.ts';
import { isRemoved } from '../state/regions/removals.ts';
import { Announcements } from './beats/announcements.ts';
import { Comparisons } from './anti-entropy/comparisons.ts';
import { RestartChecks } from './membership/restart-checks.ts';
import { ReturningRegions } from './membership/returning-regions.ts';
import { isProbe } from './anti-entropy/requests.ts';
import { AntiEntropyResponder } from './anti-entropy/responder.ts';
import { EarlierIncarnations } from './membership/earlier-incarnations.ts';
import { FullRegion } from './anti-entropy/full-region.ts';
import { AntiEntropy } from './anti-entropy/anti-entropy.ts';
import { completeBeat } from './beats/beat-copies.ts';
import type { Beat, BeatItems } from './frames/beat-message.ts';
import { Beats } from './beats/beats.ts';
import { CatchUp } from './beats/catch-up.ts';
import { RegionHeartbeats, type ReceivedHeartbeat } from './beats/region-heartbeats.ts';
import { ReportCollector } from './beats/reports.ts';
import { LogReceiver } from './log/log-receiver.ts';
import {
  encodeLinkFrame,
  isPageFrame,
  partitionOfFrame,
  tryDecodeLinkFrame,
  type Heartbeat,
  type LinkMessage,
  type LogPosition,
} from './frames/link-message.ts';
import { LostLogs } from './log/lost-logs.ts';
import { Outbound } from './log/outbound.ts';
import { PageTransfers } from './anti-entropy/page-transfers.ts';
import { PayloadComparison } from './anti-entropy/payload-comparison.ts';
import { linkLogOf, LogPublisher } from './log/log-publisher.ts';
import { LogRetirement } from './log/log-retirement.ts';
import { RemovedRegions } from './membership/removed-regions.ts';
import { LogSender } from './log/log-sender.ts';
import { UnreportedState } from './anti-entropy/unreported-state.ts';
import { linkNumberOf } from './frames/link-number.ts';
import { ticksToMultiple } from '../node/timing/quiet-timing.ts';
import { idleBeatMs } from '../node/traffic/region-timing.ts';
import { awaitsFloor } from '../state/legacy/migration.ts';
import type { OfflineContext } from '../offline/offline-context.ts';
import type { Writes } from '../writes/writes.ts';
import type { LockedKeyReads } from '../transactions/locked-key-reads.ts';

const reconcileEveryMs = 200;
/** How long beats and the choice of sources stay prompt after `hurry`. This is longer than the interval at which a waiting call repeats its request. */
const hurryMs = 500;
/** The timestamp of regions from the configuration, which is older than any change by an operator. */
const configuredAt: Stamp = { ...stampZero, counter: 1 };

/**
 * Replicates one partition with its counterparts in the other regions. The leader does the work, and followers only
 * record heartbeats and announcements.
 */
export class RegionLinks {
  readonly heartbeats: RegionHeartbeats;
  readonly beats: Beats;
  readonly catchUp: CatchUp;
  readonly logReceiver: LogReceiver;
  readonly antiEntropy: AntiEntropy;
  readonly announcements: Announcements;
  readonly outbound: Outbound;
  readonly payloads: PayloadComparison;
  readonly fullRegion: FullRegion;
  readonly unreported: UnreportedState;
  readonly restarts: RestartChecks;
  readonly #replica: ReplicaContext;
  readonly #responder: AntiEntropyResponder;
  readonly #comparisons: Comparisons;
  readonly #logSender: LogSender;
  readonly #transfers: PageTransfers;
  readonly #returning: ReturningRegions;
  readonly #earlierIncarnations: EarlierIncarnations;
  readonly #lostLogs: LostLogs;
  readonly reports: ReportCollector;
  readonly #retirement: LogRetirement;
  readonly #removed: RemovedRegions;
  /** The regions whose next beat the followers must get complete, because one of them has no copy to apply it to. */
  readonly #incompleteAtFollowers: Set<RegionId> = new Set();
  /** How many times in a row a region's digest has differed at equal positions. */
  readonly #mismatchCounts: Map<RegionId, number> = new Map();
  /**
   * Each region's last heartbeat whose directory held no news, with the nodes that were recorded for the region then. Beats
   * keep the same lists until the directory changes, so they skip the comparison of all regions.
   */
  readonly #settledDirectories: Map<
    RegionId,
    { readonly heartbeat: Heartbeat; readonly nodes: RegionRecord['nodes'] }
  > = new Map();
  readonly #publisher: LogPublisher;
  /** True if this node was elected below the floor, and has not begun to pull the logs of other regions yet. */
  #hasDeferredSources = false;
  #hurryUntilMs = Number.NEGATIVE_INFINITY;
  #reconciledMs = 0;

  constructor(replica: ReplicaContext) {
    this.#replica = replica;
    this.heartbeats = new RegionHeartbeats(replica.nodeContext);
    this.catchUp = new CatchUp(replica, this.heartbeats);
    const send = (to: RegionId, message: LinkMessage): void => this.#send(to, message);
    this.#transfers = new PageTransfers(replica, send);
    this.logReceiver = new LogReceiver(replica, this.heartbeats, {
      send,
      linkLogOf: (region) => this.beats.copies.of(region)?.items.restarts?.id,
    });
    this.antiEntropy = new AntiEntropy(replica, {
      send,
      heartbeats: this.heartbeats,
      transfers: this.#transfers,
      logReceiver: this.logReceiver,
      onAdopted: (region) => {
        this.#mismatchCounts.clear();
        this.restarts.onAdopted(region);
      },
    });
    this.payloads = new PayloadComparison(replica);
    this.#comparisons = new Comparisons(replica, this.antiEntropy);
    this.#responder = new AntiEntropyResponder(replica, send);
    this.#logSender = new LogSender(replica, send);
    this.announcements = new Announcements(replica, send);
    this.beats = new Beats(replica, {
      items: () => this.#beatItems(),
      streamCount: (to) => this.#logSender.streamCount(to),
    });
    this.reports = new ReportCollector(replica);
    const { heartbeats, logReceiver, beats, antiEntropy } = this;
    this.fullRegion = new FullRegion(replica, { heartbeats, logReceiver, antiEntropy });
    this.unreported = new UnreportedState(replica, { heartbeats, logReceiver, antiEntropy });
    this.#retirement = new LogRetirement(replica, { heartbeats, logReceiver, copies: beats.copies });
    this.#removed = new RemovedRegions(replica, (region) => {
      this.#settledDirectories.delete(region);
      heartbeats.forget(region);
      beats.forget(region);
      logReceiver.closeSourcesOf(region);
    });
    this.outbound = new Outbound(replica, { heartbeats: this.heartbeats, beats: this.beats });
    this.#lostLogs = new LostLogs(replica, heartbeats, logReceiver);
    this.#returning = new ReturningRegions(replica, send);
    this.restarts = new RestartChecks(replica, {
      copies: beats.copies,
      logReceiver,
      antiEntropy,
      returning: this.#returning,
    });
    this.#publisher = new LogPublisher(replica, () => this.#returning.markLogSent());
    this.#earlierIncarnations = new EarlierIncarnations(replica);
  }

  #beatItems(): BeatItems {
    const replica = this.#replica;
    return {
      announcement: this.announcements.own(),
      retired: this.#retirement.report(),
      arriving: this.logReceiver.arrivingLogs(),
      restarts: replica.state.header.restarts,
      verdicts: this.restarts.verdicts(),
      isSynchronized: replica.nodeContext.isSynchronized,
      removals: replica.id === 0 ? replica.state.header.removals : undefined,
      removedLives: replica.state.header.removedLives,
    };
  }

  onElected(): void {
    // A write made before its partition knows the other regions reaches them only by anti-entropy, without its author.
    // A guarded write would be accepted as in a cluster of one region.
    const { nodeContext, state } = this.#replica;
    if (nodeContext.historyDefault.wantsHistory || state.header.history.isEnabled) this.#addConfigured();
    this.#publisher.onElected();
    this.#hasDeferredSources = this.awaitsFloor;
    if (!this.awaitsFloor) this.logReceiver.openSources();
  }

  /**
   * True while this node leads a partition that is below the floor, or whose partition 0 is. The leader then sends nothing to other
   * regions, and only records their versions. They repeat what it misses.
   */
  get awaitsFloor(): boolean {
    const { isLeader, state, regionState } = this.#replica;
    return isLeader && (awaitsFloor(state.header) || awaitsFloor(regionState.header));
  }

  onResigned(): void {
    this.logReceiver.clear();
    this.antiEntropy.clear();
    this.#comparisons.clear();
    this.#responder.clear();
    this.#logSender.clear();
    this.#transfers.clear();
    if (this.#replica.id === 0) this.#replica.nodeContext.liveness.clearMeasurements();
    this.beats.clear();
    this.reports.clear();
    this.#retirement.clear();
    this.#returning.clear();
    this.restarts.clear();
    this.#lostLogs.clear();
    this.#settledDirectories.clear();
    this.#mismatchCounts.clear();
  }

  /** A snapshot or anti-entropy has changed the positions. */
  positionsChanged(): void {
    if (!this.#replica.isLeader || this.awaitsFloor) return;
    this.logReceiver.restart();
    this.logReceiver.openSources();
  }

  /** A node of this region has connected, and may have missed beats. */
  peerUp(): void {
    for (const region of this.#replica.state.header.regions.keys()) this.#incompleteAtFollowers.add(region);
  }

  regionUp(region: RegionId): void {
    this.logReceiver.regionChanged(region);
    if (!this.#replica.isLeader || this.#replica.state.header.regions.get(region)?.outSince !== null) return;
    if (this.awaitsFloor) return;
    this.announcements.announce(region);
    this.beats.sendNow(region);
    this.#transfers.regionUp(region);
  }

  regionDown(region: RegionId): void {
    this.logReceiver.regionChanged(region);
    this.#logSender.suspend(region);
    this.#transfers.regionDown(region);
    this.#replica.nodeContext.link.onRegionDown(region);
    this.antiEntropy.regionGone(region);
  }

  /**
   * Handles a frame from another region. Frames are meant for the leader, but followers get copies of heartbeats and
   * announcements.
   */
  receive(from: RegionId, frame: Uint8Array): void {
    const message = tryDecodeLinkFrame(frame);
    // An idle beat creates no work, unless it starts anti-entropy or leads to a proposal. Both mark the replica busy.
    if (message?.kind !== 'beat' || message.base < message.version) this.#schedule();
    if (message === null) return void this.#replica.linkCounters.malformed++;
    const { state, isLeader, nodeContext } = this.#replica;
    if (partitionOfFrame(frame) !== linkNumberOf(this.#replica) || isRemoved(state.header, from)) return;
    if (message.kind === 'announcement') {
      nodeContext.regionVersions.recordAnnouncement(from, message.fields, nodeContext.now.monoMs);
      if (isLeader) this.#relayToFollowers(from, frame);
      return;
    }
    if (this.awaitsFloor) return;
    if (message.kind === 'beat') return this.#onBeat(from, message, frame);
    if (!nodeContext.regionVersions.isLinked(from)) return;
    if (message.kind === 'heartbeat') {
      if (isLeader) this.#relayToFollowers(from, frame);
      return this.#onHeartbeat(from, message, { wallMs: message.wallMs, items: {} });
    }
    const record = state.header.regions.get(from);
    if (!isLeader || record === undefined) return;
    if (message.kind === 'beatAsk') return void this.#incompleteAtFollowers.add(from);
    if (message.kind === 'back') return this.#returning.readmit(record, message.evictedAt);
    // `outSince` is set while the region is evicted.
    if (record.outSince === null) this.#dispatch(from, message, frame);
  }

  /** Handles a message of a region that replicates with this leader. */
  #dispatch(from: RegionId, message: LinkMessage, frame: Uint8Array): void {
    switch (message.kind) {
      case 'pull':
        if (!this.#returning.detectRestore(message.origin, message.from - 1)) this.#logSender.onPull(from, message);
        return;
      case 'entries':
        return this.logReceiver.onEntries(from, message);
      case 'entryPart':
        return this.logReceiver.onPart(from, message);
      case 'pagePart': {
        const page = this.#transfers.onPart(from, message);
        if (page !== null && isPageFrame(page)) this.receive(from, page);
        return;
      }
      case 'pageAck':
        return this.#transfers.onAck(from, message);
      case 'trimmed':
        if (this.logReceiver.onTrimmed(from, message.origin, message.first)) this.antiEntropy.begin(from);
        return;
      case 'ended':
        return this.#returning.endLog(message.origin);
      case 'digestsAsk':
        if (this.#replica.proposals.isLogRestored) return;
        if (this.#transfers.onRequest(from, frame)) this.#responder.answer(from, message);
        return;
      case 'purgesAsk':
      case 'outcomesAsk':
      case 'keysAsk':
      case 'valuesAsk':
        // The response to a probe would overtake the rest of a page, which would then count as lost.
        if (isProbe(message) ? !this.#transfers.isSendingTo(from) : this.#transfers.onRequest(from, frame))
          this.#responder.answer(from, message);
        return;
      case 'announcement':
      case 'beat':
      case 'beatAsk':
      case 'heartbeat':
      case 'clockAsk':
      case 'back':
      case 'voters':
      case 'eraAsk':
      case 'accepted':
      case 'positionsAsk':
      case 'positions':
      case 'parcels':
        // The node or `receive` has already handled these, or they need no response.
        return;
      case 'digests':
      case 'purges':
      case 'outcomes':
      case 'keys':
      case 'values':
        return this.antiEntropy.receive(from, message);
    }
  }

  onLogBatch(batch: LogBatch): void {
    this.#schedule();
    if (this.awaitsFloor || !this.#replica.nodeContext.regionVersions.isLinked(batch.region)) return;
    if (this.#replica.isLeader && batch.partition === linkNumberOf(this.#replica)) this.logReceiver.onLogBatch(batch);
  }

  onPublished(origin: ReplicaId, last: number): void {
    if (origin !== linkLogOf(this.#replica.state.header)) return;
    this.#schedule();
    this.#publisher.onAcknowledged(last);
  }

  tick(): void {
    const { isLeader } = this.#replica;
    if (this.awaitsFloor) return;
    this.outbound.tick();
    this.#removed.tick();
    this.fullRegion.tick();
    if (!isLeader) return;
    if (this.#hasDeferredSources) this.logReceiver.openSources();
    this.#hasDeferredSources = false;
    this.logReceiver.tick();
    if (this.#isAwaited) this.logReceiver.bypassLateSources();
    this.antiEntropy.tick();
    this.#transfers.tick();
    this.announcements.tick(this.beats);
    // The missing parts of a transaction may be among the entries that are not pulled.
    if (this.fullRegion.intake === 'pulling') this.#lostLogs.tick();
    else this.#lostLogs.clear();
    this.#retirement.tick();
    this.restarts.tick();
    this.beats.tick(this.#isAwaited);
    this.#reconcileIfDue();
    this.reports.tick({ isPulling: this.fullRegion.intake === 'pulling' });
    this.#publisher.tick();
  }

  /**
   * A call waits for all that this region's log has now, and for `positions` in the logs of other regions. Those entries skip
   * the wait for a batch, and later ones are batched again.
   */
  hurry(positions: readonly LogPosition[] = []): void {
    this.#logSender.batches.hurry();
    this.#publisher.batches.hurry();
    this.logReceiver.hurry(positions);
    this.#hurryUntilMs = this.#replica.nodeContext.now.monoMs + hurryMs;
    this.#schedule();
  }

  /** True while a later turn may have something to propose or send, even if nothing arrives. */
  get hasWork(): boolean {
    if (!this.#replica.isLeader) return false;
    const isSending = this.#logSender.isWaiting || this.#publisher.isWaiting || this.#transfers.isWaiting;
    return (
      this.#hasDeferredSources ||
      this.#isAwaited ||
      this.antiEntropy.isRunning ||
      this.logReceiver.isWaiting ||
      isSending
    );
  }

  /** The longest time until the next tick. Beats are aligned to the clock, and tolerate coarse ticks. */
  get ticksToUpkeep(): number {
    const { state, nodeContext } = this.#replica;
    const { timing } = nodeContext.options;
    if (state.header.regions.size === 0) return Number.POSITIVE_INFINITY;
    return Math.floor(Math.min(timing.linkHeartbeatMs, idleBeatMs(timing)) / timing.tickMs);
  }

  /** True from a region's missed beat until it counts as down. The search for a detour needs prompt beats meanwhile. */
  get isBeatOverdue(): boolean {
    const { state, nodeContext } = this.#replica;
    const beatMs = idleBeatMs(nodeContext.options.timing);
    for (const region of state.header.regions.keys()) {
      const silentMs = nodeContext.now.monoMs - this.heartbeats.lastReceivedMs(region);
      if (silentMs > 2 * beatMs && this.heartbeats.isFresh(region)) return true;
    }
    return false;
  }

  /** The ticks until the next idle beat is due. */
  get ticksToBeat(): number {
    const { state, nodeContext } = this.#replica;
    const { timing } = nodeContext.options;
    if (state.header.regions.size === 0) return Number.POSITIVE_INFINITY;
    return this.beats.isIdleBeatDue ? 1 : ticksToMultiple(idleBeatMs(timing), nodeContext.now.monoMs, timing.tickMs);
  }

  /** Schedules only the leader's replica, because followers just record what other regions report. */
  #schedule(): void {
    const { id, isLeader, nodeContext } = this.#replica;
    if (isLeader) nodeContext.schedule.markBusy(id);
  }

  get #isAwaited(): boolean {
    return this.#replica.nodeContext.now.monoMs < this.#hurryUntilMs;
  }

  /** Proposes the entries received from other regions. */
  proposeReceived(): void {
    const { isLeader, proposals } = this.#replica;
    if (!isLeader || this.awaitsFloor) return;
    // The next tick may be several commands away.
    this.fullRegion.stopIfFull();
    this.#earlierIncarnations.proposeSkipIfNeeded();
    // Applying a remote entry can make a value type write, which a restored log must not record.
    if (!proposals.isLogRestored) this.logReceiver.flush(this.#logSender);
  }

  /** Sends newly applied entries to the other regions. */
  sendApplied(): void {
    if (!this.#replica.isLeader || this.awaitsFloor) return;
    this.#returning.tick();
    this.#transfers.flush();
    // The last entries of a restored log may never have been committed.
    if (this.#replica.proposals.isLogRestored) return;
    this.#logSender.flush();
    if (this.#replica.nodeContext.options.linkHasLog) this.#publisher.flush();
  }

  status(record: RegionRecord): RegionStatus['partitions'][number] {
    const { state, id } = this.#replica;
    const own = state.header.origin;
    const latest = this.heartbeats.of(record.region);
    const origin = latest?.heartbeat.origin ?? record.report?.origin ?? null;
    const applied = origin === null ? 0 : state.regions.applied(origin);
    return {
      partition: id,
      applied,
      head: Math.max(applied, origin === null ? 0 : this.heartbeats.head(origin)),
      lagMs: origin === null ? 0 : Math.round(this.heartbeats.lagMs(origin, applied)),
      unacknowledged: Math.max(0, state.regions.applied(own) - this.outbound.confirmedPosition(record)),
    };
  }

  #send(to: RegionId, message: LinkMessage): void {
    if (!this.#replica.nodeContext.regionVersions.isLinked(to) && message.kind !== 'announcement') return;
    const { kind } = message;
    if (kind === 'entries' || kind === 'entryPart' || kind === 'digests') this.#returning.markLogSent();
    const frame = this.#encode(message);
    if (!isPageFrame(frame) || !this.#transfers.start(to, frame)) this.#replica.nodeContext.link.send(to, frame);
  }

  #encode(message: LinkMessage): Uint8Array {
    return encodeLinkFrame(linkNumberOf(this.#replica), message);
  }

  #onBeat(from: RegionId, beat: Beat, frame: Uint8Array): void {
    const { id, isLeader, leader, state, nodeContext } = this.#replica;
    const copy = this.beats.receive(from, beat);
    const hasNews = copy !== 'outdated' && copy !== 'incomplete';
    if (isLeader) {
      const mustComplete = hasNews && this.#incompleteAtFollowers.delete(from);
      this.#relayToFollowers(from, mustComplete ? this.#encode({ ...completeBeat(copy), kind: 'beat' }) : frame);
    } else if (copy === 'incomplete' && leader !== null) {
      const ask = this.#encode({ kind: 'beatAsk' });
      nodeContext.send(leader, { kind: 'relay', partition: id, region: from, frame: ask, note: false });
    }
    const fields = hasNews ? copy.items.announcement : undefined;
    if (fields !== undefined) nodeContext.regionVersions.recordAnnouncement(from, fields, nodeContext.now.monoMs);
    if (!nodeContext.regionVersions.isLinked(from)) return;
    const isRoutable = id === 0 && state.header.regions.has(from);
    if (isRoutable && !beat.isRelayed) nodeContext.routes.recordDirectBeat(from);
    if (!hasNews) return;
    const { neighbors, oneWay, congested = [], slowLinks } = copy.items;
    if (isRoutable && neighbors !== undefined) {
      nodeContext.routes.recordNeighbors(from, neighbors, oneWay);
      nodeContext.routes.recordCongested(from, congested);
      nodeContext.liveness.recordSlowLinks(from, slowLinks);
    }
    if (isRoutable && isLeader && !state.regions.isEvicted(from)) this.#removed.adopt(copy.items);
    this.outbound.onBeat(from, beat);
    this.logReceiver.onStreamCount(from, beat.streamCount);
    this.logReceiver.onArriving(from, copy.items.arriving);
    this.#onHeartbeat(from, copy.heartbeat, { wallMs: beat.wallMs, items: copy.items });
    if (isLeader) this.restarts.onBeat(from);
    const received = this.heartbeats.of(from);
    if (received !== null) this.payloads.compare(from, received, copy.items.payloads);
  }

  /** Beats without news share one `message`, whose time is then outdated. */
  #onHeartbeat(from: RegionId, message: Heartbeat, { wallMs, items }: { wallMs: number; items: BeatItems }): void {
    const { state, isLeader, id } = this.#replica;
    const received = state.regions.isEvicted(from) ? null : this.heartbeats.record(from, message);
    if (received === null) this.heartbeats.forget(from);
    else this.catchUp.record(from, received, items);
    this.#earlierIncarnations.onPositions(message.positions);
    const record = state.header.regions.get(from);
    if (!isLeader || record === undefined) return;
    this.#returning.replyIfEvicted(from, message);
    if (received === null) return;
    if (id === 0) this.#updateRegions(record, message);
    const { origin } = state.header;
    const { positions } = received;
    if (this.#returning.detectRestore(origin, positions.get(origin) ?? 0)) return;
    this.logReceiver.openSources(message.positions);
    // A report lets this region drop data, which it must not do while the reporter may have writes that it has lost.
    if (this.#returning.checkCurrentLog(record, message) && this.restarts.isConfirmedBy(from))
      this.reports.add(from, { origin: message.origin, head: positions.get(message.origin) ?? 0, positions }, wallMs);
    this.#compareDigests(from, received);
    if (this.antiEntropy.isRunning) this.#schedule();
  }

  /** Relays the frame to the followers, because they also report the status of other regions and may become the leader. */
  #relayToFollowers(region: RegionId, frame: Uint8Array): void {
    const { nodeContext, id } = this.#replica;
    for (const peer of nodeContext.connected)
      nodeContext.send(peer, { kind: 'relay', partition: id, region, frame, note: true });
  }

  /** Records the other region's nodes, and any regions for which its heartbeat has newer information. */
  #updateRegions(record: RegionRecord, heartbeat: Heartbeat): void {
    const { state, proposals, nodeContext } = this.#replica;
    const { region, urls, evicted, changedAt } = record;
    const settled = this.#settledDirectories.get(region);
    const { nodes, regions } = heartbeat;
    if (settled?.nodes === record.nodes && settled.heartbeat.nodes === nodes && settled.heartbeat.regions === regions)
      return;
    let isSettled = JSON.stringify(nodes) === JSON.stringify(record.nodes);
    if (!isSettled) proposals.proposeOwn({ kind: 'regionSet', region, urls, nodes, evicted, changedAt });
    for (const reported of regions) {
      const known = state.header.regions.get(reported.region);
      if (
        reported.region === nodeContext.options.region ||
        (known !== undefined && compareStamps(reported.changedAt, known.changedAt) <= 0)
      )
        continue;
      isSettled = false;
      if (isRemoved(state.header, reported.region)) continue;
      // A stale eviction of a region that has returned would expire its leases here. If the eviction is current, the
      // region's heartbeats will stop.
      if (reported.evicted && this.heartbeats.isUp(reported.region)) continue;
      proposals.proposeOwn({ kind: 'regionSet', ...reported, nodes: null });
    }
    if (isSettled) this.#settledDirectories.set(region, { nodes: record.nodes, heartbeat });
  }

  /**
   * Starts anti-entropy if the digests differ at equal positions twice in a row. One mismatch is not enough, because
   * entries that are being applied change both the positions and the digest.
   */
  #compareDigests(from: RegionId, { heartbeat: { digest }, positions }: ReceivedHeartbeat): void {
    const { state } = this.#replica;
    const hasEqualPositions = state.regions.isAt(positions);
    const { root } = state.values.digests;
    // An entry that has overtaken a held-back entry is in the state, but not reflected in the position.
    const hasNoHeldEntries = state.regions.arrivals.isEmpty;
    const isComparable = hasEqualPositions && hasNoHeldEntries;
    const isEqual = root.high === digest.high && root.low === digest.low;
    if (isComparable && isEqual) this.#comparisons.onEqualDigest(from);
    else if (!isComparable && state.header.uncompared !== undefined) this.#comparisons.onPositions(from, positions);
    if (!isComparable || isEqual) {
      this.#mismatchCounts.delete(from);
      return;
    }
    const mismatchCount = (this.#mismatchCounts.get(from) ?? 0) + 1;
    this.#mismatchCounts.set(from, mismatchCount);
    if (mismatchCount < 2) return;
    this.#replica.linkCounters.mismatches++;
    this.#mismatchCounts.delete(from);
    this.antiEntropy.begin(from);
  }

  /** Updates this partition's list of regions from partition 0, and partition 0's list from the configuration. */
  #reconcileIfDue(): void {
    const { state, id, proposals, regionState, nodeContext } = this.#replica;
    if (nodeContext.now.monoMs - this.#reconciledMs < reconcileEveryMs) return;
    this.#reconciledMs = nodeContext.now.monoMs;
    const { regions } = state.header;
    if (id === 0) return this.#addConfigured();
    this.#removed.adopt({ removals: regionState.header.removals });
    for (const { region, urls, evicted, changedAt } of regionState.regions.values()) {
      const known = regions.get(region);
      if (known === undefined || compareStamps(changedAt, known.changedAt) > 0)
        proposals.proposeOwn({ kind: 'regionSet', region, urls, nodes: null, evicted, changedAt });
    }
  }

  #addConfigured(): void {
    const { state, proposals, regionState } = this.#replica;
    for (const { region, urls } of regionState.configuredRegions())
      if (!state.header.regions.has(region))
        proposals.proposeOwn({ kind: 'regionSet', region, urls, nodes: null, evicted: false, changedAt: configuredAt });
  }
}

/** A replica as the node's components for other regions see it. */
export interface LinkedReplica extends OfflineContext {
  readonly writes: Writes;
  readonly lockedKeyReads: LockedKeyReads;
  readonly links: RegionLinks;
}
