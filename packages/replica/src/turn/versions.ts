import { partitionId, type NodeId } from '@skerry/base';
import {
  currentRelease,
  initialVersion,
  isLaterVersion,
  type ClusterVersion,
  type Release,
} from '../state/cluster-version.ts';
import { decoded, encoded } from '../state/record.ts';
import { raftKeys, versionKey } from '../store/keys.ts';
import type { StagedStore } from '../store/staged-store.ts';
import { announcementLayout, type Lineage } from './announcement.ts';
import type { ReplicaOptions } from './replica-api.ts';

/**
 * Tracks the versions of this node's region. It stores the cluster version and the {@link Lineage} outside the
 * replicated state.
 */
export class Versions {
  /**
   * The highest cluster version that this node has decided, or has in a log or a state. It rises before the entry is committed, so that
   * no peer of an earlier release receives the entry.
   */
  cluster: ClusterVersion;
  /** Undefined on a joining node until a peer has reported it. `upgraded` is final. */
  lineage: Lineage | undefined;
  /** Counts the changes of the two fields above. */
  changeCount = 0;
  readonly #store: StagedStore;
  readonly #ownNode: NodeId;
  readonly #releases: Map<NodeId, Release> = new Map();
  /** The connected peers that have reported the region as new. */
  readonly #newPeers: Set<NodeId> = new Set();

  constructor({ node, bootstrap, keepsPreviousVersion }: ReplicaOptions, store: StagedStore) {
    this.#store = store;
    this.#ownNode = node;
    const stored = decoded(announcementLayout, store.get(versionKey));
    this.cluster = stored?.clusterVersion ?? initialVersion;
    // Data without the record was written by an earlier release.
    const hasData = store.get(raftKeys(partitionId(0)).hardState) !== undefined;
    if (keepsPreviousVersion === true || (stored === null && hasData)) this.lineage = 'upgraded';
    else if (stored === null) this.lineage = bootstrap === null ? undefined : 'new';
    else this.lineage = stored.lineage;
    if (stored === null || stored.lineage !== this.lineage) this.#save();
  }

  raise(version: ClusterVersion): void {
    if (!isLaterVersion(version, this.cluster) || version.release > currentRelease) return;
    this.cluster = version;
    this.#save();
  }

  /**
   * Records that this cluster has a node or region that runs an earlier release, or that has been connected to such a
   * node.
   */
  markUpgraded(): void {
    if (this.cluster.release < currentRelease) this.#setLineage('upgraded');
  }

  peerUp(node: NodeId, release: Release): void {
    this.#releases.set(node, release);
    if (release < currentRelease) this.markUpgraded();
  }

  peerDown(node: NodeId): void {
    this.#releases.delete(node);
    this.#newPeers.delete(node);
  }

  recordPeerLineage(node: NodeId, lineage: Lineage | undefined): void {
    if (lineage === 'upgraded') this.markUpgraded();
    if (lineage !== 'new') return;
    this.#newPeers.add(node);
    this.#setLineage(this.lineage ?? 'new');
  }

  /** Null if the node is not connected. */
  releaseOf(node: NodeId): Release | null {
    return node === this.#ownNode ? currentRelease : (this.#releases.get(node) ?? null);
  }

  /** True for a peer that could not read this node's logs. Nothing is exchanged with it, and the server closes its connection. */
  isTooOld(node: NodeId): boolean {
    return (this.#releases.get(node) ?? currentRelease) < this.cluster.release;
  }

  /** A replaced node considers itself a founder, so the region is new only if a majority of the voters reports that. */
  lineageOfRegion(voters: readonly NodeId[]): Lineage | undefined {
    if (this.lineage !== 'new') return this.lineage;
    const agreeing = voters.filter((node) => node === this.#ownNode || this.#newPeers.has(node));
    return 2 * agreeing.length > voters.length ? 'new' : undefined;
  }

  #setLineage(lineage: Lineage): void {
    if (lineage === this.lineage) return;
    this.lineage = lineage;
    this.#save();
  }

  #save(): void {
    this.changeCount++;
    this.#store.put(versionKey, encoded(announcementLayout, { clusterVersion: this.cluster, lineage: this.lineage }));
  }
}
