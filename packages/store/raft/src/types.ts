import { assert, type Branded, type NodeId, type Random } from '@skerry/base';

/** A Raft term (section 5.1): a logical clock that each election increments. It is 0 before the first election. */
export type Term = Branded<number, 'Term'>;
/** Position of an entry in the log. The first entry is 1; 0 is the position before it. */
export type LogIndex = Branded<number, 'LogIndex'>;

export function term(value: number): Term {
  assert(Number.isSafeInteger(value) && value >= 0, 'not a term', { value });
  return value as Term;
}

export function logIndex(value: number): LogIndex {
  assert(Number.isSafeInteger(value) && value >= 0, 'not a log index', { value });
  return value as LogIndex;
}

/**
 * A `normal` entry carries a proposal. A `config` entry carries the complete new configuration, as an encoded
 * {@link ConfigState}. A leader appends an empty `noop` entry at the start of its term (thesis 6.4).
 */
export type EntryKind = 'normal' | 'config' | 'noop';

export interface Entry {
  readonly index: LogIndex;
  readonly term: Term;
  readonly kind: EntryKind;
  readonly data: Uint8Array;
}

/** The state that a node persists in addition to its log. The term and the vote must be written atomically. */
export interface HardState {
  readonly term: Term;
  /** The candidate that got this node's vote in `term`. */
  readonly vote: NodeId | null;
  /**
   * A lower bound of the commit index. It is written along with other changes, and when a configuration takes effect.
   */
  readonly commit: LogIndex;
}

/**
 * The members of the group. Invariants, checked by `checkConfigState`:
 * 1. `voters` is not empty; each list is sorted and has no duplicates.
 * 2. `learners` share no member with `voters` or `votersOutgoing`.
 * 3. `learnersNext` are members of `votersOutgoing` and not of `voters`.
 */
export interface ConfigState {
  readonly voters: readonly NodeId[];
  /**
   * The old voters during joint consensus (C-old in section 6), when decisions need both majorities. Otherwise empty.
   */
  readonly votersOutgoing: readonly NodeId[];
  /** Members that receive the log but do not vote (thesis 4.2.1). */
  readonly learners: readonly NodeId[];
  /** Voters of `votersOutgoing` that become learners when the change ends. */
  readonly learnersNext: readonly NodeId[];
}

/** A change to one member. Removing a non-member, or adding a member in the role that it already has, has no effect. */
export interface MemberChange {
  readonly kind: 'addVoter' | 'addLearner' | 'remove';
  readonly id: NodeId;
}

/** A list of member changes. They are evaluated in order and take effect together. */
export type ConfigChange = readonly MemberChange[];

/** The index and term of an entry. */
export interface LogPosition {
  readonly index: LogIndex;
  readonly term: Term;
}

/** A committed entry, by which two nodes compare their histories. */
export interface HistoryMark extends LogPosition {
  /** The CRC-32 of the entry's data, or null if the entry is compacted. */
  readonly checksum: number | null;
}

export interface SnapshotMeta {
  /** The last entry that the snapshot covers. */
  readonly index: LogIndex;
  readonly term: Term;
  /** The configuration as of `index`. */
  readonly config: ConfigState;
}

/** Synchronous read access to the stored log. Raft reads only entries that were reported as durable. */
export interface LogReader {
  /** The first entry available: snapshot index + 1. */
  firstIndex(): LogIndex;
  /** The index of the last entry. If the log is empty, the snapshot index, or 0 if there is no snapshot. */
  lastIndex(): LogIndex;
  /** Returns an entry's term, also for `firstIndex() - 1`, or undefined if the index is compacted or beyond the end. */
  term(index: LogIndex): Term | undefined;
  /**
   * Returns the entries from `from` up to `toExclusive`, limited to `bytesMax` of data, but at least one if any exists.
   */
  entries(from: LogIndex, toExclusive: LogIndex, bytesMax: number): Entry[];
  /** Returns the latest snapshot that can be sent, or null if none is available yet. Raft then retries later. */
  snapshot(): SnapshotMeta | null;
}

