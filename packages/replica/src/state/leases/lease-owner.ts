import type { ReplicaId } from '@skerry/base';
import { valueType } from '@skerry/crdt';
import { markedBy } from '../legacy/lease-mark.ts';
import { registerDot, type AttributedValue } from '../values/attributes.ts';

/** The region log in which the key's value was written with a lease; null if it was written without one. */
export function leaseOriginOf(key: string, { value, attributes }: AttributedValue): ReplicaId | null {
  if (attributes?.isLeased !== true) return markedBy(key, value);
  // A consistent write takes its dot from the log.
  return valueType(value) === 'register' ? (registerDot(value)?.replica ?? null) : null;
}
