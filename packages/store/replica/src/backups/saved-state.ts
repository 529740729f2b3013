import { decodeOperation, encodeOperation, type Operation } from '@skerry/crdt';
import { clusterVersionLayout } from '../state/upgrades/cluster-version.ts';
import type { StateHeader } from '../state/header.ts';
import { context, map, record, region, replica, stamp, text, type Field } from '../state/encoding/record.ts';
import { unseenRemovalsLayout } from '../state/values/unseen-removals.ts';

/*
 * The records that a local backup holds besides its values. They let the backups of several nodes merge exactly as the
 * nodes would have done by replication.
 */

/** The writes whose outcome a replica knows. It tells a key that was deleted from a key that has not arrived. */
export type Knowledge = Pick<StateHeader, 'context' | 'takenAway' | 'collected' | 'clusterVersion' | 'replicaRegions'>;

export const knowledgeLayout: Field<Knowledge> = record<Knowledge>({
  context,
  takenAway: unseenRemovalsLayout,
  collected: stamp,
  clusterVersion: clusterVersionLayout,
  replicaRegions: map(replica, region),
});

/** A pending quorum-less write. */
export interface SavedWrite {
  readonly key: string;
  /** Equal for the attempts that a client has made at different nodes. Only one of them takes effect. */
  readonly name: string;
  readonly op: Operation;
}

export const savedWriteLayout: Field<SavedWrite> = record<SavedWrite>({
  key: text,
  name: text,
  op: { write: encodeOperation, read: decodeOperation },
});
