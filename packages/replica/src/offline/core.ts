import type { NodeId } from '@skerry/base';
import type { PartitionCore } from '../group/core.ts';
import type { Gates } from './gates.ts';
import type { PendingWrites } from './pending.ts';

/** What the parts for writes without quorum share beyond that. */
export interface OfflineCore extends PartitionCore {
  readonly pending: PendingWrites;
  readonly gates: Gates;
  /** The peers that keep copies of quorum-less writes. With this node there are at least `least`, if the region has that many. */
  keepers(least: number): Iterable<NodeId>;
}
