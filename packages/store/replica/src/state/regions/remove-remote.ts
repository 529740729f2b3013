import {
  applyOperation,
  decodeOperation,
  encodeOperation,
  isTombstone,
  prepareBlindDelete,
  valueDots,
  type Dot,
  type Operation,
  type Stamp,
} from '@skerry/crdt';
import { commandId, type CommandId } from '../retries/command-id.ts';
import { storedValueAt, type Machine, type WriteDefinitions } from '../machine.ts';
import { count, list, record, stamp, text } from '../encoding/record.ts';
import { tagged } from '../encoding/tagged.ts';
import { areRelated } from './restart-record.ts';
import { logOfWriter } from './restarts.ts';

/**
 * The second step of a removal: removes the writes that other regions made to the key.
 */
export interface RemoveRemoteCommand {
  readonly kind: 'removeRemote';
  readonly id: CommandId;
  readonly key: string;
  /** From `prepareRemoteRemoval`. Each gets the region's next dot. */
  readonly ops: readonly Operation[];
  /** Only from cluster version 0.9. */
  readonly added?: AddedFields;
}

interface AddedFields {
  /** A region has not responded, so the delete leaves a tombstone for the writes that it may have. */
  readonly tombstone?: TombstoneRequest;
}

export interface TombstoneRequest {
  /** The time of the first step. A later write survives, however late this command is applied. */
  readonly stamp: Stamp;
  /** The proposer's `limits.blindTombstonesMax`. */
  readonly countMax: number;
}

export const removeRemoteCommands: WriteDefinitions<RemoveRemoteCommand> = {
  removeRemote: {
    code: 66,
    fields: { id: commandId, key: text, ops: list<Operation>({ write: encodeOperation, read: decodeOperation }) },
    added: tagged<AddedFields>({ tombstone: [1, record<TombstoneRequest>({ stamp, countMax: count })] }),
    answer(machine, { key, ops, added }) {
      for (const prepared of ops) {
        // The holder of an open request may not see this delete, so the delete must follow the request's commit (I3).
        const isLifted = prepared.body.type === 'delete' && machine.values.global.open.has(key);
        const op = {
          ...prepared,
          dot: machine.values.own.nextDot(),
          ...(isLifted && { stamp: machine.values.nextStamp() }),
        };
        if (isStillApplicable(machine, key, op)) machine.values.writePrepared(key, op);
      }
      if (added?.tombstone !== undefined) leaveTombstone(machine, key, added.tombstone);
      return { kind: 'applied', stamp: null };
    },
  },
};

function leaveTombstone(machine: Machine, key: string, { stamp: at, countMax }: TombstoneRequest): void {
  const { header, values } = machine;
  const used = blindTombstoneCount(machine);
  const op = prepareBlindDelete(storedValueAt(machine, key), { dot: values.own.nextDot(), stamp: at });
  if (op === null || used >= countMax) return;
  values.writePrepared(key, op);
  header.blindTombstones = { count: used + 1, ...values.own.nextPosition() };
}

/** The used part of the budget. No tombstone is collected while a region is down, and a cache deletes absent keys without end. */
export function blindTombstoneCount({ header, regions }: Machine): number {
  const last = header.blindTombstones;
  if (last?.origin !== header.origin) return 0;
  return (regions.stablePositions().get(last.origin) ?? 0) >= last.sequence ? 0 : last.count;
}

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
  if (header.origins.has(logOfWriter(header, dot.replica))) return areRelated(dot.replica, header.origin);
  if (header.replicaRegions.get(dot.replica) !== regions.own) return false;
  // A quorum-less write has the dot of a node, and only its receipt shows that it was promoted in this incarnation.
  const isFirstIncarnation = [...header.origins].every(
    ([origin, { region }]) => region !== regions.own || origin === header.origin,
  );
  return isFirstIncarnation || receipts.find(dot) !== null;
}
