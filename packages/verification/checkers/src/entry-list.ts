import { returnAt, type Operation } from './model.ts';

/**
 * The call or the return of one operation, in a doubly linked list in time order (Wing & Gong 1993; Lowe 2017, section
 * 4). An operation of unknown outcome has no return entry, so the search is never forced to place it.
 */
export class Entry {
  readonly kind: 'call' | 'return' | 'end';
  /** Index of the operation in its partition; -1 for the end of the list. */
  readonly index: number;
  /** The return entry of a call. It is null if the outcome is unknown, and in return entries. */
  readonly match: Entry | null;
  previous: Entry = this;
  next: Entry = this;

  constructor(kind: Entry['kind'], index: number, match: Entry | null) {
    this.kind = kind;
    this.index = index;
    this.match = match;
  }
}

/**
 * Builds a circular list of the calls and returns of `operations`. Returns its sentinel, whose `next` is the first
 * entry.
 */
export function entryList(operations: readonly Operation<unknown, unknown>[]): Entry {
  const timed: { at: number; entry: Entry }[] = [];
  for (const [index, operation] of operations.entries()) {
    const end = returnAt(operation);
    const match = end === Number.POSITIVE_INFINITY ? null : new Entry('return', index, null);
    timed.push({ at: operation.callAt, entry: new Entry('call', index, match) });
    if (match !== null) timed.push({ at: end, entry: match });
  }
  // At equal times, calls sort before returns. The two operations then overlap, which can only allow more orders.
  timed.sort((a, b) => a.at - b.at || Number(a.entry.kind === 'return') - Number(b.entry.kind === 'return'));
  const end = new Entry('end', -1, null);
  let last = end;
  for (const { entry } of timed) {
    last.next = entry;
    entry.previous = last;
    last = entry;
  }
  last.next = end;
  end.previous = last;
  return end;
}

/**
 * Removes a call and its return from the list. They keep their own links, so that {@link unlift} can undo the removal.
 */
export function lift(call: Entry): void {
  unlink(call);
  if (call.match !== null) unlink(call.match);
}

/** Reinserts a call and its return. Entries must be reinserted in the reverse order of their removal. */
export function unlift(call: Entry): void {
  if (call.match !== null) relink(call.match);
  relink(call);
}

function unlink(entry: Entry): void {
  entry.previous.next = entry.next;
  entry.next.previous = entry.previous;
}

function relink(entry: Entry): void {
  entry.previous.next = entry;
  entry.next.previous = entry;
}
