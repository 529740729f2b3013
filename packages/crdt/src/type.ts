import type { ByteReader, ByteWriter, ReplicaId } from '@skerry/base';
import type { CausalContext } from './context.ts';
import type { Dot } from './dot.ts';
import type { ValueLimits } from './limits.ts';
import type { Stamp } from './stamp.ts';

/** Why a merge discarded something. */
export type DiscardReason =
  /** A register write with a later stamp won, and its writer had not seen the loser. */
  | 'laterStamp'
  /** The key is visible as another type. */
  | 'otherType'
  /** A multi-value register was at its limit of siblings. */
  | 'siblingLimit'
  /** A document was deleted while this change to it was on its way. */
  | 'documentDeleted';

/** What a merge took from sight, for the conflict ledger: enough to list, explain and restore it. */
export interface Loss<State> {
  readonly reason: DiscardReason;
  /** The loser in state form; `{ parts: [loser] }` is a value again. A register of null is a delete that lost. */
  readonly loser: State;
  readonly stamp: Stamp;
  /** Stamp of what is visible instead. */
  readonly winnerStamp: Stamp;
}

/** Increments of a counter that are summed up: all of a replica's generation up to a sequence. */
export interface IncrementSum {
  readonly replica: ReplicaId;
  readonly generation: number;
  readonly upTo: number;
}

/** The effects that a write takes away or takes the place of. Which dots a sum is made of is not known any more. */
export interface Taken {
  readonly dots: readonly Dot[];
  readonly sums?: readonly IncrementSum[];
}

/**
 * A dot that takes no effect of its own, because its write is a second copy of another one: a client's retry that a second
 * node accepted. Whoever observed `from` observed the write that is known as `to`.
 */
export interface DotAlias {
  readonly from: Dot;
  readonly to: Dot;
  /** What the write adds, if it is a counter's increment. */
  readonly amount: bigint;
  /** Of an increment: the generations that both are known in; null: `to` is forgotten. 0 for any other write. */
  readonly generations: { readonly from: number; readonly to: number | null };
}

/** Tells what dots are known as. */
export interface Renaming {
  dot(dot: Dot): Dot;
  /** In order and each once, as both copies may have been observed. */
  dots(dots: readonly Dot[]): readonly Dot[];
  of(replica: ReplicaId): Iterable<DotAlias>;
}

/** Who writes, and under which name. */
export interface Writer {
  readonly dot: Dot;
  readonly limits: ValueLimits;
  /** Of a write that the region makes as a whole, through its log: `dot` names that. */
  readonly home?: Home;
}

export interface Home {
  readonly region: string;
  /** The log has ended, or its region was evicted: nothing more comes of it. */
  isGone(log: ReplicaId): boolean;
  /** The log is gone only because its region was evicted, and that region may rejoin. Absent: none does. */
  mayReturn?(log: ReplicaId): boolean;
}

/** What a replica knows of a part that arrives: its own, and every dot that it has applied, of any key. */
export interface Receiver<State> {
  readonly state: State | null;
  readonly applied: CausalContext;
}

/** The other side of a join. `takes`: the part comes to it; else its own state is given to the part's replica. */
export interface Joining<State> extends Receiver<State> {
  readonly takes: boolean;
}

/**
 * All that the store has to know of one type of value: one file in `types/` describes it, and one line in `types/registry.ts`
 * makes it known. Values, writes and what deletes saw are immutable, and carry the name of their type as `type`.
 *
 * `State`: what a replica keeps. `Write`: what is replicated. `Request`: what a user asks for. `Deleted`: what a delete saw.
 * `View`: what a user is shown.
 */
export interface TypeDescription<State, Write, Request, Deleted, View> {
  readonly type: string;

