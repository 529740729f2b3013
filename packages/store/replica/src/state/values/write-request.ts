import { assert, compareText } from '@skerry/base';
import { CausalContext, neverMs, type UpdateRequest } from '@skerry/crdt';
import { fieldList, type ValueChange, type Expiry } from '@skerry/api';

/** Converts a validated API change to a CRDT request. Returns null if its `context` is not a valid causal context. */
export function updateRequestOf(change: ValueChange): UpdateRequest | null {
  if (change.type === 'map')
    return change.action === 'update'
      ? { ...change, fields: fieldList(change.fields) }
      : { ...change, names: [...new Set(change.names)].sort(compareText) };
  if (!('context' in change) || change.context === null) return change as UpdateRequest;
  const context = CausalContext.fromHandle(change.context);
  return context === null ? null : { ...change, context };
}

/** Converts the `expiry` of an operation, whose duration the receiving node has already turned into a time. */
export function deadlineMsOf(expiry: Expiry): number;
export function deadlineMsOf(expiry: Expiry | undefined): number | undefined;
export function deadlineMsOf(expiry: Expiry | undefined): number | undefined {
  assert(expiry?.kind !== 'in', 'the node that receives a write resolves its duration');
  return expiry?.kind === 'never' ? neverMs : expiry?.ms;
}
