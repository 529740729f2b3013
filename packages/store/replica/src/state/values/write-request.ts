import { CausalContext, type UpdateRequest } from '@skerry/crdt';
import type { ValueChange } from '@skerry/api';

/** Converts an API change to a CRDT request. Returns null if its `context` is not a valid causal context. */
export function updateRequestOf(change: ValueChange): UpdateRequest | null {
  if (!('context' in change) || change.context === null) return change as UpdateRequest;
  const context = CausalContext.fromHandle(change.context);
  return context === null ? null : { ...change, context };
}
