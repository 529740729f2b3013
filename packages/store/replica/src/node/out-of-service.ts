import { partitionId, type NodeId, type PartitionId, type RegionId } from '@skerry/base';
import type { OutOfServiceKind, OutOfServiceReport } from '../messages/notice.ts';

/** The replica has stopped before the entry at `index`, which it cannot apply (I35). */
export interface Halted {
  readonly kind: 'halted';
  readonly index: number;
  /** The regions in which the entry's writes were made. */
  readonly origins: readonly RegionId[];
  /** The first keys of those writes, of `keyCount` in all. */
  readonly keys: readonly string[];
  readonly keyCount: number;
  /** Why the entry cannot be applied. It never contains a value. */
  readonly cause: string;
}

/** The replica's state differed from that of a majority at `index` (I36). */
export interface Diverged {
  readonly kind: 'diverged';
  readonly index: number;
}

/** The replica's committed entry at `index` differs from the one in the log of `leader` (I36). */
export interface ConflictingHistory {
  readonly kind: 'conflicting';
  readonly index: number;
  readonly leader: NodeId;
}

/** Why a replica is *out of service*: it does not lead, and its node forwards calls to the other replicas. */
export type OutOfService = Halted | Diverged | ConflictingHistory;

/** One of this node's replicas that is out of service. */
export type OutOfServiceReplica = OutOfService & { readonly partition: PartitionId };

/** The replicas that are out of service, on this node and on its connected peers. It is empty in a healthy region. */
export class OutOfServiceTable {
  readonly #reports: Map<NodeId, OutOfServiceReport> = new Map();

  get isEmpty(): boolean {
    return this.#reports.size === 0;
  }

  /** Replaces all that is known about the node. */
  record(node: NodeId, report: OutOfServiceReport): void {
    if (report.length === 0) this.#reports.delete(node);
    else this.#reports.set(node, report);
  }

  /** Null if the node's replica is in service, as far as this node knows. */
  kindOf(node: NodeId, partition: PartitionId): OutOfServiceKind | null {
    return this.#reports.get(node)?.find((replica) => replica.partition === partition)?.kind ?? null;
  }

  /** True if the node may not know the region's members, placement and other regions, which partition 0 records. */
  lacksRegionState(node: NodeId): boolean {
    return this.kindOf(node, partitionId(0)) !== null;
  }

  isMajorityHalted(partition: PartitionId, voters: readonly NodeId[]): boolean {
    if (this.isEmpty) return false;
    return 2 * voters.filter((voter) => this.kindOf(voter, partition) === 'halted').length > voters.length;
  }
}
