import type { Branded } from '@skerry/base';
import type { Name, Writer } from './names.ts';
import type { Stamp } from './stamps.ts';

export type ValueType = 'register' | 'siblings' | 'set' | 'flag' | 'counter' | 'document';

/** What a client asked for once, however many nodes it asked. */
export type Call = Branded<number, 'Call'>;

/** What one write left at its key. */
export interface Item {
  readonly kind: 'item';
  readonly type: ValueType;
  /** null: a mark. An empty set, a flag that is off and a counter at zero are there, too. */
  readonly value: string | number | null;
  /** Of a document: the changes that began what this one builds on. Empty for other types. */
  readonly begun: readonly Name[];
  readonly stamp: Stamp;
  /** For the judge: the deed that it is. */
  readonly deed: Call;
}

/** How much of a running total somebody saw who reset the counter. */
export interface Cut {
  readonly count: number;
  readonly sum: number;
}

/**
 * All of one region's increments to a counter, stored under the name of the first. Only that region changes `count`,
 * `sum` and `last`. A reset records the increments that it saw in `cut` and `singles`.
 */
export interface Total {
  readonly kind: 'total';
  readonly type: 'counter';
  /** The log of the region that counts. */
  readonly log: Writer;
  readonly count: number;
  readonly sum: number;
  readonly cut: Cut;
  /** Increments above the cut that were reset without those before them: amount by number. */
  readonly singles: ReadonlyMap<number, number>;
  /** Name of the last increment. */
  readonly last: Name;
  /** The region that counts has seen that all is reset, and begins a new total with the next increment. */
  readonly isClosed: boolean;
  readonly stamp: Stamp;
  /** For the judge: all increments. */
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

/** Of two states of what has one name. */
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

/** What a total adds to the value of its counter. */
export function amountOf({ sum, cut, singles }: Total): number {
  let amount = sum - cut.sum;
  for (const single of singles.values()) amount -= single;
  return amount;
}

/** Is the whole total reset? */
export function isSpent(record: Stored): boolean {
  return record.kind === 'total' && record.count === record.cut.count + record.singles.size;
}
