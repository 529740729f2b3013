import { CausalContext, type UpdateRequest } from '@skerry/crdt';
import type { ValueChange } from '@skerry/api';

/** null: the context is not one. */
export function updateRequestOf(change: ValueChange): UpdateRequest | null {
  if (!('context' in change) || change.context === null) return change as UpdateRequest;
  const context = CausalContext.fromHandle(change.context);
  return context === null ? null : { ...change, context };
}
