import type { NodeId, RegionId } from '@skerry/base';
import type { UpgradeStatus } from '@skerry/api';
import type { Replica } from '../replica.ts';
import type { Places } from '../placement/places.ts';
import {
  currentRelease,
  floorVersion,
  isAtLeast,
  isBelowFloor,
  isLaterVersion,
  previousRelease,
  releaseText,
  type ClusterVersion,
  type Release,
} from '../state/upgrades/cluster-version.ts';
import type { Announcement } from '../messages/announcement.ts';
import type { Responder } from '../node/responder.ts';
import { rosterAgeMsMax } from '../node/versions/region-versions.ts';
import type { NodeContext } from '../node/node-context.ts';
import { changeTimedOut, errorAnswer } from '../writes/answers.ts';
import { obstaclesOf, upgradeStatus } from './upgrade-status.ts';

interface UpgradeParts {
  readonly replicas: readonly Replica[];
  readonly places: Places<Replica>;
  /** Called when the cluster version or the rejection of a region has changed. */
  readonly onChange: () => void;
}

const checkEveryMs = 20;
/** Announcements are repeated, because messages between nodes may be lost. */
const repeatEveryMs = 250;

/** `isOrdered` means that an operator requested the version, so that it also spreads to upgraded regions. */
const operatorVersion: ClusterVersion = { release: currentRelease, isOrdered: true };

/**
 * Decides when the cluster version rises: on an operator's command, when all regions are new, or when another region
 * has raised its version.
 */
export class Upgrade {
  readonly #nodeContext: NodeContext;
  readonly #parts: UpgradeParts;
  #lastCheckMs = Number.NEGATIVE_INFINITY;
  #lastAnnounceMs = Number.NEGATIVE_INFINITY;
  #changeCount = 0;
  #lastRejections = '';
  /** The cluster version of partition 0 for which the other partitions were last scheduled. */
  #committed: ClusterVersion | null = null;
  /** The cluster version of the data that this process opened, if it was below the floor. */
  #olderRelease: Release | null = null;

  constructor(nodeContext: NodeContext, parts: UpgradeParts) {
    this.#nodeContext = nodeContext;
    this.#parts = parts;
  }

  /** Call it once the stored log has been replayed. */
  onOpened(): void {
    const { clusterVersion, origin } = this.#partitionZero.state.header;
    const { cluster } = this.#nodeContext.versions;
    // An operator's finalization may be in the part of the log that is not known to be committed.
    const isFinalized = cluster.isOrdered && !isBelowFloor(cluster);
    if (origin !== 0 && isBelowFloor(clusterVersion) && !isFinalized) this.#olderRelease = clusterVersion.release;
  }

