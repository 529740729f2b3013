import { replicaId, type ReplicaId } from '@skerry/base';
import { features } from '../features.ts';

/*
 * A region of 0.3 announces its features by pulling a log that does not exist: the position is the number of features, and `again` is
 * true if the region uses causal-context merge. It rejects a region that does not do the same.
 */

export const featuresLog: ReplicaId = replicaId(1);

/** A leader of 0.4 adds one to the number, which 0.3 accepts. It may then be sent announcements, which 0.3 would count as malformed. */
export function featuresPull(hasCausalMerge: boolean): {
  readonly kind: 'pull';
  readonly origin: ReplicaId;
  readonly from: number;
  readonly again: boolean;
} {
  return { kind: 'pull', origin: featuresLog, from: features.length + 1, again: hasCausalMerge };
}
