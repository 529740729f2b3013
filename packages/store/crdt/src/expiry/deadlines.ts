import { DecodeError, type ByteReader, type ByteWriter, type ReplicaId } from '@skerry/base';
import { mixDot, mixNumber } from '../digest-hash.ts';
import {
  compareDots,
  decodeDot,
  decodeOptionalDot,
  dotBytesMin,
  encodeDot,
  encodeOptionalDot,
  equalDots,
  type Dot,
} from '../dot.ts';
import { decodeStamp, encodeStamp, type Stamp } from '../stamp.ts';
import type { DotRenamer } from '../type-description.ts';

/* The deadlines of one part of a value, as a multi-value register. `rules.ts` decides which of them applies. */

/** An explicit "never", which is later than every deadline. */
export const neverMs: number = 2 ** 48 - 1;
/** The absence of a deadline, which loses to every concurrent deadline. */
export const unsetMs = 0;

/** The latest known write of one writer to a part, and how many deadlines that writer has given the part. */
export interface WriterProgress extends Dot {
  readonly givenCount: number;
}

/** What an operation says about the deadline. */
export interface DeadlineChange {
  readonly atMs: number;
  /**
   * False if an update only repeats the deadline that it saw, in case a concurrent delete removes the original. A given
   * deadline replaces all that its writer saw, and a repeated one replaces only other repetitions.
   */
  readonly isGiven: boolean;
  /** A version vector of the part, including this operation, sorted by writer. */
  readonly seen: readonly WriterProgress[];
  /**
   * The first deadline since the value was created, or null if this is the first. It distinguishes a
   * changed deadline from that of a recreated value.
   */
  readonly first: DeadlineOrigin | null;
  /** For a register, the write that the deadline is bound to. */
  readonly target: Dot | null;
}

export type Deadline = DeadlineChange & DeadlineOrigin;

export interface DeadlineOrigin {
  readonly dot: Dot;
  /** The timestamp of the latest content that the deadline was set for. */
  readonly writtenAt: Stamp;
}

/** The deadlines that no other one has replaced, sorted by dot. Undefined if there are none. */
export type Deadlines = readonly Deadline[] | undefined;

/** Returns `a` itself if `b` adds nothing to it. */
export function mergeDeadlines(a: Deadlines, b: Deadlines): Deadlines {
  if (a === undefined || b === undefined) return a ?? b;
  const all = [...a, ...b.filter(({ dot }) => !hasDeadline(a, dot))];
  const merged = all.filter((one) => !all.some((other) => replaces(other, one)));
  if (merged.length === a.length && merged.every((one, at) => one === a[at])) return a;
  return merged.length === 0 ? undefined : merged.sort((x, y) => compareDots(x.dot, y.dot));
}

function replaces(later: Deadline, earlier: Deadline): boolean {
  const isSameTarget = later.target === null || earlier.target === null || equalDots(later.target, earlier.target);
  return (
    isSameTarget && (later.isGiven || !earlier.isGiven) && hasSeen(later, earlier.dot) && !hasSeen(earlier, later.dot)
  );
}

export function hasSeen({ seen }: Pick<DeadlineChange, 'seen'>, dot: Dot): boolean {
  return seen.some(({ replica, sequence }) => replica === dot.replica && sequence >= dot.sequence);
}

export function hasDeadline(deadlines: Deadlines, dot: Dot): boolean {
  return deadlines?.some((one) => equalDots(one.dot, dot)) === true;
}

/** Returns `deadlines` itself if all of them stay. */
export function filterDeadlines(deadlines: Deadlines, stays: (deadline: Deadline) => boolean): Deadlines {
  const remaining = deadlines?.filter(stays);
  if (remaining?.length === deadlines?.length) return deadlines;
  return remaining?.length === 0 ? undefined : remaining;
}

/** The highest sequence number and count of each writer. */
export function mergeProgress(all: readonly (Dot & Partial<WriterProgress>)[]): WriterProgress[] {
  const byWriter = new Map<ReplicaId, WriterProgress>();
  for (const { replica, sequence, givenCount = 0 } of all) {
    const known = byWriter.get(replica);
    byWriter.set(replica, {
      replica,
      sequence: Math.max(sequence, known?.sequence ?? 0),
      givenCount: Math.max(givenCount, known?.givenCount ?? 0),
    });
  }
  return [...byWriter.values()].sort(compareDots);
}

/** A writer that saw the duplicate of a retried write counts as having seen the original. */
export function renameInDeadline(change: DeadlineChange, renamer: DotRenamer): DeadlineChange {
  const originals = change.seen.flatMap(({ replica }) =>
    [...renamer.of(replica)].flatMap(({ from, to }) => (hasSeen(change, from) ? [to] : [])),
  );
  const seen = mergeProgress([...change.seen, ...originals]);
  return { ...change, seen, target: change.target && renamer.dot(change.target) };
}

export function mixDeadlines(deadlines: Deadlines): void {
  if (deadlines === undefined) return;
  for (const { dot, atMs } of deadlines) {
    mixDot(dot);
    mixNumber(atMs);
  }
}

export function encodeDeadlineChange(w: ByteWriter, { atMs, isGiven, seen, first, target }: DeadlineChange): void {
  w.u48(atMs).bool(isGiven).varint(seen.length);
  for (const progress of seen) {
    encodeDot(w, progress);
    w.varint(progress.givenCount);
  }
  w.bool(first !== null);
  if (first !== null) encodeOrigin(w, first);
  encodeOptionalDot(w, target);
}

export function decodeDeadlineChange(r: ByteReader): DeadlineChange {
  return {
    atMs: r.u48(),
    isGiven: r.bool(),
    seen: Array.from({ length: r.count(dotBytesMin) }, () => ({ ...decodeDot(r), givenCount: r.varint() })),
    first: r.bool() ? decodeOrigin(r) : null,
    target: decodeOptionalDot(r),
  };
}

function encodeOrigin(w: ByteWriter, { dot, writtenAt }: DeadlineOrigin): void {
  encodeDot(w, dot);
  encodeStamp(w, writtenAt);
}

function decodeOrigin(r: ByteReader): DeadlineOrigin {
  return { dot: decodeDot(r), writtenAt: decodeStamp(r) };
}

/** Precedes the deadlines of a part. Without deadlines, the part continues with a lower byte, as in releases before 0.7. */
const deadlinesMarker = 0x40;

export function encodeDeadlines(w: ByteWriter, deadlines: Deadlines): void {
  if (deadlines === undefined) return;
  w.u8(deadlinesMarker).varint(deadlines.length);
  for (const deadline of deadlines) {
    encodeDeadlineChange(w, deadline);
    encodeOrigin(w, deadline);
  }
}

export function decodeDeadlines(r: ByteReader): Deadlines {
  if (!r.skipU8(deadlinesMarker)) return undefined;
  const length = r.count(dotBytesMin);
  if (length === 0) throw new DecodeError('an empty list of deadlines');
  return Array.from({ length }, () => ({ ...decodeDeadlineChange(r), ...decodeOrigin(r) }));
}
