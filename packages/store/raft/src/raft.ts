import { emptyBytes, type NodeId } from '@skerry/base';
import { RaftCore } from './core.ts';
import { campaign, ownVoteDurable, suspectLeader } from './election.ts';
import { conflictIn, firstConflict, historyMarks } from './history.ts';
import { configRefusal, proposeChange } from './membership.ts';
import type { Message } from './messages.ts';
import { takeOutput, type Output } from './output.ts';
import { beginQuiet, heartbeatInterval, wake } from './quiet.ts';
import { appendAsLeader, maybeCommit, peerUnreachable, snapshotReported } from './replication.ts';
import { countElectionWrite } from './slow-election.ts';
import { statusOf } from './status.ts';
import { step } from './step.ts';
import { idleTicks, tick } from './tick.ts';
import { beginTransfer, standDown } from './transfer.ts';
import type {
  ConfigChange,
  HistoryMark,
  LogIndex,
  LogPosition,
  LogReader,
  ProposeRefusal,
  ProposeResult,
  RaftOptions,
  RaftRestored,
  Status,
} from './types.ts';

/**
 * One node of one Raft group, as a deterministic state machine. Events go in through the methods, and effects come out
 * of `takeOutput`. No method does I/O or reads a clock, and all randomness comes from `RaftOptions.random`.
 *
 * In this package, "section" refers to "In Search of an Understandable Consensus Algorithm" (Ongaro and Ousterhout
 * 2014), and "thesis" to Ongaro's dissertation (2014). "The caller" is the code that drives this class and provides
 * storage and transport. It must follow these rules:
 *
 * 1. After each batch of events, call `takeOutput` until it returns null, and process every output.
 * 2. Write each `persist` atomically, in the order emitted. Several writes may be outstanding. Once a write is durable
 *    and visible through the LogReader, call `persisted(id)`, which also covers all earlier writes. If a write fails,
 *    stop the node.
 * 3. `messages` may be sent immediately, even before `persist` is durable. A leader thus writes its log in parallel
 *    with its followers (thesis 10.2.1). It counts itself toward the quorum only after `persisted`.
 * 4. `messagesAfterPersist` are votes and acknowledgements. Send them only after every write emitted so far is durable,
 *    including the one in this output. If the node stops before that, never send them.
 * 5. Apply `committed` in order. The entries need not be durable on this node first, but the applied index on disk must
 *    never exceed the last log index on disk. Report progress with `applied`. No more entries are emitted while
 *    `applyBytesMax` bytes are waiting to be reported.
 * 6. A configuration takes effect when its entry is emitted, which is always as the last entry of `committed`. Store
 *    `config` atomically with that applied index, because `RaftRestored` requires the two to be consistent.
 * 7. If `persist.snapshot` is set, the same atomic write replaces the state machine with the staged data, applied up to
 *    `snapshot.index`. No later entry is emitted as committed until that write is durable. If a snapshot message
 *    produces no `persist.snapshot`, the snapshot was not needed.
 * 8. For a `snapshot` message in `messages`, stream the snapshot's data to the recipient. Then call `reportSnapshot`,
 *    whether or not the transfer succeeded.
 * 9. After each `step`, check `outdatedBy`. Once it is set, send nothing more, and never use this log again.
 * 10. If `step` returns a conflict, pass on no further message of that peer. One of the two nodes must leave the group.
 */
export class Raft {
  readonly #core: RaftCore;

  constructor(options: RaftOptions, log: LogReader, restored: RaftRestored) {
    this.#core = new RaftCore(options, log, restored);
  }

