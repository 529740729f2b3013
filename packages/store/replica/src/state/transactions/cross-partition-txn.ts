import { clientId, hashText, partitionId, type PartitionId } from '@skerry/base';
import { isReadStep, type Compare } from '@skerry/api';
import type { Dot, Stamp } from '@skerry/crdt';
import { hex } from '../../store/keys.ts';
import { commandId, type CommandId } from '../retries/command-id.ts';
import { lockOfLease, type LockSet } from './locks.ts';
import {
  bool,
  count,
  dot,
  list,
  oneOf,
  optional,
  record,
  stamp,
  marked,
  text,
  uint48,
  type Field,
  type Fields,
} from '../encoding/record.ts';
import { errorCodes, txnResultLayout, type CommandErrorCode, type TxnResult } from '../result.ts';
import { compareLayout, crossPartitionOperationLayout, type CrossPartitionOperation } from './txn-layout.ts';
import { stampOfStep, stepEffects, type StepEffect } from './step-effects.ts';
import type { TxnWriteSet, TxnWrite } from '../regions/write-set.ts';

/**
 * A transaction with keys in several partitions. Each participant prepares its part in its own Raft log, in ascending
 * order of partition numbers. Then `home`, the partition of the first key, decides. Clients number, fence and resolve
 * the transaction there like any other write.
 */
export interface CrossPartitionTxn {
  readonly id: CommandId;
  readonly home: PartitionId;
  /** Distinguishes the attempts of one transaction, which restarts if a split moves its keys, or if one expires meanwhile. See {@link planOf}. */
  readonly plan: number;
  readonly compares: readonly Compare[];
  readonly then: readonly CrossPartitionOperation[];
  readonly otherwise: readonly CrossPartitionOperation[];
  /** The partition of each item of `compares`, `then` and `otherwise`, concatenated in that order. */
  readonly places: readonly PartitionId[];
  /**
   * The limit on the size of the values that a branch reads. It is the receiving node's setting, carried here so that
   * all replicas use the same one.
   */
  readonly readBytesMax: number;
}

/** Identifies an attempt permanently. It includes `home`, because clients number their writes per partition. */
export type TxnAttemptName = Pick<CrossPartitionTxn, 'id' | 'home' | 'plan'>;

/**
 * A participant's vote, after which it holds its locks until the decision. `holds` is true if the participant's
 * comparisons succeeded.
 */
export interface Vote {
  readonly partition: PartitionId;
  /** The marker of the participant's deletes. It equals the marker of `draft`, if that has one. */
  readonly deleteMarker?: Dot | undefined;
  /** Present if the participant has tried its steps as a `Draft`. */
  readonly draft?: DraftVote | undefined;
  /** Present if the participant read values that have a deadline. */
  readonly validity?: Validity | undefined;
  readonly holds: boolean;
  readonly then: BranchVote;
  readonly otherwise: BranchVote;
  /** The timestamp that is reserved for the participant's writes. */
  readonly stamp: Stamp;
}

export interface DraftVote {
  /** The time that decided which values had expired. */
  readonly timeMs: number;
  /** The keys whose share does not cover the takes of `then`. */
  readonly short: readonly string[];
  /** Null unless some step merges. See `markers.ts`. */
  readonly marker: Dot | null;
  /** The effect of each step of the branch in this partition. */
  readonly then: readonly StepEffect[];
  readonly otherwise: readonly StepEffect[];
}

/** The times, from `fromMs` to below `untilMs`, at which a participant would have found the same values expired. */
export interface Validity {
  readonly fromMs: number;
  readonly untilMs: number;
}

export interface BranchVote {
  /**
   * The reason why the branch cannot be applied, or null. `MOVED` means that a split has moved some of its keys to
   * another partition.
   */
  readonly refusal: CommandErrorCode | 'MOVED' | null;
  /** Describes the refusal of a `Draft`. */
  readonly detail?: string | undefined;
  /** The results of the branch's operations in this partition, in order. */
  readonly results: readonly TxnResult[];
}

/**
 * The branch to apply. `neither` means that the transaction was refused or aborted. `short` means `otherwise`, because a share did
 * not cover the takes although the comparisons succeeded.
 */