  /** Associative, commutative and idempotent. Adds what it took from sight to `losses`. */
  merge(a: State, b: State, losses: Loss<State>[]): State;
  /** True if the part is there for users, be it empty; false if it is what a delete left behind. */
  isLiving(state: State): boolean;
  /** How many writes it is made of, about. */
  weight(state: State): number;
  /** See `compactValue`. */
  compact(state: State, seen: CausalContext): State;
  /** Mixes in what the state says, by the names of its writes: equal however far it was compacted. */
  digest(state: State): void;
  /** Dots of the writes that it is made of. */
  dots(state: State): readonly Dot[];
  /** What is left of a part of another replica where `seen` has been applied and `own` is what is here. */
  withoutSeen(state: State, own: State | null, seen: CausalContext): State;
  /** The same in a join, where the other side may have forgotten deletes that this part never heard of. Absent: {@link withoutSeen}. */
  withoutForgotten?(state: State, other: Joining<State>, losses: Loss<State>[]): State;
  /** See `isOrphan`. Absent: no write builds on another one. */
  isOrphan?(write: Write, receiver: Receiver<State>): boolean;
  /** True if the state tells by itself what became of that write. */
  knows(state: State, write: Dot): boolean;
  /** True if `seen` has all writes that the state comes of. */
  isSeen(state: State, seen: CausalContext): boolean;
  encode(w: ByteWriter, state: State): void;
  decode(r: ByteReader): State;

  /** The write for `request` by somebody who sees `state`; null: there is nothing to do. Throws LimitError, RangeError. */
  prepare(state: State | null, request: Request, writer: Writer): Write | null;
  /** True if the request is answered with what is there instead. Absent: none is. */
  refuses?(state: State | null, request: Request, writer: Writer): boolean;
  /** What a region does by itself when another one has written. Only a region as a whole writes such a type. */
  readonly reaction?: Request;
  /** The smallest state that holds the write's effect. */
  delta(write: Write, dot: Dot, stamp: Stamp): State;
  takes(write: Write): Taken;
  /**
   * What is left to do of a write that was taken away before it came: a delete of what it took away itself, since whoever took it
   * away names it alone. null: nothing. 'all': the write does nothing else.
   */
  left(write: Write, dot: Dot): Deleted | 'all' | null;
  /** Of a write that only takes away: the delete that does the same, and makes no key. Absent: all writes make one. */
  asDelete?(write: Write): Deleted | null;
  rename(write: Write, names: Renaming): Write;
  /** With copies of the bytes that stay in the state. Absent: none do. */
  withOwnBytes?(write: Write): Write;
  /** The write as it is promoted where `state` is committed, which its writer may have seen more than. */
  confirm?(write: Write, state: State | null, replica: ReplicaId): Write;
  /** What is left of a delta where other dots have been applied: some of it may have been deleted and forgotten. */
  arriving?(delta: State, receiver: Receiver<State>, losses: Loss<State>[]): State;
  /** What the write took from sight on the way from `before` to `after`, beside what the merge did. */
  losses?(write: Write, before: State, after: State): readonly Loss<State>[];
  /** Of types whose writes stay until one that observed them takes their place: see `copyWasReplaced` and `observing`. */
  readonly copies?: {
    wasReplaced(state: State, copy: Dot, first: Dot): boolean;
    observing(write: Write, first: Dot): Write;
  };
  encodeWrite(w: ByteWriter, write: Write): void;
  decodeWrite(r: ByteReader): Write;

  /** What a delete of `state` has to name; null: it is deleted. */
  observe(state: State): Deleted | null;
  /** The delta of that delete. */
  deletion(deleted: Deleted, dot: Dot, stamp: Stamp): State;
  takenBy(deleted: Deleted): Taken;
  renameDeleted(deleted: Deleted, names: Renaming): Deleted;
  encodeDeleted(w: ByteWriter, deleted: Deleted): void;
  decodeDeleted(r: ByteReader): Deleted;

  /** Codes of its requests in commands, each once among all types; append only. */
  readonly requestCodes: readonly number[];
  /** Begins with one of the codes. */
  encodeRequest(w: ByteWriter, request: Request): void;
  decodeRequest(r: ByteReader, code: number): Request;

  /** Of a living part. */
  view(state: State): View;
}
