import { clientId, hashText, partitionId, type PartitionId } from '@skerry/base';
import type { Compare } from '@skerry/api';
import type { Stamp } from '@skerry/crdt';
import { hex } from '../../store/keys.ts';
import { commandId, type CommandId } from '../command-id.ts';
import { lockOfLease, type Touch } from './locks.ts';
import { bool, count, list, oneOf, optional, record, stamp, type Field, type Fields } from '../record.ts';
import { errorCodes, txnResultLayout, type CommandErrorCode, type TxnResult } from '../result.ts';
import { compareLayout, spanningOperationLayout, type SpanningOperation } from './txn-layout.ts';
import type { Whole, Written } from '../regions/whole.ts';

/**
 * A transaction with keys of several partitions. Each of them prepares its part in its own log, in the rising order of their numbers;
 * then `home` decides, which is the partition of the first key: clients count, fence and resolve it there like any other write.
 */
export interface SpanningTxn {
  readonly id: CommandId;
  readonly home: PartitionId;
  /** A split may give its keys other places, and then it is begun anew: this tells the attempts apart. See {@link planOf}. */
  readonly plan: number;
  readonly compares: readonly Compare[];
  readonly then: readonly SpanningOperation[];
  readonly otherwise: readonly SpanningOperation[];
  /** The partition of each of them, one list after the other. */
  readonly places: readonly PartitionId[];
  /** Of the values that a branch reads. A limit of the node that was asked; in here, it is the same for all. */
  readonly readBytesMax: number;
}

/** What names one for ever: clients count their writes in each partition. */
export type SpanningName = Pick<SpanningTxn, 'id' | 'home' | 'plan'>;

/** What one partition says of its part, whose keys it holds from then on. */
export interface Vote {
  readonly partition: PartitionId;
  readonly holds: boolean;
  readonly then: BranchVote;
  readonly otherwise: BranchVote;
  /** What it writes will have this stamp. */
  readonly stamp: Stamp;
}

interface BranchVote {
  /** Why it could not be carried out; `MOVED`: a split has taken keys of it to another partition. */
  readonly refusal: CommandErrorCode | 'MOVED' | null;
  /** What its operations in this partition answer, in their order. */
  readonly results: readonly TxnResult[];
}

/** Which branch is carried out; of one that is refused or given up, neither. */
export const endings = ['then', 'otherwise', 'neither'] as const;
export type Ending = (typeof endings)[number];

export const partition: Field<PartitionId> = {
  write: (w, value) => w.varint(value),
  read: (r) => partitionId(r.varint()),
};
export const ending: Field<Ending> = oneOf('ending', endings);

const branchVote: Field<BranchVote> = record<BranchVote>({
  refusal: optional(oneOf('error code', [...errorCodes, 'MOVED'] as const)),
  results: list(txnResultLayout),
});
const voteLayout: Field<Vote> = record<Vote>({
  partition,
  holds: bool,
  then: branchVote,
  otherwise: branchVote,
  stamp,
});

/** Home and plan are one number, which is the home alone where nothing has split. */
const planUnit = 65_536;

export const nameLayout: Field<SpanningName> = {
  write(w, { id, home, plan }) {
    commandId.write(w, id);
    w.varint(home + plan * planUnit);
  },
  read(r) {
    const id = commandId.read(r);
    const both = r.varint();
    return { id, home: partitionId(both % planUnit), plan: Math.floor(both / planUnit) };
  },
};

/** 0 where all keys lie in roots. */
export function planOf(places: readonly PartitionId[], roots: number): number {
  return places.every((place) => place < roots) ? 0 : 1 + hashText(places.join());
}

/** What goes from participant to participant, and gathers their votes. */
export interface Preparation {
  readonly txn: SpanningTxn;
  readonly votes: readonly Vote[];
}

