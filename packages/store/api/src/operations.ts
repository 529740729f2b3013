import type { ClientId, NodeId, RegionId, ReplicaId } from '@skerry/base';
import type { ChangesOperation, CompactOperation } from './changes.ts';
import type { ExpireOperation, Expiry } from './expiry.ts';
import type { HistoryOperation, RangeOperation } from './history.ts';
import type { ProgramOperation } from './program.ts';
import type { LeaseGrantOperation, LeasesOperation } from './leases.ts';
import type { LockRegionOperation } from './lock-regions.ts';
import type { RestoreOperation } from './restore.ts';
import type { After, Causality } from './sessions.ts';
import type { ValidateOperation } from './validation.ts';
import type { ValueChange, ValueType } from './value-types.ts';
import type { WholeRequest } from './whole-watch.ts';

/**
 * The requests that a client can send to a node. `answers.ts` has the responses.
 *
 * Keys are well-formed text of 1 to 1024 UTF-8 bytes. Values are bytes. `null` means "no such key": as a value, as the
 * `oldValue` of a swap (create if absent), and as its `newValue` (delete if it matches).
 */
export type Operation = ReadOperation | WriteOperation | ProgramOperation;

export type ReadOperation =
  | {
      readonly kind: 'get';
      readonly key: string;
      readonly consistent: boolean;
      readonly r?: number;
      /** If the key was deleted and its tombstone remains, the response has the version of that delete instead of null. */
      readonly withDeleted?: true;
    }
  /** Reads a value of any type. Fails with WRONG_TYPE if the key exists with a different type. */
  | {
      readonly kind: 'read';
      readonly key: string;
      readonly type: ValueType;
      readonly consistent: boolean;
      readonly r?: number;
      readonly withDeleted?: true;
    }
  | {
      readonly kind: 'list';
      readonly prefix: string;
      /** Lists only the keys after this one. Pass '' to start from the first key. */
      readonly after: string;
      readonly limit: number;
      readonly consistent: boolean;
      readonly keysOnly: boolean;
      /** The caller will delete the listed keys, so the node refuses the listing as it would a range delete. The server removes this field. */
      readonly toDelete?: true;
      /** Also lists the keys whose values have expired and are still stored, without those values, so that the caller can delete them. */
      readonly withExpired?: true;
    }
  /**
   * Lists conflicts, newest first. `before` is the `next` of an earlier response, or a comma-separated list of
   * `PARTITION:NUMBER`, which selects only those partitions and only the records below those numbers.
   */
  | { readonly kind: 'conflicts'; readonly prefix: string; readonly limit: number; readonly before?: string }
  | LeasesOperation
  | HistoryOperation
  | RangeOperation;

