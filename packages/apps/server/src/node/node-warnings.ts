import type { OutOfServiceReplica, UpgradeStatus } from '@skerry/replica';
import { keyWarnings, type NodeAccess, type NodeCoreLike, type Warning } from '@skerry/node';
import { clockWarnings, regionClockWarnings } from '../admin/clock-warnings.ts';
import { differingPeersWarnings } from '../admin/differing-peers.ts';
import { housekeepingWarning } from '../admin/housekeeping.ts';
import { mismatchWarnings } from '../admin/mismatch-warning.ts';
import { outOfServiceWarning } from '../admin/out-of-service.ts';
import { spaceWarnings } from '../admin/space.ts';
import { unconfiguredRegionWarnings } from '../admin/unnamed-regions.ts';
import { peerWarning, upgradeWarnings } from '../admin/upgrade.ts';
import { configuredRelease } from '../config/cluster-version.ts';
import type { ServerConfig } from '../config/config.ts';
import { lowMemoryWarnings } from '../runtime/low-memory.ts';
import type { OpenFiles } from '../runtime/open-files.ts';
import type { PeerMesh } from '../peers/mesh.ts';
import type { LinkedRegions } from '../links/region-link.ts';

/** A part is null until the node has started it. */
interface WarningSources {
  readonly access: NodeAccess;
  readonly outOfService: readonly OutOfServiceReplica[];
  readonly openFiles: OpenFiles;
  readonly memoryLimitBytes: number;
  readonly core: NodeCoreLike | null;
  readonly links: LinkedRegions | null;
  readonly mesh: PeerMesh | null;
  readonly upgrade: UpgradeStatus | null;
}

/** The warnings in a node's `/status`, which `skerry status` and the console show. */
export function nodeWarnings(
  config: ServerConfig,
  { access, outOfService, core, links, mesh, upgrade, openFiles, memoryLimitBytes }: WarningSources,
): Warning[] {
  const regions = core?.status.regions() ?? [];
  return [
    ...outOfService.map((one) => outOfServiceWarning(config.node, one)),
    ...(core === null ? [] : spaceWarnings(config, core.status.spaceStatus())),
    ...mismatchWarnings(config.node, core?.status.mismatches() ?? []),
    ...differingPeersWarnings(config.node, core?.status.differingPeers ?? []),
    ...(core?.status.placementWarnings() ?? []),
    ...(core?.status.housekeepingStalls().map(housekeepingWarning) ?? []),
    ...(core === null ? [] : clockWarnings(config.node, core.status.clockStatus())),
    ...regionClockWarnings(config.region, regions),
    ...(links?.warnings() ?? []),
    ...(mesh?.versionRefusals().map(peerWarning) ?? []),
    ...upgradeWarnings(upgrade, configuredRelease(config.clusterVersion)),
    ...unconfiguredRegionWarnings(config, regions),
    ...openFiles.warnings(),
    ...lowMemoryWarnings(config.node, memoryLimitBytes),
    ...keyWarnings(access.table.issuers, access.nowMs()),
  ];
}
