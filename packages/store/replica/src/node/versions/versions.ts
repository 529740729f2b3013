import { DecodeError, partitionId, type NodeId } from '@skerry/base';
import {
  currentRelease,
  floorVersion,
  initialVersion,
  isAtLeast,
  isBelowFloor,
  isLaterVersion,
  previousRelease,
  releaseText,
  type ClusterVersion,
  type Release,
} from '../../state/upgrades/cluster-version.ts';
import { decoded, encoded } from '../../state/encoding/record.ts';
import { raftKeys, versionKey } from '../../store/keys.ts';
import type { StagedStore } from '../../store/staged-store.ts';
import { announcementLayout } from '../../messages/announcement.ts';
import type { CoreOptions } from '../core-api.ts';

/**
 * Tracks the versions of this node's region. It stores the cluster version and the lineage outside the
 * replicated state.
 */
export class Versions {
  /**
   * The highest cluster version that this node has decided, or has in a log or a state. It rises before the entry is committed, so that
   * no peer of an earlier release receives the entry.
   */
  cluster: ClusterVersion;
  /** Counts the changes of the cluster version and the lineage. */
  changeCount = 0;
  /** The lineage as it is stored. It can be below the floor, so that the previous release still finds it until the migration. */
  #lineage: Release | undefined;
  readonly #store: StagedStore;
  readonly #ownNode: NodeId;
  readonly #releases: Map<NodeId, Release> = new Map();
  /** The lineages that the connected peers have reported. */
  readonly #peerLineages: Map<NodeId, Release> = new Map();

  constructor({ node, bootstrap, initialRelease = currentRelease }: CoreOptions, store: StagedStore) {
    this.#store = store;
    this.#ownNode = node;
    const stored = decoded(announcementLayout, store.get(versionKey));
    this.cluster = stored?.clusterVersion ?? initialVersion;
    if (this.cluster.release > currentRelease)
      throw new DecodeError(
        `the data has the cluster version ${releaseText(this.cluster.release)}: start that release`,
      );
    const hasData = store.get(raftKeys(partitionId(0)).hardState) !== undefined;
    if (stored !== null) this.#lineage = stored.lineage;
    else if (hasData) this.#lineage = initialVersion.release;
    else if (bootstrap !== null) this.#lineage = currentRelease;
    if (!isBelowFloor(this.cluster)) this.#lineage ??= this.cluster.release;
    if (stored === null || stored.lineage !== this.#lineage) this.#save();
    if (initialRelease < currentRelease) this.lowerLineage(initialRelease);
  }

  /**
   * The highest version that this region has or reaches without an operator's command: the oldest release that the cluster is known
   * to have run, but at least the floor. Undefined on a joining node until a peer has reported it.
   */
  get lineage(): Release | undefined {
    return this.#lineage && Math.max(this.#lineage, this.cluster.release, previousRelease);
  }

  raise(version: ClusterVersion): void {
    if (!isLaterVersion(version, this.cluster) || version.release > currentRelease) return;
    this.cluster = version;
    // Every new cluster passes the floor. It leaves any other version only on an operator's command.
    if (isLaterVersion(version, floorVersion))
      this.#lineage = Math.min(this.#lineage ?? version.release, version.release);
    this.#save();
  }

  /** Records that a node or region of this cluster has run `release`. A release below the cluster version counts as that version. */
  lowerLineage(release: Release): void {
    const lineage = Math.max(release, this.cluster.release, previousRelease);
    if (this.#lineage !== undefined && this.#lineage <= lineage) return;
    this.#lineage = lineage;
    this.#save();
  }

  peerUp(node: NodeId, release: Release): void {
    this.#releases.set(node, release);
    // A peer's release is only an upper bound, so a joining node waits for the lineage that the peer reports.
    if (this.lineage !== undefined) this.lowerLineage(release);
  }

  peerDown(node: NodeId): void {
    this.#releases.delete(node);
    this.#peerLineages.delete(node);
  }

  recordPeerLineage(node: NodeId, lineage: Release): void {
    this.#peerLineages.set(node, lineage);
    this.lowerLineage(Math.min(lineage, this.releaseOf(node) ?? lineage, currentRelease));
  }

  /** Null if the node is not connected. */
  releaseOf(node: NodeId): Release | null {
    return node === this.#ownNode ? currentRelease : (this.#releases.get(node) ?? null);
  }

  /** True for a peer that could not read this node's logs. Nothing is exchanged with it, and the server closes its connection. */
  isTooOld(node: NodeId): boolean {
    return (this.#releases.get(node) ?? currentRelease) < this.cluster.release;
  }

  /**
   * A replaced node considers itself a founder, so a lineage above the cluster version counts only if a majority of the
   * voters reports it.
   */
  lineageOfRegion(voters: readonly NodeId[]): Release | undefined {
    const { lineage } = this;
    if (lineage === undefined || lineage === previousRelease || isAtLeast(this.cluster, lineage)) return lineage;
    const agreeing = voters.filter((node) => node === this.#ownNode || (this.#peerLineages.get(node) ?? 0) >= lineage);
    return 2 * agreeing.length > voters.length ? lineage : undefined;
  }

  #save(): void {
    this.changeCount++;
    this.#store.put(versionKey, encoded(announcementLayout, { clusterVersion: this.cluster, lineage: this.#lineage }));
  }
}
