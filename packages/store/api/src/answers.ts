import type { NodeId, RegionId } from '@skerry/base';
import type { ChangesAnswer, CompactAnswer, CompactedAnswer } from './changes.ts';
import type { ErrorDetails } from './error-details.ts';
import type { ErrorCode } from './errors.ts';
import type { HistoryAnswer, HistoryStatusAnswer, RangeAnswer } from './history.ts';
import type { LockRegionsAnswer } from './lock-regions.ts';
import type { Outcome } from './outcome.ts';
import type { ProgramAnswer } from './program.ts';
import type { LeasesAnswer } from './leases.ts';
import type { ValidationAnswer } from './validation.ts';
import type { ValueView } from './value-types.ts';
import type { WholeProgress } from './whole-watch.ts';

export type { Outcome } from './outcome.ts';

/**
 * The state of a quorum-less write.
 * - `accepted`: the write is durable on a node, but a quorum has not committed it yet.
 * - `promoted`: a quorum committed the write to a register.
 * - `merged`: a quorum committed the write and merged it into a value of another type.
 * - `superseded`: a later write to the key won.
 * - `rejected`: the write could not be applied. `reason` gives the cause.
 * - `unknown`: the responding node has no record of the write.
 */
export type ReceiptState = 'accepted' | 'promoted' | 'merged' | 'superseded' | 'rejected' | 'unknown';

/** The response to a read or write of one key. See docs/client.md. */
export interface KeyAnswer {
  readonly kind: 'key';
  readonly valid: boolean;
  readonly timeout: boolean;
  readonly value: Uint8Array | null;
  /** The key's version. Later versions of the same key sort higher. Null if the key does not exist. */
  readonly version: string | null;
  /** The result of a `read` or an `update`, in which case `value` is null. Absent if the key does not exist. */
  readonly view?: ValueView;
  /** The value's deadline, in milliseconds since the Unix epoch. Absent if it has none. */
  readonly expiresAtMs?: number;
  readonly outcome?: Outcome;
  readonly receipt?: string;
  readonly ticket?: string;
  /**
   * Set if the node had not applied everything that the session has seen (I13). It means the same in other responses.
   */
  readonly behind?: true;
  /** The regions that are known to have the write. It is present only if the request has `regions`. */
  readonly replicatedTo?: readonly RegionId[];
  /** For a local read, how long ago the replica last heard from its leader. Absent if unknown. */
  readonly stalenessMs?: number;
}

/** The voting regions, as the responding region knows them. */
export interface VotersAnswer {
  readonly kind: 'voters';
  /** Increases with every change. It is 0 until the first voters are agreed. */
  readonly version: number;
  /**
   * The voters. A majority is more than half of this list. `counts` is false while an added, rebuilt or restored region
   * is catching up.
   */
  readonly voters: readonly { readonly region: RegionId; readonly counts: boolean }[];
  /** True if the responding region's votes for global locks count. */
  readonly mayVote: boolean;
  /** Identifies the responding region's data. It changes when the region is rebuilt or restored, and has forgotten its votes. */
  readonly incarnation: number;
  /** The longest TTL that a global lock may have, in milliseconds. */
  readonly lockTtlMsMax: number;
  /** Why the voters differ from the cluster's regions, or null if they do not. */
  readonly pending: string | null;
  /** Set if a pending change waits only for the minimum interval between two changes. */
  readonly waitsForTurn?: true;
}

