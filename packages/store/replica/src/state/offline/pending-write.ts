import type { Idempotency } from '@skerry/api';
import { ByteReader, ByteWriter, type ClientId, type NodeId } from '@skerry/base';
import { decodePromote } from '../command.ts';
import { readNode } from '../encoding/fields.ts';
import type { Promotion } from './promotion.ts';

/** A quorum-less write that this node has stored durably and does not know to be committed. */
export interface PendingWrite {
  readonly write: Promotion;
  readonly client: ClientId;
  readonly sequence: number;
  readonly idempotency?: Idempotency | undefined;
  /** The node that accepted the write. */
  readonly origin: NodeId;
  /** The command that promotes the write. It is encoded once, for the disk, the other nodes and the Raft log. */
  readonly command: Uint8Array;
}

export function encodePending(writer: ByteWriter, { origin, command }: PendingWrite): void {
  writer.text(origin).raw(command);
}

/** A copy that can outlive the frame in which the write arrived. */
export function copyOfPending(pending: PendingWrite): PendingWrite {
  const writer = new ByteWriter(64 + pending.command.length);
  encodePending(writer, pending);
  return decodePending(new ByteReader(writer.finish()));
}

/** Bytes inside the result are views of the input. */
export function decodePending(reader: ByteReader): PendingWrite {
  const origin = readNode(reader);
  const start = reader.offset;
  const { id, write } = decodePromote(reader);
  const { client, sequence, idempotency } = id;
  return { origin, client, sequence, idempotency, write, command: reader.since(start) };
}
