import { DecodeError, type ByteReader, type ByteWriter, type ReplicaId } from '@skerry/base';

/** Identifies one write permanently, by its writer and the writer's sequence number, which starts at 1. */
export interface Dot {
  readonly replica: ReplicaId;
  readonly sequence: number;
}

/** The minimum length of an encoded dot, which bounds how much a decoder allocates. */
export const dotBytesMin = 7;

/** By replica, then by sequence. */
export function compareDots(a: Dot, b: Dot): number {
  return a.replica - b.replica || a.sequence - b.sequence;
}

export function equalDots(a: Dot, b: Dot): boolean {
  return a.sequence === b.sequence && a.replica === b.replica;
}

/** `<replica, 12 hex digits>-<sequence, decimal>`. */
export function dotToText(d: Dot): string {
  if (d.replica !== last.replica) last = { replica: d.replica, text: `${d.replica.toString(16).padStart(12, '0')}-` };
  return last.text + d.sequence;
}

/** Successive dots mostly share their replica, so the last replica's text is cached. */
let last = { replica: -1, text: '' };

/** Inverse of {@link dotToText}; null for anything else. */
export function dotFromText(text: string): Dot | null {
  const match = /^([0-9a-f]{12})-([1-9][0-9]{0,15})$/.exec(text);
  if (match === null) return null;
  const sequence = Number(match[2]);
  if (!Number.isSafeInteger(sequence)) return null;
  return { replica: Number.parseInt(match[1] as string, 16) as ReplicaId, sequence };
}

export function encodeDot(w: ByteWriter, d: Dot): void {
  w.u48(d.replica).varint(d.sequence);
}

export function decodeDot(r: ByteReader): Dot {
  const replica = r.u48() as ReplicaId;
  const sequence = r.varint();
  if (sequence === 0) throw new DecodeError('a dot sequence starts from 1');
  return { replica, sequence };
}

export function encodeOptionalDot(w: ByteWriter, dot: Dot | null): void {
  w.bool(dot !== null);
  if (dot !== null) encodeDot(w, dot);
}

export function decodeOptionalDot(r: ByteReader): Dot | null {
  return r.bool() ? decodeDot(r) : null;
}
