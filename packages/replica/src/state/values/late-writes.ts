import {
  compareStamps,
  equalStamps,
  isTombstone,
  knowsWrite,
  leftOf,
  stampAfter,
  takenAway,
  valueStamp,
  withoutKey,
  type Operation,
  type Stamp,
  type Value,
} from '@skerry/crdt';
import type { StateHeader } from '../header.ts';
import type { KeyRecord } from './key-record.ts';
import type { Promotion } from '../promotion/promotion.ts';
import { isRegister, replacesRegister } from './same.ts';
import { takesUnseen } from './taken-away.ts';
import type { Effect } from '../regions/region-entry.ts';

/** The facts of the state that decide on writes which come late. */
export type Known = Pick<StateHeader, 'collected' | 'context'>;

/**
 * The stamp under which a promotion takes effect. null: a delete that is forgotten by now took away what it was made on.
 */
export function finalStamp(
  { op, base, baseDeleted }: Promotion,
  clamped: Stamp,
  { current, known }: { readonly current: KeyRecord | null; readonly known: Known },
): Stamp | null {
  if (current === null) {
    if (compareStamps(clamped, known.collected) > 0) return clamped;
    // What it takes away has not been here yet, and may come to others, who have to hear of it.
    if (op.body.type === 'delete' && takesUnseen(op.body, known.context)) return clamped;
    // A document that it changes was there, too: without it there is nothing to change.
    const overwrote = (isRegister(op) || op.body.type === 'document') && base !== null && baseDeleted !== true;
    if (op.body.type === 'delete' || overwrote) return null;
    return stampAfter(known.collected, 0, clamped.replica);
  }
  const currentStamp = valueStamp(current.value);
  if (compareStamps(clamped, currentStamp) > 0) return clamped;
  // A write that saw the current value comes after it, even if a leader has put their stamps the other way round.
  const sawCurrent =
    base !== null && (equalStamps(base, currentStamp) || (current.given !== null && equalStamps(base, current.given)));
  return sawCurrent || replacesRegister(op, current.value) ? stampAfter(currentStamp, 0, clamped.replica) : clamped;
}

/**
 * What an effect in another region's log comes to where deletes may be forgotten that did not wait for it. null: nothing.
 *
 * - r2 wrote y over r3's x, and r1 deleted y and forgot that before x came: x takes away what it replaced, and no more.
 * - r3 removed an element of a set that r1 has deleted and forgotten: that makes no key.
 */
export function lateEffect(
  { key, op }: Effect,
  { current, known }: { readonly current: KeyRecord | null; readonly known: Known & Pick<StateHeader, 'takenAway'> },
): Operation | null {
  const { body } = op;
  if (body.type === 'delete' || compareStamps(op.stamp, known.collected) > 0) return op;
  if (known.takenAway.has(key, op) && !knowsWrite(current?.value ?? null, body.type, op.dot)) {
    const left = leftHere(op, { current, known });
    if (left === null) known.takenAway.note(key, body, known.context);
    return left;
  }
  if (current !== null || takesUnseen(body, known.context)) return op;
  const { dots, sums = [] } = takenAway(body);
  return dots.length + sums.length === 0 ? op : { ...op, body: withoutKey(body) };
}

/**
 * Of a write that was taken away before it came: what it takes away itself, where somebody has that or may be given it. null:
 * nothing.
 */
export function leftHere(
  op: Operation,
  { current, known }: { readonly current: KeyRecord | null; readonly known: Known },
): Operation | null {
  const left = leftOf(op);
  if (left === null) return null;
  const isUnseen = takesUnseen(left.body, known.context);
  if (current === null) return isUnseen ? left : null;
  if (!isRegister(left) || replacesRegister(left, current.value)) return left;
  // A register that came after it is no conflict: it replaced this one, or what did.
  const register = current.value.parts.find(({ type }) => type === 'register');
  const isLater = register?.type !== 'register' || compareStamps(left.stamp, register.stamp) > 0;
  return isUnseen && isLater ? left : null;
}

/**
 * What other regions have to hear of a late write that took effect here. Where it met no value, and left none, only what it takes
 * away, of others still unseen: they may have forgotten the delete that beat it. null: nothing.
 */
export function effectOf(
  op: Operation,
  { current, value, known }: { readonly current: KeyRecord | null; readonly value: Value; readonly known: Known },
): Operation | null {
  const isDead = (current === null || isTombstone(current.value)) && isTombstone(value);
  if (!isDead || op.body.type === 'delete') return op;
  return takesUnseen(op.body, known.context) ? { ...op, body: withoutKey(op.body) } : null;
}
