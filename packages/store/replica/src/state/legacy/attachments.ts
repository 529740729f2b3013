import { ByteReader, ByteWriter, DecodeError, replicaId } from '@skerry/base';
import type { Dot } from '@skerry/crdt';
import { noteFields, type Note } from '../history/note.ts';
import type { PurgedKey } from '../history/purged-key.ts';
import { stamp, text, union } from '../encoding/record.ts';
import type { EntryFields } from '../regions/region-entry.ts';

/*
 * Below cluster version 0.4, a region-log entry carries its note or purge as 0.3 does: as settled dots, one per byte, of a writer
 * that does not exist. Every release adds them to its causal context, where they name no write and take at most 128 ranges.
 */

type Attachment = ({ readonly kind: 'note' } & Note) | ({ readonly kind: 'purge' } & PurgedKey);

const attachmentLayout = union<Attachment>('attachment', {
  note: [0, noteFields],
  purge: [1, { key: text, below: stamp }],
});

export const attachmentWriter: Dot['replica'] = replicaId(2);
const dotOfByte: readonly Dot[] = Array.from({ length: 256 }, (_, byte) => ({
  replica: attachmentWriter,
  sequence: byte + 1,
}));

const noFields: EntryFields = {};

export function attachmentDots({ note, purge }: EntryFields): Dot[] {
  const writer = new ByteWriter();
  if (purge !== undefined) attachmentLayout.write(writer, { kind: 'purge', ...purge });
  if (note !== undefined) attachmentLayout.write(writer, { kind: 'note', ...note });
  return Array.from(writer.finish(), (byte) => dotOfByte[byte] as Dot);
}

/** Decodes the note or purge that is encoded in an entry's settled dots. */
export function attachmentIn(settled: readonly Dot[]): EntryFields {
  if (settled.length === 0) return noFields;
  const bytes = settled.filter(({ replica }) => replica === attachmentWriter).map(({ sequence }) => sequence - 1);
  if (bytes.length === 0) return noFields;
  try {
    const attachment = attachmentLayout.read(new ByteReader(Uint8Array.from(bytes)));
    return attachment.kind === 'note' ? { note: attachment } : { purge: attachment };
  } catch (error) {
    if (error instanceof DecodeError) return noFields;
    throw error;
  }
}