const bodyLayout = record<Omit<SpanningTxn, keyof SpanningName>>({
  compares: list(compareLayout),
  then: list(spanningOperationLayout),
  otherwise: list(spanningOperationLayout),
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

/** The partitions that it has keys in, in the order in which they prepare. */
export function participantsOf({ places }: Pick<SpanningTxn, 'places'>): PartitionId[] {
  return [...new Set(places)].sort((a, b) => a - b);
}

/** What of it lies in one partition. */
export function partOf(
  { compares, then, otherwise, places }: SpanningTxn,
  at: PartitionId,
): Pick<SpanningTxn, 'compares' | 'then' | 'otherwise'> {
  const isHere = (index: number): boolean => places[index] === at;
  return {
    compares: compares.filter((_, i) => isHere(i)),
    then: then.filter((_, i) => isHere(compares.length + i)),
    otherwise: otherwise.filter((_, i) => isHere(compares.length + then.length + i)),
  };
}

/** The keys of one partition, and the leases that its keys are to hang on, which may not end before. */
export function touchOfTxn(part: Pick<SpanningTxn, 'compares' | 'then' | 'otherwise'>): Touch {
  const operations = [...part.then, ...part.otherwise];
  const writes = new Set(operations.flatMap(({ kind, key }) => (kind === 'get' ? [] : [key])));
  const reads = new Set(
    [...part.compares, ...operations.filter(({ kind }) => kind === 'get')]
      .map(({ key }) => key)
      .filter((key) => !writes.has(key)),
  );
  for (const one of operations) if (one.kind === 'set' && one.lease !== undefined) reads.add(lockOfLease(one.lease));
  return { writes: [...writes], reads: [...reads] };
}

/** What the operations of the branch answer, put together from all votes. */
export function resultsOf(
  { compares, then, otherwise, places }: SpanningTxn,
  votes: readonly Vote[],
  branch: 'then' | 'otherwise',
): TxnResult[] {
  const first = compares.length + (branch === 'then' ? 0 : then.length);
  const length = branch === 'then' ? then.length : otherwise.length;
  const left = new Map(votes.map((vote) => [vote.partition, vote[branch].results.values()] as const));
  return places.slice(first, first + length).flatMap((place) => left.get(place)?.next().value ?? []);
}

/** What other regions have to see as one; undefined: it writes keys of one partition at most. */
export function wholeOf(txn: SpanningTxn, votes: readonly Vote[], branch: 'then' | 'otherwise'): Whole | undefined {
  const { compares, then, places } = txn;
  const first = compares.length + (branch === 'then' ? 0 : then.length);
  const stamps = new Map(votes.map(({ partition: at, stamp: given }) => [at, given] as const));
  const writes: Map<string, Written> = new Map();
  const written: Set<PartitionId> = new Set();
  for (const [i, { kind, key }] of txn[branch].entries()) {
    const at = places[first + i] as PartitionId;
    const promised = stamps.get(at);
    if ((kind !== 'set' && kind !== 'delete') || promised === undefined) continue;
    written.add(at);
    writes.set(key, { key, deleted: kind === 'delete', stamp: promised });
  }
  return written.size < 2 ? undefined : { name: textOfName(txn), writes: [...writes.values()] };
}

export function textOfName({ id, home, plan }: SpanningName): string {
  return `${hex(home + plan * planUnit, 4)}/${id.client}/${hex(id.sequence, 12)}`;
}

/**
 * Its id in the log and the sessions of a partition. Where that is not its home, the client counts other writes with the same numbers. Born
 * when the client was, so that it is forgotten with it.
 */
export function idAt(name: SpanningName, at: PartitionId): CommandId {
  return at === name.home ? name.id : attemptId(name);
}

/** Under this id a partition notes that the attempt has ended. */
export function attemptId({ id, home, plan }: SpanningName): CommandId {
  const own = hex(hashText(`${id.client} of ${home + plan * planUnit}`), 8);
  const { sequence, answeredBelow } = id;
  return { client: clientId(`${id.client.slice(0, -8)}${own}`), sequence, answeredBelow };
}
