import { ByteReader, ByteWriter, DecodeError, type ReplicaId } from '@skerry/base';
import { decodeDot, decodeOperation, encodeDot, encodeOperation, type Dot, type Operation } from '@skerry/crdt';
import { readList } from '../encoding/fields.ts';
import { globalMessageLayout, type GlobalMessage } from '../global/messages.ts';
import { trailingWriteSet, type TxnWriteSet } from './write-set.ts';
import { noteLayout, type Note } from '../history/note.ts';
import { purgedKeyLayout, type PurgedKey } from '../history/purged-key.ts';
import { count, list, replica, type Field } from '../encoding/record.ts';
import { tagged } from '../encoding/tagged.ts';
import { positionsLayout, type Positions } from './region-record.ts';

/** One operation on one key, with its final timestamp, as every region applies it. */
export interface Effect {
  readonly key: string;
  readonly op: Operation;
}

/** The tagged fields of an entry. */
export interface EntryFields {
  readonly note?: Note | undefined;
  readonly purge?: PurgedKey | undefined;
  /** The effects whose values a lease of the writing region will delete, by the sequence numbers of their dots. */
  readonly leased?: readonly number[] | undefined;
  /** The dots of this log that no committed write has (`own-log.ts`). */
  readonly skipped?: SequenceRange | undefined;
  /** The writer ID of the skipped dots, unless it is the log's ID. Only from cluster version 0.9. */
  readonly writer?: ReplicaId | undefined;
  /** A region applies the entry only after it has reached these positions in other logs (`retired-logs.ts`). */
  readonly requires?: Positions | undefined;
  /** Only a partition of cluster version 0.8 or later writes this, or commits an entry that has it. */
  readonly global?: GlobalMessage | undefined;
}

/** Both ends are included. */
export interface SequenceRange {
  readonly from: number;
  readonly to: number;
}

const rangeLayout: Field<SequenceRange> = {
  write: (w, { from, to }) => w.varint(from - 1).varint(to - from),
  read(r) {
    const from = r.varint() + 1;
    const to = from + r.varint();
    if (!Number.isSafeInteger(to)) throw new DecodeError('a range of dots exceeds a safe integer');
    return { from, to };
  },
};

const entryFields = tagged<EntryFields>({
  note: [1, noteLayout],
  purge: [2, purgedKeyLayout],
  leased: [3, list(count)],
  skipped: [4, rangeLayout],
  global: [5, globalMessageLayout],
  writer: [6, replica],
  requires: [25, positionsLayout],
});

/** Precedes the tagged fields. No `whole` is empty, so it cannot be mistaken for one. */
const fieldsMark = 0;

/** One entry of a region log: the effects of one command, which are applied atomically. */
export interface RegionEntry {
  readonly effects: readonly Effect[];
  /** Dots of writes that had no effect. Other regions record them as seen, so that nothing waits for them. */
  readonly settled: readonly Dot[];
  /** The write set of the cross-partition transaction that this entry is a part of, if any. */
  readonly whole?: TxnWriteSet | undefined;
  /** Only a partition of cluster version 0.4 or later writes these, or commits an entry that has them. */
  readonly fields?: EntryFields | undefined;
}

export function encodeRegionEntry(entry: RegionEntry): Uint8Array {
  return writeEntry(entry).finish();
}

/** Encodes entries one at a time, in the format of {@link encodeEntryList}. */
export class EntryListWriter {
  #body: ByteWriter = new ByteWriter();
  #count = 0;

  get count(): number {
    return this.#count;
  }

  add(entry: RegionEntry): void {
    writeEntry(entry).finishInto(this.#body, 'bytes');
    this.#count++;
  }

  /** Returns the encoded list and resets the writer. */
  take(): { readonly count: number; readonly record: Uint8Array } {
    const writer = new ByteWriter(this.#body.length + 8).varint(this.#count);
    this.#body.finishInto(writer, 'raw');
    const taken = { count: this.#count, record: writer.finish() };
    this.#body = new ByteWriter();
    this.#count = 0;
    return taken;
  }
}

function writeEntry(entry: RegionEntry): ByteWriter {
  const writer = new ByteWriter(128);
  writer.varint(entry.effects.length);
  for (const { key, op } of entry.effects) {
    writer.text(key);
    encodeOperation(writer, op);
  }
  writer.varint(entry.settled.length);
  for (const dot of entry.settled) encodeDot(writer, dot);
  if (entry.fields !== undefined) entryFields.write(writer.u8(fieldsMark).u8(fieldsMark), entry.fields);
  trailingWriteSet.write(writer, entry.whole);
  return writer;
}

/** The byte arrays in the result are views of `bytes`. */
export function decodeRegionEntry(bytes: Uint8Array): RegionEntry {
  const reader = new ByteReader(bytes);
  const effects = readList(reader, (r) => ({ key: r.text(), op: decodeOperation(r) }));
  const settled = readList(reader, decodeDot);
  if (reader.remaining === 0) return { effects, settled };
  const fields = reader.skipU8(fieldsMark) ? entryFields.read(reader.skip(1)) : undefined;
  const writeSet = trailingWriteSet.read(reader);
  reader.end();
  return { effects, settled, ...(writeSet && { whole: writeSet }), ...(fields && { fields }) };
}

/** Encodes consecutive entries of a log, for links and storage. */
export function encodeEntryList(entries: readonly Uint8Array[]): Uint8Array {
  const writer = new ByteWriter(entries.reduce((sum, { length }) => sum + length + 4, 8));
  writer.varint(entries.length);
  for (const entry of entries) writer.bytes(entry);
  return writer.finish();
}

export function decodeEntryList(bytes: Uint8Array): Uint8Array[] {
  const reader = new ByteReader(bytes);
  const entries = readList(reader, (r) => r.bytes());
  reader.end();
  return entries;
}
