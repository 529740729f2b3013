import type { RegionId } from '@skerry/base';
import type { RegionUpgrade, UpgradeStatus } from '@skerry/api';
import type { ReplicaContext } from '../group/replica-context.ts';
import {
  currentRelease,
  floorVersion,
  isAtLeast,
  isBelowFloor,
  releaseText,
} from '../state/upgrades/cluster-version.ts';
import type { MemberRelease } from '../messages/announcement.ts';
import { rosterAgeMsMax } from '../node/versions/region-versions.ts';

/** Returns the versions of all regions and nodes, as far as this node knows them. `first` is partition 0. */
export function upgradeStatus(first: ReplicaContext): UpgradeStatus {
  const { nodeContext, regionState } = first;
  const { clusterVersion: committed, origin } = regionState.header;
  // A new partition has no version of its own before it commits the floor.
  const clusterVersion = origin === 0 ? floorVersion : committed;
  const sinceMs = nodeContext.now.monoMs - rosterAgeMsMax;
  const own: RegionUpgrade = {
    region: nodeContext.options.region,
    state: 'self',
    clusterVersion: releaseText(clusterVersion.release),
    nodes: regionState.memberReleases().map(nodeStatus),
    rejection: null,
  };
  const isFinal = isAtLeast(clusterVersion, currentRelease);
  const { lineage = currentRelease, cluster } = nodeContext.versions;
  const isStarting = lineage === currentRelease && !cluster.isOrdered;
  const migration = isBelowFloor(clusterVersion)
    ? [`the migration of ${own.region} waits for a majority of its nodes`]
    : [];
  return {
    release: releaseText(currentRelease),
    clusterVersion: releaseText(clusterVersion.release),
    state: isFinal ? 'finalized' : isStarting ? 'starting' : 'waiting',
    obstacles: isFinal ? [] : [...migration, ...obstaclesOf(first, sinceMs)],
    regions: [own, ...regionState.otherRegions({ withEvicted: true }).map((one) => statusOf(first, one, sinceMs))],
  };
}

function statusOf({ nodeContext, regionState }: ReplicaContext, region: RegionId, sinceMs: number): RegionUpgrade {
  const record = regionState.regions.get(region);
  const announced = nodeContext.regionVersions.of(region);
  const roster = announced?.roster ?? null;
  const isUp = announced !== null && announced.atMs >= sinceMs;
  const listed = roster?.members ?? record?.nodes ?? [];
  const members =
    roster !== null && roster.atMs >= sinceMs ? roster.members : listed.map(({ node }) => ({ node, release: null }));
  return {
    region,
    state: record?.evicted === true ? 'evicted' : isUp ? 'up' : 'down',
    clusterVersion: isUp ? releaseText(announced.clusterVersion.release) : null,
    nodes: members.map(nodeStatus),
    rejection: nodeContext.regionVersions.rejectionOf(region),
  };
}

function nodeStatus({ node, release }: MemberRelease): RegionUpgrade['nodes'][number] {
  return { node, release: release === null ? null : releaseText(release) };
}

/**
 * Describes the nodes and regions that run an old release or are unreachable, based on the announcements received since
 * `sinceMs`.
 */
export function obstaclesOf({ nodeContext, regionState }: ReplicaContext, sinceMs: number): string[] {
  const own = nodeContext.options.region;
  const obstacles = obstaclesIn(own, regionState.memberReleases());
  // The set grows during the loop: a region counts as long as any other region has not evicted it.
  const regions = new Set([own, ...regionState.otherRegions({ withEvicted: false })]);
  for (const region of regions) {
    if (region === own) continue;
    const announced = nodeContext.regionVersions.of(region);
    if (announced?.roster != null && announced.roster.atMs >= sinceMs) {
      obstacles.push(...obstaclesIn(region, announced.roster.members));
      for (const named of announced.roster.regions) regions.add(named);
    } else obstacles.push(`region ${region} is unreachable`);
  }
  return obstacles;
}

function obstaclesIn(region: RegionId, members: readonly MemberRelease[]): string[] {
  return members.flatMap(({ node, release }) => {
    if (release === null) return `node ${node} of ${region} is unreachable`;
    return release < currentRelease ? `node ${node} of ${region} runs ${releaseText(release)}` : [];
  });
}
