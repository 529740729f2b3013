import { replicaId } from '@skerry/base';
import { deadlineOf, shiftStamp, stampAfter, stampMax, valueVersion, type Stamp, type Value } from '@skerry/crdt';
import type { Machine } from '../state/machine.ts';

/** The steps nearest to a version belong to the changes of its deadline, and to its expiry. */
const stepsPerWrite = 1_024;

/**
 * The timestamp of a global write that replaces `stored` (I3). It is that of the request, or just above the replaced version, and so below every
 * write that the requesting region has made since and the holder has not seen. A region advances the counter for each of its writes, so a
 * chain of global writes advances only the last field.
 */
export function commitStampOf({ header, values }: Machine, stored: Value | null, requested: Stamp): Stamp {
  // The deletion of an expired value has the next counter, and the writer 0.
  const afterExpiryOf = (version: Stamp): Stamp => stampAfter(version, 0, replicaId(1));
  const floor = stampMax(requested, afterExpiryOf(header.collected));
  if (stored === null) return floor;
  const version = valueVersion(stored);
  // Only a decision deletes the expired value of a global write.
  const mayBeSwept = deadlineOf(stored) !== undefined && values.global.writerOf(stored) === null;
  return stampMax(floor, mayBeSwept ? afterExpiryOf(version) : shiftStamp(version, stepsPerWrite));
}
