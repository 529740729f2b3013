import type { NodeId, RegionId } from '@skerry/base';
import type { UpgradeStatus } from '@skerry/api';
import type { Partition } from '../partition.ts';
import type { Places } from '../placement/places.ts';
import { currentRelease, isFinalized, isLater, releaseText, type ClusterVersion } from '../state/cluster-version.ts';
import type { Announcement } from '../turn/announcement.ts';
import type { Responder } from '../turn/responder.ts';
import { rosterMsMax } from '../turn/region-versions.ts';
import type { Turn } from '../turn/turn.ts';
import { errorAnswer } from '../writes/answers.ts';
import { obstaclesOf, upgradeStatus } from './upgrade-status.ts';

interface UpgradeParts {
  readonly partitions: readonly Partition[];
  readonly places: Places;
  /** Called when the cluster version or the rejection of a region has changed. */
  readonly onChange: () => void;
}

const lookEveryMs = 20;
/** Announcements are repeated, because messages between nodes may be lost. */
const repeatEveryMs = 250;

/** `isOrdered` means that an operator requested the version, so that it also spreads to upgraded regions. */
const ordered: ClusterVersion = { release: currentRelease, isOrdered: true };

/**
 * Decides when the cluster version rises: on an operator's command, when all regions are new, or when another region
 * has raised its version.
 */
export class Upgrade {
  readonly #turn: Turn;
  readonly #parts: UpgradeParts;
  #lookedMs = Number.NEGATIVE_INFINITY;
  #repeatedMs = Number.NEGATIVE_INFINITY;
  #changeCount = 0;
  #rejected = '';
  /** The cluster version of partition 0 for which the other partitions were last woken. */
  #committed: ClusterVersion | null = null;

  constructor(turn: Turn, parts: UpgradeParts) {
    this.#turn = turn;
    this.#parts = parts;
  }

