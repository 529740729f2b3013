import { assert, randomInt, type NodeId } from '@skerry/base';
import { checkConfigState, isVoter } from './config-change.ts';
import { RaftLog } from './log.ts';
import type { Message } from './messages.ts';
import { settingsOf, type RaftSettings } from './options.ts';
import type { Progress } from './progress.ts';
import { quorumReached } from './quorum.ts';
import { ReadQueues } from './read-queues.ts';
import type {
  ConfigState,
  LogIndex,
  LogPosition,
  LogReader,
  RaftOptions,
  RaftRestored,
  ReadState,
  Role,
  SoftState,
  Term,
} from './types.ts';

/**
 * This many consecutive terms without a leader may be ordinary split votes. After more, the timeouts start to double.
 */
const splitVotesMax = 2;
const doublingsMax = 3;
/** Tick weights are multiples of 1 / `tickParts`. A power of two keeps their floating-point sums exact. */
const tickParts = 256;

/**
 * The state of one node in one Raft group. It is private to this package, and `Raft` is its public interface. The
 * modules `election`, `follower`, `replication`, `read-index`, `transfer`, `membership` and `output` implement the
 * protocol as functions on this state.
 */
export class RaftCore {
  readonly id: NodeId;
  readonly settings: RaftSettings;
  readonly log: RaftLog;

  term: Term;
  /** The candidate that this node voted for in `term` (votedFor). Once set, it changes only together with `term`. */
  vote: NodeId | null;
  role: Role = 'follower';
  /** The leader of `term`, which may be this node, or null if the leader is unknown. */
  leader: NodeId | null = null;
  /** The active configuration. A configuration takes effect when its entry is emitted in `Output.committed`. */
  config: ConfigState;

  /**
   * The logical clock. Each tick advances it by {@link tickWeight}. Only differences between readings are meaningful.
   */
  ticks = 0;
  /** The round-trip time to a majority, as reported through `Raft.setRoundTrip`. */
  roundTripTicks = 0;
  /** The last term in which this node knew a leader. Initially, the term that it restored at startup. */
  termLastLed: Term;
  /** Ticks since the election timer was reset by a message from the leader, a granted vote or a new campaign. */
  electionElapsed = 0;
  /** Chosen at random each time the election timer is reset (section 5.2). */
  electionTimeoutTicks: number;
  /** Ticks since a leader sent a heartbeat, a quiet follower received one, or a waking follower asked for one. */
  heartbeatElapsed = 0;
  /** See `quiet.ts`. A follower is `waking` from the end of the quiet until the next heartbeat. A node without a leader has the ordinary pace. */
  pace: 'ordinary' | 'quiet' | 'waking' = 'ordinary';
  /** True if the transport reported a broken connection to the leader, and no leader has been heard from since. */
  leaderSuspected = false;
  /** The number of campaigns that this node has started since it last knew a leader or granted a vote. */
  campaigns = 0;
  /** The responses to the current pre-vote. */
  readonly preVotes: Map<NodeId, boolean> = new Map();
  /**
   * The responses to this node's vote requests in `term`, or null if it has sent none or the election is decided. They
   * outlast the candidate's timeout, because a vote from a slow disk arrives later. The node's vote for itself is added
   * only once that vote is durable.
   */
  votes: Map<NodeId, boolean> | null = null;
  /** The nodes whose votes elected this node when it last became leader. */
  electors: readonly NodeId[] = [];
  /** How many slow disk writes in a row have completed since this node last changed its term or vote. */
  slowElectionWrites = 0;

  /** The replication progress of every other member. Empty unless this node is the leader. */
  readonly peers: Map<NodeId, Progress> = new Map();
  /**
   * Leader only: a follower may need entries or a new commit index. Sending is deferred to `takeOutput`, so that a
   * batch of proposals shares one append.
   */
  replicationDue = false;
  /**
   * Leader only: the index of the no-op entry that began its term. Once that entry is committed, the leader's commit
   * index covers everything that the group has committed.
   */
  noopIndex: LogIndex = 0 as LogIndex;
  /** Leader only: no configuration change may be proposed until the entry at this index is emitted as committed. */
  configIndexLast: LogIndex = 0 as LogIndex;
  /** Leader only: the size of the entries that were proposed in this term and not yet emitted as committed. */
  uncommittedBytes = 0;
  /** Leader only: the target of the leadership transfer in progress, if any. */
  transferee: NodeId | null = null;
  transferElapsed = 0;
  /** This node received TimeoutNow, but must apply a committed configuration change before it can campaign. */
  campaignDue = false;
  /** The number of the latest ReadIndex round. Numbers are unique within a term, because a term has only one leader. */
  round = 0;
  readonly reads: ReadQueues;

  /** False while a disk write is stalled, as reported through `Raft.setStorageHealthy`. */
  storageHealthy = true;
  /** See `Raft.setCandidacy`. */
  mayCampaign = true;
  /** See `Raft.setElectionFloor`. */
  electionFloor: LogPosition | 'closed' | null = null;
  readonly syncTimes: SyncTimes = new SyncTimes();
  stepDownReason: string | null = null;
  /** The latest term in which this node may have acknowledged entries. Initially, the term that it restored at startup. */
  termLastAcknowledged: Term;
  /** See `Raft.outdatedBy`. */
  outdatedBy: NodeId | null = null;

  /**
   * The hard state must be persisted, because the term or vote changed, or because a configuration took effect whose
   * index is above the persisted commit index.
   */
  hardStateDue = false;
  /** The commit index in the most recently emitted `Persist`. */
  commitPersisted: LogIndex;
  configDue = false;
  softReported: SoftState;
  messages: Message[] = [];
  messagesAfterPersist: Message[] = [];
  readStates: ReadState[] = [];

