import type { ReplicaId } from '@skerry/base';
import { valueType } from '@skerry/crdt';
import { markedBy } from '../legacy/lease-mark.ts';
import { registerDot, type AttributedValue } from '../history/attributes.ts';

/**
 * Identifies the region whose lease will delete the key, or returns null if the key holds no leased register.
 *
 * A lease exists only in the region that granted it, but its keys replicate to all regions, so the value itself must
 * show where it came from. The result is a writer ID of the log in which that region replicates its writes.
 */
export function leaseOriginOf(key: string, { value, attributes }: AttributedValue): ReplicaId | null {
  // Values in the format of 0.3 have no `isLeased` attribute. They carry a mark in their timestamp instead.
  if (attributes?.isLeased !== true) return markedBy(key, value);
  // A leased write is a consistent write, so the writer in its dot (write ID) is the region log, not a node.
  return valueType(value) === 'register' ? (registerDot(value)?.replica ?? null) : null;
}
