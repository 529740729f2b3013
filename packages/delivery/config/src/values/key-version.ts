import { lostValue, type Knowledge, type Raw } from '@skerry/recipes/copy';

/**
 * Returns the version of the newest write or delete behind `entries`, which are the merged `layers`. `skerry changes` finds that
 * version in the history, so only registers count. The result is null if there is none, or if saved values were lost.
 */
export function keyVersionOf(
  layers: readonly (readonly [target: string, known: Knowledge])[],
  entries: ReadonlyMap<string, Raw>,
): string | null {
  let newest = '';
  for (const [target, { held, deleted }] of layers) {
    for (const [key, { raw, version }] of held) {
      if (raw === lostValue) return null;
      // A value that a later layer hides does not run.
      if (version > newest && raw.kind === 'register' && entries.get(key.slice(target.length)) === raw)
        newest = version;
    }
    for (const version of deleted.values()) if (version > newest) newest = version;
  }
  return newest === '' ? null : newest;
}
