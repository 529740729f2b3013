import type { CausalContext } from './context.ts';
import { equalDots, type Dot } from './dot.ts';
import { compareStamps, equalStamps, type Stamp } from './stamp.ts';
import type { RegisterState } from './types/register.ts';
import { crdtOf, type Part } from './types/registry.ts';
import { isLiving, mergeValues, partOf, valueStamp, type Discarded, type Value } from './value.ts';
import { writesContent, type Operation } from './operation.ts';
import { filterDeadlines, hasDeadline } from './expiry/deadlines.ts';
import { hasSeenContent, isRecreatedSince } from './expiry/rules.ts';

/** One region's state of a key, as input to {@link joinValues}. */
export interface JoinSide {
  /** Null if the region never had the key, or has collected its tombstone. */
  readonly value: Value | null;
  /** The dots (write IDs) of all writes, to any key, whose outcome the region knows. */
  readonly seen: CausalContext;
  /** The highest timestamp of a tombstone that the region has collected. */
  readonly collected: Stamp;
}

export interface JoinResult {
  /** Null if nothing remains, not even a tombstone. */
  readonly state: Value | null;
  readonly discarded: readonly Discarded[];
}

/**
 * Merges two regions' states of a key by their causal contexts (node-wide clocks, Gonçalves et al. 2015).
 *
 * 1. A write that both sides have survives.
 * 2. A write that only one side has survives if the other has never seen its dot. Otherwise the other side has removed
 *    it.
 * 3. The surviving writes merge by their type's rule. Between registers, the later timestamp wins.
 *
 * The result is therefore correct even if one side has collected its tombstones.
 */
export function joinValues(mine: JoinSide, theirs: JoinSide): JoinResult {
  const discarded: Discarded[] = [];
  const local = survivingValue(theirs, mine, { isIncoming: false, discarded });
  const incoming = survivingValue(mine, theirs, { isIncoming: true, discarded });
  if (local === null || incoming === null) return { state: local ?? incoming, discarded };
  const merged = mergeValues(local, incoming);
  return { state: merged.state, discarded: [...discarded, ...merged.discarded] };
}

/** True if `value` itself records the outcome of `write`, a write of the given type. */
export function knowsWrite(value: Value | null, type: Part['type'], write: Dot): boolean {
  const part = partOf(value, type);
  return part !== null && crdtOf(part).knows(part, write);
}

/**
 * True if the operation depends on writes that were deleted and whose tombstone was collected, on a replica that has
 * applied `seen` and stores `value`.
 */
export function isOrphan({ body }: Operation, { value, seen }: Omit<JoinSide, 'collected'>): boolean {
  if (!writesContent(body)) return false;
  return crdtOf(body).isOrphan?.(body, { state: partOf(value, body.type), applied: seen }) === true;
}

interface JoinOptions {
  /** True if the value is being received from the other region, false if it is the local value. */
  readonly isIncoming: boolean;
  readonly discarded: Discarded[];
}

/** The value of `side` without the writes that `other` has removed. */
function survivingValue(other: JoinSide, side: JoinSide, options: JoinOptions): Value | null {
  const { value } = side;
  if (value === null) return null;
  const parts = value.parts.flatMap((part) => {
    if (part.type !== 'register') return [withoutRemovedDeadlines(survivingPart(other, part, options), other)];
    return isRemovedByOther(part, side, other) ? [] : [part];
  });
  if (parts.length === 0) return null;
  return parts.length === value.parts.length && parts.every((part, at) => part === value.parts[at]) ? value : { parts };
}

/** Without this, a deadline whose value `other` has deleted and collected would apply to the value that it created since. */
function withoutRemovedDeadlines(part: Part, { value, seen, collected }: JoinSide): Part {
  const theirs = partOf(value, part.type);
  if (theirs === null) return part;
  const deadlines = filterDeadlines(part.deadlines, (one) => {
    if (hasDeadline(theirs.deadlines, one.dot)) return true;
    if (seen.has(one.dot)) return false;
    return (
      compareStamps(one.writtenAt, collected) > 0 || hasSeenContent(one, part) || !isRecreatedSince(one, theirs, seen)
    );
  });
  return deadlines === part.deadlines ? part : { ...part, deadlines };
}

/**
 * True if `other` has removed `register` and collected the tombstone. If `other` has a later write or tombstone, the
 * normal merge decides by timestamp instead, unless `side` has in turn removed that later write.
 */
function isRemovedByOther(register: RegisterState, side: JoinSide, other: JoinSide): boolean {
  if (register.value === null || !other.seen.has(register.dot)) return false;
  const theirs = partOf(other.value, 'register');
  // A tombstone with the same dot means that the write was deleted before it reached `other`, where it only removed its
  // predecessor.
  if (theirs !== null && equalDots(theirs.dot, register.dot))
    return theirs.value === null && equalStamps(theirs.stamp, register.stamp);
  if (theirs !== null && compareStamps(theirs.stamp, register.stamp) > 0) return isRemovedByOther(theirs, other, side);
  return mayBeCollected(register, other.collected);
}

function survivingPart(
  other: JoinSide,
  part: Exclude<Part, RegisterState>,
  { isIncoming, discarded }: JoinOptions,
): Part {
  const type = crdtOf(part);
  const { seen, collected } = other;
  const state = partOf(other.value, part.type);
  const isSeen = state === null && type.isSeen(part, seen);
  const isCollectable = mayBeCollected(part, collected);
  // The other side has seen the dots but cannot have deleted them, so a restored region has reused them.
  if (isSeen && !isCollectable) return part;
  const remaining =
    type.withoutCollected?.(part, { state, applied: seen, isReceiver: isIncoming }, discarded) ??
    type.withoutSeen(part, state, seen);
  if (
    remaining.type === 'register' ||
    state !== null ||
    !isCollectable ||
    (remaining === part && !isSeen) ||
    !isLiving(remaining)
  )
    return remaining;
  // No dot records that an empty set or a zero counter exists, so the part is deleted together with its last write.
  return isLiving({ ...remaining, writtenAt: null }) ? remaining : { ...remaining, deletedAt: part.writtenAt };
}

/**
 * True if a collected tombstone may be late enough to have deleted `part`. If not, and the other side has seen its dots
 * anyway, a region that was restored from a backup has reused those dots.
 */
function mayBeCollected(part: Part, collected: Stamp): boolean {
  return compareStamps(valueStamp({ parts: [part] }), collected) <= 0;
}