export type WriteOperation =
  | {
      readonly kind: 'set';
      readonly key: string;
      readonly value: Uint8Array;
      readonly consistent: boolean;
      /**
       * How many replicas, including this node, must store a quorum-less write durably before the response. Default 1.
       */
      readonly w?: number;
      /**
       * Attaches the key to a lease, so that it is deleted when the lease expires or is revoked. Consistent writes
       * only.
       */
      readonly lease?: string;
      /** Without it, the value has no deadline, unless the request has `keepsDeadline`. It excludes `lease`. */
      readonly expiry?: Expiry;
      /** A note that is shown in the key's history. A delete, swap or transaction can also have one. */
      readonly message?: string;
      /** Skips schema validation. An update, swap or transaction can also set it. The server removes this field. */
      readonly skipSchema?: true;
      /** The reason to skip protections and freezes. Every write of keys except a program can have one. The server removes this field. */
      readonly bypass?: string;
    }
  /** Deletes a key of any type. */
  | {
      readonly kind: 'delete';
      readonly key: string;
      readonly consistent: boolean;
      readonly w?: number;
      readonly message?: string;
      /** Removes only the writes of other regions. Its ticket cannot be resolved. */
      readonly remoteOnly?: boolean;
      readonly bypass?: string;
    }
  /** Changes a value of any type except the register. Fails with WRONG_TYPE if the key exists with a different type. */
  | {
      readonly kind: 'update';
      readonly key: string;
      readonly change: ValueChange;
      /** Without it, the value keeps its deadline. */
      readonly expiry?: Expiry;
      readonly consistent: boolean;
      readonly w?: number;
      readonly skipSchema?: true;
      readonly bypass?: string;
    }
  | {
      readonly kind: 'swap';
      readonly key: string;
      readonly newValue: Uint8Array | null;
      readonly oldValue: Uint8Array | null;
      readonly expiry?: Expiry;
      readonly lease?: string;
      readonly message?: string;
      readonly skipSchema?: true;
      readonly bypass?: string;
      readonly oneWinner?: OneWinner;
      /** Makes a global swap the step of a lock with this TTL; see `lockStepOf`. */
      readonly lockTtlMs?: number;
    }
  | {
      readonly kind: 'txn';
      readonly compares: readonly Compare[];
      readonly then: readonly TxnOperation[];
      readonly otherwise: readonly TxnOperation[];
      readonly message?: string;
      readonly skipSchema?: true;
      readonly bypass?: string;
      readonly oneWinner?: OneWinner;
    }
  /** Erases the key's past values from the history of every region. The server erases them from the rollout records too. */
  | { readonly kind: 'purge'; readonly key: string }
  | CompactOperation
  | ExpireOperation
  | RestoreOperation
  | LeaseGrantOperation
  | { readonly kind: 'leaseKeepAlive'; readonly lease: string; readonly key: string }
  | { readonly kind: 'leaseRevoke'; readonly lease: string; readonly key: string };

/**
 * A condition of a transaction. A transaction's keys may be in different partitions. If that is not possible, it fails
 * with CROSS_PARTITION and the reason.
 */
export type Compare =
  | { readonly kind: 'value'; readonly key: string; readonly equals: Uint8Array | null }
  | {
      readonly kind: 'version';
      readonly key: string;
      readonly relation: '<' | '=' | '>';
      readonly version: string | null;
    };

export type TxnOperation =
  | { readonly kind: 'get'; readonly key: string }
  /** `flags` is an unsigned 64-bit integer in decimal. Every write without it resets the register's flags to 0. */
  | {
      readonly kind: 'set';
      readonly key: string;
      readonly value: Uint8Array;
      readonly lease?: string;
      readonly flags?: string;
      readonly expiry?: Expiry;
    }
  | { readonly kind: 'delete'; readonly key: string }
  /** Reads a value of any type. The transaction fails with WRONG_TYPE if the key exists with a different type. */
  | { readonly kind: 'read'; readonly key: string; readonly type: ValueType }
  /**
   * Changes a value of any type except the register and the document. Without `expiry`, the value keeps its deadline. Only `then` can
   * take from a bounded counter, and no step can gather shares.
   */
  | { readonly kind: 'update'; readonly key: string; readonly change: ValueChange; readonly expiry?: Expiry };

/**
 * Permanently identifies a write. Retries carry the same client and sequence number. Sequence numbers count from 1 per
 * session and partition.
 */
export interface WriteId {
  readonly client: ClientId;
  readonly sequence: number;
  /** The client has received a response for every lower sequence number of this session and partition. */
  readonly answeredBelow: number;
  /**
   * False only if this write has never been sent to any node. A node that cannot reach a quorum may report a first
   * attempt as `notApplied`. It cannot do so for a retry, because it does not know the outcome of the earlier attempt.
   */
  readonly retry: boolean;
  /** Only a server sets it, and only once every node of the region supports it. The client protocol has no encoding for it. */
  readonly idempotency?: Idempotency | undefined;
}

/**
 * Links the attempts of one write from a caller without a session, whose attempts each have a different
 * {@link WriteId}.
 */
export interface Idempotency {
  /** A hash of the caller's token, the target key and the caller's idempotency key. */
  readonly name: string;
  /** A hash of the request. An attempt with a known name and another fingerprint is rejected. */
  readonly fingerprint: string;
  /** How long the region keeps the result, in cluster time. */
  readonly keepMs: number;
  /**
   * What happens if the name is unknown. `write` applies the operation and records its result. The other modes ignore the operation:
   * `lookup` responds with `refused`, `mark` records a success, and `fail` records `failure`.
   */
  readonly mode: 'write' | 'lookup' | 'mark' | 'fail';
  /** Present with the mode `fail`. */
  readonly failure?: FailedCondition | undefined;
}

