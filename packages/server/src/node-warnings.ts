import type { UpgradeStatus } from '@skerry/replica';
import { unnamedRegionWarnings } from './admin/unnamed-regions.ts';
import { peerWarning, upgradeWarnings, type Warning } from './admin/upgrade.ts';
import type { ServerConfig } from './config.ts';
import type { PeerMesh } from './peers/mesh.ts';
import type { LinkedRegions } from './region-link.ts';
import type { ReplicaLike } from './replica-like.ts';

/** Each is null until the node has started it. */
interface WarningSources {
  readonly replica: ReplicaLike | null;
  readonly links: LinkedRegions | null;
  readonly mesh: PeerMesh | null;
  readonly upgrade: UpgradeStatus | null;
}

/** The warnings in a node's `/status`, which `skerry status` and the console show. */
export function nodeWarnings(config: ServerConfig, { replica, links, mesh, upgrade }: WarningSources): Warning[] {
  return [
    ...(replica?.placementWarnings() ?? []),
    ...(links?.warnings() ?? []),
    ...(mesh?.versionRefusals().map(peerWarning) ?? []),
    ...upgradeWarnings(upgrade, config.clusterVersion),
    ...unnamedRegionWarnings(config, replica?.regions() ?? []),
  ];
}