  /** Advances the logical clock by one tick. */
  tick(): void {
    tick(this.#core);
  }

  /**
   * Returns how many ticks an idle caller may batch: unless another event occurs, only the last of them can have an
   * effect. Returns 0 if the caller must tick at the normal rate.
   */
  idleTicks(): number {
    return idleTicks(this.#core);
  }

  /**
   * Makes a leader send its next heartbeat within `ticks`, or within `quietTicks` at the slow interval. A caller with
   * many groups uses this to align their heartbeats.
   */
  heartbeatWithin(ticks: number, quietTicks: number = ticks): void {
    const core = this.#core;
    const intervalTicks = heartbeatInterval(core);
    const isSlow = intervalTicks > core.settings.heartbeatTicks;
    // The repetition of a quiet heartbeat is not aligned, because its response needs time to arrive.
    if (isSlow || core.pace !== 'quiet')
      core.heartbeatElapsed = Math.max(core.heartbeatElapsed, intervalTicks - (isSlow ? quietTicks : ticks));
  }

  /** Makes a leader announce heartbeats at `quietHeartbeatTicks`. All members must be able to decode that. */
  beginQuiet(): void {
    beginQuiet(this.#core);
  }

  /** Returns a quiet group to the ordinary heartbeats and timeouts. Any member may do this. */
  wake(): void {
    wake(this.#core);
  }

  get isQuiet(): boolean {
    return this.#core.pace === 'quiet';
  }

  /** Reports the round-trip time to a majority. Election timeouts grow with it, so the configured ones are minimums. */
  setRoundTrip(ticks: number): void {
    this.#core.roundTripTicks = ticks;
  }

  /**
   * Processes a message from a peer, and returns null. A message that is addressed to another node is ignored. So is one that
   * proves a conflict between the committed entries of the two nodes, and the result is then the index of the conflict.
   */
  step(message: Message): LogIndex | null {
    const conflict = message.to === this.#core.id ? conflictIn(this.#core, message) : null;
    if (conflict === null) step(this.#core, message);
    return conflict;
  }

  /** A few committed entries, for the {@link conflictWith} of a peer. Messages alone do not show every conflict. */
  historyMarks(): HistoryMark[] {
    return historyMarks(this.#core.log);
  }

  /** The index at which a peer's committed entries conflict with this node's log, or null if no conflict shows. */
  conflictWith(marks: readonly HistoryMark[]): LogIndex | null {
    return firstConflict(this.#core.log, marks);
  }

  /** True if this node knows a leader, and has committed an entry of that leader's term. */
  get isCurrent(): boolean {
    const { leader, log, term } = this.#core;
    return leader !== null && log.termAt(log.commit) === term;
  }

  /** The nodes whose votes elected this node when it last became leader. */
  get electors(): readonly NodeId[] {
    return this.#core.electors;
  }

  get lastPosition(): LogPosition {
    const { log } = this.#core;
    return { index: log.lastIndex, term: log.lastTerm };
  }

  /**
   * Lets this node campaign with, and vote for, only a log that is at least as up to date as `floor`, or no log at all if it
   * is `closed`. Null removes the restriction. The node still follows a leader that others have elected.
   */
  setElectionFloor(floor: LogPosition | 'closed' | null): void {
    this.#core.electionFloor = floor;
  }

  /**
   * The peer that has shown that this node's log lacks committed entries that it must have, or null. Raft assumes that
   * disks forget nothing, so this happens only after a disk was set back, as to an older copy.
   */
  get outdatedBy(): NodeId | null {
    return this.#core.outdatedBy;
  }

  /**
   * Appends `data` to the leader's log. The proposal has succeeded once `Output.committed` contains an entry with the
   * returned index and term.
   */
  propose(data: Uint8Array): ProposeResult {
    const core = this.#core;
    const refusal = this.#proposeRefusal();
    if (refusal !== null) return this.#refused(refusal);
    // A proposal that exceeds the limit by itself is accepted if no other proposal is uncommitted.
    if (core.uncommittedBytes > 0 && core.uncommittedBytes + data.length > core.settings.uncommittedBytesMax)
      return this.#refused('tooMuchUncommitted');
    const { index, term } = appendAsLeader(core, 'normal', data);
    return { ok: true, index, term };
  }

  /** Appends an entry without data, which every follower must store before it acknowledges it. */
  proposeNoop(): ProposeResult {
    const refusal = this.#proposeRefusal();
    if (refusal !== null) return this.#refused(refusal);
    const { index, term } = appendAsLeader(this.#core, 'noop', emptyBytes);
    return { ok: true, index, term };
  }

  /**
   * Proposes a membership change on the leader. If the voters change, the group goes through a joint configuration
   * (section 6), which the leader leaves automatically as soon as it is in effect.
   */
  proposeConfig(change: ConfigChange): ProposeResult {
    const refusal = this.#proposeRefusal() ?? configRefusal(this.#core);
    if (refusal !== null) return this.#refused(refusal);
    const entry = proposeChange(this.#core, change);
    return entry === null ? this.#refused('invalidConfig') : { ok: true, index: entry.index, term: entry.term };
  }

  /**
   * Requests the index from which reads are linearizable (thesis 6.4). The result is a `ReadState` with the same
   * `context`. The request has no timeout, and fails only if leadership changes. All requests before the next
   * `takeOutput` share one round. `context` must be unique among the calls on this instance.
   */
  readIndex(context: number): void {
    this.#core.reads.contexts.push(context);
  }

  /**
   * Starts a leadership transfer (thesis 3.10). Returns false if this node is not the leader, if `to` is not another
   * voter, or if a transfer to a different node is in progress.
   */
  transferLeadership(to: NodeId): boolean {
    return beginTransfer(this.#core, to);
  }

  /** Starts an election immediately, as if the election timer had expired. */
  campaign(): void {
    campaign(this.#core, false);
  }

  /** Campaigns as if the leader had sent TimeoutNow (thesis 3.10), so voters ignore their leader lease. */
  takeOver(): void {
    campaign(this.#core, true);
  }

  /**
   * Reports that the connection to the leader was reset, so that failover need not wait for a full election timeout.
   */
  leaderLost(): void {
    suspectLeader(this.#core);
  }

  /** Makes a leader a follower immediately, and tells the most up-to-date voter to campaign. */
  stepDown(reason: string): void {
    standDown(this.#core, reason);
  }

  /**
   * Reports whether this node's disk completes its writes. While it does not, the node does not campaign. A leader keeps
   * leading, because the other disks may be no better. The caller decides whether to call `stepDown`.
   */
  setStorageHealthy(ok: boolean): void {
    this.#core.storageHealthy = ok;
  }

  /** A node that may not campaign still votes and appends. A leader keeps leading. */
  setCandidacy(mayCampaign: boolean): void {
    this.#core.mayCampaign = mayCampaign;
  }

  /** Reports that messages to `id` were lost. */
  reportUnreachable(id: NodeId): void {
    const peer = this.#core.peers.get(id);
    if (peer !== undefined) peerUnreachable(this.#core, peer);
  }

  /** Reports whether the snapshot for `id` was sent and staged on that node (`ok`), or the transfer failed. */
  reportSnapshot(id: NodeId, ok: boolean): void {
    const peer = this.#core.peers.get(id);
    if (peer !== undefined) snapshotReported(this.#core, peer, ok);
  }

  /** Reports that the stored log was compacted up to `toIndex`, which must not exceed the applied index. */
  compacted(toIndex: LogIndex): void {
    this.#core.log.compactTo(toIndex);
  }

  /** Reports that the `Persist` with this `id`, and all earlier ones, are durable. */
  persisted(id: number): void {
    const core = this.#core;
    const { oldestTick } = core.log.persists;
    const syncTicks = oldestTick === null ? null : core.syncTimes.record(oldestTick, core.ticks);
    for (let persist = core.log.persists.takeUpTo(id); persist !== null; persist = core.log.persists.takeUpTo(id)) {
      core.log.durableTo(persist.durableTo, persist.snapshot);
      ownVoteDurable(core, persist.term, persist.vote);
    }
    if (syncTicks !== null) countElectionWrite(core, syncTicks);
    if (core.role === 'leader') maybeCommit(core);
  }

  /** Reports that the entries up to `index` have been applied. */
  applied(index: LogIndex): void {
    this.#core.log.appliedTo(index);
  }

  /** Returns the work that the caller must do next, or null if there is none. */
  takeOutput(): Output | null {
    return takeOutput(this.#core);
  }

  status(): Status {
    return statusOf(this.#core);
  }

  /**
   * True if this node leads and has heard from a majority within `electionTicksMin`, so a proposal is likely to commit.
   */
  quorumActive(): boolean {
    return this.#core.quorumActive;
  }

  #proposeRefusal(): ProposeRefusal | null {
    if (this.#core.role !== 'leader') return 'notLeader';
    return this.#core.transferee === null ? null : 'transferring';
  }

  #refused(reason: ProposeRefusal): ProposeResult {
    return { ok: false, reason, leader: this.#core.leader };
  }
}