/** A condition that the server evaluated itself, and that did not hold. */
export interface FailedCondition {
  readonly code: 'PATCH_CONFLICT' | 'PRECONDITION_FAILED';
  readonly detail: string;
}

export interface ClientRequest {
  readonly operation: Operation | ControlOperation;
  /** Present on writes. */
  readonly id?: WriteId;
  /** The approximate maximum time until the response, or null for a blocking request. */
  readonly timeoutMs: number | null;
  /**
   * What the caller's session has seen (I13). A plain {@link Causality} applies only to `get` and
   * `read`, refers to the key's partition, and is awaited until the deadline.
   */
  readonly after?: After | Causality;
  /**
   * The number of voting regions that a consistent read must consult, or that must store a consistent write (I19). `'global'` makes
   * the call linearizable across all regions (I37); see `global.ts`.
   */
  readonly regions?: RegionCount | 'global';
  /** A global write fails with `PRECONDITION_FAILED` unless the key's version meets this condition. Only the server sets it. */
  readonly precondition?: VersionCondition;
  /**
   * The request comes over HTTP or from a client of 0.9 or later. A removal without `regions` then also covers the writes that are on
   * their way from other regions. With `regions`, a transaction without a condition waits like a write, and a read reports only what
   * those regions have. The first attempt of a global write learns the time for its ID. Only the server sets it.
   */
  readonly isCurrentCaller?: true;
  /** The caller can repeat this global call in another region, so it gets `NO_MAJORITY` without a wait. Only the server sets it. */
  readonly mayMove?: true;
  /** The request can be a step of the global lock of a client of 0.8. Only the server sets it. */
  readonly mayVoteForLock?: true;
  /**
   * Unless it names a deadline or a lease, a swap or the one conditional `set` of this request keeps the deadline of the value that
   * it replaces. Only the server sets it, and not for clients of 0.8.
   */
  readonly keepsDeadline?: true;
  /**
   * The transaction fails with `WRONG_TYPE` if a version without a digest guards the delete or reset of a merged value (see
   * `content-version.ts`). Only the server sets it, and not for clients of 0.8.
   */
  readonly guardsRemovals?: true;
  /** The writer's name, for the history. Only the server sets it. */
  readonly author?: string;
  /** The owner of a lease that the request grants without a key. The default is `author`. Only the server sets it. */
  readonly owner?: string;
  /** Marks the node's own watch on its rules, which is exempt from `limits.watchersMax`. Only the server sets it. */
  readonly followsRules?: true;
  /**
   * Whether the caller of `leaseKeepAlive` may get a ticket, which costs the renewal a command of its own. The default is
   * true for a request with a timeout. Only the server sets it.
   */
  readonly needsTicket?: boolean;
  /** Marks a read for the node's metrics, which must not wake a quiet partition. Only the server sets it. */
  readonly isMonitoring?: true;
}

/**
 * Marks a conditional write that must have one winner in the whole cluster (I38). Unless its request is global, a region that has
 * other regions refuses it with `SCOPE_REQUIRED`.
 */
export interface OneWinner {
  /** The regions that a global write waits for, in addition to its decision. With `'global'`, a majority has its commit. */
  readonly waitsFor: RegionCount | 'global';
  readonly known?: KnownState;
}

/** The newest state of a key that the caller has written or read. A region that lacks it refuses a global write with `BEHIND`. */
export interface KnownState {
  readonly version: string;
  /** True if the versions up to this one are deleted. */
  readonly isDeleted: boolean;
}

/** A null version stands for a missing key, so `'>'` with null requires that the key exists. */
export type VersionCondition = Pick<Extract<Compare, { readonly kind: 'version' }>, 'relation' | 'version'>;

/**
 * The number of regions that a call waits for, including the serving region if it is eligible. For `'majority'` and for
 * numbers up to the number of voters, only voting regions are eligible. For `'all'` and larger numbers, non-voting
 * regions are too. `'reachable'` means every region that is up, and I19 does not cover it.
 */
