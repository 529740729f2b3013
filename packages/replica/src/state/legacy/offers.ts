import { compareStamps, stampZero, type Operation, type Stamp } from '@skerry/crdt';
import type { KeyRecord } from '../values/key-record.ts';
import type { Known } from '../values/late-writes.ts';
import type { Machine } from '../machine.ts';
import type { Effect } from '../regions/region-entry.ts';
import { concernsRegister } from '../values/same.ts';
import { takesUnseen } from '../values/taken-away.ts';

/* Writes that an evicted region offered before it was re-seeded. `commands.ts` explains why this directory exists. */

/**
 * Applies an offered write like a promotion, but without a receipt. The stamp is not clamped again, because a third region may hold
 * the write under that stamp (I9). `isOld`: the write's log had ended before this eviction.
 */
export function applyOffer({ header, values }: Machine, { key, op: offered }: Effect, isOld: boolean): void {
  const op = values.notTaken(offered, { key, current: values.read(key) });
  if (op === null) return values.settle(offered.dot);
  const deletedUpTo = isOld ? header.collected : values.legacyTombstones.stampOf(key);
  values.takeLate({ key, op, base: stampZero }, op.stamp, ({ op: one }, _, known) =>
    offeredStamp(one, { ...known, deletedUpTo }),
  );
}

/** If a legacy tombstone supersedes the write, records the write in the conflict ledger and returns true (I11). */
export function discardIfDeleted({ header, values }: Machine, key: string, op: Operation): boolean {
  const deletedUpTo = values.legacyTombstones.stampOf(key);
  if (!isDeleted(op, values.read(key), deletedUpTo)) return false;
  header.takenAway.note(key, op.body, header.context);
  header.context.add(op.dot);
  values.losers.write(op, { key, reason: 'superseded', winnerStamp: deletedUpTo });
  return true;
}

/**
 * The stamp under which an offer takes effect: that which it was written with, as what others wrote over it has a later one,
 * and may come by another way. `deletedUpTo`: a delete of the register up to this one is forgotten here. null: it takes no effect.
 */
function offeredStamp(
  op: Operation,
  {
    current,
    known,
    deletedUpTo,
  }: { readonly current: KeyRecord | null; readonly known: Known; readonly deletedUpTo: Stamp },
): Stamp | null {
  if (isDeleted(op, current, deletedUpTo)) return null;
  if (current !== null || op.body.type !== 'delete') return op.stamp;
  // What it takes away has not been here yet, and may come to others, who have to hear of it.
  if (takesUnseen(op.body, known.context)) return op.stamp;
  return compareStamps(op.stamp, concernsRegister(op) ? deletedUpTo : known.collected) > 0 ? op.stamp : null;
}

/** It sets a register that a later delete took away which is forgotten here, be there a tombstone of an earlier one again. */
function isDeleted(op: Operation, current: KeyRecord | null, deletedUpTo: Stamp): boolean {
  const register = current?.value.parts.find(({ type }) => type === 'register');
  const isLiving = register?.type === 'register' && register.value !== null;
  return (
    op.body.type === 'register' && op.body.value !== null && !isLiving && compareStamps(op.stamp, deletedUpTo) <= 0
  );
}
