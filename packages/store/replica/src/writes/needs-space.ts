import {
  isRemovalStep,
  purgeMarkerPrefix,
  type ProgramOperation,
  type ProgramStep,
  type TxnOperation,
  type WriteOperation,
} from '@skerry/api';

/**
 * False for the writes that may use the reserve of a full disk: those that only remove data, change a deadline, or keep
 * a lease alive.
 */
export function needsSpace(operation: WriteOperation | ProgramOperation): boolean {
  switch (operation.kind) {
    case 'set':
    case 'restore':
    case 'leaseGrant':
      return true;
    case 'delete':
    case 'purge':
    case 'compact':
    case 'expire':
    case 'leaseKeepAlive':
    case 'leaseRevoke':
      return false;
    case 'update':
      return !isRemovalStep(operation);
    case 'swap':
      return operation.newValue !== null;
    case 'txn':
      return operation.then.some(stepNeedsSpace) || operation.otherwise.some(stepNeedsSpace);
    case 'program':
      return operation.steps.some(programStepNeedsSpace);
  }
}

function stepNeedsSpace(step: TxnOperation): boolean {
  // A purge is not complete until the node has stored its small marker.
  if (step.kind === 'set') return !step.key.startsWith(purgeMarkerPrefix);
  return step.kind === 'update' && !isRemovalStep(step);
}

function programStepNeedsSpace(step: ProgramStep): boolean {
  if (step.kind === 'branch')
    return step.then.some(programStepNeedsSpace) || step.otherwise.some(programStepNeedsSpace);
  return step.kind === 'put' || (step.kind === 'lock' && step.action === 'acquire');
}
