import { assert, type NodeId } from '@skerry/base';
import { Clocks } from './timing/clocks.ts';
import { DiskHealth } from './timing/disk-health.ts';
import { Epoch } from './records/epoch.ts';
import { isRaftGroupMessage, type PeerMessage } from '../messages/peer-message.ts';
import type { Now, CoreOptions, RequestHandle, TimeSlice } from './core-api.ts';
import type { Answer } from '@skerry/api';
import type { RegionDirectoryEntry } from '../ports/link.ts';
import { HistoryConflictRecord } from './records/history-conflict.ts';
import { HistoryDefault } from './records/history-default.ts';
import { LinkOutbox } from './traffic/link-outbox.ts';
import type { StagedStore } from '../store/staged-store.ts';
import { OtherWriters } from './timing/other-writers.ts';
import { Outdated } from './records/outdated.ts';
import { RecoveryRecord } from './records/restored.ts';
import { RoundTrips } from './timing/round-trips.ts';
import { PeerRooms } from './peer-rooms.ts';
import { RunningTime } from './timing/running-time.ts';
import { Counters } from './counters.ts';
import { OutOfServiceTable } from './out-of-service.ts';
import { Schedule } from './schedule.ts';
import { HashRanges } from './records/hash-ranges.ts';
import { RegionLiveness } from './traffic/region-liveness.ts';
import { RegionRoutes } from './traffic/region-routes.ts';
import { RegionVersions } from './versions/region-versions.ts';
import { Versions } from './versions/versions.ts';

/**
 * Limits the response bytes per turn, because a cached result is free to read but still takes time to send. Each
 * response is also charged a fixed overhead for its socket call.
 */
const responseBytesMax = 2 * 1_024 * 1_024;
const responseOverheadBytes = 8 * 1_024;
/** A distant deadline is checked at this interval for whether its request is still open. */
const deadlineCheckMs = 10_000;
const distantCountMin = 64;
/** Bounds the search for the next deadline. By default, it exceeds the longest time for which a quiet node is idle. */
const lookAheadTicksMax = 100;

/** Performs effects once the data that they depend on is durable. `after-disk.ts` lists these effects. */
export interface DiskWaiter<Effect> {
  onDurable(effect: Effect): void;
}

interface DeferredEffect {
  readonly batch: number;
  readonly waiter: DiskWaiter<unknown>;
  readonly effect: unknown;
}

/**
 * The context that all components of a node share: the current clock reading, the store, and the effects collected
 * during a turn (one iteration of the event loop). An effect that must wait for durability is registered with
 * {@link whenDurable}.
 *
 * One instance serves all turns of a node. Each turn ends with a *flush* (`NodeCore.flush`), which does the queued work
 * and takes the effects. A *tick* is the periodic timer event, due every `timing.tickMs`.
 */