export type Answer =
  | KeyAnswer
  | VotersAnswer
  | LockRegionsAnswer
  | ValidationAnswer
  | LeasesAnswer
  | HistoryAnswer
  | RangeAnswer
  | ProgramAnswer
  | ChangesAnswer
  | CompactedAnswer
  | CompactAnswer
  | HistoryStatusAnswer
  | { readonly kind: 'replicated'; readonly replicatedTo: readonly RegionId[]; readonly timeout: boolean }
  | {
      readonly kind: 'list';
      readonly entries: readonly ListEntry[];
      /** Pass this as `after` to get the next page. Null on the last page. */
      readonly next: string | null;
      readonly timeout: boolean;
      readonly behind?: true;
      /** As in {@link KeyAnswer}, for the stalest partition. */
      readonly stalenessMs?: number;
    }
  | {
      readonly kind: 'txn';
      readonly timeout: boolean;
      readonly outcome: Outcome;
      readonly succeeded: boolean;
      readonly results: readonly {
        readonly key: string;
        readonly value: Uint8Array | null;
        readonly version: string | null;
        readonly expiresAtMs?: number;
        /**
         * The value that a `read` found or an `update` left, in which case `value` is null. Absent if the key does not exist, and after
         * the update of a type that can be large (see `hasSmallView`).
         */
        readonly view?: ValueView;
      }[];
      /** The bounded counters whose share in this region did not cover the takes of `then`. Present only if the conditions held. */
      readonly short?: readonly string[];
      readonly ticket?: string;
      readonly behind?: true;
      readonly replicatedTo?: readonly RegionId[];
    }
  | {
      readonly kind: 'lease';
      readonly timeout: boolean;
      readonly outcome: Outcome;
      readonly ttlMs: number;
      readonly ticket?: string;
      /** For a lease that was granted without a key, the partition's revision right after the operation. */
      readonly revision?: number;
    }
  /**
   * `ended` lists the leases that no longer exist. If `timeout` is set, some of the others may not have been renewed.
   */
  | { readonly kind: 'renewed'; readonly ended: readonly string[]; readonly timeout: boolean }
  | {
      readonly kind: 'receipt';
      readonly state: ReceiptState;
      readonly reason?: string;
      readonly version: string | null;
      readonly timeout: boolean;
      readonly replicatedTo?: readonly RegionId[];
    }
  /** Pass `next` as `before` to get the next page. It is null on the last page. */
  | {
      readonly kind: 'conflicts';
      readonly entries: readonly ConflictEntry[];
      readonly next: string | null;
      readonly behind?: true;
    }
  | { readonly kind: 'regions'; readonly regions: readonly RegionStatus[] }
  | { readonly kind: 'status'; readonly status: NodeStatus }
  | { readonly kind: 'done' }
  | {
      readonly kind: 'error';
      readonly code: ErrorCode;
      readonly detail: string;
      readonly ticket?: string;
      readonly details?: ErrorDetails;
    }
  /** A page of watch events. The request stays open after it. */
  | WatchAnswer;

export type WatchAnswer = {
  readonly kind: 'watch';
  readonly events: readonly WatchEvent[];
  /** A watch on any node of the region can resume after these events from this cursor. */
  readonly cursor: string;
  /**
   * Set if the cursor was too old or empty. The events then list the current state, and any key that the listing omits
   * has been deleted. `last` marks the final page of the listing.
   */
  readonly reset?: 'more' | 'last';
  readonly behind?: true;
  readonly whole?: WholeProgress;
};

export interface WatchEvent {
  readonly key: string;
  /** The value of a register. Null if the key was deleted, or if it has another type, whose value is in `view`. */
  readonly value: Uint8Array | null;
  /** The value, for every type except the register. */
  readonly view?: ValueView;
  readonly version: string;
  /** The value's deadline, in milliseconds since the Unix epoch. Absent if it has none. */
  readonly expiresAtMs?: number;
  /** Set on a deletion if the value has reached its deadline. */
  readonly expired?: true;
  /** Set in a local watch if the event shows the node's local view, and not a committed change. */
  readonly pending?: true;
}

export interface ListEntry {
  readonly key: string;
  /** The value of a register. Null with `keysOnly`, or if the key has another type, whose value is in `view`. */
  readonly value: Uint8Array | null;
  /** The value, for every type except the register. Absent with `keysOnly`. */
  readonly view?: ValueView;
  readonly version: string;
  /** The flags of a register, in decimal. Absent if they are 0, and with `keysOnly`. */
  readonly flags?: string;
  /** The value's deadline, in milliseconds since the Unix epoch. Absent if it has none. */
  readonly expiresAtMs?: number;
  /** Only with `withExpired`: the value has expired, so the entry omits it. */
  readonly expired?: true;
}

/** A record in the conflict ledger, which holds the writes that merges discarded. */
export interface ConflictEntry {
  /** Identifies the record within its region, as `PARTITION:NUMBER`. */
  readonly id: string;
  /** The key on which the conflict occurred. */
  readonly key: string;
  /** The field of a map that was written concurrently. `loser` and `winner` then hold only this field. */
  readonly field?: string;
  /** Why the write was discarded. */
  readonly reason: ConflictReason;
  /** The discarded value, or null if a delete was discarded. */
  readonly loser: ValueView | null;
  /**
   * The deadline of the discarded value, in milliseconds since the Unix epoch. Absent if it had none, and for a field or a
   * sibling that was discarded before cluster version 0.8.
   */
  readonly loserExpiresAtMs?: number;
  /** The version of the discarded write. */
  readonly loserVersion: string;
  /** The region where the discarded write was made, or null if it is unknown. */
  readonly loserRegion: RegionId | null;
  /** The value that won, or null if a delete won or no value was recorded. */
  readonly winner: ValueView | null;
  /** The version of the winning write. */
  readonly winnerVersion: string;
  /** The region where the winning write was made, or null if it is unknown. */
  readonly winnerRegion: RegionId | null;
  /** When the conflict was recorded, in milliseconds since the Unix epoch on the leader's clock. */
  readonly timeMs: number;
}

