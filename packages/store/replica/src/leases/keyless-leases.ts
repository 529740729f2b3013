import { noKey, type ClientRequest } from '@skerry/api';
import type { NodeContext } from '../node/node-context.ts';
import type { Refusal } from '../node/refusals.ts';

/** The reason why this region cannot serve a keyless lease operation. Null if it can, and for all other operations. */
export function refusalOfKeyless(operation: ClientRequest['operation'], nodeContext: NodeContext): Refusal | null {
  if (!isKeyless(operation)) return null;
  const { count } = nodeContext.slices;
  if (count > 1)
    return {
      code: 'BAD_REQUEST',
      detail: `a lease operation without a key requires a region with one partition, and this region has ${count}`,
    };
  return null;
}

function isKeyless(operation: ClientRequest['operation']): boolean {
  switch (operation.kind) {
    case 'leases':
      return true;
    case 'leaseGrant':
    case 'leaseKeepAlive':
    case 'leaseRevoke':
    case 'renewLeases':
      return operation.key === noKey;
    default:
      return false;
  }
}
