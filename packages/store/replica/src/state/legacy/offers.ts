import { compareStamps, stampZero, type Operation, type Stamp } from '@skerry/crdt';
import type { KeyRecord } from '../values/key-record.ts';
import type { LateWriteContext } from '../values/late-writes.ts';
import type { Machine } from '../machine.ts';
import type { Effect } from '../regions/region-entry.ts';
import { concernsRegister } from '../values/value-comparison.ts';
import { removesUnseenWrite } from '../values/unseen-removals.ts';

/* Writes that an evicted region offered before it was re-seeded. `commands.ts` explains why this directory exists. */

/**
 * Applies an offered write like a promotion, but without a receipt. The timestamp is not clamped again, because a third
 * region may hold the write under that timestamp (I9). `hadLogEnded` is true if the write's log had ended before this
 * eviction.
 */
export function applyOffer({ header, values }: Machine, { key, op: offered }: Effect, hadLogEnded: boolean): void {
  const op = values.remainderOf(offered, { key, current: values.read(key) });
  if (op === null) return values.settle(offered.dot);
  const deletedUpTo = hadLogEnded ? header.collected : values.legacyTombstones.deletedUpTo(key);
  values.mergePending({ key, op, base: stampZero }, op.stamp, ({ op: one }, _, known) =>
    offeredStamp(one, { ...known, deletedUpTo }),
  );
}

/** If a legacy tombstone supersedes the write, records the write in the conflict ledger and returns true (I11). */
export function discardIfDeleted({ header, values }: Machine, key: string, op: Operation): boolean {
  const deletedUpTo = values.legacyTombstones.deletedUpTo(key);
  if (!isDeleted(op, values.read(key), deletedUpTo)) return false;
  header.takenAway.record(key, op.body, header.context);
  header.context.add(op.dot);
  values.conflicts.recordLostWrite(op, { key, reason: 'superseded', winnerStamp: deletedUpTo });
  return true;
}

/**
 * The timestamp under which an offered write takes effect, or null if it has no effect. The write keeps its original
 * timestamp, because writes that replaced it have later ones and may arrive by another route. Deletes of the register
 * up to `deletedUpTo` may have been collected here.
 */
function offeredStamp(
  op: Operation,
  {
    current,
    known,
    deletedUpTo,
  }: { readonly current: KeyRecord | null; readonly known: LateWriteContext; readonly deletedUpTo: Stamp },
): Stamp | null {
  if (isDeleted(op, current, deletedUpTo)) return null;
  if (current !== null || op.body.type !== 'delete') return op.stamp;
  // The delete removes writes that this region has not seen. Other regions may still receive those, so they need the
  // delete too.
  if (removesUnseenWrite(op.body, known.context)) return op.stamp;
  return compareStamps(op.stamp, concernsRegister(op) ? deletedUpTo : known.collected) > 0 ? op.stamp : null;
}

/**
 * True if `op` sets a register that a later, already collected delete removed. This holds even if the key has the
 * tombstone of an earlier delete again.
 */
function isDeleted(op: Operation, current: KeyRecord | null, deletedUpTo: Stamp): boolean {
  const register = current?.value.parts.find(({ type }) => type === 'register');
  const isLive = register?.type === 'register' && register.value !== null;
  return op.body.type === 'register' && op.body.value !== null && !isLive && compareStamps(op.stamp, deletedUpTo) <= 0;
}
