import type { UpgradeStatus } from '@skerry/replica';

interface Warning {
  readonly what: string;
  readonly todo: string;
}

export function rejectionWarning(region: string, detail: string): Warning {
  return { what: `Replication with ${region} is stopped: ${detail}.`, todo: 'See docs/upgrading.md.' };
}

/** What `skerry status` and the console show about an upgrade that is not complete. */
export function upgradeWarnings(status: UpgradeStatus | null): Warning[] {
  if (status === null) return [];
  const rejected = status.regions.flatMap(({ region, rejection }) =>
    rejection === null ? [] : rejectionWarning(region, rejection),
  );
  if (status.state !== 'waiting') return rejected;
  const waiting = {
    what: `The upgrade to ${status.release} waits to be finalized.`,
    todo: `Once all nodes run ${status.release} and you do not need to go back, run skerry upgrade finalize.`,
  };
  return [...rejected, waiting];
}
