import {
  alsoReplacing,
  compareStamps,
  deleteOfOriginal,
  duplicateWasReplaced,
  equalStamps,
  isTombstone,
  knowsWrite,
  residualOperation,
  stampAfter,
  stampZero,
  removedWrites,
  valueStamp,
  forCollectedKey,
  hasLostTarget,
  partOf,
  type Dot,
  type Operation,
  type Stamp,
  type Value,
} from '@skerry/crdt';
import { hasRule } from '../legacy/replay-rules.ts';
import { isAtLeast } from '../upgrades/cluster-version.ts';
import type { StateHeader } from '../header.ts';
import type { KeyRecord } from './key-record.ts';
import type { Promotion } from '../offline/promotion.ts';
import { isRegister, replacesRegister } from './value-comparison.ts';
import { removesUnseenWrite } from './unseen-removals.ts';
import type { Effect } from '../regions/region-entry.ts';

/**
 * The header fields that decide the outcome of a late write: the highest collected tombstone timestamp and the causal
 * context.
 */
export type LateWriteContext = Pick<StateHeader, 'collected' | 'context'>;

/**
 * Returns the timestamp with which a promotion (a quorum-less write that is being committed) takes effect. Returns null
 * if the value that the write was based on has been deleted and the tombstone has been collected.
 */
export function finalStamp(
  { op, base, baseDeleted }: Promotion,
  clamped: Stamp,
  {
    current,
    known,
  }: { readonly current: KeyRecord | null; readonly known: LateWriteContext & Pick<StateHeader, 'clusterVersion'> },
): Stamp | null {
  if (current === null) {
    if (compareStamps(clamped, known.collected) > 0) return clamped;
    // The delete removes a write that has not arrived here yet. That write may reach other regions, so they need the
    // delete.
    if (op.body.type === 'delete' && removesUnseenWrite(op.body, known.context)) return clamped;
    // A document edit with a base also requires the key to exist: without the document there is nothing to edit.
    const overwrote = (isRegister(op) || op.body.type === 'document') && base !== null && baseDeleted !== true;
    if (op.body.type === 'delete' || overwrote) return null;
    return stampAfter(known.collected, 0, clamped.replica);
  }
  const currentStamp = valueStamp(current.value);
  if (compareStamps(clamped, currentStamp) > 0) return clamped;
  // A write that saw the current value must sort after it, even if a leader has reversed the order of their timestamps.
  const sawCurrent =
    base !== null && (equalStamps(base, currentStamp) || (current.given !== null && equalStamps(base, current.given)));
  // A leader's own pending write can get the timestamp of a write that it has proposed, but two values must not share a version.
  const isTie = isRegister(op) && equalStamps(clamped, currentStamp) && isAtLeast(known.clusterVersion, 9);
  return sawCurrent || isTie || replacesRegister(op, current.value)
    ? stampAfter(currentStamp, 0, clamped.replica)
    : clamped;
}

/**
 * Returns the operation to apply for an effect from another region's log, or null for none. Tombstones may have been
 * collected before the effect arrives:
 *
 * - r2 overwrote r3's x with y, and r1 deleted y and collected the tombstone before x arrived. Then x only removes the
 *   write that it replaced.
 * - r3 removed an element from a set that r1 has deleted and collected. The removal does not recreate the key.
 */
