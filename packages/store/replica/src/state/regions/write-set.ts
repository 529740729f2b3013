import { compareStamps, type Dot, type Stamp } from '@skerry/crdt';
import { bool, dot, list, marked, record, stamp, text, type Field, type Fields } from '../encoding/record.ts';

/** One write of a cross-partition transaction. */
export interface TxnWrite {
  readonly key: string;
  /**
   * Present if the write merges or, from cluster version 0.8, deletes, so that timestamps cannot reveal it. A partition has
   * the write once this dot is in its causal context.
   */
  readonly marker?: Dot | undefined;
  readonly deleted: boolean;
  /**
   * The timestamp that was reserved when the key was locked. The stored value has it, or a later one if another region
   * wrote the key in between.
   */
  readonly stamp: Stamp;
}

/**
 * The write set of a cross-partition transaction. Each participant includes it in its region-log entry, so that other
 * regions can hold back every part until they have all of them.
 */
export interface TxnWriteSet {
  /** Identifies the transaction across all regions. */
  readonly name: string;
  readonly writes: readonly TxnWrite[];
}

export const txnWriteFields: Fields<TxnWrite> = {
  key: text,
  marker: marked(2, dot),
  deleted: bool,
  stamp,
};

export const writeSetLayout: Field<TxnWriteSet> = record<TxnWriteSet>({
  name: text,
  writes: list(record<TxnWrite>(txnWriteFields)),
});

/**
 * An optional write set as the last field of a record. Undefined takes no bytes, so records from before this field
 * remain readable.
 */
export const trailingWriteSet: Field<TxnWriteSet | undefined> = {
  write(w, value) {
    if (value !== undefined) writeSetLayout.write(w, value);
  },
  read: (r) => (r.remaining > 0 ? writeSetLayout.read(r) : undefined),
};

/**
 * True if a value with the timestamp `candidate` is the transaction's write or a later one. The `replica` field is
 * ignored, because a leased write may have a lease mark there.
 */
export function isAtLeastAsNew(candidate: Stamp, { stamp: written }: TxnWrite): boolean {
  return compareStamps({ ...candidate, replica: written.replica }, written) >= 0;
}
