import type { Warning } from '../runtime/warning.ts';

export function rejectionWarning(region: string, detail: string): Warning {
  return { what: `Replication with ${region} is stopped: ${detail}.`, todo: 'See docs/upgrading.md.' };
}