export function lateEffect(
  { key, op }: Effect,
  {
    current,
    known,
  }: { readonly current: KeyRecord | null; readonly known: LateWriteContext & Pick<StateHeader, 'takenAway'> },
): Operation | null {
  const { body } = op;
  if (body.type === 'deadline') {
    // Where the delete is still known, the deadline has no effect. It is merged anyway, so that all digests agree.
    const part = partOf(current?.value ?? null, body.valueType);
    const deletedAt = (part?.type === 'register' ? part.stamp : part?.deletedAt) ?? stampZero;
    const mayBeCollected =
      compareStamps(deletedAt, body.writtenAt) <= 0 && compareStamps(body.writtenAt, known.collected) <= 0;
    return mayBeCollected && isLostDeadline(op, { current, known }) ? null : op;
  }
  if (body.type === 'delete' || compareStamps(op.stamp, known.collected) > 0) return op;
  if (known.takenAway.has(key, op) && !knowsWrite(current?.value ?? null, body.type, op.dot)) {
    const residual = remainingDelete(op, { current, known });
    if (residual === null) known.takenAway.record(key, body, known.context);
    return residual;
  }
  if (current !== null || removesUnseenWrite(body, known.context)) return op;
  const { dots, sums = [] } = removedWrites(body);
  return dots.length + sums.length === 0 ? op : { ...op, body: forCollectedKey(body) };
}

/** True for a change of a deadline whose value is gone. Without a tombstone, it could apply to a recreated value. */
export function isLostDeadline(
  { body, dot }: Operation,
  { current, known }: { readonly current: KeyRecord | null; readonly known: LateWriteContext },
): boolean {
  return (
    body.type === 'deadline' && hasLostTarget(body, dot, { value: current?.value ?? null, applied: known.context })
  );
}

/**
 * Handles a write that was removed before it arrived. Returns a delete of the writes that it removes in turn, if this
 * region has them or a region may still receive them. Returns null if nothing remains to do.
 */
export function remainingDelete(
  op: Operation,
  { current, known }: { readonly current: KeyRecord | null; readonly known: LateWriteContext },
): Operation | null {
  const residual = residualOperation(op);
  if (residual === null) return null;
  const isUnseen = removesUnseenWrite(residual.body, known.context);
  if (current === null) return isUnseen ? residual : null;
  if (!isRegister(residual) || replacesRegister(residual, current.value)) return residual;
  // A register with a later timestamp is not a conflict: it replaced this write, directly or indirectly.
  const register = current.value.parts.find(({ type }) => type === 'register');
  const isLater = register?.type !== 'register' || compareStamps(residual.stamp, register.stamp) > 0;
  return isUnseen && isLater ? residual : null;
}

/**
 * Handles the duplicate of a write that was promoted with the dot `first`. An applied write that removed the duplicate
 * was meant to remove `first` too, but did not know that dot. Returns the operation that does so under the duplicate's
 * dot, or null if none is needed.
 */
export function removalOfOriginal(
  { key, op }: Effect,
  first: Dot,
  {
    current,
    known,
  }: { readonly current: KeyRecord; readonly known: Pick<StateHeader, 'clusterVersion' | 'takenAway'> },
): Operation | null {
  if (duplicateWasReplaced(current.value, op, first)) {
    // The duplicate becomes a write that replaces `first` and is itself already replaced.
    const body = alsoReplacing(current.value, op, first);
    return body && { ...op, body };
  }
  if (!hasRule(known.clusterVersion, 'duplicatesDeleteOriginal') || !known.takenAway.has(key, op)) return null;
  const body = deleteOfOriginal(current.value, op, first);
  // With the lowest timestamp, this delete cannot turn a counter that was only reset into a deleted one.
  return body && { dot: op.dot, stamp: stampZero, body };
}

/**
 * Returns the operation to replicate to other regions for a late write that took effect here, or null for none. If the
 * key had no value before or after the write, only its removal of unseen writes is replicated, because other regions
 * may have collected the tombstone that beat it.
 */
export function effectToReplicate(
  op: Operation,
  {
    current,
    value,
    known,
  }: { readonly current: KeyRecord | null; readonly value: Value; readonly known: LateWriteContext },
): Operation | null {
  const staysDeleted = (current === null || isTombstone(current.value)) && isTombstone(value);
  if (!staysDeleted || op.body.type === 'delete') return op;
  return removesUnseenWrite(op.body, known.context) ? { ...op, body: forCollectedKey(op.body) } : null;
}