  /** Returns a member's match index for the quorum calculation. For this node, that is its last durable index. */
  readonly matchOf = (id: NodeId): number => (id === this.id ? this.log.durable : (this.peers.get(id)?.match ?? 0));
  readonly roundOf = (id: NodeId): number => (id === this.id ? this.round : (this.peers.get(id)?.roundAcked ?? 0));
  readonly contactOf = (id: NodeId): number =>
    id === this.id ? this.ticks : (this.peers.get(id)?.contactTick ?? -Infinity);

  constructor(options: RaftOptions, reader: LogReader, restored: RaftRestored) {
    this.settings = settingsOf(options);
    this.id = options.id;
    checkConfigState(restored.config);
    this.config = restored.config;
    this.term = restored.hardState.term;
    this.termLastLed = this.term;
    this.termLastAcknowledged = this.term;
    this.vote = restored.hardState.vote;
    this.log = new RaftLog(reader, {
      commit: restored.hardState.commit,
      applied: restored.applied,
      entriesCachedBytesMax: options.entriesCachedBytesMax,
    });
    assert(this.log.lastTerm <= this.term, 'the restored term is behind the restored log', {
      term: this.term,
      lastTerm: this.log.lastTerm,
    });
    this.commitPersisted = this.log.commit;
    this.reads = new ReadQueues(options.random);
    this.electionTimeoutTicks = this.drawElectionTimeout();
    this.softReported = { role: this.role, leader: this.leader, term: this.term };
  }

  /**
   * How far one tick advances every timer except the heartbeat timer. A weight below 1 stretches all those timeouts by
   * the same factor. They stretch until the minimum election timeout covers two round trips, and further while
   * elections keep failing.
   */
  get tickWeight(): number {
    const { heartbeatTicks, electionTicksMin, preVote } = this.settings;
    const forLinks = (heartbeatTicks + 2 * this.roundTripTicks) / electionTicksMin;
    // Without PreVote, a partitioned node also keeps raising its term, so terms do not measure failed elections.
    const failedTerms = preVote ? this.term - this.termLastLed : 0;
    const doublings = Math.min(Math.max(0, failedTerms - splitVotesMax), doublingsMax);
    return Math.max(1, Math.floor(tickParts / (Math.max(1, forLinks) * (1 << doublings)))) / tickParts;
  }

  /** True if this node is the leader and has heard from a majority within the last `electionTicksMin`. */
  get quorumActive(): boolean {
    return (
      this.role === 'leader' &&
      this.ticks - quorumReached(this.config, this.contactOf) <= this.settings.electionTicksMin
    );
  }

  /**
   * True if this node is in contact with a live leader, in which case it rejects candidates (thesis 4.2.3). This
   * prevents removed and partially connected nodes from deposing a working leader.
   */
  get inLease(): boolean {
    if (!this.settings.checkQuorum || this.leader === null) return false;
    if (this.role === 'leader') return this.quorumActive;
    return !this.leaderSuspected && this.electionElapsed < this.settings.electionTicksMin;
  }

  /** True if this node may campaign: it is a voter, its disk works, and it is not installing a snapshot. */
  get promotable(): boolean {
    if (!this.reachesFloor(this.log.lastIndex, this.log.lastTerm)) return false;
    return isVoter(this.config, this.id) && this.storageHealthy && this.mayCampaign && !this.log.snapshotInstalling;
  }

  /** True if a log that ends at this index and term may be elected, as far as {@link electionFloor} is concerned. */
  reachesFloor(lastIndex: LogIndex, lastTerm: Term): boolean {
    const floor = this.electionFloor;
    if (floor === null || floor === 'closed') return floor === null;
    return lastTerm > floor.term || (lastTerm === floor.term && lastIndex >= floor.index);
  }

  send(message: Message): void {
    this.messages.push(message);
  }

  /** Queues a message that depends on the term, vote or log, and so may be sent only after that state is durable. */
  sendAfterPersist(message: Message): void {
    this.messagesAfterPersist.push(message);
  }

  resetElectionTimer(): void {
    this.electionElapsed = 0;
    this.electionTimeoutTicks = this.drawElectionTimeout();
  }

  drawElectionTimeout(): number {
    return randomInt(this.settings.random, this.settings.electionTicksMin, this.settings.electionTicksMax);
  }
}

/** Measures how long the disk takes for one write, in ticks. The wait behind earlier writes does not count. */
class SyncTimes {
  #completedAtTick = 0;
  #lastTicks = 0;
  #previousTicks = 0;

  /** The shorter of the last two writes, because a single long write indicates a stall that is over. */
  get usualTicks(): number {
    return Math.min(this.#lastTicks, this.#previousTicks);
  }

  /** How long the disk has worked on the oldest outstanding write, which was emitted at `emittedAtTick`. */
  elapsedTicks(emittedAtTick: number, nowTick: number): number {
    return nowTick - Math.max(emittedAtTick, this.#completedAtTick);
  }

  /** Records a completed write and returns its duration, or null if the write shared its sync with the previous one. */
  record(emittedAtTick: number, nowTick: number): number | null {
    if (emittedAtTick < nowTick && this.#completedAtTick === nowTick) return null;
    this.#previousTicks = this.#lastTicks;
    this.#lastTicks = this.elapsedTicks(emittedAtTick, nowTick);
    this.#completedAtTick = nowTick;
    return this.#lastTicks;
  }
}
