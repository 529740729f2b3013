import {
  globalCallProblem,
  hasRemoval,
  type ControlOperation,
  type Operation,
  type RegionCount,
} from '@skerry/protocol';
import { SkerryError } from '../errors.ts';

/**
 * The `regions` to send with an operation: the call's own, or else the client's default if it is a consistent read or write. Returns
 * undefined for one region, which is an ordinary call. A removal keeps its 1, or the node would look for its key in other regions.
 */
export function regionCountOf(
  operation: Operation | ControlOperation,
  given: RegionCount | 'global' | null | undefined,
  byDefault: RegionCount | undefined,
): RegionCount | 'global' | undefined {
  if (given == null)
    return byDefault !== undefined && isConsistentCall(operation) ? toSend(operation, byDefault) : undefined;
  const problem = given === 'global' ? globalCallProblem(operation) : null;
  if (problem !== null) throw new SkerryError({ code: 'BAD_REQUEST', detail: problem });
  if ('consistent' in operation && !operation.consistent)
    throw new SkerryError({
      code: 'BAD_REQUEST',
      detail:
        'regions cannot be combined with consistent: false; for a quorum-less write, use receipt.wait({ regions })',
    });
  return toSend(operation, given);
}

function toSend<R>(operation: Operation | ControlOperation, regions: R): R | undefined {
  return regions === 1 && !hasRemoval(operation) ? undefined : regions;
}

function isConsistentCall(operation: Operation | ControlOperation): boolean {
  return 'consistent' in operation
    ? operation.consistent
    : ['swap', 'txn', 'restore', 'purge'].includes(operation.kind);
}
