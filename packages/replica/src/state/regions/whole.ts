import { compareStamps, type Stamp } from '@skerry/crdt';
import { bool, list, record, stamp, text, type Field } from '../record.ts';

/** What a transaction did to a key. */
export interface Written {
  readonly key: string;
  readonly deleted: boolean;
  /** Promised when the key was locked. What is there has this one, or a later one if another region wrote meanwhile. */
  readonly stamp: Stamp;
}

/**
 * All that a transaction over several partitions wrote. It stands in the entry that each of them puts into its region log, because other
 * regions show none of it before they have all of it.
 */
export interface Whole {
  /** No other transaction of any region has this name. */
  readonly name: string;
  readonly writes: readonly Written[];
}

export const writtenFields: { readonly [Name in keyof Written]: Field<Written[Name]> } = {
  key: text,
  deleted: bool,
  stamp,
};

export const wholeLayout: Field<Whole> = record<Whole>({
  name: text,
  writes: list(record<Written>(writtenFields)),
});

/** The last field of a record: nothing stands for undefined, as in records of before. */
export const lastWhole: Field<Whole | undefined> = {
  write(w, value) {
    if (value !== undefined) wholeLayout.write(w, value);
  },
  read: (r) => (r.remaining > 0 ? wholeLayout.read(r) : undefined),
};

/** True if a value of this stamp has what was written, or came after it. Writes on a lease have a replica of their own. */
export function isAsNew(candidate: Stamp, { stamp: written }: Written): boolean {
  return compareStamps({ ...candidate, replica: written.replica }, written) >= 0;
}
