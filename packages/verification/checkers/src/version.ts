/**
 * A version as the API shows it: opaque, comparable per key. A checker orders versions as text, shorter ones first,
 * which is right for decimal numbers without leading zeros and for codes of one width.
 */
export type Version = string;

/** Returns a negative number if `a` is the earlier version, 0 if they are equal, and a positive number otherwise. */
export function compareVersions(a: Version, b: Version): number {
  if (a.length !== b.length) return a.length - b.length;
  if (a === b) return 0;
  return a < b ? -1 : 1;
}
