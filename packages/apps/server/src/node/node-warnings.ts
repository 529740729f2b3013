import type { OutOfServiceReplica, UpgradeStatus, Release } from '@skerry/replica';
import { keyWarnings, type NodeAccess, type NodeCoreLike, type Warning } from '@skerry/node';
import { clockWarnings, regionClockWarnings } from '../admin/clock-warnings.ts';
import { differingPeersWarnings } from '../admin/differing-peers.ts';
import { housekeepingWarning } from '../admin/housekeeping.ts';
import { mismatchWarnings } from '../admin/mismatch-warning.ts';
import { olderDisksWarnings } from '../admin/older-disks.ts';
import { outOfServiceWarning } from '../admin/out-of-service.ts';
import { spaceWarnings } from '../admin/space.ts';
import { unconfiguredRegionWarnings } from '../admin/unnamed-regions.ts';
import { configuredRelease, minorOf } from '../config/cluster-version.ts';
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
    ...(core === null ? [] : olderDisksWarnings(config.region, core.status.olderDisks(), access.nowMs())),
    ...(core?.status.placementWarnings() ?? []),
    ...(core?.status.housekeepingStalls().map(housekeepingWarning) ?? []),
    ...(core === null ? [] : clockWarnings(config, core.status.clockStatus())),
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

function peerWarning({ node, detail }: { readonly node: string; readonly detail: string }): Warning {
  return { what: `The connection to ${node} is rejected: ${detail}.`, todo: 'See docs/upgrading.md.' };
}

/** The warnings that `skerry status` and the console show about an incomplete upgrade. */
function upgradeWarnings(status: UpgradeStatus | null, configured: Release | null): Warning[] {
  if (status === null) return [];
  const rejected: Warning[] = status.regions.flatMap(({ region, rejection }) =>
    rejection === null
      ? []
      : {
          id: `rejected region ${region}`,
          title: `The version of ${region} does not match`,
          what: `Replication with ${region} is stopped: ${rejection}.`,
          todo: 'See docs/upgrading.md.',
        },
  );
  if (configured !== null && configured < minorOf(status.clusterVersion))
    rejected.push({
      what: `The setting clusterVersion has no effect, because the region is finalized at ${status.clusterVersion}.`,
      todo: 'Remove the setting.',
    });
  if (status.state !== 'waiting') return rejected;
  const waiting = {
    what: `The upgrade to ${status.release} waits to be finalized.`,
    todo: `Once all nodes run ${status.release} and you do not need to go back, run skerry upgrade finalize.`,
  };
  return [...rejected, waiting];
}