  get migratedFrom(): Release | null {
    return isBelowFloor(this.#partitionZero.state.header.clusterVersion) ? null : this.#olderRelease;
  }

  status(): UpgradeStatus {
    return upgradeStatus(this.#partitionZero);
  }

  /** Reports the region's lineage to a peer. */
  sendLineage(node: NodeId): void {
    this.#nodeContext.send(node, { kind: 'announcement', fields: { lineage: this.#nodeContext.versions.lineage } });
  }

  receive(from: NodeId, { lineage, clusterVersion }: Announcement): void {
    const { versions } = this.#nodeContext;
    if (lineage !== undefined) {
      versions.recordPeerLineage(from, lineage);
      if (lineage > (versions.lineage ?? lineage)) this.sendLineage(from);
    }
    // Any node can connect, but only a member decides for this region.
    if (
      clusterVersion !== undefined &&
      this.#partitionZero.regionState.memberReleases().some(({ node }) => node === from)
    )
      versions.raise(clusterVersion);
  }

  /** Partition 0 has applied an entry or a snapshot. */
  applied(): void {
    const { clusterVersion } = this.#partitionZero.state.header;
    if (clusterVersion !== this.#committed) this.#nodeContext.schedule.keepAllBusy();
    this.#committed = clusterVersion;
  }

  tick(): void {
    const { now, versions, regionVersions, connected, schedule } = this.#nodeContext;
    if (now.monoMs - this.#lastCheckMs < checkEveryMs) return;
    const { regionState, state, leader, isLeader, id } = this.#partitionZero;
    const isStable =
      isAtLeast(state.header.clusterVersion, currentRelease) && versions.changeCount === this.#changeCount;
    if (isStable && now.monoMs - this.#lastCheckMs < repeatEveryMs) return;
    this.#lastCheckMs = now.monoMs;
    const others = regionState.otherRegions({ withEvicted: true });
    this.#followOtherRegions(others);
    const rejected = others.map((region) => regionVersions.rejectionOf(region) ?? '').join('');
    const isChanged = versions.changeCount !== this.#changeCount;
    if (isChanged || rejected !== this.#lastRejections) this.#parts.onChange();
    this.#changeCount = versions.changeCount;
    this.#lastRejections = rejected;
    if (!isChanged && now.monoMs - this.#lastAnnounceMs < repeatEveryMs) return;
    this.#lastAnnounceMs = now.monoMs;
    if (isChanged || !isAtLeast(versions.cluster, versions.lineage ?? previousRelease))
      for (const node of connected) this.sendLineage(node);
    // Only a leader proposes the floor. A leader of the previous release would take it for an operator's decision.
    const isDue =
      isLaterVersion(versions.cluster, state.header.clusterVersion) && isLaterVersion(versions.cluster, floorVersion);
    if (!isDue || leader === null) return;
    if (isLeader) schedule.keepBusy(id);
    else this.#nodeContext.send(leader, { kind: 'announcement', fields: { clusterVersion: versions.cluster } });
  }

  /**
   * Responds once every partition on this node has committed the version, or with an error that lists the obstacles.
   */
  finalize(timeoutMs: number | null, { isOpen, answer }: Responder): void {
    const nodeContext = this.#nodeContext;
    const startMs = nodeContext.now.monoMs;
    const whenCommitted = (): void => {
      const isDone = ({ state }: Replica): boolean =>
        !isLaterVersion(nodeContext.versions.cluster, state.header.clusterVersion);
      if (this.#parts.places.hosted.every(isDone)) answer({ kind: 'done' });
      else if (isOpen()) nodeContext.at(nodeContext.now.monoMs + checkEveryMs, whenCommitted);
    };
    const check = (): void => {
      if (!isOpen()) return;
      if (this.#isFinalEverywhere) return whenCommitted();
      // Only announcements that arrive after the request count, so that a node that has just stopped is noticed.
      const obstacles = obstaclesOf(this.#partitionZero, startMs);
      if (obstacles.length === 0) {
        nodeContext.versions.raise(operatorVersion);
        whenCommitted();
      } else if (nodeContext.now.monoMs - startMs < Math.min(rosterAgeMsMax, (timeoutMs ?? Infinity) / 2))
        nodeContext.at(nodeContext.now.monoMs + checkEveryMs, check);
      else {
        const needed = `every node of every region that is not evicted must run ${releaseText(currentRelease)}`;
        answer(errorAnswer('UPGRADE_FIRST', `${needed}, but ${obstacles.join(', ')}`));
      }
    };
    this.#partitionZero.linearize({ isOpen, serve: check });
    if (timeoutMs !== null) nodeContext.atDeadline(startMs + timeoutMs, isOpen, () => answer(changeTimedOut));
  }

  get #partitionZero(): Replica {
    return this.#parts.replicas[0] as Replica;
  }

  /**
   * A version that new regions chose automatically needs an operator's command only in order to spread to an older
   * cluster.
   */
  get #isFinalEverywhere(): boolean {
    const { versions, regionVersions } = this.#nodeContext;
    const others = this.#partitionZero.regionState.otherRegions({ withEvicted: false });
    const isLinked = (region: RegionId): boolean => regionVersions.isLinked(region);
    return isAtLeast(versions.cluster, currentRelease) && (versions.cluster.isOrdered || others.every(isLinked));
  }

  #followOtherRegions(others: readonly RegionId[]): void {
    const { versions, regionVersions, options } = this.#nodeContext;
    const { isLeader, currentTerm, state, config, links } = this.#partitionZero;
    const announced = others.flatMap((region) => regionVersions.of(region) ?? []);
    for (const { lineage } of announced)
      if (lineage !== undefined && (versions.lineage !== undefined || lineage <= previousRelease))
        versions.lowerLineage(lineage);
    // A new leader first applies what its predecessors committed, such as the addition of a region.
    if (!isLeader || state.header.term !== currentTerm || links.awaitsFloor) return;
    const lineage = versions.lineageOfRegion(config.voters) ?? previousRelease;
    for (const { clusterVersion } of announced) {
      // A region that returns from an eviction may be half upgraded. Rejecting a majority of its nodes would stop it.
      const able = config.voters.filter((node) => (versions.releaseOf(node) ?? 0) >= clusterVersion.release);
      const isBinding = clusterVersion.isOrdered || clusterVersion.release <= lineage;
      if (isBinding && 2 * able.length > config.voters.length) versions.raise(clusterVersion);
    }
    const known = new Set([options.region, ...others]);
    const isNewToo = (region: RegionId): boolean => {
      const other = regionVersions.of(region);
      return (other?.lineage ?? 0) >= lineage && other?.roster?.regions.every((named) => known.has(named)) === true;
    };
    if (options.initialRelease === currentRelease || others.every(isNewToo))
      versions.raise({ release: lineage, isOrdered: false });
  }
}
