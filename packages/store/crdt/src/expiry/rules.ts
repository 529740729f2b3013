import { replicaId } from '@skerry/base';
import type { Dot } from '../dot.ts';
import { compareStamps, shiftStamp, type Stamp } from '../stamp.ts';
import { isBoundTo } from '../types/register.ts';
import { crdtOf, type Part } from '../types/registry.ts';
import { isLiving, valueStamp, visiblePart, type Value } from '../value.ts';
import { hasSeen, mergeProgress, neverMs, unsetMs, type Deadline, type DeadlineChange } from './deadlines.ts';
import type { CausalContext } from '../context.ts';

/* Derives a value's deadline and version from its state. docs/internals/expiry.md has the reasons for these rules. */

/** The time from which the value is hidden. Undefined for a tombstone, and for a value that never expires. */
export function deadlineOf(value: Value | null): number | undefined {
  const part = value === null ? null : visiblePart(value);
  if (part === null) return undefined;
  const givenMs = part.type === 'register' ? part.expiresAtMs : undefined;
  if (part.deadlines === undefined) return givenMs;
  const latestMs = winningMs(deadlinesInForce(part));
  if (latestMs === unsetMs) return givenMs;
  return latestMs === neverMs ? undefined : latestMs;
}

export function isExpired(value: Value | null, timeMs: number): boolean {
  const deadlineMs = deadlineOf(value);
  return deadlineMs !== undefined && deadlineMs <= timeMs;
}

/**
 * The version that users see. Each change of the deadline raises it by two places, which leaves one for the expiry. It
 * stays below every write that wins over the value, even one that was made before the deadline changed.
 */
export function valueVersion(value: Value): Stamp {
  const part = visiblePart(value);
  if (part?.deadlines === undefined) return valueStamp(value);
  const progress = mergeProgress(ownDeadlines(part).flatMap(({ seen }) => seen));
  return shiftStamp(valueStamp(value), 2 * progress.reduce((sum, { givenCount }) => sum + givenCount, 0));
}

/** The value for a reader at `timeMs`. Never store or merge the result. */
export function valueAsOf(value: Value | null, timeMs: number): Value | null {
  return value !== null && isExpired(value, timeMs) ? expiredForm(value) : value;
}

const noDot: Dot = { replica: replicaId(0), sequence: 1 };

/** How readers see an expired value: as a tombstone whose version immediately follows the value's. */
export function expiredForm(value: Value): Value {
  const stamp = shiftStamp(valueVersion(value), 1);
  return { parts: [{ type: 'register', stamp, dot: noDot, value: null, replaces: null }] };
}

/** The part's deadlines, without those that wait for another write of a register. */
export function ownDeadlines(part: Part): readonly Deadline[] {
  const { deadlines = [] } = part;
  return part.type === 'register' ? deadlines.filter((one) => isBoundTo(one, part)) : deadlines;
}

export function deadlinesInForce(part: Part): readonly Deadline[] {
  return part.deadlines?.filter((one) => one.atMs !== unsetMs && isInForce(one, part)) ?? [];
}

/** False if all that the deadline was set for has been deleted, so that it must not apply to a recreated value. */
export function isInForce(deadline: Deadline, part: Part): boolean {
  if (part.type === 'register') return isBoundTo(deadline, part);
  // A delete ends a document even if a concurrent change has a later timestamp.
  const mayBeDeleted =
    part.type === 'document' || (part.deletedAt !== null && compareStamps(part.deletedAt, deadline.writtenAt) > 0);
  return isLiving(part) && (!mayBeDeleted || hasSeenContent(deadline, part));
}

export function hasSeenContent(deadline: DeadlineChange, part: Part): boolean {
  return contentDotsOf(part).some((dot) => hasSeen(deadline, dot));
}

export function contentDotsOf(part: Part): readonly Dot[] {
  const type = crdtOf(part);
  return type.contentDots?.(part) ?? type.dots(part);
}

/**
 * The latest of concurrent deadlines. A repeated one counts only if a delete has removed its original and all changes of
 * it. Otherwise nobody could shorten the deadline of a value that another region keeps updating.
 */
export function winningMs(inForce: readonly Deadline[]): number {
  const counts = (one: Deadline): boolean =>
    one.isGiven || !inForce.some((other) => other.isGiven && compareFirst(other, one) <= 0);
  return inForce.reduce((latestMs, one) => (one.atMs > latestMs && counts(one) ? one.atMs : latestMs), unsetMs);
}

/** Orders deadlines by when their values got their first one. */
export function compareFirst(a: Deadline, b: Deadline): number {
  return compareStamps((a.first ?? a).writtenAt, (b.first ?? b).writtenAt);
}

/**
 * True if `part` was created after a delete of the value that `deadline` belongs to, on a replica that has applied `applied`.
 * This needs no tombstone: the replica once had the value's first deadline, and only a delete leaves no successor of that.
 */
export function isRecreatedSince(deadline: Deadline, part: Part, applied: CausalContext): boolean {
  if (deadline.first === null || !applied.has(deadline.first.dot) || hasSeenContent(deadline, part)) return false;
  return !deadlinesInForce(part).some((one) => compareFirst(one, deadline) <= 0);
}