  status(): UpgradeStatus {
    return upgradeStatus(this.#first);
  }

  /** Reports to a peer whether the region is new. */
  tell(node: NodeId): void {
    const { versions } = this.#turn;
    if ((versions.releaseOf(node) ?? 0) >= currentRelease)
      this.#turn.send(node, { kind: 'announcement', fields: { lineage: versions.lineage } });
  }

  receive(from: NodeId, { lineage, clusterVersion }: Announcement): void {
    const { versions } = this.#turn;
    versions.peerReported(from, lineage);
    if (lineage === 'new' && versions.lineage === 'upgraded') this.tell(from);
    // Any node can connect, but only a member decides for this region.
    if (clusterVersion !== undefined && this.#first.regionState.memberReleases().some(({ node }) => node === from))
      versions.raise(clusterVersion);
  }

  /** Partition 0 has applied an entry or a snapshot. */
  applied(): void {
    const { clusterVersion } = this.#first.state.header;
    if (clusterVersion !== this.#committed) this.#turn.schedule.alertAll();
    this.#committed = clusterVersion;
  }

  tick(): void {
    const { now, versions, regionVersions, connected, schedule } = this.#turn;
    if (now.monoMs - this.#lookedMs < lookEveryMs) return;
    const { regionState, state, leader, isLeader, id } = this.#first;
    const isSettled = isFinalized(state.header.clusterVersion) && versions.changeCount === this.#changeCount;
    if (isSettled && now.monoMs - this.#lookedMs < repeatEveryMs) return;
    this.#lookedMs = now.monoMs;
    const others = regionState.otherRegions({ withEvicted: true });
    this.#learn(others);
    const rejected = others.map((region) => regionVersions.rejectionOf(region) ?? '').join('');
    const isChanged = versions.changeCount !== this.#changeCount;
    if (isChanged || rejected !== this.#rejected) this.#parts.onChange();
    this.#changeCount = versions.changeCount;
    this.#rejected = rejected;
    if (!isChanged && now.monoMs - this.#repeatedMs < repeatEveryMs) return;
    this.#repeatedMs = now.monoMs;
    if (isChanged || (versions.lineage === 'new' && !isFinalized(versions.cluster)))
      for (const node of connected) this.tell(node);
    if (!isLater(versions.cluster, state.header.clusterVersion) || leader === null) return;
    if (isLeader) schedule.alert(id);
    else this.#turn.send(leader, { kind: 'announcement', fields: { clusterVersion: versions.cluster } });
  }

  /**
   * Responds once every partition on this node has committed the version, or with an error that lists the obstacles.
   */
  finalize(timeoutMs: number | null, { isOpen, answer }: Responder): void {
    const turn = this.#turn;
    const startMs = turn.now.monoMs;
    const whenCommitted = (): void => {
      const isDone = ({ state }: Partition): boolean => !isLater(turn.versions.cluster, state.header.clusterVersion);
      if (this.#parts.places.hosted.every(isDone)) answer({ kind: 'done' });
      else if (isOpen()) turn.at(turn.now.monoMs + lookEveryMs, whenCommitted);
    };
    const check = (): void => {
      if (!isOpen()) return;
      if (this.#isFinalEverywhere) return whenCommitted();
      // Only announcements that arrive after the request count, so that a node that has just stopped is noticed.
      const obstacles = obstaclesOf(this.#first, startMs);
      if (obstacles.length === 0) {
        turn.versions.raise(ordered);
        whenCommitted();
      } else if (turn.now.monoMs - startMs < Math.min(rosterMsMax, (timeoutMs ?? Infinity) / 2))
        turn.at(turn.now.monoMs + lookEveryMs, check);
      else {
        const needed = `every node of every region that is not evicted must run ${releaseText(currentRelease)}`;
        answer(errorAnswer('UPGRADE_FIRST', `${needed}, but ${obstacles.join(', ')}`));
      }
    };
    this.#first.linearize({ isOpen, serve: check });
    if (timeoutMs !== null)
      turn.at(startMs + timeoutMs, () =>
        answer(errorAnswer('NO_LEADER', 'the region has no quorum; the finalization may still take effect')),
      );
  }

  get #first(): Partition {
    return this.#parts.partitions[0] as Partition;
  }

  /**
   * A version that new regions chose automatically needs an operator's command only in order to spread to an older
   * cluster.
   */
  get #isFinalEverywhere(): boolean {
    const { versions, regionVersions } = this.#turn;
    const others = this.#first.regionState.otherRegions({ withEvicted: false });
    const isLinked = (region: RegionId): boolean => regionVersions.isLinked(region);
    return isFinalized(versions.cluster) && (versions.cluster.isOrdered || others.every(isLinked));
  }

  #learn(others: readonly RegionId[]): void {
    const { versions, regionVersions } = this.#turn;
    const { isLeader, currentTerm, state, config } = this.#first;
    const heard = others.flatMap((region) => regionVersions.of(region) ?? []);
    if (heard.some((one) => one.lineage === 'upgraded' && !isFinalized(one.clusterVersion))) versions.markUpgraded();
    // A new leader first applies what its predecessors committed, such as the addition of a region.
    if (!isLeader || state.header.term !== currentTerm) return;
    const isNew = versions.lineageOfRegion(config.voters) === 'new';
    // A region that returns from an eviction may be half upgraded. Rejecting a majority of its nodes would stop it.
    const current = config.voters.filter((node) => (versions.releaseOf(node) ?? 0) >= currentRelease);
    if (2 * current.length > config.voters.length)
      for (const { clusterVersion } of heard)
        if (isFinalized(clusterVersion) && (clusterVersion.isOrdered || isNew)) versions.raise(clusterVersion);
    const isNewToo = (region: RegionId): boolean => {
      const other = regionVersions.of(region);
      const isKnown = (named: RegionId): boolean => named === this.#turn.options.region || others.includes(named);
      return other?.lineage === 'new' && other.roster?.regions.every(isKnown) === true;
    };
    if (isNew && others.every(isNewToo)) versions.raise({ release: currentRelease, isOrdered: false });
  }
}
