import type { NodeId } from '@skerry/base';
import type { Entry, LogIndex, SnapshotMeta, Term } from './types.ts';

interface Envelope {
  readonly from: NodeId;
  readonly to: NodeId;
  /** The sender's term. A `preVote`, and a response that grants it, carry the term of the intended election instead. */
  readonly term: Term;
}

/**
 * The latest entry that the sender knows to be committed. Leaders send it, and so does every election message. A node
 * whose log has that entry may commit it too. Without this, a group could stall: only a removed leader would know that
 * the new configuration is committed, while the remaining nodes would wait for votes under the old configuration.
 */
export interface CommitKnown {
  readonly commit: LogIndex;
  readonly commitTerm: Term;
}

/**
 * Asks whether the receiver would vote for the sender (thesis 9.6). It changes neither the receiver's term nor its
 * vote.
 */
export interface PreVoteMessage extends Envelope, CommitKnown {
  readonly kind: 'preVote';
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
}

export interface PreVoteResponseMessage extends Envelope, CommitKnown {
  readonly kind: 'preVoteResponse';
  readonly granted: boolean;
}

/** RequestVote (section 5.2). */
export interface VoteMessage extends Envelope, CommitKnown {
  readonly kind: 'vote';
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
  /** The election is part of a leadership transfer (thesis 3.10), so voters ignore their leader lease. */
  readonly transfer: boolean;
}

export interface VoteResponseMessage extends Envelope, CommitKnown {
  readonly kind: 'voteResponse';
  readonly granted: boolean;
}

/** AppendEntries (section 5.3). `entries` have consecutive indexes, starting at `prevIndex + 1`. */
export interface AppendMessage extends Envelope {
  readonly kind: 'append';
  readonly prevIndex: LogIndex;
  readonly prevTerm: Term;
  readonly entries: readonly Entry[];
  readonly commit: LogIndex;
}

/**
 * Sends the leader's commit index to an up-to-date follower. There is no response. If the message is lost or arrives
 * before the entry, the next append or heartbeat repeats the index.
 */
export interface CommitMessage extends Envelope, CommitKnown {
  readonly kind: 'commit';
}

/** The response to an `append` or a `snapshot`. */
export interface AppendResponseMessage extends Envelope {
  readonly kind: 'appendResponse';
  readonly rejected: boolean;
  /**
   * If accepted, the last index at which the log durably matches the leader's. If rejected, the append's `prevIndex`.
   */
  readonly index: LogIndex;
  /** If rejected, the last index at which the follower's log could match the leader's. Otherwise 0. */
  readonly hintIndex: LogIndex;
  readonly hintTerm: Term;
}

export interface HeartbeatMessage extends Envelope {
  readonly kind: 'heartbeat';
  /** The leader's commit index, capped at the receiver's match index. */
  readonly commit: LogIndex;
  /** The number of the latest ReadIndex round (thesis 6.4). It increases within a term. */
  readonly round: number;
  /** The next heartbeat follows only after `quietHeartbeatTicks`. */
  readonly isQuiet?: true;
}

/** Ends the quiet of a group. Its term is ignored, so a node outside the group may send it too. */
export interface WakeMessage extends Envelope {
  readonly kind: 'wake';
}

export interface HeartbeatResponseMessage extends Envelope {
  readonly kind: 'heartbeatResponse';
  readonly round: number;
}

/**
 * InstallSnapshot (section 7). The caller streams the data separately, and passes this message to `step` once all of
 * the data is staged.
 */
export interface SnapshotMessage extends Envelope {
  readonly kind: 'snapshot';
  readonly meta: SnapshotMeta;
}

/** A follower asks for a read index (thesis 6.4). */
export interface ReadIndexMessage extends Envelope {
  readonly kind: 'readIndex';
  /** The request ID. It is unique among all requests of the sender, even across restarts. */
  readonly request: number;
}

export interface ReadIndexResponseMessage extends Envelope {
  readonly kind: 'readIndexResponse';
  readonly request: number;
  /** The read index, or null if the request failed and should be retried. */
  readonly index: LogIndex | null;
}

/** Tells the receiver to start an election immediately, as part of a leadership transfer (thesis 3.10). */
export interface TimeoutNowMessage extends Envelope {
  readonly kind: 'timeoutNow';
}

export type Message =
  | PreVoteMessage
  | PreVoteResponseMessage
  | VoteMessage
  | VoteResponseMessage
  | AppendMessage
  | AppendResponseMessage
  | HeartbeatMessage
  | HeartbeatResponseMessage
  | SnapshotMessage
  | ReadIndexMessage
  | ReadIndexResponseMessage
  | TimeoutNowMessage
  | CommitMessage
  | WakeMessage;
