import { ByteWriter, crc32, hashText, mixHash } from '@skerry/base';
import type { DotEntry } from './dot-entries.ts';
import { encodeAccount, type Account } from './types/bounded/accounts.ts';
import type { DocumentChunk } from './types/document/document.ts';
import type { FieldValue } from './types/map/fields.ts';
import type { Sibling } from './types/multi-register.ts';
import type { Value } from './value.ts';

/**
 * A 32-bit hash of what `valueDigest` leaves out: the bytes that the live writes carry. Values with the same digest have
 * the same hash, unless a bug has changed a payload. A small write to a large value hashes only its own bytes.
 * `checksum` must compute CRC-32.
 */
export function payloadHash({ parts }: Value, checksum: (bytes: Uint8Array) => number = crc32): number {
  let hash = 0;
  for (const part of parts) hash = (hash + hashOfPart(part, checksum)) | 0;
  return hash;
}

function hashOfPart(part: Value['parts'][number], checksum: (bytes: Uint8Array) => number): number {
  switch (part.type) {
    case 'register':
      if (part.value === null) return 0;
      return mixHash(checksum(part.value), part.flags === undefined ? 0 : hashText(String(part.flags)));
    case 'multiRegister':
      return part.writes.entries.sumOf(hashSibling);
    case 'set':
      return part.writes.entries.sumOf(hashElement);
    case 'document':
      return part.writes.entries.sumOf(hashChunk);
    case 'map':
      return part.writes.entries.sumOf(hashField);
    case 'boundedCounter':
      return part.writes.entries.sumOf(hashAccount);
    // The digest covers all that these types hold.
    case 'counter':
    case 'flag':
      return 0;
  }
}

function hashSibling({ dot, payload }: DotEntry<Sibling>): number {
  return mixHash(crc32(payload.value), dot.sequence);
}

function hashElement({ dot, payload }: DotEntry<Uint8Array>): number {
  return mixHash(crc32(payload), dot.sequence);
}

function hashChunk({ dot, payload }: DotEntry<DocumentChunk>): number {
  return mixHash(crc32(payload.bytes), dot.sequence);
}

function hashField({ field = '', payload }: DotEntry<FieldValue>): number {
  return mixHash(hashText(payload.json), hashText(field));
}

function hashAccount({ dot, payload }: DotEntry<{ readonly account: Account }>): number {
  const writer = new ByteWriter();
  encodeAccount(writer, payload.account);
  return mixHash(crc32(writer.borrow()), dot.sequence);
}
