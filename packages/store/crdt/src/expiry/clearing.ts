import { replicaId, assertPresent } from '@skerry/base';
import { prepareDelete, type DeleteOperation } from '../delete.ts';
import { equalDots, type Dot } from '../dot.ts';
import { shiftStamp, stampAfter, stampZero, type Stamp } from '../stamp.ts';
import { counterSum } from '../types/counter/counter.ts';
import { crdtOf, valueTypes, type DeletedPart, type Part, type ValueType } from '../types/registry.ts';
import { visiblePart, type Value } from '../value.ts';
import { valueVersion } from './rules.ts';

/* Removes the content of an expired value: for good, or as the first step of a write that starts from nothing. */

/** The delete within such a write. A quorum-less write has one dot and one receipt, so both steps form one operation. */
export interface Clearing extends DeleteOperation {
  /** The dot of an earlier operation on the value. Under the write's own dot, the delete would remove the write too. */
  readonly dot: Dot;
}

export function prepareClearing(expired: Value): Clearing {
  const part = visiblePart(expired) as Part;
  const { dot } =
    part.type === 'register' ? part : assertPresent(part.deadlines?.[0], 'an expired value has a deadline');
  return { ...prepareDelete(expired), dot };
}

interface ClearingWrite {
  readonly type: ValueType;
  readonly dot: Dot;
  readonly stamp: Stamp;
}

/** The effect of the delete, which immediately precedes its write. A write of a register replaces the register itself. */
export function clearingDelta(clearing: Clearing, { type, dot, stamp }: ClearingWrite): Value {
  const parts = clearing.parts
    .filter((part) => part.type !== 'register' || type !== 'register')
    .map((part) => crdtOf(part).deletion(part, part.type === type ? clearing.dot : dot, shiftStamp(stamp, -1)));
  return { parts };
}

/** What remains of a write with a clearing that was removed before it arrived. `residual` remains of the write alone. */
export function residualOfClearing({ parts }: Clearing, residual: DeletedPart | null): DeleteOperation {
  // The write saw an empty value, so it replaced nothing. Only an increment leaves a residual, in a new generation.
  if (residual?.type !== 'counter') return { type: 'delete', parts };
  const observed = new Map(parts.find((part) => part.type === 'counter')?.observed);
  for (const [replica, generations] of residual.observed)
    observed.set(replica, new Map([...(observed.get(replica) ?? []), ...generations]));
  const all = [...parts.filter(({ type }) => type !== 'counter'), { ...residual, observed }];
  return { type: 'delete', parts: all.sort((a, b) => valueTypes.indexOf(a.type) - valueTypes.indexOf(b.type)) };
}

/** Deletes exactly the writes in an expired value. It has the lowest possible timestamp, so that every other write wins. */
export function prepareExpiryDelete(expired: Value): { readonly stamp: Stamp; readonly body: DeleteOperation } {
  const stamp = stampAfter(valueVersion(expired), 0, replicaId(0));
  return { stamp, body: { ...prepareDelete(expired), isExpiry: true } };
}

/** True if the value is the tombstone that {@link prepareExpiryDelete} leaves of a register. */
export function isTombstoneOfExpiry({ parts: [part] }: Value): boolean {
  return part?.type === 'register' && part.value === null && part.expiresAtMs === 0;
}

/** True if the delete removes some of the content of a live part. */
export function removesContent({ parts }: DeleteOperation, part: Part, dot: Dot): boolean {
  const deleted = parts.find(({ type }) => type === part.type);
  if (deleted === undefined) return false;
  if (part.type === 'register')
    return deleted.type === 'register' && deleted.replaces !== null && equalDots(deleted.replaces, part.dot);
  const type = crdtOf(part);
  const remaining = type.merge(part, type.deletion(deleted, dot, stampZero), []);
  if (part.type === 'counter' && remaining.type === 'counter') return counterSum(part) !== counterSum(remaining);
  return type.weight(remaining) < type.weight(part);
}
