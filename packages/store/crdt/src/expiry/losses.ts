import { dotToText, equalDots } from '../dot.ts';
import type { Operation } from '../operation.ts';
import { compareStamps, stampZero } from '../stamp.ts';
import type { Part } from '../types/registry.ts';
import { partOf, visiblePart, writeStamp, type Value } from '../value.ts';
import { compareFirst, contentDotsOf, deadlineOf, deadlinesInForce, isExpired } from './rules.ts';

/* Recognizes the merges in which an expiry takes content that its writer had reason to expect alive (I12). */

/** True for an update that was made after the value's deadline, by a writer that did not know of it. */
export function isUnawareOfExpiry({ body, stamp }: Operation, value: Value | null): boolean {
  if (body.type === 'register' || body.type === 'delete' || body.type === 'deadline') return false;
  return (body.deadline?.first ?? null) === null && isExpired(value, stamp.wallMs);
}

/** True if a merge has given a value without a deadline one that had already passed when the value was written. */
export function inheritsPassedDeadline(before: Value, merged: Value): boolean {
  if (deadlineOf(merged) === undefined) return false;
  const [part, mergedPart] = [visiblePart(before), visiblePart(merged)];
  if (part === null || part.type === 'register' || mergedPart?.type !== part.type || deadlineOf(before) !== undefined)
    return false;
  const stamp = writeStamp(part);
  return (
    isExpired(merged, stamp.wallMs) &&
    deadlinesInForce(mergedPart).every(({ writtenAt }) => compareStamps(writtenAt, stamp) < 0)
  );
}

/**
 * True if a merge of states has removed content whose deadline was changed. The other region may have found it expired.
 * A state does not show why content was removed, so this includes ordinary deletes.
 */
export function losesRenewedContent(part: Part, merged: Value | null, timeMs: number): boolean {
  const after = partOf(merged, part.type);
  if (part.type === 'register')
    return (
      (part.expiresAtMs ?? Number.POSITIVE_INFINITY) <= timeMs &&
      !(after?.type === 'register' && equalDots(after.dot, part.dot))
    );
  const renewal = deadlinesInForce(part).find(({ isGiven, first }) => isGiven && first !== null);
  if (renewal === undefined) return false;
  if (after === null || after.type === 'register') return true;
  const isDeleted = compareStamps(after.deletedAt ?? stampZero, part.deletedAt ?? stampZero) > 0;
  if (!isDeleted && deadlinesInForce(after).some((one) => compareFirst(one, renewal) <= 0)) return false;
  const remaining = new Set(contentDotsOf(after).map(dotToText));
  return part.type === 'counter' || contentDotsOf(part).some((dot) => !remaining.has(dotToText(dot)));
}
