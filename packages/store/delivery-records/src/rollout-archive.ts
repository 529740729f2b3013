import { toBase64 } from '@skerry/base';
import type { ArchivedChange, ArchivedChanges } from './rollouts.ts';

/* What the records keep of a value once they no longer hold it. Controllers write these forms, and a node's purge rewrites them. */

export const valueHashLength = 22;

/** Takes the place of the hash of a purged value, because the hash of a short secret can be reversed by guessing. No value matches it. */
export const erasedHash = 'purged';

/** The hash by which delivery records identify a value: the first 128 bits of its SHA-256, in base64. The platform supplies `sha256`. */
export function valueHash(value: Uint8Array, sha256: (bytes: Uint8Array) => Uint8Array): string {
  return toBase64(sha256(value).subarray(0, 16)).slice(0, valueHashLength);
}

/** The archive of a candidate. It omits the secret values, and the values of the changes that `isPurged` selects. */
export function archiveOf(
  changes: readonly ArchivedChange[],
  isPurged: (change: ArchivedChange) => boolean = () => false,
): ArchivedChanges {
  const isOmitted = (change: ArchivedChange): boolean =>
    change.value !== null && (change.secret === true || isPurged(change));
  return { changes: changes.map((change) => (isOmitted(change) ? withoutValue(change) : change)) };
}

function withoutValue({ encoding: _, ...change }: ArchivedChange): ArchivedChange {
  return { ...change, value: null, omitted: true };
}
