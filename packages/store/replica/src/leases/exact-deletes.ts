import { replicaId } from '@skerry/base';
import { prepareOperation, stampAfter, valueStamp, type Value } from '@skerry/crdt';
import { commandBytes } from '../state/command.ts';

/** The state machine replaces it with a dot of the region's log. */
const placeholderDot = { replica: replicaId(1), sequence: 1 };

/**
 * Encodes a delete that removes one specific write, but no later write from any region. An ordinary delete gets the
 * current time, so it would also remove a lock that was since acquired in an unreachable region. An exact delete gets
 * the lowest timestamp after the write's. Returns null if there is nothing to delete.
 */
export function exactDeleteOf(key: string, value: Value): Uint8Array | null {
  const base = valueStamp(value);
  const stamp = stampAfter(base, 0, replicaId(0));
  const op = prepareOperation(value, { type: 'delete' }, { dot: placeholderDot, stamp });
  return op && commandBytes({ kind: 'exactDelete', write: { key, op, base } });
}
