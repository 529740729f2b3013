import type { NodeId, RegionId } from '@skerry/base';

/** The versions of a cluster, as one node knows them. Releases and versions have the form `0.4`. */
export interface UpgradeStatus {
  /** The release of the reporting node. */
  readonly release: string;
  /** The release whose formats the node's region writes. */
  readonly clusterVersion: string;
  /** `waiting`: an operator has to finalize the upgrade. `starting`: the region is new, and has not heard from all other regions. */
  readonly state: 'finalized' | 'waiting' | 'starting';
  /** The nodes and regions that prevent the finalization, as phrases. */
  readonly obstacles: readonly string[];
  readonly regions: readonly RegionUpgrade[];
}

export interface RegionUpgrade {
  readonly region: RegionId;
  readonly state: 'self' | 'up' | 'down' | 'evicted';
  /** Null means unknown, here and for a node's release. */
  readonly clusterVersion: string | null;
  readonly nodes: readonly { readonly node: NodeId; readonly release: string | null }[];
  /** The version conflict that prevents the two regions from replicating, or null if there is none. */
  readonly rejection: string | null;
}
