import { ByteReader, ByteWriter, type RegionId, type ReplicaId } from '@skerry/base';
import { decodeStamp, encodeStamp, stampZero, type Stamp } from '@skerry/crdt';
import { readList } from '../encoding/fields.ts';
import { count, list, optional, record, region, replica, text, uint48 } from '../encoding/record.ts';
import type { KeyRevisions } from '../values/key-record.ts';
import { noteLayout, type Note } from './note.ts';

/** A value that a register had. */
export interface RegisterVersion extends KeyRevisions {
  readonly stamp: Stamp;
  /** Null if the value was purged. */
  readonly value: Uint8Array | null;
  /** The value was attached to a lease, in any region. */
  readonly isLeased: boolean;
  readonly expiresAtMs?: number | undefined;
  /** As in `KeyState`. */
  readonly lease?: string | undefined;
  readonly flags?: string | undefined;
  readonly lockIndex?: number | undefined;
}

/**
 * One change of a register. It holds the value that it replaced, not the one that it wrote, which is in the next change or in the key's
 * record. So no value is stored twice, and trimming a change never loses a value that a later change can be rolled back to.
 */
export interface LoggedChange {
  readonly key: string;
  readonly revision: number;
  /** The region that made the write, or null if the change arrived by anti-entropy. */
  readonly region: RegionId | null;
  /**
   * The writer of a value that arrived by anti-entropy. The partition may learn the writer's region only when that run
   * ends.
   */
  readonly writer: ReplicaId | null;
  readonly note: Note | null;
  /** The timestamp of the deletion, or null if the change wrote a value. */
  readonly deletedAs: Stamp | null;
  /** Set on a deletion if the value reached its deadline. */
  readonly isExpiry?: true | undefined;
  /** The value that the change replaced, or null if the change created the key. */
  readonly previous: RegisterVersion | null;
  /**
   * Set from cluster version 0.8 if the change wrote the same bytes again, as a renewal does. The log then omits `previous.value`, which
   * decodes as null until `HistoryReader` restores it. An indexed change keeps its value, so a walk along a key's chain begins with one.
   */
  readonly keepsValue?: boolean | undefined;
}

/** The part of a chunk that trimming and searching by time need. */
export interface ChunkHead {
  readonly wallMs: number;
  readonly clusterMs: number;
  readonly lastRevision: number;
  /** The changes that have an index record. */
  readonly indexed: readonly Pick<LoggedChange, 'key' | 'revision'>[];
}

/** Consecutive changes that one Raft entry made. */
export interface Chunk extends ChunkHead {
  readonly changes: readonly LoggedChange[];
}

/** Every nth write of a key gets an index record, which bounds the walk from there to any older revision. */
export const indexInterval = 128;

/** Deletions are indexed as well, because the key's record, where its chain of changes begins, may be gone later. */
export function isIndexed({ deletedAs, previous }: LoggedChange): boolean {
  return deletedAs !== null || (previous !== null && previous.changeCount % indexInterval === 0);
}

const headLayout = record<ChunkHead>({
  wallMs: uint48,
  clusterMs: uint48,
  lastRevision: count,
  indexed: list(record<ChunkHead['indexed'][number]>({ key: text, revision: count })),
});
const regionOrNull = optional(region);
const noteOrNull = optional(noteLayout);

/**
 * The bits of a change's first byte.
 * - `newSource`: the region and note follow. Otherwise they are those of the change before.
 * - `hasPrevious`, `noValue`: with both, the previous value was purged. With only `noValue`, it equals the written one.
 * - `hasHolding`: the previous version's lease, flags and lock index follow.
 * - `hasExpiry`: a number ends the change, which is twice the previous version's deadline, plus 1 for an expiry.
 */
const flags = {
  newSource: 1,
  deleted: 2,
  hasPrevious: 4,
  noValue: 8,
  leased: 16,
  hasWriter: 32,
  hasHolding: 64,
  hasExpiry: 128,
} as const;

/** An upper bound on the encoded size of a change, not counting its key, value, note, lease and flags. */
export const changeOverheadBytes = 64;

/** Each change is encoded relative to the one before, because every byte of the history is written to disk several times. */
export class ChunkWriter {
  readonly #body = new ByteWriter(32 * 1_024);
  readonly #indexed: ChunkHead['indexed'][number][] = [];
  #last: LoggedChange | null = null;
  #lastStamp: Stamp = stampZero;
  #count = 0;

  get bytes(): number {
    return this.#body.length;
  }

