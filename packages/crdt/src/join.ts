import type { CausalContext } from './context.ts';
import { equalDots, type Dot } from './dot.ts';
import { compareStamps, equalStamps, type Stamp } from './stamp.ts';
import type { RegisterState } from './types/register.ts';
import { describe, type Part } from './types/registry.ts';
import { isLiving, mergeValues, partOf, valueStamp, type Discarded, type Value } from './value.ts';
import type { Operation } from './operation.ts';

/** What one region knows of a key. */
export interface Side {
  /** null: it has none, or has forgotten what a delete left. */
  readonly value: Value | null;
  /** Every write of which it knows how it stands, of this key and others. */
  readonly seen: CausalContext;
  /** It has forgotten no delete above this stamp. */
  readonly collected: Stamp;
}

export interface Joined {
  /** null: nothing is left, not even a tombstone. */
  readonly state: Value | null;
  readonly discarded: readonly Discarded[];
}

/**
 * The merge rule: names remember, stamps choose (node-wide clocks, Gonçalves et al. 2015).
 *
 * 1. What both have stays.
 * 2. What one has stays if the other has never seen its name. Else the other has seen it go, and it goes here, too.
 * 3. What is left is merged, and stamps choose among registers.
 *
 * So neither side needs the tombstones that the other one lacks.
 */
export function joinValues(mine: Side, theirs: Side): Joined {
  const discarded: Discarded[] = [];
  const own = leftBy(theirs, mine, { takes: false, discarded });
  const given = leftBy(mine, theirs, { takes: true, discarded });
  if (own === null || given === null) return { state: own ?? given, discarded };
  const merged = mergeValues(own, given);
  return { state: merged.state, discarded: [...discarded, ...merged.discarded] };
}

/** True if the value tells by itself what became of a write of this type. */
export function knowsWrite(value: Value | null, type: Part['type'], write: Dot): boolean {
  const part = partOf(value, type);
  return part !== null && describe(part).knows(part, write);
}

/** True if the write builds on what was deleted and forgotten where `seen` is applied and `value` is there. */
export function isOrphan({ body }: Operation, { value, seen }: Omit<Side, 'collected'>): boolean {
  if (body.type === 'delete') return false;
  return describe(body).isOrphan?.(body, { state: partOf(value, body.type), applied: seen }) === true;
}

interface Joining {
  readonly takes: boolean;
  readonly discarded: Discarded[];
}

/** The value of `side` without what `other` has seen go. */
function leftBy(other: Side, side: Side, joining: Joining): Value | null {
  const { value } = side;
  if (value === null) return null;
  const parts = value.parts.flatMap((part) => {
    if (part.type !== 'register') return [partLeftBy(other, part, joining)];
    return isGone(part, side, other) ? [] : [part];
  });
  if (parts.length === 0) return null;
  return parts.length === value.parts.length && parts.every((part, at) => part === value.parts[at]) ? value : { parts };
}

/** Against a later write of the other side it loses by its stamp, unless that one goes. A delete that is remembered has its say. */
function isGone(register: RegisterState, side: Side, other: Side): boolean {
  if (register.value === null || !other.seen.has(register.dot)) return false;
  const theirs = partOf(other.value, 'register');
  // It came there when it was gone already, and only took away what it had replaced.
  if (theirs !== null && equalDots(theirs.dot, register.dot))
    return theirs.value === null && equalStamps(theirs.stamp, register.stamp);
  if (theirs !== null && compareStamps(theirs.stamp, register.stamp) > 0) return isGone(theirs, other, side);
  return mayBeForgotten(register, other.collected);
}

function partLeftBy(other: Side, part: Exclude<Part, RegisterState>, { takes, discarded }: Joining): Part {
  const type = describe(part);
  const { seen, collected } = other;
  const state = partOf(other.value, part.type);
  const isSeen = state === null && type.isSeen(part, seen);
  const isOld = mayBeForgotten(part, collected);
  if (isSeen && !isOld) return part;
  const left =
    type.withoutForgotten?.(part, { state, applied: seen, takes }, discarded) ?? type.withoutSeen(part, state, seen);
  if (left.type === 'register' || state !== null || !isOld || (left === part && !isSeen) || !isLiving(left))
    return left;
  // That an empty set or a counter at zero is there has no name: it goes with the last of what had one.
  return isLiving({ ...left, writtenAt: null }) ? left : { ...left, deletedAt: part.writtenAt };
}

/**
 * False: no forgotten delete is late enough. If the other side has seen these names all the same, they were used twice, by a region that
 * was put back to a backup.
 */
function mayBeForgotten(part: Part, collected: Stamp): boolean {
  return compareStamps(valueStamp({ parts: [part] }), collected) <= 0;
}
