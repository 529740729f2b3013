import { DecodeError, type ByteReader, type ByteWriter } from '@skerry/base';
import { decodeOperation, decodeStamp, encodeOperation, encodeStamp, type Operation, type Stamp } from '@skerry/crdt';
import type { Field } from '../encoding/record.ts';

/**
 * The content of a pending write, as the `promote` command carries it. Promotion commits a quorum-less write through
 * Raft.
 */
export interface Promotion {
  readonly key: string;
  /** The operation, with the timestamp that the accepting node assigned. */
  readonly op: Operation;
  /** The key's timestamp as the accepting node saw it, or null if the key had no record there. */
  readonly base: Stamp | null;
  /** True if `base` is the timestamp of a tombstone, so the writer saw no value. */
  readonly baseDeleted?: boolean;
}

function encodePromotion(writer: ByteWriter, { key, op, base, baseDeleted = false }: Promotion): void {
  writer.text(key);
  encodeOperation(writer, op);
  writer.u8(base === null ? 0 : baseDeleted ? 2 : 1);
  if (base !== null) encodeStamp(writer, base);
}

function decodePromotion(reader: ByteReader): Promotion {
  const key = reader.text();
  const op = decodeOperation(reader);
  const kind = reader.u8();
  if (kind > 2) throw new DecodeError(`a base of kind ${kind}`);
  return { key, op, base: kind === 0 ? null : decodeStamp(reader), baseDeleted: kind === 2 };
}

export const promotionLayout: Field<Promotion> = { write: encodePromotion, read: decodePromotion };
