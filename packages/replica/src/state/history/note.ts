import { ByteReader, ByteWriter, DecodeError, replicaId } from '@skerry/base';
import type { Dot, Stamp } from '@skerry/crdt';
import { optional, record, stamp, text, union, type Field } from '../record.ts';

/** The author and message of a write. */
export interface Note {
  readonly author: string | null;
  readonly message: string | null;
}

const noteFields = { author: optional(text), message: optional(text) };
export const noteLayout: Field<Note> = record<Note>(noteFields);

/** What an entry of a region log tells the history of other regions. */
export type Attachment =
  | ({ readonly kind: 'note' } & Note)
  /** The values of the key with a timestamp below `below` are to be erased. */
  | { readonly kind: 'purge'; readonly key: string; readonly below: Stamp };

const attachmentLayout = union<Attachment>('attachment', {
  note: [0, noteFields],
  purge: [1, { key: text, below: stamp }],
});

/*
 * Version 0.2 rejects a log entry with an unknown field, and entries pass unchanged through relaying regions and through NATS streams
 * that all regions share. An attachment is therefore spelled with settled dots, one per byte, of a writer that does not exist. Every
 * version decodes them and adds them to its causal context, where they name no write and take at most 128 ranges.
 */
const attachmentWriter = replicaId(2);
const dotOfByte: readonly Dot[] = Array.from({ length: 256 }, (_, byte) => ({
  replica: attachmentWriter,
  sequence: byte + 1,
}));

export function attachmentDots(attachment: Attachment): Dot[] {
  const writer = new ByteWriter();
  attachmentLayout.write(writer, attachment);
  return Array.from(writer.finish(), (byte) => dotOfByte[byte] as Dot);
}

/** Returns null if the entry has no attachment, or one of a later version. */
export function attachmentIn(settled: readonly Dot[]): Attachment | null {
  if (settled.length === 0) return null;
  const bytes = settled.filter(({ replica }) => replica === attachmentWriter).map(({ sequence }) => sequence - 1);
  try {
    return bytes.length === 0 ? null : attachmentLayout.read(new ByteReader(Uint8Array.from(bytes)));
  } catch (error) {
    if (error instanceof DecodeError) return null;
    throw error;
  }
}