export type RegionCount = number | 'majority' | 'all' | 'reachable';

/** Everything that is neither a read nor a write of keys. */
export type ControlOperation =
  /**
   * Returns the state of a quorum-less write. With `wait`, the node responds once the state is no longer `accepted`.
   */
  | { readonly kind: 'receipt'; readonly receipt: string; readonly wait: boolean }
  /** Renews several leases in the partition of `key`. It needs no write ID, because renewing is idempotent. */
  | { readonly kind: 'renewLeases'; readonly leases: readonly string[]; readonly key: string }
  /** Blocks until the outcome of an undecided write is known. */
  | { readonly kind: 'resolve'; readonly ticket: string }
  | {
      readonly kind: 'watch';
      readonly key: string;
      readonly prefix: boolean;
      /** The watch resumes after this cursor. With null, it starts now. With '', it first sends the current state. */
      readonly cursor: string | null;
      readonly whole?: WholeRequest;
      /** Makes the watch local; see `local-watch.ts`. It lists the keys whose last event was pending. */
      readonly pendingKeys?: readonly string[];
    }
  | ChangesOperation
  | { readonly kind: 'status' }
  | { readonly kind: 'transferLeadership'; readonly partition: number | null; readonly to: NodeId | null }
  | {
      readonly kind: 'changeMembers';
      readonly add: readonly MemberSpec[];
      readonly remove: readonly NodeId[];
      /** Makes the change even if it leaves a partition without a majority of live voters. */
      readonly force?: true;
    }
  /**
   * Splits every partition in two, repeatedly, until there are `count`. The node responds once its own region has that
   * many partitions, and the other regions follow.
   */
  | { readonly kind: 'splitPartitions'; readonly count: number }
  /** With `prefix`, the oldest revision and time are those from which the keys under it are complete. */
  | { readonly kind: 'historyStatus'; readonly prefix?: string }
  /** Turns the region's history on or off, and responds with its status. */
  | { readonly kind: 'setHistory'; readonly enabled: boolean }
  /** Raises the cluster version to this release, if every node of every region runs it. */
  | { readonly kind: 'finalizeUpgrade' }
  | LockRegionOperation
  | ValidateOperation
  | { readonly kind: 'regions' }
  /** Returns the voting regions, as this region's quorum knows them. */
  | { readonly kind: 'voters' }
  /** Adds or removes a voter without a majority. I19 and I20 do not hold across this change. */
  | { readonly kind: 'forceVoters'; readonly region: RegionId; readonly voting: boolean }
  /** Sets whether a region should vote, overriding its own setting. The set of voters is updated in the background. */
  | { readonly kind: 'setVoting'; readonly region: RegionId; readonly voting: boolean }
  /** Like `addRegion`, but the region does not vote. */
  | { readonly kind: 'addNonVoter'; readonly region: RegionId; readonly urls: readonly string[] }
  /** Waits until `regions` regions have everything that this region has committed, including what `after` names. */
  | { readonly kind: 'replicated' }
  | { readonly kind: 'addRegion'; readonly region: RegionId; readonly urls: readonly string[] }
  /**
   * Evicts a region: the others stop keeping log entries for it and stop waiting for it. If it is still running, it
   * rejoins automatically.
   */
  | { readonly kind: 'evictRegion'; readonly region: RegionId }
  /** Takes an evicted region out of the cluster, until `addRegion` uses its name again. */
  | { readonly kind: 'removeRegion'; readonly region: RegionId };

/** Describes a node to add to a region. */
export interface MemberSpec {
  /** The name of the node. */
  readonly node: NodeId;
  /** The `ws:` or `wss:` URL at which other nodes connect to the node. */
  readonly peerUrl: string;
  /** The URL at which clients connect to the node. */
  readonly clientUrl: string;
  /** The URL of the node's admin API. */
  readonly adminUrl: string;
  /** If true, the node joins as a non-voting learner and remains one. */
  readonly learner: boolean;
  /**
   * The ID of the node's data directory (its incarnation). An ID that differs from the recorded one replaces the
   * member. Pass null to keep the recorded ID.
   */
  readonly replica: ReplicaId | null;
}
