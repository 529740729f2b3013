import type { Machine } from '../machine.ts';
import type { CommandResult } from '../result.ts';
import { isAtLeast } from '../upgrades/cluster-version.ts';

/** The responding node adds the detail, because that depends only on the request. */
export const scopeRequired: CommandResult = { kind: 'rejected', code: 'SCOPE_REQUIRED', detail: '' };

/** True if this partition may no longer decide a condition that must have one winner in the whole cluster (I38). */
export function hasGlobalConditions({ header }: Machine): boolean {
  return header.regions.size > 0 && isAtLeast(header.clusterVersion, 9);
}
