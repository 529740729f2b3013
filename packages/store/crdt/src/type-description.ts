import type { ByteReader, ByteWriter, ReplicaId } from '@skerry/base';
import type { CausalContext } from './context.ts';
import type { Dot } from './dot.ts';
import type { ValueLimits } from './limits.ts';
import type { Stamp } from './stamp.ts';

/** Why a merge discarded something. */
export type DiscardReason =
  /** A write of a register or of a map's field with a later timestamp won, and its writer had not seen the loser. */
  | 'laterStamp'
  /** The key is visible as another type. */
  | 'otherType'
  /** A multi-value register was at its limit of siblings. */
  | 'siblingLimit'
  /** The document was deleted concurrently with this change. */
  | 'documentDeleted';

/** A value that a merge discarded, with enough detail for the conflict ledger to list, explain and restore it. */
export interface Loss<State> {
  readonly reason: DiscardReason;
  /**
   * The state that lost; `{ parts: [loser] }` is a valid `Value`. A register with a null value is a delete that lost.
   */
  readonly loser: State;
  readonly stamp: Stamp;
  /** The timestamp of the value that is visible instead. */
  readonly winnerStamp: Stamp;
  /** Present if the conflict concerns one field of a map. `loser` and `winner` then hold only that field. */
  readonly field?: { readonly name: string; readonly winner: State };
}

/** A folded prefix of counter increments: all increments of one generation of a replica, up to the sequence `upTo`. */
export interface IncrementSum {
  readonly replica: ReplicaId;
  readonly generation: number;
  readonly upTo: number;
}

/**
 * The writes that another write removes or replaces. `sums` has folded counter increments, whose individual dots are
 * unknown.
 */
export interface RemovedWrites {
  readonly dots: readonly Dot[];
  readonly sums?: readonly IncrementSum[];
}

/**
 * Maps a duplicate write to its original. A duplicate arises when a client retries a write and a second node accepts it
 * under a new dot. The duplicate `from` has no effect itself, and an operation that observed it counts as having
 * observed the original `to`.
 */
export interface DotAlias {
  readonly from: Dot;
  readonly to: Dot;
  /** The amount that the write adds, if it is a counter increment. */
  readonly amount: bigint;
  /**
   * For an increment, the generations of both dots; `to` is null if the original was reset and collected. Both are 0
   * for other writes.
   */
  readonly generations: { readonly from: number; readonly to: number | null };
}

/** Replaces the dots of duplicate writes with the dots of their originals. */
export interface DotRenamer {
  dot(dot: Dot): Dot;
  /** The result is sorted and deduplicated, because both the duplicate and the original may have been observed. */
  dots(dots: readonly Dot[]): readonly Dot[];
  of(replica: ReplicaId): Iterable<DotAlias>;
}

/** The identity and limits with which a write is prepared. */
export interface Writer extends StepContext {
  readonly dot: Dot;
  readonly limits: ValueLimits;
  /** Present for a consistent write, whose `dot.replica` is then the writer ID of the region's log. */
  readonly home?: WriterRegion;
}

/** What a write must know if it is a step of a transaction. */
export interface StepContext {
  /** A later step takes from the bounded counter, so this write gives nothing to other regions. */
  readonly holdsShare?: boolean;
  /** The transaction has committed, so neither a limit nor the key's type refuses the write. */
  readonly isDecided?: boolean;
}

/** The region that makes a consistent write, and its view of the other regions' logs. */
export interface WriterRegion {
  readonly region: string;
  /** True for the writer IDs that the region has used before its current one, and whose accounts it continues. Defaults to false. */
  isOwn?(writer: ReplicaId): boolean;
  /** True while the region's accounts may be outdated, so that it neither takes nor gives. Defaults to false. */
  withholdsShares?(): boolean;
  /** True if no more writes are expected from the log, because it has ended or its region was evicted. */
  isGone(log: ReplicaId): boolean;
  /** True if the log is gone only because its region was evicted, so that the region may rejoin. Defaults to false. */
  mayReturn?(log: ReplicaId): boolean;
  /** True if every request for a share is written, even if it equals the previous one. Defaults to false, as before cluster version 0.7. */
  repeatsDemand?(): boolean;
}

/** The replica that receives a part: its own state of that part, and all dots that it has applied, of any key. */
export interface Receiver<State> {
  readonly state: State | null;
  readonly applied: CausalContext;
}

/**
 * The other side of a join. `isReceiver` is true if that side receives the part, and false if the part's replica receives
 * that side's state.
 */
export interface JoinPeer<State> extends Receiver<State> {
  readonly isReceiver: boolean;
}

/**
 * The implementation of one value type. Each type has a file in `types/` and an entry in `types/registry.ts`. States,
 * writes and deletes are immutable, and carry their type's name in `type`. A {@link Dot} identifies each write.
 * - `State`: the data that a replica stores.
 * - `Write`: the replicated operation.
 * - `Request`: a user's request.
 * - `Deleted`: the writes that a delete observed.
 * - `View`: the value that users read.
 */
export interface TypeDescription<State, Write, Request, Deleted, View> {
  readonly type: string;