export class NodeContext {
  readonly options: CoreOptions;
  readonly store: StagedStore;
  /** The hash range of each partition. */
  readonly slices: HashRanges;
  /** The replicas that have work, so that a turn can skip the idle ones. */
  readonly schedule: Schedule;
  /** The last recovery: from a backup, or as the sole survivor of a region that lost its other nodes. */
  readonly restored: RecoveryRecord;
  /** Whether the data directory has turned out to be an older copy. */
  readonly outdated: Outdated;
  /** Whether the node stands aside, because its committed entries conflict with those of the majority. */
  readonly historyConflict: HistoryConflictRecord;
  /** Changes when the region is restored or created again, which invalidates its watch cursors. */
  readonly epoch: Epoch;
  /** Whether this node founded its region with key history, and still has to enable it. */
  readonly historyDefault: HistoryDefault;
  /** The cluster version, and the release that each peer runs. */
  readonly versions: Versions;
  /** The versions that other regions have announced. */
  readonly regionVersions: RegionVersions;
  now: Now;
  readonly runningTime: RunningTime;
  /** Checked between steps of deferrable work. If it returns false, the remaining work continues in the next turn. */
  readonly hasTime = (): boolean => this.#hasTime(this.slice);
  /** The kind of work that the flush is doing. */
  slice: TimeSlice = 'log';
  #hasTime: (slice: TimeSlice) => boolean = () => true;
  /** True if some partition has applied an entry in this turn. The others may then have to wait for the next turn. */
  hasApplied = false;
  /** True if a snapshot chunk was sent in this turn. Further chunks may then have to wait for the next turn. */
  hasSentSnapshotChunk = false;
  /** The peers to which this node is connected. */
  readonly connected: Set<NodeId> = new Set();
  /** The members that gossip considers dead, even if they are connected. Null if the region does not need gossip. */
  dead: ReadonlySet<NodeId> | null = null;
  /** The peers that have reported a full disk. */
  readonly peersFull: Set<NodeId> = new Set();
  readonly rooms: PeerRooms = new PeerRooms(this);
  /** True while only the disk's reserve is left, or less. The node then accepts no write that needs space. */
  storageFull = false;
  /** True while the reserve is used up too, so that no batch becomes durable. It implies `storageFull`. */
  storageStalled = false;
  /** The region's replicas that are halted, have diverged or have a conflicting history. */
  readonly outOfService: OutOfServiceTable = new OutOfServiceTable();
  /** The speed of this node's disk, and the peers that have reported a slow one. */
  readonly disks: DiskHealth = new DiskHealth(this);
  /** False while this region may be a rebuilt one that lacks its data; see `regions/synchronization.ts`. */
  isSynchronized = true;
  /** The renewals that have joined a waiting batch without changing when it is sent. */
  batchedRenewalCount = 0;
  readonly counters: Counters = new Counters();
  /** The wall clock, corrected by those of the peers and of other regions. */
  readonly clocks: Clocks;
  readonly roundTrips: RoundTrips = new RoundTrips(this);
  /** When this node last applied writes of other nodes' clients, which admission control must not delay. */
  readonly otherWriters: OtherWriters = new OtherWriters(this);
  /** The effects for other regions. {@link send} reaches only the nodes of this region. */
  readonly link: LinkOutbox = new LinkOutbox(this);
  /** The paths to the regions that this node cannot reach directly. */
  readonly routes: RegionRoutes = new RegionRoutes(this);
  /** The timeouts of other regions, and their signs of life apart from beats. */
  readonly liveness: RegionLiveness;
  /** The members of this region with their addresses, as announced to other regions. */
  nodes: RegionDirectoryEntry['nodes'] = [];
  #responseBytes = 0;
  #messages: Map<NodeId, PeerMessage[]> = new Map();
  #answers: { handle: RequestHandle; answer: Answer }[] = [];
  /** The effects that wait for durability, in batch order. */
  #waiting: DeferredEffect[] = [];
  #durableBatch = 0;
  /** The callbacks of {@link at}, by *slot*: the monotonic time in units of `timing.tickMs`. */
  readonly #deadlines: Map<number, (() => void)[]> = new Map();
  /** The deadlines beyond `deadlineCheckMs`, which share one timer. */
  #distant: { readonly atMs: number; readonly isOpen: () => boolean; readonly run: () => void }[] = [];
  #pruneAtLength = distantCountMin;
  #isCheckDue = false;
  /** The last slot whose callbacks have run. */
  #deadlineSlot: number;

  constructor(options: CoreOptions, store: StagedStore, now: Now) {
    this.options = options;
    this.store = store;
    this.slices = new HashRanges(options.partitionCount, store);
    this.schedule = new Schedule(options.timing);
    this.restored = new RecoveryRecord(options.replica, store);
    this.outdated = new Outdated(options, store);
    this.historyConflict = new HistoryConflictRecord(options, store);
    this.historyDefault = new HistoryDefault(options, store);
    this.versions = new Versions(options, store);
    this.regionVersions = new RegionVersions(this.versions);
    this.now = now;
    this.clocks = new Clocks(this);
    this.liveness = new RegionLiveness(this);
    this.runningTime = new RunningTime(this);
    this.epoch = new Epoch(this);
    this.#deadlineSlot = this.#slotOf(now.monoMs);
  }

  beginFlush(now: Now, hasTime: (slice: TimeSlice) => boolean): void {
    this.now = now;
    this.#hasTime = hasTime;
    this.slice = 'log';
    this.hasApplied = false;
    this.hasSentSnapshotChunk = false;
    this.#responseBytes = 0;
  }

  /** Charges a listing or a page of a watch to this turn's response budget. */
  countResponse(bytes: number): void {
    this.#responseBytes += responseOverheadBytes + bytes;
  }

  /** False if further listings and pages must wait for the next turn. */
  get mayRespond(): boolean {
    return this.#responseBytes < responseBytesMax;
  }

  /**
   * Queues a message for a peer. After a split, `partition` is replaced with the number of the partition's current hash
   * range, so that a peer that knows of more or fewer splits ignores the message. Messages for a Raft group keep the
   * partition's ID, because a split does not change the group's identity.
   */
  send(to: NodeId, original: PeerMessage): void {
    const addressesSlice = this.slices.isSplit && 'partition' in original && !isRaftGroupMessage(original);
    const message = addressesSlice ? { ...original, partition: this.slices.numberOf(original.partition) } : original;
    const messages = this.#messages.get(to);
    if (messages === undefined) this.#messages.set(to, [message]);
    else messages.push(message);
  }

