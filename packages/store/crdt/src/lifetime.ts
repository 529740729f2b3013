import type { ByteReader, ByteWriter } from '@skerry/base';
import { mixStamp } from './digest-hash.ts';
import { compareStamps, decodeStamp, encodeStamp, stampMax, stampZero, type Stamp } from './stamp.ts';
import { decodeDeadlines, encodeDeadlines, mergeDeadlines, mixDeadlines, type Deadlines } from './expiry/deadlines.ts';

/**
 * When a value of an observed-remove type was last written and last deleted. Both timestamps merge by maximum. They
 * decide whether a value without content (an empty set, a disabled flag, a reset counter) exists or is deleted. Any
 * write after the delete, even the removal of an element, makes the value exist again. Content that the delete had not
 * seen also keeps the value alive, regardless of these timestamps.
 */
export interface Lifetime {
  readonly writtenAt: Stamp | null;
  readonly deletedAt: Stamp | null;
  readonly deadlines?: Deadlines;
}

export function lifetimeOfWrite(stamp: Stamp): Lifetime {
  return { writtenAt: stamp, deletedAt: null };
}

export function lifetimeOfDelete(stamp: Stamp): Lifetime {
  return { writtenAt: null, deletedAt: stamp };
}

export function mergeLifetimes(a: Lifetime, b: Lifetime): Lifetime {
  const stamps = { writtenAt: laterOf(a.writtenAt, b.writtenAt), deletedAt: laterOf(a.deletedAt, b.deletedAt) };
  const deadlines = mergeDeadlines(a.deadlines, b.deadlines);
  return deadlines === undefined ? stamps : { ...stamps, deadlines };
}

/** True if the value was written after its last delete. */
export function outlivesDelete({ writtenAt, deletedAt }: Lifetime): boolean {
  return writtenAt !== null && (deletedAt === null || compareStamps(writtenAt, deletedAt) > 0);
}

export function mixLifetime({ writtenAt, deletedAt, deadlines }: Lifetime): void {
  mixStamp(writtenAt);
  mixStamp(deletedAt);
  mixDeadlines(deadlines);
}

export function encodeLifetime(w: ByteWriter, lifetime: Lifetime): void {
  encodeDeadlines(w, lifetime.deadlines);
  encodeOptionalStamp(w, lifetime.writtenAt);
  encodeOptionalStamp(w, lifetime.deletedAt);
}

export function decodeLifetime(r: ByteReader): Lifetime {
  const deadlines = decodeDeadlines(r);
  const stamps = { writtenAt: decodeOptionalStamp(r), deletedAt: decodeOptionalStamp(r) };
  return deadlines === undefined ? stamps : { ...stamps, deadlines };
}

/** The timestamp of the latest write or delete. */
export function latestStamp({ writtenAt, deletedAt }: Lifetime): Stamp {
  return laterOf(writtenAt, deletedAt) ?? stampZero;
}

function laterOf(a: Stamp | null, b: Stamp | null): Stamp | null {
  if (a === null || b === null) return a ?? b;
  return stampMax(a, b);
}

function encodeOptionalStamp(w: ByteWriter, stamp: Stamp | null): void {
  w.bool(stamp !== null);
  if (stamp !== null) encodeStamp(w, stamp);
}

function decodeOptionalStamp(r: ByteReader): Stamp | null {
  return r.bool() ? decodeStamp(r) : null;
}
