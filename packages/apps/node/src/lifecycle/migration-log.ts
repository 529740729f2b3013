import { hasRule, previousRelease, releaseText, type Release } from '@skerry/replica';
import type { RoleRecord } from '../callers/records.ts';
import { bypassWarnings } from '../callers/warnings.ts';

/** The lines that a node logs once it has migrated data from the cluster version `from`. */
export function migrationWarnings(from: Release, roles: readonly ({ readonly name: string } & RoleRecord)[]): string[] {
  return [
    `the data was migrated from cluster version ${releaseText(from)} to ${releaseText(previousRelease)}; this cannot be undone`,
    ...(hasRule({ release: from }, 'bypassNeedsNoWrite') ? [] : bypassWarnings(roles)),
  ];
}