  /** Also consults gossip, because the connection to a stalled process can stay open for many seconds. */
  canReach(node: NodeId): boolean {
    return this.connected.has(node) && this.dead?.has(node) !== true;
  }

  answer(handle: RequestHandle, answer: Answer): void {
    this.#answers.push({ handle, answer });
  }

  /**
   * Passes `effect` to `waiter` once all earlier `put` and `delete` calls are durable, or immediately if they already
   * are.
   */
  whenDurable<Effect>(waiter: DiskWaiter<Effect>, effect: Effect): void {
    const batch = this.store.hasBatch ? this.store.nextBatchId : this.store.nextBatchId - 1;
    if (batch <= this.#durableBatch) waiter.onDurable(effect);
    else this.#waiting.push({ batch, waiter, effect });
  }

  onDurable(batch: number): void {
    assert(batch > this.#durableBatch, 'batches become durable in order', { batch, durable: this.#durableBatch });
    this.#durableBatch = batch;
    this.disks.onDurable(batch);
    this.store.onDurable(batch);
    let done = 0;
    while (done < this.#waiting.length && (this.#waiting[done] as DeferredEffect).batch <= batch) done++;
    for (const { waiter, effect } of this.#waiting.splice(0, done)) waiter.onDurable(effect);
  }

  /**
   * Calls `run` in the first tick at or after `atMs` on the monotonic clock. Timers cannot be canceled, so `run` must
   * check whether it is still needed.
   */
  at(atMs: number, run: () => void): void {
    const slot = Math.max(this.#slotOf(atMs) + 1, this.#deadlineSlot + 1);
    const runs = this.#deadlines.get(slot);
    if (runs === undefined) this.#deadlines.set(slot, [run]);
    else runs.push(run);
  }

  /**
   * Like {@link at} for the deadline of a request, which may be days away. Soon after `isOpen` turns false, `run` is
   * dropped with all that it refers to.
   */
  atDeadline(atMs: number, isOpen: () => boolean, run: () => void): void {
    const checkMs = this.now.monoMs + deadlineCheckMs;
    if (atMs <= checkMs) return this.at(atMs, run);
    // Nearly every request has such a deadline and ends at once. Dropping it early keeps it out of the old generation of the heap.
    if (this.#distant.length >= this.#pruneAtLength) {
      this.#distant = this.#distant.filter((one) => one.isOpen());
      this.#pruneAtLength = distantCountMin + 2 * this.#distant.length;
    }
    this.#distant.push({ atMs, isOpen, run });
    if (this.#isCheckDue) return;
    this.#isCheckDue = true;
    this.at(checkMs, () => {
      this.#isCheckDue = false;
      for (const one of this.#distant.splice(0)) if (one.isOpen()) this.atDeadline(one.atMs, one.isOpen, one.run);
    });
  }

  /** The ticks until the next deadline, or `ticksMax` if that is less. */
  ticksToDeadline(ticksMax: number): number {
    if (this.#deadlines.size === 0) return ticksMax;
    const now = this.#slotOf(this.now.monoMs);
    const last = now + Math.min(ticksMax, lookAheadTicksMax);
    let slot = this.#deadlineSlot + 1;
    while (slot < last && !this.#deadlines.has(slot)) slot++;
    return Math.min(ticksMax, Math.max(0, slot - now));
  }

  runDeadlines(): void {
    const now = this.#slotOf(this.now.monoMs);
    if (this.#deadlines.size === 0) {
      this.#deadlineSlot = now;
      return;
    }
    if (now - this.#deadlineSlot > this.#deadlines.size + 1_000) {
      // After a long pause, visit only the occupied slots, which are fewer than the elapsed ones.
      const due = [...this.#deadlines.keys()].filter((slot) => slot <= now).sort((a, b) => a - b);
      this.#deadlineSlot = now;
      for (const slot of due) this.#runSlot(slot);
      return;
    }
    while (this.#deadlineSlot < now) this.#runSlot(++this.#deadlineSlot);
  }

  takeMessages(): Map<NodeId, PeerMessage[]> {
    const messages = this.#messages;
    if (messages.size > 0) this.#messages = new Map();
    // A peer whose release is older than the cluster version could not read this node's log entries.
    for (const node of messages.keys()) if (this.versions.isTooOld(node)) messages.delete(node);
    return messages;
  }

  takeAnswers(): { handle: RequestHandle; answer: Answer }[] {
    const answers = this.#answers;
    if (answers.length > 0) this.#answers = [];
    return answers;
  }

  #runSlot(slot: number): void {
    const runs = this.#deadlines.get(slot);
    if (runs === undefined) return;
    this.#deadlines.delete(slot);
    for (const run of runs) run();
  }

  #slotOf(ms: number): number {
    return Math.floor(ms / this.options.timing.tickMs);
  }
}