  /** Associative, commutative and idempotent. Adds the values that it discards to `losses`. */
  merge(a: State, b: State, losses: Loss<State>[]): State;
  /** True if the part exists for users, even if it is empty; false if it is a tombstone. */
  isLiving(state: State): boolean;
  /** The approximate number of writes in the state. */
  weight(state: State): number;
  /** See `compactValue`. */
  compact(state: State, seen: CausalContext): State;
  /**
   * Mixes the state into the digest in progress. It uses the writes' identities, so compaction does not change the
   * result.
   */
  digest(state: State): void;
  /** The dots of the writes in the state. */
  dots(state: State): readonly Dot[];
  /** The dots with which the content began that has not been deleted. They must not depend on compaction. The default is `dots`. */
  contentDots?(state: State): readonly Dot[];
  /**
   * Returns another replica's `state` without the writes that the local replica has applied (`seen`) and no longer has
   * in `own`.
   */
  withoutSeen(state: State, own: State | null, seen: CausalContext): State;
  /**
   * Like {@link withoutSeen}, which is the default, but for a join. The other side may have collected deletes that
   * `state` never saw.
   */
  withoutCollected?(state: State, other: JoinPeer<State>, losses: Loss<State>[]): State;
  /** See `isOrphan` in `join.ts`. Omit it if no write depends on another. */
  isOrphan?(write: Write, receiver: Receiver<State>): boolean;
  /** True if the state itself records the outcome of `write`. */
  knows(state: State, write: Dot): boolean;
  /** True if `seen` has all writes that contributed to the state. */
  isSeen(state: State, seen: CausalContext): boolean;
  encode(w: ByteWriter, state: State): void;
  decode(r: ByteReader): State;

  /**
   * Turns `request` into a write, for a writer that sees `state`. Returns null if there is nothing to do.
   * @throws LimitError, RangeError
   */
  prepare(state: State | null, request: Request, writer: Writer): Write | null;
  /** True if the request must be refused and return the current value. Defaults to false. */
  refuses?(state: State | null, request: Request, writer: Writer): boolean;
  /**
   * The request that a region runs automatically after another region's write. Such a type allows only consistent
   * writes.
   */
  readonly reaction?: Request;
  /** The smallest state that holds the write's effect. */
  delta(write: Write, dot: Dot, stamp: Stamp): State;
  /** The writes that `write` removes or replaces. */
  removes(write: Write): RemovedWrites;
  /**
   * The remaining effect of a write that was removed before it arrived: a delete of the writes that it replaced,
   * because its remover lists only this write. Returns null if no effect remains, and `'all'` if the write only removes
   * and so applies unchanged.
   */
  residual(write: Write, dot: Dot): Deleted | 'all' | null;
  /**
   * For a write that only removes, the equivalent delete, which does not create the key. Omit it if every write creates
   * the key.
   */
  asDelete?(write: Write): Deleted | null;
  /** Replaces the dots of duplicates that the write observed with those of their originals. */
  rename(write: Write, renamer: DotRenamer): Write;
  /** Returns the write with copies of the bytes that the state retains. Omit it if the state retains none. */
  withOwnBytes?(write: Write): Write;
  /**
   * Adjusts a pending (quorum-less) write that is being committed on top of `state`. Its writer may have seen writes
   * that `state` lacks.
   */
  adjustForPromotion?(write: Write, state: State | null, replica: ReplicaId): Write;
  /** Removes from an incoming delta whatever the receiver has already applied, deleted and collected. */
  withoutDeleted?(delta: State, receiver: Receiver<State>, losses: Loss<State>[]): State;
  /** The values that the write discarded between `before` and `after`, in addition to those that `merge` reports. */
  losses?(write: Write, before: State, after: State): readonly Loss<State>[];
  /**
   * Handles duplicates of retried writes, for observed-remove types. See `duplicateWasReplaced` and `alsoReplacing` in
   * `operation.ts`.
   */
  readonly copies?: {
    wasReplaced(state: State, copy: Dot, first: Dot): boolean;
    observing(write: Write, first: Dot, duplicate: { readonly state: State; readonly copy: Dot }): Write;
  };
  /** See `deleteOfOriginal` in `operation.ts`. Types with `copies` do not need it. */
  deleteOriginal?(state: State, duplicate: Write, dots: Pick<DotAlias, 'from' | 'to'>): Deleted | null;
  encodeWrite(w: ByteWriter, write: Write): void;
  decodeWrite(r: ByteReader): Write;

  /** The writes that a delete of `state` must list; null if it is deleted already. */
  observe(state: State): Deleted | null;
  /** The delta of a delete. */
  deletion(deleted: Deleted, dot: Dot, stamp: Stamp): State;
  /** The writes that the delete removes. */
  removedByDelete(deleted: Deleted): RemovedWrites;
  renameDeleted(deleted: Deleted, renamer: DotRenamer): Deleted;
  encodeDeleted(w: ByteWriter, deleted: Deleted): void;
  decodeDeleted(r: ByteReader): Deleted;

  /** The codes of the type's requests in Raft commands. They are unique across all types, and append only. */
  readonly requestCodes: readonly number[];
  /** The encoding begins with one of `requestCodes`. */
  encodeRequest(w: ByteWriter, request: Request): void;
  decodeRequest(r: ByteReader, code: number): Request;

  /** The value that users read. `state` must be live. */
  view(state: State): View;
}
