import type { RegionId, ReplicaId } from '@skerry/base';
import type { VersionCondition, Compare } from '@skerry/api';
import { decodeOperation, encodeOperation, type Dot, type Operation, type Stamp } from '@skerry/crdt';
import { noteLayout, type Note } from '../history/note.ts';
import {
  bytes,
  count,
  dot,
  list,
  marked,
  oneOf,
  optional,
  record,
  region,
  replica,
  stamp,
  text,
  uint48,
  union,
  type Field,
} from '../encoding/record.ts';
import { flag, tagged } from '../encoding/tagged.ts';
import { resultLayout, type CommandResult } from '../result.ts';
import { compareLayout } from '../transactions/txn-layout.ts';

/* What regions write to their logs to decide global calls (docs/internals/global-calls.md). */

/** A random ID in the voter set. It is also the writer in the dots of the calls that are decided under it. */
export type Era = ReplicaId;

export interface Ballot {
  readonly round: number;
  /** Drawn at random by one Raft leader, so that no other leader, and no restored copy of its region, uses this ballot. */
  readonly id: ReplicaId;
  readonly region: RegionId;
}

/** Orders proposals: by their ballot, and then by the sequence number of their first dot. */
export interface Rank {
  readonly ballot: Ballot;
  readonly first: number;
}

/** A batch of calls for the sequence numbers `first` to `last`. */
export interface Proposal extends Rank {
  readonly last: number;
}

/** Names the state of a key in one region, so that another region can tell whether it has that state or a later one. */
export interface KeyState {
  readonly version: Stamp;
  /** A write of that state. A region that has applied it, and has no record of the key, has collected a later delete. */
  readonly dot: Dot | null;
}

/** The fields of an outcome that need cluster version 0.9. */
export interface OutcomeFields {
  /** The state that a refusal found. */
  readonly shows?: KeyState;
  /** The refusal omits its value, which is large. The responding node reads it from its own state. */
  readonly omitsValue?: true;
  /** The write was a transaction, which reports a refusal as its `else` branch. */
  readonly isTxn?: true;
}

export interface Outcome {
  /** Identifies the write among those of its key. */
  readonly name: string;
  /** The outcome is kept until the horizon reaches this time. */
  readonly timeMs: number;
  /** How far that time was ahead of a majority's clocks when the call was evaluated. */
  readonly postdatedMs: number;
  /** The fingerprint of the request, if it had an idempotency key. */
  readonly fingerprint: string | null;
  readonly result: CommandResult;
  readonly added?: OutcomeFields | undefined;
}

/** An outcome with the call that it belongs to, as it is stored and sent by anti-entropy. */
export interface DecidedOutcome extends Outcome {
  readonly key: string;
  readonly dot: Dot;
}

export interface EvaluatedCall {
  readonly key: string;
  /** Null if the call writes nothing. */
  readonly op: Operation | null;
  readonly note: Note | null;
  /** The caller's region, for the history. Null if the call has no write of its own. */
  readonly region: RegionId | null;
  /** Null for a deletion that has no caller, and for the first of a lock's two writes. */
  readonly outcome: Outcome | null;
}

export interface RequestId {
  readonly name: string;
  /** The time in the write's ID. */
  readonly timeMs: number;
  /** Present for a write with an idempotency key, whose earlier attempts had earlier times. */
  readonly idempotency: { readonly fingerprint: string; readonly keepMs: number; readonly arrivedMs: number } | null;
}

/** The fields of a request that need cluster version 0.9. */
export interface RequestFields {
  /** The write's timestamp, unless it replaces a later version. The requesting region's log assigns it, above any given one. */
  readonly stamp?: Stamp;
  /** The key in the requesting region, which a holder must have before it evaluates the request. That region's log assigns it. */
  readonly base?: KeyState;
  /** The conditions of a transaction. */
  readonly compares?: readonly Compare[];
  /** Makes a swap the step of a lock. */
  readonly lockTtlMs?: number;
}

export interface WriteRequest {
  readonly kind: 'write';
  readonly key: string;
  readonly id: RequestId;
  readonly region: RegionId;
  /** The clock of the node that logged the request. */
  readonly timeMs: number;
  /** Null deletes the key. */
  readonly value: Uint8Array | null;
  readonly expiresAtMs: number | null;
  /** The new value gets the deadline of the one that it replaces. It needs cluster version 0.9. */
  readonly keepsDeadline?: true;
  /** The value that a swap expects. */
  readonly expected: { readonly value: Uint8Array | null } | null;
  readonly precondition: VersionCondition | null;
  readonly note: Note | null;
  readonly added?: RequestFields | undefined;
}