export const endings = ['then', 'otherwise', 'neither', 'short'] as const;
export type Ending = (typeof endings)[number];

export function branchOf(end: Exclude<Ending, 'neither'>): 'then' | 'otherwise' {
  return end === 'then' ? 'then' : 'otherwise';
}

export const partition: Field<PartitionId> = {
  write: (w, value) => w.varint(value),
  read: (r) => partitionId(r.varint()),
};
export const ending: Field<Ending> = oneOf('ending', endings);

const branchVote: Field<BranchVote> = record<BranchVote>({
  detail: marked(2, text),
  refusal: optional(oneOf('error code', [...errorCodes, 'MOVED'] as const)),
  results: list(txnResultLayout),
});
const effects = list(oneOf('effect', stepEffects));
const voteLayout: Field<Vote> = record<Vote>({
  partition,
  deleteMarker: marked(4, dot),
  draft: marked(
    3,
    record<DraftVote>({ timeMs: uint48, short: list(text), marker: optional(dot), then: effects, otherwise: effects }),
  ),
  validity: marked(2, record<Validity>({ fromMs: uint48, untilMs: uint48 })),
  holds: bool,
  then: branchVote,
  otherwise: branchVote,
  stamp,
});

/**
 * `home` and `plan` are encoded as one number, `home + plan * planUnit`, which equals `home` if no partition has split.
 */
const planUnit = 65_536;

export const nameLayout: Field<TxnAttemptName> = {
  write(w, { id, home, plan }) {
    commandId.write(w, id);
    w.varint(home + plan * planUnit);
  },
  read(r) {
    const id = commandId.read(r);
    const packed = r.varint();
    return { id, home: partitionId(packed % planUnit), plan: Math.floor(packed / planUnit) };
  },
};

/** A hash of the keys' partitions, or 0 if all of them are initial partitions. */
export function planOf(places: readonly PartitionId[], roots: number): number {
  return places.every((place) => place < roots) ? 0 : 1 + hashText(places.join());
}

/** The message that travels from one participant to the next and collects their votes. */
export interface Preparation {
  readonly txn: CrossPartitionTxn;
  readonly votes: readonly Vote[];
}

const bodyLayout = record<Omit<CrossPartitionTxn, keyof TxnAttemptName>>({
  compares: list(compareLayout),
  then: list(crossPartitionOperationLayout),
  otherwise: list(crossPartitionOperationLayout),
  places: list(partition),
  readBytesMax: count,
});

export const preparationFields: Fields<Preparation> = {
  txn: {
    write(w, txn) {
      nameLayout.write(w, txn);
      bodyLayout.write(w, txn);
    },
    read: (r) => Object.assign(nameLayout.read(r), bodyLayout.read(r)),
  },
  votes: list(voteLayout),
};

/** The partitions in which the transaction has keys, in the order in which they prepare. */
export function participantsOf({ places }: Pick<CrossPartitionTxn, 'places'>): PartitionId[] {
  return [...new Set(places)].sort((a, b) => a - b);
}

/** The comparisons and operations of the transaction that belong to partition `at`. */
export function partOf(
  { compares, then, otherwise, places }: CrossPartitionTxn,
  at: PartitionId,
): Pick<CrossPartitionTxn, 'compares' | 'then' | 'otherwise'> {
  const isLocal = (index: number): boolean => places[index] === at;
  return {
    compares: compares.filter((_, i) => isLocal(i)),
    then: then.filter((_, i) => isLocal(compares.length + i)),
    otherwise: otherwise.filter((_, i) => isLocal(compares.length + then.length + i)),
  };
}

/**
 * The locks for one partition's part: its keys, and a read lock on each lease that it attaches keys to, so that the
 * lease cannot end first.
 */
export function locksOfTxn(part: Pick<CrossPartitionTxn, 'compares' | 'then' | 'otherwise'>): LockSet {
  const operations = [...part.then, ...part.otherwise];
  const writes = new Set(operations.flatMap((step) => (isReadStep(step) ? [] : [step.key])));
  const reads = new Set(
    [...part.compares, ...operations.filter(isReadStep)].map(({ key }) => key).filter((key) => !writes.has(key)),
  );
  for (const one of operations) if (one.kind === 'set' && one.lease !== undefined) reads.add(lockOfLease(one.lease));
  return { writes: [...writes], reads: [...reads] };
}

