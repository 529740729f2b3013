import type { Conflict, View } from '@skerry/client';
import { safeguardLabel } from '@skerry/delivery-records';
import { excerptOf } from './text.ts';
import { typeNameOf } from './views.ts';

type Record = Conflict<Uint8Array>;

/** A plain-language explanation of a conflict ledger record. */
export interface Story {
  readonly lost: string;
  readonly to: string;
  readonly why: string;
}

/** The story cuts longer values. */
export const storyLengthMax = 200;

/** Explains a ledger record. `lineOf` formats a value of the record's key as one line. */
export function storyOf(record: Record, lineOf: (view: View<Uint8Array>) => string): Story {
  const { reason, loser, winner, loserRegion, winnerRegion } = record;
  const excerpt = (view: View<Uint8Array>): string => {
    const other = view === loser ? winner : loser;
    return excerptOf(lineOf(view), other === null ? '' : lineOf(other), storyLengthMax);
  };
  const describe = (view: View<Uint8Array> | null, none: string): string =>
    view === null
      ? none
      : safeguardLabel(record.key) !== null
        ? lineOf(view)
        : `the ${record.field === undefined ? typeNameOf(view) : 'field'} “${excerpt(view)}”`;
  return {
    lost: `${describe(loser, 'a delete')}, written in ${loserRegion ?? 'an unknown region'}`,
    to:
      reason === 'documentDeleted'
        ? 'the deletion of the document'
        : `${describe(winner, winnerRegion === null ? 'the value of the key at that time' : 'a delete')}, written in ${winnerRegion ?? 'an unknown region'}`,
    why: whyOf(record),
  };
}

function whyOf(record: Record): string {
  switch (record.reason) {
    case 'superseded':
      return `The key already held a concurrent write when this write arrived. ${later(record)}`;
    case 'overwrote':
      return `A concurrent write arrived and overwrote this write. ${later(record)}`;
    case 'otherType':
      return 'The key was written concurrently as two different types. The type of the later write wins.';
    case 'siblingLimit':
      return 'The key had too many concurrent values, so the oldest was discarded.';
    case 'documentDeleted':
      return 'The document was deleted before this change arrived.';
    case 'rejected':
      return 'The write was accepted without a quorum, and could not be applied when the quorum returned.';
  }
}

function later({ loserStamp, winnerStamp }: Record): string {
  if (loserStamp === null || winnerStamp === null) return 'The last writer wins.';
  const ms = winnerStamp.wallMs - loserStamp.wallMs;
  return ms === 0
    ? 'Both timestamps are in the same millisecond, so the logical counter or the replica ID broke the tie.'
    : `The last writer wins: the winning timestamp is ${ms} ms later.`;
}
