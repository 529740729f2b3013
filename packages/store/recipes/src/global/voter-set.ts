import { compareText } from '@skerry/base';
import { SkerryError, type Voters } from '@skerry/client';

/** One version of the voting regions. */
export interface VoterSet {
  readonly version: number;
  readonly regions: readonly string[];
  readonly majority: number;
  /**
   * Identifies the set. The version is not enough, because two sets can have the same version after a forced change.
   */
  readonly name: string;
}

export function voterSetOf({ version, voters }: Voters): VoterSet {
  return voterSet(
    version,
    voters.map(({ region }) => region),
  );
}

export function voterSet(version: number, regions: readonly string[]): VoterSet {
  return { version, regions, majority: Math.floor(regions.length / 2) + 1, name: `${version} ${regions.join()}` };
}

export function compareSets(a: VoterSet, b: VoterSet): number {
  return a.version - b.version || a.regions.length - b.regions.length || compareText(a.name, b.name);
}

/** Errors that a retry in the same region would repeat. */
const lastingCodes: ReadonlySet<string> = new Set([
  'BAD_REQUEST',
  'CLOSED',
  'FORBIDDEN',
  'KEY_NOT_UTF8',
  'KEY_TOO_LONG',
  'REGION_UNKNOWN',
  'UNAUTHENTICATED',
  'UPGRADE_FIRST',
  'VALUE_NOT_TEXT',
  'VALUE_TOO_LARGE',
  'WRONG_TYPE',
]);

export function isLasting(error: unknown): boolean {
  return !(error instanceof SkerryError) || lastingCodes.has(error.code);
}

export function isClosed(error: unknown): boolean {
  return error instanceof SkerryError && error.code === 'CLOSED';
}

/** Returns one of the errors if the regions with lasting errors leave no majority, and otherwise null. */
export function fatalError(set: VoterSet, errorOf: (region: string) => unknown): Error | null {
  const errors = set.regions.map(errorOf).filter((error) => error !== undefined && isLasting(error));
  return errors.length > set.regions.length - set.majority ? (errors[0] as Error) : null;
}