/** Assembles the results of a branch from all votes, in the order of its operations. */
export function resultsOf(
  { compares, then, otherwise, places }: CrossPartitionTxn,
  votes: readonly Vote[],
  branch: 'then' | 'otherwise',
): TxnResult[] {
  const first = compares.length + (branch === 'then' ? 0 : then.length);
  const length = branch === 'then' ? then.length : otherwise.length;
  const resultsByPartition = new Map(votes.map((vote) => [vote.partition, vote[branch].results.values()] as const));
  return places.slice(first, first + length).flatMap((place) => resultsByPartition.get(place)?.next().value ?? []);
}

/** The keys whose share does not cover the takes, in the order of their first steps. */
export function shortKeysOf({ txn, votes }: Preparation): string[] {
  const short = new Set(votes.flatMap(({ draft }) => draft?.short ?? []));
  return txn.then.map(({ key }) => key).filter((key) => short.delete(key));
}

/**
 * The write set that other regions must apply atomically, or undefined if the branch writes to at most one partition.
 */
export function writeSetOf(
  txn: CrossPartitionTxn,
  votes: readonly Vote[],
  branch: 'then' | 'otherwise',
): TxnWriteSet | undefined {
  const first = txn.compares.length + (branch === 'then' ? 0 : txn.then.length);
  const participants = new Map(votes.map((vote) => [vote.partition, { vote, stepCount: 0 }]));
  const writes: Map<string, TxnWrite> = new Map();
  const written: Set<PartitionId> = new Set();
  for (const [i, step] of txn[branch].entries()) {
    const participant = participants.get(txn.places[first + i] as PartitionId);
    if (participant === undefined) continue;
    const { key, kind } = step;
    const { partition: at, draft, deleteMarker, stamp: reserved } = participant.vote;
    const index = participant.stepCount++;
    const effect = draft?.[branch][index] ?? (kind === 'set' || kind === 'delete' ? 'replaces' : 'none');
    if (effect === 'none') continue;
    written.add(at);
    const marker = effect === 'merges' ? draft?.marker : kind === 'delete' ? deleteMarker : undefined;
    writes.set(key, {
      key,
      marker: marker ?? writes.get(key)?.marker,
      deleted: kind === 'delete',
      stamp: draft === undefined ? reserved : stampOfStep(reserved, index),
    });
  }
  return written.size < 2 ? undefined : { name: attemptKey(txn), writes: [...writes.values()] };
}

/** The keys that a branch writes, each with its partition. */
export type TxnWrites = readonly { readonly key: string; readonly partition: PartitionId }[];

export function writesOf(txn: CrossPartitionTxn, branch: 'then' | 'otherwise'): TxnWrites {
  const first = txn.compares.length + (branch === 'then' ? 0 : txn.then.length);
  return txn[branch].flatMap((step, i) =>
    isReadStep(step) ? [] : { key: step.key, partition: txn.places[first + i] as PartitionId },
  );
}

export function attemptKey({ id, home, plan }: TxnAttemptName): string {
  return `${hex(home + plan * planUnit, 4)}/${id.client}/${hex(id.sequence, 12)}`;
}

/**
 * The transaction's command ID in partition `at`. Outside the home partition the client uses the same sequence numbers
 * for other writes, so the ID there is {@link attemptId}.
 */
export function idAt(name: TxnAttemptName, at: PartitionId): CommandId {
  return at === name.home ? name.id : attemptId(name);
}

/**
 * The ID under which a partition records that the attempt has ended. Its derived client ID keeps the real client's
 * creation time, so that both retry records expire together.
 */
export function attemptId({ id, home, plan }: TxnAttemptName): CommandId {
  const own = hex(hashText(`${id.client} of ${home + plan * planUnit}`), 8);
  const { sequence, answeredBelow } = id;
  return { client: clientId(`${id.client.slice(0, -8)}${own}`), sequence, answeredBelow };
}
