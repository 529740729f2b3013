import type { Release, UpgradeStatus } from '@skerry/replica';
import type { Warning } from '@skerry/node';
import { minorOf } from '../config/cluster-version.ts';

export function peerWarning({ node, detail }: { readonly node: string; readonly detail: string }): Warning {
  return { what: `The connection to ${node} is rejected: ${detail}.`, todo: 'See docs/upgrading.md.' };
}

/** The warnings that `skerry status` and the console show about an incomplete upgrade. */
export function upgradeWarnings(status: UpgradeStatus | null, configured: Release | null): Warning[] {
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
