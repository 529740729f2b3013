import type { Branded } from '@skerry/base';
import type { Name, Writer } from './names.ts';
import type { Stamp } from './stamps.ts';

export type ValueType = 'register' | 'siblings' | 'set' | 'flag' | 'counter' | 'document';

/** The ID of a client request. Retries at other nodes have the same ID. */
export type Call = Branded<number, 'Call'>;

/** The record that one write stored at its key. */
export interface Item {
  readonly kind: 'item';
  readonly type: ValueType;
  /** Null for a marker record, which keeps the key in existence as an empty set, a disabled flag or a zero counter. */
  readonly value: string | number | null;
  /** For a document change, the dots of the initial changes that it builds on. It is empty for other types. */
  readonly begun: readonly Name[];
  readonly stamp: Stamp;
  /** The ID of the operation that wrote this record. Only the checker reads it. */
  readonly deed: Call;
}

/** The prefix of a running total that a counter reset has observed. */
export interface Cut {
  readonly count: number;
  readonly sum: number;
}

/**
 * All of one region's increments to a counter, stored under the dot of the first. Only that region changes `count`,
 * `sum` and `last`. A reset records the increments that it saw in `cut` and `singles`.
 */
export interface Total {
  readonly kind: 'total';
  readonly type: 'counter';
  /** The log of the region that owns this total. */
  readonly log: Writer;
  readonly count: number;
  readonly sum: number;
  readonly cut: Cut;
  /** Increments after `cut` that were reset individually. It maps each increment's number to its amount. */
  readonly singles: ReadonlyMap<number, number>;
  /** The dot of the last increment. */
  readonly last: Name;
  /** True once the owning region has seen the total fully reset. Its next increment starts a new total. */
  readonly isClosed: boolean;
  readonly stamp: Stamp;
  /** The IDs of all increments in the total. Only the checker reads them. */
  readonly deeds: readonly Call[];
}

export type Stored = Item | Total;
export type Living = ReadonlyMap<Name, Stored>;

/** Returns the record's slot. Within a slot the latest timestamp wins; records without a slot (null) coexist. */
export function slotOf(record: Pick<Item, 'kind' | 'type' | 'value'> | Total): string | null {
  if (record.kind === 'total') return null;
  if (record.type === 'register') return 'register';
  return record.value === null ? record.type : null;
}

export function deedsOf(record: Stored): readonly Call[] {
  return record.kind === 'total' ? record.deeds : [record.deed];
}

/** Merges two states of the record with the same dot. */
export function newer(mine: Stored, theirs: Stored): Stored {
  if (mine.kind === 'total' && theirs.kind === 'total') return mergeTotals(mine, theirs);
  return mine.stamp >= theirs.stamp ? mine : theirs;
}

function mergeTotals(mine: Total, theirs: Total): Total {
  const counted = mine.count >= theirs.count ? mine : theirs;
  const { cut } = mine.cut.count >= theirs.cut.count ? mine : theirs;
  const singles = new Map([...mine.singles, ...theirs.singles].filter(([n]) => n > cut.count));
  return { ...counted, cut, singles, isClosed: mine.isClosed || theirs.isClosed };
}

/** Returns the total's contribution to the counter's value: its sum without the increments that were reset. */
export function amountOf({ sum, cut, singles }: Total): number {
  let amount = sum - cut.sum;
  for (const single of singles.values()) amount -= single;
  return amount;
}

/** Returns true if the record is a counter total whose increments have all been reset. */
export function isSpent(record: Stored): boolean {
  return record.kind === 'total' && record.count === record.cut.count + record.singles.size;
}