/**
 * Why a write was discarded.
 * - `superseded`: the key already had a write with a later timestamp when this write arrived.
 * - `overwrote`: a concurrent write with a later timestamp arrived and overwrote this write.
 * - `otherType`: the key was concurrently written as a different type, which won.
 * - `siblingLimit`: a multi-value register reached its limit of concurrent values.
 * - `documentDeleted`: the change arrived after the document was deleted.
 * - `rejected`: a quorum-less write could not be applied.
 */
export type ConflictReason = 'superseded' | 'overwrote' | 'otherType' | 'siblingLimit' | 'documentDeleted' | 'rejected';

/** The status of a region, as seen from the responding region. */
export interface RegionStatus {
  /** The name of the region. */
  readonly region: RegionId;
  /** `self` is the responding region. Another region is `up` while its heartbeats arrive, directly or through others. */
  readonly state: 'self' | 'up' | 'down' | 'evicted';
  /**
   * Present if the region is `up` but its direct link is broken. It lists the regions that relay its traffic, starting with the nearest.
   */
  readonly indirect?: { readonly via: readonly RegionId[] };
  /** Set if the region should not vote. It can remain a voter until the set of voters has been updated. */
  readonly nonVoting?: true;
  /** The nodes of the region and their addresses. */
  readonly nodes: readonly {
    readonly node: NodeId;
    readonly clientUrl: string;
    readonly peerUrl: string;
    readonly adminUrl: string;
  }[];
  /** The replication progress of each partition. */
  readonly partitions: readonly {
    readonly partition: number;
    /** The last known entry in that region's log. */
    readonly head: number;
    /** The last entry of that region's log that the responding region has applied. */
    readonly applied: number;
    /**
     * The replication lag: how long the oldest known entry has been waiting to be applied, in milliseconds. It is null if the
     * region is not up and no entry is known to wait, because the region may have accepted writes since its last heartbeat.
     */
    readonly lagMs: number | null;
    /** The number of entries in the responding region's log that the other region has not acknowledged. */
    readonly unacknowledged: number;
  }[];
  /** How far that region's clock is ahead of the responding region's, in milliseconds, or null if not measured. */
  readonly clockOffsetMs: number | null;
  /**
   * The writes of the responding region that this region has not confirmed, over all partitions, and the age of the oldest in
   * milliseconds. An outage of the responding region would lose them. Null means unknown. Absent for `self`.
   */
  readonly unconfirmed?: { readonly writes: number | null; readonly oldestMs: number | null };
  /** Only for `self`: false while the region has started empty, and may lack the data of the other regions. */
  readonly synchronized?: boolean;
}

/** The status that a node reports about itself. */
export interface NodeStatus {
  /** The name of the node. */
  readonly node: NodeId;
  /** The Raft state of each partition, as this node sees it. */
  readonly partitions: readonly {
    readonly partition: number;
    /** The node's role in the partition, such as `leader` or `follower`. */
    readonly role: string;
    /** The current Raft term. */
    readonly term: number;
    /** The leader, or null if the node knows of none. */
    readonly leader: NodeId | null;
    /** The index of the last committed log entry. */
    readonly commit: number;
    /** The index of the last log entry that the node has applied. */
    readonly applied: number;
    /** The index of the first entry in the node's log. */
    readonly firstIndex: number;
    /** The index of the last entry in the node's log. */
    readonly lastIndex: number;
    /** The number of pending writes: quorum-less writes that a quorum has not committed yet. */
    readonly pending: number;
    /** The voting members of the partition. */
    readonly voters: readonly NodeId[];
    /** The non-voting members of the partition. */
    readonly learners: readonly NodeId[];
    /** Whether the node is in contact with a quorum of the partition. */
    readonly quorum: boolean;
  }[];
  /** True while the node's disk is full. */
  readonly storageFull: boolean;
  /** The peers that the node is connected to. */
  readonly peers: readonly NodeId[];
  /** The node's corrected wall clock, in milliseconds since the Unix epoch. */
  readonly timeMs?: number;
  /** Always set. The command of 0.8 restores no deadline without it. */
  readonly acceptsDeadlines?: true;
}
