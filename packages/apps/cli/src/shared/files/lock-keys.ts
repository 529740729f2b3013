/** The keys in which the recipes store locks and elections. */
const lockKeyPattern = /^skerry\/(?:lock|election)\//;

/**
 * Returns why an import or a restore must skip this key, or null. A lock or election key is attached to its holder's
 * lease. Restored without a lease, it would never be released, and the current holder would lose it.
 */
export function lockKeySkipReason(key: string): string | null {
  return lockKeyPattern.test(key) ? 'a lock or election key, which only its holder may write' : null;
}
