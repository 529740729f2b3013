import type { NodeId, RegionId } from '@skerry/base';
import type { ErrorCode } from './errors.ts';
import type { ValueView } from './value-types.ts';

export type Outcome = 'applied' | 'refused' | 'notApplied' | 'undecided';
export type ReceiptState = 'accepted' | 'promoted' | 'merged' | 'superseded' | 'rejected' | 'unknown';

/** The answer to a read or write of one key; docs/client.md. */
export interface KeyAnswer {
  readonly kind: 'key';
  readonly valid: boolean;
  readonly timeout: boolean;
  readonly value: Uint8Array | null;
  /** Comparable per key: later versions sort higher. null: no such key. */
  readonly version: string | null;
  /** The value of a `read`, or what an `update` led to; absent if there is no such key. `value` is null then. */
  readonly view?: ValueView;
  readonly outcome?: Outcome;
  readonly receipt?: string;
  readonly ticket?: string;
  /** The read's deadline came before the node had applied what the session saw elsewhere (I13). */
  readonly behind?: true;
}

export type Answer =
  | KeyAnswer
  | {
      readonly kind: 'list';
      readonly entries: readonly ListEntry[];
      /** Pass as `after` for the next page; null: that was all. */
      readonly next: string | null;
      readonly timeout: boolean;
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
      }[];
      readonly ticket?: string;
    }
  | {
      readonly kind: 'lease';
      readonly timeout: boolean;
      readonly outcome: Outcome;
      readonly ttlMs: number;
      readonly ticket?: string;
    }
  /** `ended`: there are no such leases. `timeout`: of the others some may not have been renewed. */
  | { readonly kind: 'renewed'; readonly ended: readonly string[]; readonly timeout: boolean }
  | {
      readonly kind: 'receipt';
      readonly state: ReceiptState;
      readonly reason?: string;
      readonly version: string | null;
      readonly timeout: boolean;
    }
  /** `next`: pass as `before` for what comes after; null: that was all. */
  | { readonly kind: 'conflicts'; readonly entries: readonly ConflictEntry[]; readonly next: string | null }
  | { readonly kind: 'regions'; readonly regions: readonly RegionStatus[] }
  | { readonly kind: 'status'; readonly status: NodeStatus }
  | { readonly kind: 'done' }
  | { readonly kind: 'error'; readonly code: ErrorCode; readonly detail: string; readonly ticket?: string }
  /** Watch only; the request stays open. */
  | WatchAnswer;

export type WatchAnswer = {
  readonly kind: 'watch';
  readonly events: readonly WatchEvent[];
  /** Resume after these events from any node of the region. */
  readonly cursor: string;
  /** The cursor was too old (or ''): these events are the current state; keys not among them are gone. `last`: the state ends here. */
  readonly reset?: 'more' | 'last';
};

export interface WatchEvent {
  readonly key: string;
  /** null: deleted, or `view` has the value. */
  readonly value: Uint8Array | null;
  /** Every type but the register. */
  readonly view?: ValueView;
  readonly version: string;
}

export interface ListEntry {
  readonly key: string;
  /** null with `keysOnly`, or `view` has the value. */
  readonly value: Uint8Array | null;
  /** Every type but the register; absent with `keysOnly`. */
  readonly view?: ValueView;
  readonly version: string;
}

export interface ConflictEntry {
  /** Names the record in its region: `PARTITION:NUMBER`. */
  readonly id: string;
  readonly key: string;
  readonly reason: ConflictReason;
  /** What lost, as a value of its type; null: a delete. */
  readonly loser: ValueView | null;
  readonly loserVersion: string;
  /** Region where the loser was written; null: not known (any more). */
  readonly loserRegion: RegionId | null;
  /** What stands at the key instead; null: a delete, or nothing. */
  readonly winner: ValueView | null;
  readonly winnerVersion: string;
  readonly winnerRegion: RegionId | null;
  /** Milliseconds since 1970 on the leader's clock. */
  readonly timeMs: number;
}

/**
 * `superseded`: a later write was there already. `overwrote`: a write that had not seen it won. `otherType`: the key is
 * visible as another type. `siblingLimit`: a multi-value register was full. `documentDeleted`: a change met a deleted
 * document. `rejected`: a quorum-less write that could not take effect.
 */
export type ConflictReason = 'superseded' | 'overwrote' | 'otherType' | 'siblingLimit' | 'documentDeleted' | 'rejected';

/** A region as one node's leader of partition 0 sees it. */
export interface RegionStatus {
  readonly region: RegionId;
  readonly state: 'self' | 'up' | 'down' | 'evicted';
  readonly nodes: readonly {
    readonly node: NodeId;
    readonly clientUrl: string;
    readonly peerUrl: string;
    readonly adminUrl: string;
  }[];
  readonly partitions: readonly {
    readonly partition: number;
    /** Entries of that region's log that exist, as far as is known, and that this region has applied. */
    readonly head: number;
    readonly applied: number;
    /** For how long something of it has been known and not applied. */
    readonly lagMs: number;
    /** Entries of this region's log that the other one has not applied, as far as it has told. */
    readonly unacknowledged: number;
  }[];
  /** The other region's clock against this one's, milliseconds; null: not measured. */
  readonly clockOffsetMs: number | null;
}

export interface NodeStatus {
  readonly node: NodeId;
  readonly partitions: readonly {
    readonly partition: number;
    readonly role: string;
    readonly term: number;
    readonly leader: NodeId | null;
    readonly commit: number;
    readonly applied: number;
    readonly firstIndex: number;
    readonly lastIndex: number;
    readonly pending: number;
    readonly voters: readonly NodeId[];
    readonly learners: readonly NodeId[];
    readonly quorum: boolean;
  }[];
  readonly storageFull: boolean;
  readonly peers: readonly NodeId[];
}
