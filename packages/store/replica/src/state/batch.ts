import { ByteReader, ByteWriter, DecodeError, replicaId, Slab } from '@skerry/base';
import { decodeCommand, type Command } from './command.ts';
import type { BatchHeader } from './machine-parts.ts';
import { clusterVersionLayout, type ClusterVersion } from './upgrades/cluster-version.ts';
import { finalizeCommands } from './upgrades/commands.ts';

export type { BatchHeader };

/** One Raft log entry, with the commands that the leader proposed in one turn (event-loop iteration). */
export interface Batch extends BatchHeader {
  readonly commands: readonly Command[];
}

const batchFormat = 2;
const slab = new Slab();

/** `commands` are already encoded, as forwarded commands arrive, so building a batch decodes nothing. */
export function encodeBatch(header: BatchHeader, commands: readonly Uint8Array[]): Uint8Array {
  let bytes = 40;
  for (const command of commands) bytes += command.length;
  const writer = new ByteWriter(bytes, slab);
  writer.u8(batchFormat).u48(header.wallMs).u48(header.clampMs).u48(header.clusterMs).u48(header.replica);
  writer.varint(header.valueBytesMax);
  writer.varint(commands.length);
  for (const command of commands) writer.raw(command);
  return writer.finish();
}

/** Values are views into `bytes`. */
export function decodeBatch(bytes: Uint8Array): Batch {
  const reader = new ByteReader(bytes);
  const found = reader.u8();
  if (found !== batchFormat) throw new DecodeError(`unsupported batch version ${found}`);
  const header = {
    wallMs: reader.u48(),
    clampMs: reader.u48(),
    clusterMs: reader.u48(),
    replica: replicaId(reader.u48()),
    valueBytesMax: reader.varint(),
  };
  const commands = Array.from({ length: reader.count() }, () => decodeCommand(reader));
  reader.end();
  return { commands, ...header };
}

/** The format byte and four 48-bit numbers. */
const fixedBytes = 25;

/** The cluster version that an encoded batch commits, or null if it commits none. Other commands are not decoded. */
export function clusterVersionIn(bytes: Uint8Array): ClusterVersion | null {
  const reader = new ByteReader(bytes).skip(fixedBytes);
  reader.varint();
  return reader.varint() === 1 && reader.skipU8(finalizeCommands.finalize.code)
    ? clusterVersionLayout.read(reader)
    : null;
}
