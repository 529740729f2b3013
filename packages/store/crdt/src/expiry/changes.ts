import type { CausalContext } from '../context.ts';
import type { Dot } from '../dot.ts';
import { stampZero, type Stamp } from '../stamp.ts';
import { crdtOf, type DeletedPart, type Part, type ValueType } from '../types/registry.ts';
import { partOf, writeStamp, type Value } from '../value.ts';
import { mergeProgress, unsetMs, hasSeen, type DeadlineChange } from './deadlines.ts';
import { deadlinesInForce, isInForce, ownDeadlines, winningMs, compareFirst, isRecreatedSince } from './rules.ts';

/* Prepares what operations say about deadlines. */

/** Changes only the deadline of the content that its writer saw. It leaves the value's timestamp alone. */
export interface DeadlineOperation {
  readonly type: 'deadline';
  readonly valueType: ValueType;
  /** The timestamp of that content's latest write. */
  readonly writtenAt: Stamp;
  readonly deadline: DeadlineChange;
}

export function prepareDeadline(part: Part, atMs: number, dot: Dot): DeadlineOperation {
  const deadline = changeOf(part, dot, { atMs, isGiven: true });
  return { type: 'deadline', valueType: part.type, writtenAt: writeStamp(part), deadline };
}

/** The change that an update of a merging type carries. Undefined if neither the update nor the part has a deadline. */
export function deadlineOfUpdate(part: Part | null, givenMs: number | undefined, dot: Dot): DeadlineChange | undefined {
  if (givenMs !== undefined) return changeOf(part, dot, { atMs: givenMs, isGiven: true });
  if (part === null || countOf(part) === 0) return undefined;
  const inForce = deadlinesInForce(part);
  // Replace the deadlines of deleted content, because recognizing one takes a scan of the part on every read.
  const isGiven = inForce.length < countOf(part) && hasAllContent(part);
  return isGiven || inForce.length > 0 ? changeOf(part, dot, { atMs: winningMs(inForce), isGiven }) : undefined;
}

/** The change with which a delete removes the deadlines that it saw. Those of a register end with its write. */
export function deadlineOfDelete(part: Part | null, dot: Dot): DeadlineChange | undefined {
  if (part === null || part.type === 'register' || countOf(part) === 0 || !hasAllContent(part)) return undefined;
  return changeOf(part, dot, { atMs: unsetMs, isGiven: true });
}

/**
 * False if a deadline may cover a write of a third region that has not arrived. That write will survive a delete, and
 * would become permanent without the deadline.
 */
function hasAllContent(part: Part): boolean {
  const { deadlines = [] } = part;
  const arrived = { seen: mergeProgress([...latestDots(part), ...deadlines.map(({ dot }) => dot)]) };
  return deadlines.every(({ seen }) => seen.every((dot) => hasSeen(arrived, dot)));
}

function countOf({ deadlines }: Part): number {
  return deadlines?.filter(({ atMs }) => atMs !== unsetMs).length ?? 0;
}

function changeOf(
  part: Part | null,
  dot: Dot,
  { atMs, isGiven }: Pick<DeadlineChange, 'atMs' | 'isGiven'>,
): DeadlineChange {
  const known = part === null ? [] : [...ownDeadlines(part).flatMap(({ seen }) => seen), ...latestDots(part)];
  const seen = mergeProgress([...known, dot]).map(({ replica, sequence, givenCount }) => ({
    replica,
    sequence,
    givenCount: givenCount + Number(isGiven && replica === dot.replica),
  }));
  if (part?.type === 'register') return { atMs, isGiven, seen, first: null, target: part.dot };
  const [oldest] = part === null ? [] : deadlinesInForce(part).toSorted(compareFirst);
  const first = oldest === undefined ? null : (oldest.first ?? { dot: oldest.dot, writtenAt: oldest.writtenAt });
  return { atMs, isGiven, seen, first, target: null };
}

/** Dots that cover all writes in the part. Their number depends on the writers, and not on the size of the part. */
function latestDots(part: Part): readonly Dot[] {
  if (part.type === 'register') return [];
  if (part.type === 'counter') return crdtOf(part).dots(part);
  const { context } = part.writes;
  const dots = context.replicas().map((replica) => ({ replica, sequence: context.lastOf(replica) }));
  // A change can arrive before the chunk that began its document.
  return [...dots, ...(crdtOf(part).contentDots?.(part) ?? [])];
}

/** A part without content, so that the deadline never creates a key, and waits for content that has not arrived yet. */
export function deadlineDelta({ valueType, writtenAt, deadline }: DeadlineOperation, dot: Dot): Value {
  const empty = crdtOf({ type: valueType }).deletion(nothingOf(valueType), dot, stampZero);
  const deadlines = [{ ...deadline, dot, writtenAt }];
  return { parts: [empty.type === 'register' ? { ...empty, deadlines } : { ...empty, deletedAt: null, deadlines }] };
}

function nothingOf(type: ValueType): DeletedPart {
  if (type === 'register') return { type, replaces: null };
  if (type === 'counter') return { type, observed: new Map() };
  if (type === 'map') return { type, observed: [], replaced: [] };
  return type === 'document' ? { type, observed: [], generations: [] } : { type, observed: [] };
}

/** The state of a replica that receives a change of a deadline. */
export interface DeadlineReceiver {
  readonly value: Value | null;
  /** The dots, of any key, that the replica has applied. */
  readonly applied: CausalContext;
}

/** True if the replica has received the content that the operation refers to, and no longer has any of it. */
export function hasLostTarget(
  { valueType, writtenAt, deadline }: DeadlineOperation,
  dot: Dot,
  { value, applied }: DeadlineReceiver,
): boolean {
  const part = partOf(value, valueType);
  const entry = { ...deadline, dot, writtenAt };
  if (part !== null && isInForce(entry, part) && !isRecreatedSince(entry, part, applied)) return false;
  if (deadline.target !== null) return applied.has(deadline.target);
  return deadline.seen.every(({ replica, sequence }) => {
    const last = replica === dot.replica ? sequence - 1 : sequence;
    return last === 0 || applied.has({ replica, sequence: last });
  });
}
