import type { NodeId, PartitionId } from '@skerry/base';
import { hashScopes, type StateHash } from '../state/integrity/checkpoints.ts';
import { count, list, node, oneOf, record, uint32, type Field } from '../state/encoding/record.ts';
import { partition } from './placement-message.ts';

/** What one replica reports to the others about its state; see `group/integrity/divergence.ts`. */
export interface HashReport {
  readonly partition: PartitionId;
  /** The modulus of the hash range, because a partition has two states at the index of a split. */
  readonly modulus: number;
  readonly hashes: readonly StateHash[];
  /** The replicas that have found themselves to differ from a majority, as far as the sender knows. */
  readonly suspects: readonly NodeId[];
}

export const hashReportsLayout: Field<readonly HashReport[]> = list(
  record<HashReport>({
    partition,
    modulus: count,
    hashes: list(
      record<StateHash>({
        covers: oneOf('scope of a hash', hashScopes),
        after: count,
        index: count,
        term: count,
        hash: uint32,
      }),
    ),
    suspects: list(node),
  }),
);