export type GlobalRequest =
  | WriteRequest
  /** Asks for the outcome `notApplied`. */
  | { readonly kind: 'fence'; readonly key: string; readonly id: RequestId }
  /** Asks for the deletion of a globally written value that has expired by `timeMs`. */
  | { readonly kind: 'expire'; readonly key: string; readonly timeMs: number }
  /** Asks for the deletion of a lock, unless its record has been written after `renewal`. */
  | { readonly kind: 'endLock'; readonly key: string; readonly renewal: Stamp };

/** The times only rise. */
export interface Horizon {
  /** Outcomes up to this time are dropped, so no ID up to this time is evaluated. */
  readonly outcomesMs: number;
  /** A write with an idempotency key that arrived up to this time may have had an earlier attempt whose outcome was dropped since. */
  readonly arrivalsMs: number;
  /** Replaces `outcomesMs` for the writes without an idempotency key, if it is later. It needs cluster version 0.9. */
  readonly plainMs?: number | undefined;
}

export type GlobalMessage =
  /** An empty list tells the leaders that a call waits for the open proposal. */
  | { readonly kind: 'requests'; readonly requests: readonly GlobalRequest[] }
  | { readonly kind: 'promise'; readonly era: Era; readonly ballot: Ballot }
  | {
      readonly kind: 'proposal';
      readonly era: Era;
      readonly proposal: Proposal;
      readonly calls: readonly EvaluatedCall[];
    }
  /** The entry's effect, if it has one, is the call's write. */
  | ({ readonly kind: 'commit'; readonly dot: Dot } & Pick<EvaluatedCall, 'key' | 'region' | 'outcome'>)
  | { readonly kind: 'horizon'; readonly horizon: Horizon };

export function compareBallots(a: Ballot | null, b: Ballot | null): number {
  return (a?.round ?? 0) - (b?.round ?? 0) || (a?.id ?? 0) - (b?.id ?? 0);
}

export function compareRanks(a: Rank | null, b: Rank | null): number {
  return compareBallots(a?.ballot ?? null, b?.ballot ?? null) || (a?.first ?? 0) - (b?.first ?? 0);
}

export const ballotLayout: Field<Ballot> = record<Ballot>({ round: count, id: replica, region });
export const proposalLayout: Field<Proposal> = record<Proposal>({ ballot: ballotLayout, first: count, last: count });
/** No time before the year 10,000 begins with this marker. */
const plainMs = marked(0xfe, uint48);
export const horizonLayout: Field<Horizon> = record<Horizon>({ plainMs, outcomesMs: uint48, arrivalsMs: uint48 });

const keyState = record<KeyState>({ version: stamp, dot: optional(dot) });

const outcomeFields = {
  name: text,
  timeMs: uint48,
  postdatedMs: count,
  added: marked(0x40, tagged<OutcomeFields>({ shows: [1, keyState], omitsValue: [2, flag], isTxn: [3, flag] })),
  fingerprint: optional(text),
  result: resultLayout,
};
const outcome = optional(record<Outcome>(outcomeFields));
export const decidedOutcomeLayout: Field<DecidedOutcome> = record<DecidedOutcome>({ key: text, dot, ...outcomeFields });

export const callsLayout: Field<readonly EvaluatedCall[]> = list(
  record<EvaluatedCall>({
    key: text,
    op: optional({ write: encodeOperation, read: decodeOperation }),
    note: optional(noteLayout),
    region: optional(region),
    outcome,
  }),
);

const id = record<RequestId>({
  name: text,
  timeMs: uint48,
  idempotency: optional(record({ fingerprint: text, keepMs: count, arrivedMs: uint48 })),
});

const requestFields = tagged<RequestFields>({
  stamp: [1, stamp],
  base: [2, keyState],
  compares: [3, list(compareLayout)],
  lockTtlMs: [4, count],
});

export const requestLayout: Field<GlobalRequest> = union<GlobalRequest>('kind of global request', {
  write: [
    0,
    {
      key: text,
      id,
      region,
      timeMs: uint48,
      value: optional(bytes),
      expiresAtMs: optional(uint48),
      keepsDeadline: marked(0x40, flag),
      added: marked(0x41, requestFields),
      expected: optional(record({ value: optional(bytes) })),
      precondition: optional(
        record<VersionCondition>({ relation: oneOf('relation', ['<', '=', '>']), version: optional(text) }),
      ),
      note: optional(noteLayout),
    },
  ],
  fence: [1, { key: text, id }],
  expire: [2, { key: text, timeMs: uint48 }],
  endLock: [3, { key: text, renewal: stamp }],
});

export const globalMessageLayout: Field<GlobalMessage> = union<GlobalMessage>('kind of global message', {
  requests: [0, { requests: list(requestLayout) }],
  promise: [1, { era: replica, ballot: ballotLayout }],
  proposal: [2, { era: replica, proposal: proposalLayout, calls: callsLayout }],
  commit: [3, { key: text, dot, region: optional(region), outcome }],
  horizon: [4, { horizon: horizonLayout }],
});