  add(change: LoggedChange): void {
    const { key, revision, writer, deletedAs, previous } = change;
    const last = this.#last;
    const bits = flagsOf(change, last);
    const prefixLength = commonPrefixLength(last?.key ?? '', key);
    const w = this.#body.u8(bits).varint(revision - (last?.revision ?? 0));
    w.varint(prefixLength).text(key.slice(prefixLength));
    if ((bits & flags.newSource) !== 0) {
      regionOrNull.write(w, change.region);
      noteOrNull.write(w, change.note);
    }
    if (writer !== null) replica.write(w, writer);
    if (deletedAs !== null) encodeStamp(w, deletedAs);
    if (previous !== null) {
      w.varint(revision - previous.modRevision)
        .varint(previous.createRevision)
        .varint(previous.changeCount);
      writeStampDelta(w, previous.stamp, this.#lastStamp);
      this.#lastStamp = previous.stamp;
      if (previous.value !== null && change.keepsValue !== true) w.bytes(previous.value);
      if ((bits & flags.hasHolding) !== 0)
        w.text(previous.lease ?? '')
          .text(previous.flags ?? '')
          .varint(previous.lockIndex ?? 0);
    }
    if ((bits & flags.hasExpiry) !== 0) w.varint(2 * (previous?.expiresAtMs ?? 0) + Number(change.isExpiry === true));
    if (isIndexed(change)) this.#indexed.push({ key, revision });
    this.#last = change;
    this.#count++;
  }

  finish({ wallMs, clusterMs }: Pick<ChunkHead, 'wallMs' | 'clusterMs'>): { head: ChunkHead; bytes: Uint8Array } {
    const head = { wallMs, clusterMs, lastRevision: this.#last?.revision ?? 0, indexed: this.#indexed };
    const writer = new ByteWriter(this.#body.length + 256);
    headLayout.write(writer, head);
    this.#body.finishInto(writer.varint(this.#count), 'raw');
    return { head, bytes: writer.finish() };
  }
}

function flagsOf(
  { region: from, note, writer, deletedAs, isExpiry, previous, keepsValue }: LoggedChange,
  last: LoggedChange | null,
): number {
  const isSameSource =
    last !== null && last.region === from && last.note?.author === note?.author && last.note?.message === note?.message;
  let bits = isSameSource ? 0 : flags.newSource;
  if (writer !== null) bits |= flags.hasWriter;
  if (deletedAs !== null) bits |= flags.deleted;
  if (previous === null) return bits;
  if ((isExpiry ?? previous.expiresAtMs) !== undefined) bits |= flags.hasExpiry;
  if ((previous.lease ?? previous.flags ?? previous.lockIndex) !== undefined) bits |= flags.hasHolding;
  if (previous.isLeased) bits |= flags.leased;
  if (keepsValue === true) return bits | flags.noValue;
  return bits | flags.hasPrevious | (previous.value === null ? flags.noValue : 0);
}

/** The length of the common prefix, which ends before any surrogate so that the rest is well-formed. */
function commonPrefixLength(a: string, b: string): number {
  let length = 0;
  while (length < a.length && a.charCodeAt(length) === b.charCodeAt(length) && a.charCodeAt(length) < 0xd800) length++;
  return length;
}

/**
 * Encodes a timestamp relative to `last`. The two lowest bits of the time difference hold its sign and whether the
 * replica differs.
 */
function writeStampDelta(w: ByteWriter, stamp: Stamp, last: Stamp): void {
  const hasOtherReplica = stamp.replica !== last.replica;
  w.varint(4 * Math.abs(stamp.wallMs - last.wallMs) + (stamp.wallMs < last.wallMs ? 2 : 0) + (hasOtherReplica ? 1 : 0));
  w.varint(stamp.counter);
  if (hasOtherReplica) replica.write(w, stamp.replica);
}

function readStampDelta(r: ByteReader, last: Stamp): Stamp {
  const first = r.varint();
  const wallMs = last.wallMs + Math.floor(first / 4) * (first % 4 >= 2 ? -1 : 1);
  return { wallMs, counter: r.varint(), replica: first % 2 === 1 ? replica.read(r) : last.replica };
}

export function decodeChunkHead(stored: Uint8Array): ChunkHead {
  return headLayout.read(new ByteReader(stored));
}

/** The values are views of a copy of `stored`. */
export function decodeChunk(stored: Uint8Array): Chunk {
  const reader = new ByteReader(stored.slice());
  const head = headLayout.read(reader);
  let last: LoggedChange | null = null;
  let lastStamp = stampZero;
  const changes = readList(reader, (r) => {
    last = decodeChange(r, last, lastStamp);
    lastStamp = last.previous?.stamp ?? lastStamp;
    return last;
  });
  return { ...head, changes };
}

function decodeChange(r: ByteReader, last: LoggedChange | null, lastStamp: Stamp): LoggedChange {
  const bits = r.u8();
  const revision = (last?.revision ?? 0) + r.varint();
  const prefixLength = r.varint();
  const key = (last?.key.slice(0, prefixLength) ?? '') + r.text();
  const sameSource = (bits & flags.newSource) === 0 ? last : null;
  const change = {
    key,
    revision,
    region: sameSource === null ? regionOrNull.read(r) : sameSource.region,
    note: sameSource === null ? noteOrNull.read(r) : sameSource.note,
    writer: (bits & flags.hasWriter) === 0 ? null : replica.read(r),
    deletedAs: (bits & flags.deleted) === 0 ? null : decodeStamp(r),
    keepsValue: (bits & (flags.hasPrevious | flags.noValue)) === flags.noValue || undefined,
    previous:
      (bits & (flags.hasPrevious | flags.noValue)) === 0
        ? null
        : {
            modRevision: revision - r.varint(),
            createRevision: r.varint(),
            changeCount: r.varint(),
            stamp: readStampDelta(r, lastStamp),
            value: (bits & flags.noValue) === 0 ? r.bytes() : null,
            isLeased: (bits & flags.leased) !== 0,
            ...((bits & flags.hasHolding) !== 0 && readLeaseAndFlags(r)),
          },
  };
  return (bits & flags.hasExpiry) === 0 ? change : withExpiry(change, r.varint());
}

function withExpiry(change: LoggedChange, packed: number): LoggedChange {
  const previous = change.previous && { ...change.previous, expiresAtMs: Math.floor(packed / 2) || undefined };
  return { ...change, previous, isExpiry: packed % 2 === 1 || undefined };
}

function readLeaseAndFlags(r: ByteReader): Pick<RegisterVersion, 'lease' | 'flags' | 'lockIndex'> {
  return { lease: r.text() || undefined, flags: r.text() || undefined, lockIndex: r.varint() || undefined };
}