/** Durations are in ticks. Sizes are in bytes of entry data, plus a small constant per entry. */
export interface RaftOptions {
  readonly id: NodeId;
  readonly random: Random;
  /** The interval between a leader's heartbeats. It must be less than `electionTicksMin`. */
  readonly heartbeatTicks: number;
  /** The same interval in a quiet group (see `Raft.beginQuiet`). Default: `heartbeatTicks`. */
  readonly quietHeartbeatTicks?: number;
  /** The lower bound of the randomized election timeout, which is uniformly distributed (section 5.2). */
  readonly electionTicksMin: number;
  /** The upper bound of the randomized election timeout, inclusive. */
  readonly electionTicksMax: number;
  /** The size limit of one append message. A larger entry is sent in a message of its own. */
  readonly appendBytesMax: number;
  /** The limit on append messages to one follower that have no response yet. */
  readonly inflightAppendsMax: number;
  /** The limit on the total size of those unacknowledged appends. It must be at least `appendBytesMax`. */
  readonly inflightBytesMax: number;
  /** The limit on a leader's uncommitted proposals. Above it, `propose` fails with `tooMuchUncommitted`. */
  readonly uncommittedBytesMax: number;
  /** The size of the cache of recent durable entries, which lets replication avoid the LogReader. 0 disables it. */
  readonly entriesCachedBytesMax: number;
  /** The limit on entries that were emitted as committed and not yet reported by `applied`. Default 4 MiB. */
  readonly applyBytesMax?: number;
  /**
   * Enables PreVote: a node checks that it could win an election before it raises the term (thesis 9.6). Default true.
   */
  readonly preVote?: boolean;
  /** A leader without contact to a majority steps down (thesis 6.2), and voters in contact with a leader refuse
   * to elect another one (thesis 4.2.3). Default true. */
  readonly checkQuorum?: boolean;
}

/**
 * The state that a node restarts from. `applied` and `config` must have been persisted atomically with the applied
 * data.
 */
export interface RaftRestored {
  readonly hardState: HardState;
  /** The configuration as of `applied`. */
  readonly config: ConfigState;
  readonly applied: LogIndex;
}

export type Role = 'follower' | 'preCandidate' | 'candidate' | 'leader';

export type ProposeRefusal =
  /** This node is not the leader. Retry on the leader that the result names. */
  | 'notLeader'
  /** A leadership transfer is in progress. Retry soon. */
  | 'transferring'
  /** `uncommittedBytesMax` has been reached. Retry after more entries are committed. */
  | 'tooMuchUncommitted'
  /** Another configuration change is not applied yet. */
  | 'configInProgress'
  /** The leader has not committed an entry of its own term yet (Ongaro 2015). */
  | 'noCommitInTerm'
  /** The change would leave no voter, or changes nothing. */
  | 'invalidConfig';

export type ProposeResult =
  | { readonly ok: true; readonly index: LogIndex; readonly term: Term }
  | { readonly ok: false; readonly reason: ProposeRefusal; readonly leader: NodeId | null };

/**
 * The result of `readIndex`. Reads are linearizable once `index` is applied. If it is null, the request failed and
 * should be retried.
 */
export interface ReadState {
  readonly context: number;
  readonly index: LogIndex | null;
}

/** State that need not be durable. */
export interface SoftState {
  readonly role: Role;
  readonly leader: NodeId | null;
  readonly term: Term;
}

/** How the leader replicates its log to a follower. */
export type ProgressState =
  /** The leader does not know where the logs match, and sends one append at a time until one is accepted. */
  | 'probe'
  /** The leader pipelines appends without waiting for their responses. */
  | 'replicate'
  /**
   * The follower needs compacted entries. The leader sends no appends until the snapshot is installed or has failed.
   */
  | 'snapshot';

export interface PeerStatus {
  readonly id: NodeId;
  readonly match: LogIndex;
  readonly next: LogIndex;
  readonly state: ProgressState;
  /** True if the leader has heard from this peer within the last `electionTicksMin`. */
  readonly recentActive: boolean;
  readonly inflightAppends: number;
  readonly inflightBytes: number;
}

export interface Status {
  readonly id: NodeId;
  readonly role: Role;
  readonly term: Term;
  readonly vote: NodeId | null;
  readonly leader: NodeId | null;
  readonly commit: LogIndex;
  readonly applied: LogIndex;
  readonly firstIndex: LogIndex;
  readonly lastIndex: LogIndex;
  /** All entries up to here are durable on this node. */
  readonly durableIndex: LogIndex;
  readonly config: ConfigState;
  /** The other members, sorted by ID. Empty unless this node is the leader. */
  readonly peers: readonly PeerStatus[];
  readonly quorumActive: boolean;
  readonly transferee: NodeId | null;
  readonly storageHealthy: boolean;
  /** Why this node last stepped down by itself. */
  readonly stepDownReason: string | null;
}
