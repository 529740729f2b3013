import type { ClientRequest } from '@skerry/api';
import type { ReplicaContext } from '../group/replica-context.ts';
import { historyDisabled } from './history-queries.ts';
import type { Refusal } from '../node/refusals.ts';

/** True for the operations that order all keys of the region by revision. */
export function needsSinglePartition(operation: ClientRequest['operation']): boolean {
  const { kind } = operation;
  return kind === 'changes' || kind === 'compact' || (kind === 'range' && operation.select !== undefined);
}

export const singlePartitionRequired = {
  kind: 'error',
  code: 'BAD_REQUEST',
  detail: 'each partition counts its own revisions, so this operation needs a region with one partition',
} as const;

/** Returns the reason why the region cannot serve such an operation, or null if it can once its history has begun. */
export function refusalOfRevisions({
  nodeContext,
  regionState,
}: ReplicaContext): (Refusal & { readonly kind: 'error' }) | null {
  if (nodeContext.slices.count > 1) return singlePartitionRequired;
  return regionState.wantsHistory || nodeContext.options.hasFrontEnd === true ? null : historyDisabled;
}

const historyPollMs = 20;

/** Runs `run` once this node has applied the start of the history. A front end can be called before that, as in a new region. */
export function whenHistoryBegun(first: ReplicaContext, isOpen: () => boolean, run: () => void): void {
  const { nodeContext, regionState } = first;
  if (regionState.history.isEnabled || refusalOfRevisions(first) !== null) return run();
  nodeContext.at(nodeContext.now.monoMs + historyPollMs, () => {
    if (isOpen()) whenHistoryBegun(first, isOpen, run);
  });
}
