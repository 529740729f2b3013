import {
  applyOperation,
  decodeOperation,
  encodeOperation,
  isTombstone,
  valueDots,
  type Dot,
  type Operation,
} from '@skerry/crdt';
import { commandId, type CommandId } from '../retries/command-id.ts';
import { storedValueAt, type Machine, type WriteDefinitions } from '../machine.ts';
import { list, text } from '../encoding/record.ts';

/**
 * The second step of a removal with the option `regions`: removes the writes that other regions made to the key.
 */
export interface RemoveRemoteCommand {
  readonly kind: 'removeRemote';
  readonly id: CommandId;
  readonly key: string;
  /** From `prepareRemoteRemoval`. Each gets the region's next dot. */
  readonly ops: readonly Operation[];
}

export const removeRemoteCommands: WriteDefinitions<RemoveRemoteCommand> = {
  removeRemote: {
    code: 66,
    fields: { id: commandId, key: text, ops: list<Operation>({ write: encodeOperation, read: decodeOperation }) },
    answer(machine, { key, ops }) {
      for (const prepared of ops) {
        const op = { ...prepared, dot: machine.values.own.nextDot() };
        if (isStillApplicable(machine, key, op)) machine.values.writePrepared(key, op);
      }
      return { kind: 'applied', stamp: null };
    },
  },
};

/** False if a write since the preparation has deleted or replaced the value, or has changed the document that `op` would end. */
function isStillApplicable(machine: Machine, key: string, op: Operation): boolean {
  const value = storedValueAt(machine, key);
  if (value === null || isTombstone(value)) return false;
  const lost = applyOperation(value, op).discarded.flatMap(({ loser }) => valueDots({ parts: [loser] }));
  return !lost.some((dot) => isLocalWrite(machine, dot));
}

/**
 * True if this incarnation of the region made the write. Writes from before a rebuild or restore count as those of
 * another region.
 */
export function isLocalWrite({ header, regions, receipts }: Machine, dot: Dot): boolean {
  if (header.origins.has(dot.replica)) return dot.replica === header.origin;
  if (header.replicaRegions.get(dot.replica) !== regions.own) return false;
  // A quorum-less write has the dot of a node, and only its receipt shows that it was promoted in this incarnation.
  const isFirstIncarnation = [...header.origins].every(
    ([origin, { region }]) => region !== regions.own || origin === header.origin,
  );
  return isFirstIncarnation || receipts.find(dot) !== null;
}
