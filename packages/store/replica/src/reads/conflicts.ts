import type { Answer, ConflictEntry, ReadOperation } from '@skerry/api';
import { conflictEntry, conflictKey, decodeConflict } from '../state/values/ledger.ts';
import { errorAnswer } from '../writes/answers.ts';
import { mergeConflicts, positionOf } from './merge.ts';
import { isWithin, type Narrowed } from './narrowed.ts';
import type { ReplicaContext } from '../group/replica-context.ts';

type ConflictsOperation = Extract<ReadOperation, { kind: 'conflicts' }> & Narrowed;

const positionText = /^\d{1,5}:\d{1,15}$/;

/** Reads one page from the conflict ledgers of the partitions. */
export function conflictsPage(replicas: readonly ReplicaContext[], operation: ConflictsOperation): Answer {
  const { limit, before } = operation;
  const parts = before?.split(',');
  if (parts?.every((part) => positionText.test(part)) === false)
    return errorAnswer('BAD_REQUEST', 'before must be a comma-separated list of PARTITION:NUMBER');
  const upperBound = parts && new Map(parts.map(positionOf));
  const ledgers = replicas
    .filter(({ id }) => upperBound?.has(id) !== false)
    .map((replica) => readLedger(replica, operation, upperBound?.get(replica.id) ?? Number.MAX_SAFE_INTEGER));
  return mergeConflicts(ledgers, limit);
}

/** The partition's matching records whose number is less than `upperBound`, newest first. */
function* readLedger(
  { id, state }: ReplicaContext,
  operation: ConflictsOperation,
  upperBound: number,
): Iterable<ConflictEntry> {
  for (const { number, record } of state.conflictsBelow(upperBound)) {
    const key = conflictKey(record);
    if (key.startsWith(operation.prefix) && isWithin(key, operation))
      yield conflictEntry(decodeConflict(record), id, number);
  }
}
