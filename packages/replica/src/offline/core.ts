import type { NodeId } from '@skerry/base';
import type { PartitionCore } from '../group/core.ts';
import type { Gates } from './gates.ts';
import type { PendingWrites } from './pending.ts';
import type { ReadAhead } from './read-ahead.ts';

/** What the parts for writes without quorum share beyond that. */
export interface OfflineCore extends PartitionCore {
  readonly pending: PendingWrites;
  readonly gates: Gates;
  readonly readAhead: ReadAhead;
  /** The nodes that count for `w` and `r`, reachable or not. The list is empty until this node knows them. */
  replicas(): readonly NodeId[];
  /** Makes the next batch record that a restart must apply the log as far as it is applied now. */
  persistCommit(): void;
  /** The peers that keep copies of quorum-less writes. With this node there are at least `least`, if the region has that many. */
  keepers(least: number): Iterable<NodeId>;
}
